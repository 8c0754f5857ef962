"""Weighs the admitted updates of a network by the federation's rule.

Rules:
- an update longer than `trace_cap` times the usual norm is clipped to that length, before the rule sees it;
- of n updates with influence, the rule tolerates f = (n - 1) // 3, and one of three. Only the mean, and any
  rule with fewer than three updates, has f = 0. The manifest states f;
- a pair (`RoundInput.is_pair`) gets the mean, since a robust rule would choose one of the two;
- a rule that weighs whole updates gives each a part. Its share is that part times its author's influence,
  its examples up to `sample_cap` times the usual number, and `stale_discount` for each model by which its
  base is older. Its weight is its share of all shares, times the clipping. The weighted sum is the step;
- a rule by coordinate gives each update one vote. Its weight is the clipping times that discount times its
  influence over the largest, and scales it before the median or the trimmed mean is taken.

So the weights and the rule in a manifest determine the model.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from math import isqrt

from ledgerfed.aggregation.information import ratio_cap
from ledgerfed.aggregation.vectors import gram, rule_weights
from ledgerfed.consensus.round_input import Candidate, RoundInput, order_key
from ledgerfed.consensus.vector.gates import vector_of
from ledgerfed.consensus.weights import discounted
from ledgerfed.protocol.network_basis import read_network_basis
from ledgerfed.protocol.quorum import faults_among
from ledgerfed.protocol.rule import BY_COORDINATE, Aggregation, Rule
from ledgerfed.protocol.score import ONE, weighted_median


@dataclass(frozen=True, slots=True)
class Usual:
    """The medians of a round's norms and claimed samples, weighted by each update's Q16 `influence`."""

    influence: Mapping[int, int]
    norm: int
    samples: int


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


def clipping(given: RoundInput, candidate: Candidate, usual: Usual) -> int:
    """Return the Q16 factor that cuts an update to the longest norm that counts."""
    return ratio_cap(isqrt(candidate.square), given.config.gates.trace_cap, usual.norm)


def weighed(
    given: RoundInput, admitted: Sequence[Candidate], usual: Usual
) -> tuple[Mapping[int, int], Aggregation]:
    """Return the Q16 weights of the admitted updates with influence by index, and the rule with its f."""
    influence = usual.influence
    voters = [c for c in admitted if influence[c.index]]
    rule = Rule.MEAN if given.is_pair(voters) else Rule(given.config.aggregation.rule)
    voters.sort(key=lambda c: order_key(given.evidence.opened_at, c.index))
    clips = [clipping(given, c, usual) for c in voters]
    if rule in BY_COORDINATE:
        most = max(influence[c.index] for c in voters)
        found = [
            discounted(given, clip * influence[c.index] // most, c.staleness)
            for c, clip in zip(voters, clips, strict=True)
        ]
        hostile = _tolerated(rule, sum(weight > 0 for weight in found))
    else:
        hostile = _tolerated(rule, len(voters))
        parts = [1] * len(voters) if rule is Rule.MEAN else _parts(given, voters, clips, hostile)
        shares = [part * _earned(given, c, usual) for c, part in zip(voters, parts, strict=True)]
        found = [share * clip // max(1, sum(shares)) for share, clip in zip(shares, clips, strict=True)]
    return {c.index: weight for c, weight in zip(voters, found, strict=True)}, Aggregation(str(rule), hostile)


def _tolerated(rule: Rule, n: int) -> int:
    return 0 if rule is Rule.MEAN or n < 3 else max(1, faults_among(n))


def _parts(
    given: RoundInput, voters: Sequence[Candidate], clips: Sequence[int], hostile: int
) -> Sequence[int]:
    """Return the part that the rule gives to each clipped update; ties go by their order."""
    rule = Rule(given.config.aggregation.rule)
    products = gram(read_network_basis(given.config.basis), [vector_of(c) for c in voters], given.shard)
    clipped = [
        [product * ours * theirs for product, theirs in zip(row, clips, strict=True)]
        for row, ours in zip(products, clips, strict=True)
    ]
    return rule_weights(rule, clipped, hostile, range(len(voters)))


def _earned(given: RoundInput, candidate: Candidate, usual: Usual) -> int:
    samples = min(vector_of(candidate).n_samples * ONE, given.config.gates.sample_cap * usual.samples)
    return samples * discounted(given, usual.influence[candidate.index], candidate.staleness)
