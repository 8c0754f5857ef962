"""Computes the weight of each update in the aggregation, and its distance from the others for gate V7.

It takes the *survivors*: the updates that have passed the checks that need no scores (gates V1 to V6). Each
is the sufficient statistics of a regression, so it *claims* a number of samples and an amount of information
(the trace of its precision matrix), which nobody can check. A round's decision first calls `standings`, then
rejects outliers and badly scored updates, and calls `weights` for the rest, the *admitted* ones.

`given` is always the round's input: configuration, global model, reputations and signed messages. Results are
by the member's index. Factors and distances are Q16: ONE, 65536, stands for 1; `a * b >> 16` is a product.

Rules:
1. An update has its author's influence (`consensus.reputation`): newcomers have none, and gain it over
   several rounds. It is also the update's *vote*, its weight in the medians and the centre below.
2. If fewer than `min_updates` updates have influence, all get at least LEAST. An aborted round changes no
   reputation, so a federation whose members had all lost their influence could not recover otherwise.
3. Claimed information and claimed samples count only up to a multiple of their weighted median. The *cap* is
   the factor, at most 1, that cuts a larger claim down to that, so that no member outweighs the others.
4. The *centre* is a model that a minority of the votes cannot move far. An update's distance from it is
   whitened (`aggregation.whitened`).
5. Gate V7 calls an update an outlier if its distance exceeds `outlier_factor` times the weighted median
   distance; a median below 1 counts as 1.
6. Of two updates before a committee of two or three, neither is an outlier or is damped: nothing shows which
   is the unusual one.
7. An admitted update's weight is cap * influence * discount * damping. The *discount* is for training from an
   outdated global model. The *damping* is 1 up to four times the median distance, and falls beyond. An
   aggregation rule other than the default, such as Krum, puts its own weights in the place of the damping.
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
"""The least influence of every update when too few have any (rule 2)."""


@dataclass(frozen=True, slots=True)
class Standing:
    """Where an update stands among the others: the factors of its weight and its distance, all Q16.

    Attributes:
        influence: its vote in medians (rule 1).
        earned: cap * influence * discount: its weight before the distance counts.
        weight: `earned` times the damping.
        distance: its whitened distance from the centre.
        limit: the largest distance that is no outlier; the same for all updates of a round.
        cap: the factor that cuts its claims down; ONE if they are within the limits.
    """

    influence: int
    earned: int
    weight: int
    distance: int
    limit: int
    cap: int = ONE

    @property
    def votes(self) -> bool:
        """Whether it has earned any weight, and so counts towards the `min_updates` that a round needs."""
        return self.earned > 0


def standings(given: RoundInput, survivors: Sequence[Candidate]) -> Mapping[int, Standing]:
    """Return the standing of each survivor, by its member's index.

    Raises:
        InvalidValueError: the updates have no common solution in the model's integers.
    """
    if not survivors:
        return {}
    config = given.config
    algebra = given.space  # the functions that sum, solve and compare this kind of update
    ridge_penalty = given.prior

    # The search for the centre breaks ties by position, which must not follow the members' indices. So the
    # order is that of a hash of the index and the contract's state in this round.
    ordered = sorted(survivors, key=lambda survivor: order_key(given.evidence.opened_at, survivor.index))
    # Each update's sufficient statistics, as exact integers at one common scale.
    information = {survivor.index: information_of(survivor) for survivor in ordered}

    # Rules 1 to 3: votes and caps. `trace_cap` and `sample_cap` are the allowed multiples of the median.
    influence = influences(given, ordered)
    votes = _convert_to_votes(given, influence)
    traces = {index: claim.trace for index, claim in information.items()}
    samples = {index: claim.update.n_samples for index, claim in information.items()}
    trace_caps = _cap_claims(traces, config.gates.trace_cap, votes)
    sample_caps = _cap_claims(samples, config.gates.sample_cap, votes)
    caps = {index: trace_caps[index] * sample_caps[index] >> 16 for index in information}

    # Rule 4: the voters' centre, and everybody's distance from it.
    voters = [index for index in information if votes[index]]
    voter_weights = [votes[index] for index in voters]
    centre = robust_centre(
        [information[index] for index in voters],
        [caps[index] for index in voters],
        voter_weights,
        ridge_penalty,
        config.theta_scale,  # the fractional bits of the centre's coefficients
        algebra,
    )
    distances = {index: algebra.distance(claim, centre) for index, claim in information.items()}

    # Rules 5 and 6: the limit for outliers.
    median = max(ONE, weighted_median([distances[index] for index in voters], voter_weights))
    if given.is_pair(survivors):  # with the larger distance as the median, neither update is far
        median = max(median, *distances.values())
    limit = median * config.gates.outlier_factor >> 16

    # Rule 7: the weights.
    standing_of = {}
    for survivor in ordered:
        index = survivor.index
        earned = discounted(given, caps[index] * influence[index] >> 16, survivor.staleness)
        # Under the protocol's first version, which lacks `influence_grows`, no weight also means no vote.
        keeps_vote = earned != 0 or given.rules.influence_grows
        standing_of[index] = Standing(
            influence=votes[index] if keeps_vote else 0,
            earned=earned,
            weight=earned * damping(distances[index], median) >> 16,
            distance=distances[index],
            limit=limit,
            cap=caps[index],
        )
    return standing_of


def weights(
    given: RoundInput, admitted: Sequence[Candidate], found: Mapping[int, Standing]
) -> Mapping[int, int]:
    """Return the Q16 weight of each admitted update by index, under the aggregation rule (rule 7).

    `found` is the result of `standings`.

    Raises:
        InvalidValueError: the aggregation rule is unknown, or not defined for so few updates.
    """
    standing_of = found
    aggregation = given.config.aggregation
    if aggregation.is_default:
        return {update.index: standing_of[update.index].weight for update in admitted}

    # Any other rule sees only a Gram matrix: the inner products of the voters' moves. A move is the
    # coefficients that an update gives alone, less those of the current global model.
    voters = [update for update in admitted if standing_of[update.index].votes]
    indices = [voter.index for voter in voters]
    rule = aggregation.require(len(voters))
    ridge_penalty, global_coefficients = given.prior, given.base.theta
    gram = given.space.gram_about(
        [information_of(voter) for voter in voters],
        [standing_of[index].cap for index in indices],
        ridge_penalty,
        global_coefficients,
    )

    # The rule tolerates `hostile` Byzantine updates. With `mixing`, each update is first averaged with its
    # nearest neighbours. Ties go by the same hash as in `standings`.
    tie_order = sorted(indices, key=lambda index: order_key(given.evidence.opened_at, index))
    ranks = [tie_order.index(index) for index in indices]
    rule_weights = weigh(rule, gram, aggregation.hostile, ranks, mixing=aggregation.mixing)

    # Scaled so that the rule's largest weight is ONE, like the damping of an update near the centre.
    shares = {
        index: (weight << 16) // max(rule_weights)
        for index, weight in zip(indices, rule_weights, strict=True)
    }
    return {
        update.index: standing_of[update.index].earned * shares.get(update.index, 0) >> 16
        for update in admitted
    }


def influences(given: RoundInput, survivors: Sequence[Candidate]) -> Mapping[int, int]:
    """Return the Q16 influence of each survivor's author, by index (rules 1 and 2)."""
    influence = {
        survivor.index: reputation.influence(given.reputations[survivor.index], given.rules)
        for survivor in survivors
    }
    with_influence = [index for index, value in influence.items() if value > 0]
    if given.enough_updates.is_met(with_influence):  # at least `min_updates`
        return influence
    return {index: max(value, LEAST) for index, value in influence.items()}


