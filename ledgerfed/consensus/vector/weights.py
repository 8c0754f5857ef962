"""Weighs the admitted updates of a network by the federation's rule.

Rules:
- an update longer than `trace_cap` times the usual norm is clipped to that length, before the rule sees it.
  The examples that an agreed size unlocks multiply that length by their room (`consensus.vector.sizes`),
  and the rule sees the update divided by it;
- of n updates with influence, the rule tolerates f = (n - 1) // 3, and one of three. Only the mean, and any
  rule with fewer than three updates, has f = 0. The manifest states f;
- a pair (`RoundInput.is_pair`) gets the mean, since a robust rule would choose one of the two;
- a rule that weighs whole updates gives each a part. Its share is that part times its author's influence,
  its examples up to `sample_cap` times the usual number, and `stale_discount` for each model by which its
  base is older. Its weight is its share of all shares, times the clipping. The weighted sum is the step;
- from rules 8, centered clipping gives all updates the same part if none would have less than EVEN of the
  largest. It would damp half of them in any round, and so the members with rare classes;
- centered clipping gives a major member (`consensus.vector.sizes`) the largest part, unless it goes
  backwards or, with the plain loss, climbs;
- unlocked examples count in full. Among three or more, that raises no share beyond the sum of all but the two
  largest, which is less than half; before rules 8, nor beyond a third;
- under the mean and centered clipping, the spared update (`consensus.vector.apart`) has at least the weight
  that its share gives without rule and clipping, as long as it moves the model by at most LONGEST_PULL of the
  usual norm. A third of the members can do as much together;
- a rule by coordinate gives each update one vote. Its weight is the clipping times that discount times its
  influence over the largest, and scales it before the median or the trimmed mean is taken.

So the weights and the rule in a manifest determine the model.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from math import isqrt
from typing import Final

from ledgerfed.consensus.aggregation.information import ratio_cap
from ledgerfed.consensus.aggregation.vectors import gram, rule_weights
from ledgerfed.consensus.round_input import Candidate, RoundInput, order_key
from ledgerfed.consensus.vector.gates import vector_of
from ledgerfed.consensus.vector.running import Statistics
from ledgerfed.consensus.vector.sizes import room_for
from ledgerfed.consensus.weights import discounted
from ledgerfed.protocol.network.basis import read_network_basis
from ledgerfed.protocol.quorum import PAIR, faults_among
from ledgerfed.protocol.rule import BY_COORDINATE, Aggregation, Rule
from ledgerfed.protocol.score import ONE, weighted_median

LONGEST_PULL: Final = ONE // 3
EVEN: Final = 2 * ONE // 3
_SPARING: Final = (Rule.MEAN, Rule.CENTERED_CLIPPING)


@dataclass(frozen=True, slots=True)
class Usual:
    """The medians of a round's norms and claimed samples, weighted by each update's Q16 `influence`."""

    influence: Mapping[int, int]
    norm: int
    samples: int


@dataclass(frozen=True, slots=True)
class Leeway:
    """The `examples` that agreed sizes unlock by index, the `spared` update, and the running `statistics`.

    An `unscored` update gets no longer norm for its examples: its author's last one may have been a bait.
    Room grows from the Q16 multiple `ordinary` of the usual examples on. The `major` ones are not damped.
    """

    examples: Mapping[int, int] = field(default_factory=dict)
    spared: int | None = None
    statistics: Statistics = field(default_factory=Statistics)
    unscored: frozenset[int] = frozenset()
    ordinary: int = ONE
    major: frozenset[int] = frozenset()

    def room(self, index: int, usual: Usual) -> int:
        """Return the Q16 factor on the longest norm of an update."""
        return room_for(self.examples.get(index, 0), usual.samples * self.ordinary >> 16)


NO_LEEWAY: Final = Leeway()


def usual_of(passed: Sequence[Candidate], influence: Mapping[int, int]) -> Usual:
    """Return what is usual among the updates that passed the gates V1-V6; one must have influence."""
    heard = [influence[c.index] for c in passed]
    norm = weighted_median([isqrt(c.square) for c in passed], heard)
    return Usual(influence, norm, weighted_median([vector_of(c).n_samples for c in passed], heard))


def for_a_pair(given: RoundInput, usual: Usual) -> Usual:
    """Return what is usual between two updates: the norm grows by `sample_cap`.

    At rest, a member with that much less weight sends an update that much longer. If it were clipped, the
    model would drift to the other member's optimum.
    """
    return replace(usual, norm=usual.norm * given.config.gates.sample_cap >> 16)


def clipping(given: RoundInput, candidate: Candidate, usual: Usual, leeway: Leeway = NO_LEEWAY) -> int:
    """Return the Q16 factor that cuts an update to the longest norm that counts."""
    room = ONE if candidate.index in leeway.unscored else leeway.room(candidate.index, usual)
    of_weights = ratio_cap(isqrt(candidate.square), given.config.gates.trace_cap * room >> 16, usual.norm)
    return min(of_weights, leeway.statistics.clipping(candidate.index, usual.influence, room))


def counted_examples(given: RoundInput, candidate: Candidate, usual: Usual, leeway: Leeway) -> int:
    """Return the Q16 number of an update's examples that count for its share."""
    if candidate.index in leeway.examples:
        return leeway.examples[candidate.index] * ONE
    return min(vector_of(candidate).n_samples * ONE, given.config.gates.sample_cap * usual.samples)


