"""Computes the factors of an update's weight: caps, distance from the robust centre, influence.

A scheme's decision multiplies them with the share that the scores leave. Rules:
- each update votes on the centre and on the medians with its author's influence: newcomers have none, and
  gain it over several rounds (threats N13, N14; docs/adr/0019). Under rules 1 all who have any vote alike;
- if fewer than `min_updates` updates have influence, all get at least LEAST: an aborted round changes no
  reputation, so a federation whose members all lost their influence could not recover;
- V7 an update is an outlier when its whitened distance from the centre exceeds `outlier_factor` times the
  weighted median distance (a median below 1.0 counts as 1.0);
- neither update of a pair (`RoundInput.is_pair`) is an outlier, or is damped;
- claimed information and claimed samples count only up to a multiple of their weighted median (threat N16);
- the weight of an admitted update is cap * influence * discount for an outdated base model * damping with its
  distance from the centre; another aggregation rule puts its own weights in the place of the damping.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from ledgerfed.consensus import reputation
from ledgerfed.consensus.aggregation.information import ratio_cap
from ledgerfed.consensus.aggregation.rules.weighing import weigh
from ledgerfed.consensus.aggregation.whitened import damping, robust_centre
from ledgerfed.consensus.round_input import Candidate, RoundInput, information_of, order_key
from ledgerfed.errors import RoundAbortedError
from ledgerfed.protocol.manifest import Verdict
from ledgerfed.protocol.score import ONE, weighted_median

LEAST = ONE // 4
"""The least influence of every update when too few have any."""


@dataclass(frozen=True, slots=True)
class Standing:
    """What an update's weight follows from, all Q16.

    `influence` is its vote in medians, `earned` is cap * influence * discount, `weight` that after damping
    with the distance from the centre; `distance` is that whitened distance, `limit` the largest that is no
    outlier, `cap` the factor on what it claims.
    """

    influence: int
    earned: int
    weight: int
    distance: int
    limit: int
    cap: int = ONE

    @property
    def votes(self) -> bool:
        """Whether it has a vote in the centre and the medians."""
        return self.earned > 0


def standings(given: RoundInput, survivors: Sequence[Candidate]) -> Mapping[int, Standing]:
    """Return the standing of each update that passed the gates V1-V6, by index.

    Raises:
        InvalidValueError: the updates have no common solution in the model's integers.
    """
    if not survivors:
        return {}
    ordered = sorted(survivors, key=lambda c: order_key(given.evidence.opened_at, c.index))
    influence = influences(given, ordered)
    votes = _votes(given, influence)
    voters = [c for c in ordered if votes[c.index]]
    heard = [votes[c.index] for c in voters]
    caps = _caps(given, ordered, votes)
    centre = robust_centre(
        [information_of(c) for c in voters],
        [caps[c.index] for c in voters],
        heard,
        given.prior,
        given.config.theta_scale,
        given.space,
    )
    distances = {c.index: given.space.distance(information_of(c), centre) for c in ordered}
    median = max(ONE, weighted_median([distances[c.index] for c in voters], heard))
    if given.is_pair(survivors):
        median = max(median, *distances.values())
    limit = median * given.config.gates.outlier_factor >> 16
    found = {}
    for c in ordered:
        earned = discounted(given, caps[c.index] * influence[c.index] >> 16, c.staleness)
        weight = earned * damping(distances[c.index], median) >> 16
        vote = votes[c.index] if earned or given.rules.influence_grows else 0
        found[c.index] = Standing(vote, earned, weight, distances[c.index], limit, caps[c.index])
    return found


def weights(
    given: RoundInput, admitted: Sequence[Candidate], found: Mapping[int, Standing]
) -> Mapping[int, int]:
    """Return the Q16 weight of each admitted update under the federation's aggregation rule, by index.

    Raises:
        InvalidValueError: the rule is unknown, or not defined for so few updates.
    """
    by = given.config.aggregation
    if by.is_default:
        return {c.index: found[c.index].weight for c in admitted}
    voters = [c for c in admitted if found[c.index].votes]
    rule, caps = by.require(len(voters)), [found[c.index].cap for c in voters]
    gram = given.space.gram_about([information_of(c) for c in voters], caps, given.prior, given.base.theta)
    order = sorted((c.index for c in voters), key=lambda index: order_key(given.evidence.opened_at, index))
    parts = weigh(rule, gram, by.hostile, [order.index(c.index) for c in voters], mixing=by.mixing)
    shares = {c.index: (part << 16) // max(parts) for c, part in zip(voters, parts, strict=True)}
    return {c.index: found[c.index].earned * shares.get(c.index, 0) >> 16 for c in admitted}


def information_caps(given: RoundInput, survivors: Sequence[Candidate]) -> Mapping[int, int]:
    """Return per index the Q16 factor that caps the claimed information."""
    if not survivors:
        return {}
    traces = {c.index: information_of(c).trace for c in survivors}
    return _ratio_caps(traces, given.config.gates.trace_cap, _votes(given, influences(given, survivors)))


def earned_by_samples(given: RoundInput, survivors: Sequence[Candidate]) -> Mapping[int, int]:
    """Return per index the Q16 product of its author's influence and the cap on its claimed samples."""
    if not survivors:
        return {}
    influence = influences(given, survivors)
    numbers = {c.index: information_of(c).update.n_samples for c in survivors}
    caps = _ratio_caps(numbers, given.config.gates.sample_cap, influence)
    return {index: cap * influence[index] >> 16 for index, cap in caps.items()}