def information_caps(given: RoundInput, survivors: Sequence[Candidate]) -> Mapping[int, int]:
    """Return the Q16 cap on each survivor's claimed information, by index (rule 3).

    A validator applies it when it scores a forecast's updates, before the round is decided.
    """
    if not survivors:
        return {}
    traces = {survivor.index: information_of(survivor).trace for survivor in survivors}
    votes = _convert_to_votes(given, influences(given, survivors))
    return _cap_claims(traces, given.config.gates.trace_cap, votes)


def earned_by_samples(given: RoundInput, survivors: Sequence[Candidate]) -> Mapping[int, int]:
    """Return by index the Q16 product of each survivor's influence and the cap on its claimed samples.

    The weights of a risk model's updates start from it.
    """
    if not survivors:
        return {}
    influence = influences(given, survivors)
    samples = {survivor.index: information_of(survivor).update.n_samples for survivor in survivors}
    caps = _cap_claims(samples, given.config.gates.sample_cap, influence)
    return {index: cap * influence[index] >> 16 for index, cap in caps.items()}


def discounted(given: RoundInput, weight: int, staleness: int) -> int:
    """Return `weight` times `stale_discount` for each model by which an update's base model is behind."""
    for _ in range(staleness):
        weight = weight * given.config.gates.stale_discount >> 16
    return weight


def require_enough(given: RoundInput, votes: int) -> None:
    """Check `votes`, the number of admitted updates with influence, against `min_updates`.

    Raises:
        RoundAbortedError: they are too few.
    """
    if votes < given.config.min_updates:
        raise RoundAbortedError(
            f"{votes} updates are good enough to count, {given.config.min_updates} are needed; "
            "the round aborts"
        )


def require_weight(verdicts: tuple[Verdict, ...]) -> tuple[Verdict, ...]:
    """Return the verdicts as they are, if any update has a weight.

    Raises:
        RoundAbortedError: none has.
    """
    if not any(verdict.weight for verdict in verdicts):
        raise RoundAbortedError("no verified update keeps any weight; the round aborts")
    return verdicts


def _cap_claims(claims: Mapping[int, int], multiple: int, votes: Mapping[int, int]) -> Mapping[int, int]:
    """Return by index the Q16 factor that cuts a claim down to `multiple` (Q16) times the weighted median."""
    median = weighted_median([*claims.values()], [votes[index] for index in claims])
    return {index: ratio_cap(claim, multiple, median) for index, claim in claims.items()}


def _convert_to_votes(round_input: RoundInput, influence: Mapping[int, int]) -> Mapping[int, int]:
    """Return each update's vote: its influence, but in the protocol's first version ONE for any influence."""
    if round_input.rules.influence_grows:
        return influence
    return {index: ONE if value else 0 for index, value in influence.items()}
