"""Decides a forecast's round from its updates and their scores: gates V7 and V8, the weights and the model.

An update is the sufficient statistics of a member's regression. The candidates (`consensus.round_input`) have
been through the gates V1 to V6; one with a `reason` has failed there. Each validator has scored them by its
forecasts of its own hold-out rows (`protocol.score`). Up to f validators may lie. The limits are fields of
`config.gates`. Fractions are Q16 integers, in which 65536 stands for 1.

The steps:
1. Find the robust centre of the updates that have passed. An update's *standing* holds its distance from that
   centre, its influence (`consensus.reputation`), and the weight that both leave it.
2. V7 rejects an update that is too far from the centre. V8 rejects one that too few validators have scored,
   or whose median score is below `score_floor`.
3. V8 also rejects one whose regret (`information.regret`) is above `regret_limit`.
4. Weigh the admitted updates: a regret lowers the weight of the standing. The round aborts if fewer than
   `min_updates` of them have any influence, or if no weight is left.
5. Solve the weighted sum of their sufficient statistics exactly. If the model's autoregression has roots
   beyond `model_root_bound`, so that its forecasts would grow without end, contract them.
6. Declare a *drift*, a change of the data, if the updates with weight that report one are more than f, at
   least two, and a share of `drift_share`. A false report costs nothing, so f liars must not be enough.

Two exceptions:
- Distance, low score and regret reject no update whose misfit (`information.claims`) is at most
  `misfit_limit`. Its author is unlike the others, but states an error that allows for that, so distance and
  regret only lower its weight.
- In a *pair*, two updates before a committee of two or three, nothing shows which is the unusual one. So
  neither has a regret, or needs a score. One that is below `score_floor` and above `misfit_limit` is rejected
  all the same; the round then aborts, which changes no reputation.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from ledgerfed.consensus.information.regret import quality, regret, share, usual_score
from ledgerfed.consensus.information.stability import stabilise
from ledgerfed.consensus.round_input import Candidate, Decision, RoundInput, information_of, measured
from ledgerfed.consensus.scores import ScorerWeights, counted_scores
from ledgerfed.consensus.weights import Standing, require_enough, require_weight, standings, weights
from ledgerfed.protocol.manifest import Drift, Reason, Verdict
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.quorum import at_least
from ledgerfed.protocol.score import lower_median


def decision(given: RoundInput, candidates: Sequence[Candidate], scorer_weights: ScorerWeights) -> Decision:
    """Return the verdicts and the new model, by steps 1 to 6; `scorer_weights` says whose scores count.

    Raises:
        RoundAbortedError: too few updates count.
        InvalidValueError: the updates have no solution in the model's integers.
    """
    # 1. The centre, and each update's distance from it.
    survivors = [candidate for candidate in candidates if candidate.reason is None]
    standing_of = standings(given, survivors)

    # 2. V7, and V8 on the median score.
    judged = [_judge_update(given, candidate, standing_of, scorer_weights) for candidate in candidates]

    # 3. V8 on the regret.
    judged, regrets = _judge_regrets(given, judged, standing_of)

    # 4. The weights.
    verdicts = _weigh_admitted(given, candidates, judged, standing_of, regrets)
    contributions = [
        (candidate, verdict.weight)
        for candidate, verdict in zip(candidates, verdicts, strict=True)
        if verdict.weight > 0
    ]

    # 5. The new global model.
    model, stabilised = _aggregate(given, contributions)

    # 6. The reports of a drift.
    drift = _count_drift_reports(given, [candidate for candidate, _ in contributions])

    # An admitted update's quality, which its author's reputation gains, falls from 1 as its regret grows.
    regret_scale = given.config.gates.regret_scale
    qualities = {index: quality(its_regret, regret_scale) for index, its_regret in regrets.items()}
    return Decision(verdicts, qualities, model, drift=drift, stabilised=stabilised)


def _judge_update(
    round_input: RoundInput,
    candidate: Candidate,
    standing_of: Mapping[int, Standing],
    scorer_weights: ScorerWeights,
) -> Verdict:
    """Return the verdict on one candidate by its distance and its median score, without a weight (step 2)."""
    if candidate.reason is not None:
        return Verdict(candidate.index, candidate.reason, measures=candidate.measures)

    standing = standing_of[candidate.index]
    verdict = Verdict(candidate.index, Reason.ADMITTED, measures=candidate.measures)
    verdict = _add_measures(verdict, {"distance": standing.distance, "distance_limit": standing.limit})
    # Each validator's score is repeated by its weight, so that the lower median is a weighted one. There are
    # none if too few validators have scored. The verdict keeps them as `heard`.
    scores = counted_scores(round_input, scorer_weights, candidate.index)
    if scores:
        verdict = replace(verdict, score=lower_median(scores), heard=scores)

    may_reject = _understates_error(round_input, verdict)
    if may_reject and standing.distance > standing.limit:
        return replace(verdict, reason=Reason.OUTLIER)
    if verdict.score is None:
        return verdict if round_input.is_pair(standing_of) else replace(verdict, reason=Reason.UNSCORED)
    if may_reject and verdict.score < round_input.config.gates.score_floor:
        return replace(verdict, reason=Reason.LOW_SCORE)
    return verdict


def _judge_regrets(
    round_input: RoundInput, verdicts: Sequence[Verdict], standing_of: Mapping[int, Standing]
) -> tuple[list[Verdict], Mapping[int, int]]:
    """Return the verdicts after the limit on regret, and by index the regrets of those admitted (step 3)."""
    if round_input.is_pair(standing_of):
        return list(verdicts), {verdict.index: 0 for verdict in verdicts if verdict.admitted}

    scores = {
        verdict.index: verdict.score for verdict in verdicts if verdict.admitted and verdict.score is not None
    }
    influences = [standing_of[index].influence for index in scores]
    median_over_updates = usual_score([*scores.values()], influences)
    limit = round_input.config.gates.regret_limit

    judged, regrets = [], {}
    for verdict in verdicts:
        if verdict.index in scores:
            its_regret = regret(scores[verdict.index], median_over_updates)
            verdict = _add_measures(verdict, {"regret": its_regret})
            if its_regret > limit and _understates_error(round_input, verdict):
                verdict = replace(verdict, reason=Reason.LOW_SCORE)
            else:
                regrets[verdict.index] = its_regret
        judged.append(verdict)
    return judged, regrets


def _weigh_admitted(
    round_input: RoundInput,
    candidates: Sequence[Candidate],
    verdicts: Sequence[Verdict],
    standing_of: Mapping[int, Standing],
    regrets: Mapping[int, int],
) -> tuple[Verdict, ...]:
    """Return the verdicts with the weights of the admitted updates (step 4).

    Raises:
        RoundAbortedError: too few of them have influence, or none keeps any weight.
    """
    admitted = [
        candidate for candidate, verdict in zip(candidates, verdicts, strict=True) if verdict.admitted
    ]
    with_influence = [candidate.index for candidate in admitted if standing_of[candidate.index].votes]
    require_enough(round_input, round_input.enough_updates.count(with_influence))

    # An update keeps all of its weight without regret, and a quarter with a regret of `regret_scale`.
    full_weights = weights(round_input, admitted, standing_of)
    weighed = []
    for verdict in verdicts:
        if verdict.admitted:
            kept_share = share(regrets[verdict.index], round_input.config.gates.regret_scale)
            verdict = replace(verdict, weight=full_weights[verdict.index] * kept_share >> 16)
        weighed.append(verdict)
    return require_weight(tuple(weighed))


def _aggregate(
    round_input: RoundInput, contributions: Sequence[tuple[Candidate, int]]
) -> tuple[GlobalModel, int | None]:
    """Return the model of these updates and weights, and the factor on its roots, if contracted (step 5)."""
    config = round_input.config
    algebra = round_input.space  # the functions that sum and solve this kind of update
    ridge_penalty = round_input.prior

    # The normal equations, of `width` columns: the weighted sum of the updates, plus the ridge penalty.
    summands = [(information_of(candidate), weight) for candidate, weight in contributions]
    normal_equations = algebra.pool(summands, ridge_penalty, config.width)

    # A scale is the number of fractional bits to which a result is rounded.
    solution = algebra.solve(normal_equations, config.theta_scale)
    coefficients, contraction = stabilise(solution, config.lags, config.gates.model_root_bound)
    model = GlobalModel(
        schema=config.schema,  # the hash of the agreed columns
        contributors=len(summands),
        theta=coefficients,
        precision=algebra.precision(normal_equations, config.precision_scale),
        kind=round_input.base.kind,  # that of the last model: coefficients, or the retired predictions
    )
    return model, contraction


def _count_drift_reports(round_input: RoundInput, contributors: Sequence[Candidate]) -> Drift:
    """Return how many of the updates with weight report a drift, and whether that declares one (step 6)."""
    config = round_input.config
    members = [candidate.index for candidate in contributors]
    reporters = [candidate.index for candidate in contributors if information_of(candidate).update.drift]
    is_common = len(reporters) << 16 >= config.gates.drift_share * len(members)
    is_vouched_for = at_least(max(1, config.faults) + 1, members).is_met(reporters)  # `faults` is f
    return Drift(flagged=len(reporters), of=len(members), declared=is_common and is_vouched_for)


def _understates_error(round_input: RoundInput, verdict: Verdict) -> bool:
    """Return whether an update's misfit is above the limit, or was not measured: V7 and V8 may reject it."""
    misfit = dict(verdict.measures).get("misfit")  # gate V5 has recorded it, if there is a limit
    return misfit is None or misfit > round_input.config.gates.misfit_limit


def _add_measures(verdict: Verdict, measures: Mapping[str, int]) -> Verdict:
    """Return the verdict with these named numbers added to those that it records."""
    return replace(verdict, measures=measured({**dict(verdict.measures), **measures}))