def weighed(
    given: RoundInput, admitted: Sequence[Candidate], usual: Usual, leeway: Leeway = NO_LEEWAY
) -> tuple[Mapping[int, int], Aggregation]:
    """Return the Q16 weights of the admitted updates with influence by index, and the rule with its f."""
    influence = usual.influence
    voters = [c for c in admitted if influence[c.index]]
    rule = Rule.MEAN if given.is_pair(voters) else Rule(given.config.aggregation.rule)
    voters.sort(key=lambda c: order_key(given.evidence.opened_at, c.index))
    clips = [clipping(given, c, usual, leeway) for c in voters]
    if rule in BY_COORDINATE:
        most = max(influence[c.index] for c in voters)
        found = [
            discounted(given, clip * influence[c.index] // most, c.staleness)
            for c, clip in zip(voters, clips, strict=True)
        ]
        hostile = _tolerated(rule, sum(weight > 0 for weight in found))
    else:
        hostile = _tolerated(rule, len(voters))
        seen = [clip * ONE // leeway.room(c.index, usual) for c, clip in zip(voters, clips, strict=True)]
        parts = [1] * len(voters) if rule is Rule.MEAN else _parts(given, voters, seen, hostile, leeway)
        shares = _shares(given, voters, parts, usual, leeway)
        found = [share * clip // max(1, sum(shares)) for share, clip in zip(shares, clips, strict=True)]
        if leeway.spared is not None and rule in _SPARING:
            found = _with_spared(given, voters, found, usual, leeway)
    return {c.index: weight for c, weight in zip(voters, found, strict=True)}, Aggregation(str(rule), hostile)


def _tolerated(rule: Rule, n: int) -> int:
    return 0 if rule is Rule.MEAN or n < 3 else max(1, faults_among(n))


def _parts(
    given: RoundInput, voters: Sequence[Candidate], seen: Sequence[int], hostile: int, leeway: Leeway
) -> Sequence[int]:
    """Return the part that the rule gives to each update times its Q16 factor; ties go by their order."""
    rule = Rule(given.config.aggregation.rule)
    products = gram(read_network_basis(given.config.basis), [vector_of(c) for c in voters], given.shard)
    factors = [(c.index, factor) for c, factor in zip(voters, seen, strict=True)]
    clipped = [
        [
            (product - leeway.statistics.product(own, other)) * ours * theirs
            for product, (other, theirs) in zip(row, factors, strict=True)
        ]
        for row, (own, ours) in zip(products, factors, strict=True)
    ]
    parts = rule_weights(rule, clipped, hostile, range(len(voters)))
    if rule is not Rule.CENTERED_CLIPPING or not given.rules.needs_harm:
        return parts
    raised = [max(parts) if c.index in leeway.major else part for c, part in zip(voters, parts, strict=True)]
    return [1] * len(raised) if min(raised) * ONE >= EVEN * max(raised) else raised


def _shares(
    given: RoundInput, voters: Sequence[Candidate], parts: Sequence[int], usual: Usual, leeway: Leeway
) -> list[int]:
    """Return each update's share; what an agreed size adds to it ends below half of all."""

    def under(allowed: Leeway) -> list[int]:
        return [
            part
            * counted_examples(given, c, usual, allowed)
            * discounted(given, usual.influence[c.index], c.staleness)
            for c, part in zip(voters, parts, strict=True)
        ]

    full = under(leeway)
    if len(voters) <= PAIR:
        return full
    rest = sorted(full)[:-1]
    most = sum(rest[:-1])  # two giants keep to two thirds
    if not given.rules.needs_harm:
        most = min(most, sum(rest) // 2)
    return [max(capped, min(share, most)) for capped, share in zip(under(NO_LEEWAY), full, strict=True)]


def _with_spared(
    given: RoundInput, voters: Sequence[Candidate], weights: Sequence[int], usual: Usual, leeway: Leeway
) -> list[int]:
    """Return the weights with that of the spared update raised, and the others lowered in proportion."""
    at, spared = next((at, c) for at, c in enumerate(voters) if c.index == leeway.spared)
    shares = _shares(given, voters, [1] * len(voters), usual, leeway)
    plain = shares[at] * leeway.statistics.clipping(spared.index, usual.influence, ONE) // max(1, sum(shares))
    raised = min(plain, ratio_cap(isqrt(spared.square), LONGEST_PULL, usual.norm))
    if raised <= weights[at]:
        return [*weights]
    lowered = [weight * (ONE - raised) // (ONE - weights[at]) for weight in weights]
    return [*lowered[:at], raised, *lowered[at + 1 :]]