def require_enough(given: RoundInput, votes: int) -> None:
    """Raise RoundAbortedError if so many admitted updates with influence are too few."""
    if votes < given.config.min_updates:
        raise RoundAbortedError(
            f"{votes} updates are good enough to count, {given.config.min_updates} are needed; "
            "the round aborts"
        )


def require_weight(verdicts: tuple[Verdict, ...]) -> tuple[Verdict, ...]:
    """Return the verdicts; RoundAbortedError: none has any weight."""
    if not any(v.weight for v in verdicts):
        raise RoundAbortedError("no verified update keeps any weight; the round aborts")
    return verdicts


def _caps(given: RoundInput, ordered: Sequence[Candidate], influence: Mapping[int, int]) -> Mapping[int, int]:
    """Return per index the Q16 factor that caps claimed information and claimed samples."""
    gates, claims = given.config.gates, {c.index: information_of(c) for c in ordered}
    traces = _ratio_caps({i: claim.trace for i, claim in claims.items()}, gates.trace_cap, influence)
    numbers = {i: claim.update.n_samples for i, claim in claims.items()}
    samples = _ratio_caps(numbers, gates.sample_cap, influence)
    return {c.index: traces[c.index] * samples[c.index] >> 16 for c in ordered}


def _ratio_caps(claimed: Mapping[int, int], cap: int, influence: Mapping[int, int]) -> Mapping[int, int]:
    usual = weighted_median([*claimed.values()], [influence[index] for index in claimed])
    return {index: ratio_cap(value, cap, usual) for index, value in claimed.items()}


def influences(given: RoundInput, survivors: Sequence[Candidate]) -> Mapping[int, int]:
    """Return per index the Q16 influence of its author."""
    earned = {c.index: reputation.influence(given.reputations[c.index], given.rules) for c in survivors}
    if given.enough_updates.is_met(index for index, value in earned.items() if value > 0):
        return earned
    return {index: max(value, LEAST) for index, value in earned.items()}


def _votes(given: RoundInput, influence: Mapping[int, int]) -> Mapping[int, int]:
    if given.rules.influence_grows:
        return influence
    return {index: ONE if value else 0 for index, value in influence.items()}


def discounted(given: RoundInput, weight: int, staleness: int) -> int:
    """Return the weight of an update whose base model is so many models older than the round's."""
    for _ in range(staleness):
        weight = weight * given.config.gates.stale_discount >> 16
    return weight
