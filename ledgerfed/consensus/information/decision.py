"""Decides a round of the scheme `information`, from the candidates and their scores.

Rules:
- V7 an update that passes V1-V6 must not be an outlier; `standing` computes its weight;
- V8 the median of its counted scores (`scores`) is at least `score_floor`, and its regret at most
  `regret_limit`; `consensus.information.regret` also says what share of its weight an update keeps;
- neither refuses an update with a misfit up to `misfit_limit` (`consensus.information.claims`). Its author is
  unlike the others and says so by the noise that it states, so distance and regret only lower its weight;
- the updates of a pair (`RoundInput.is_pair`) have no regret, and need no score. One that is refusable and
  below `score_floor` is refused all the same; the round then aborts, which changes no reputation;
- the new model is the exact weighted sum of the admitted information; if its autoregression has roots beyond
  `model_root_bound`, they are contracted (`consensus.information.stability`);
- the federation drifts when more than f, at least two, and a share of `drift_share` of the admitted updates
  with weight report it: a false report costs its author nothing, so f liars must not be enough.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from ledgerfed.consensus.information.regret import quality, regret, share, usual_score
from ledgerfed.consensus.information.stability import stabilise
from ledgerfed.consensus.round_input import (
    Candidate,
    Decision,
    RoundInput,
    information_of,
    measured,
)
from ledgerfed.consensus.scores import ScorerWeights, counted_scores
from ledgerfed.consensus.weights import Standing, require_enough, require_weight, standings, weights
from ledgerfed.protocol.manifest import Drift, Reason, Verdict
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.quorum import at_least
from ledgerfed.protocol.score import lower_median


def decision(given: RoundInput, candidates: Sequence[Candidate], scorer_weights: ScorerWeights) -> Decision:
    """Return the verdicts and the new model; RoundAbortedError: too few updates count."""
    found = standings(given, [c for c in candidates if c.reason is None])
    judged = [_judge(given, c, found, scorer_weights) for c in candidates]
    judged, regrets = _regrets(given, judged, found)
    verdicts = _weighed(given, candidates, judged, found, regrets)
    model, stabilised = _aggregate(given, candidates, verdicts)
    qualities = {index: quality(value, given.config.gates.regret_scale) for index, value in regrets.items()}
    drift = _drift(given, candidates, verdicts)
    return Decision(verdicts, qualities, model, drift=drift, stabilised=stabilised)


def _judge(
    given: RoundInput, candidate: Candidate, found: Mapping[int, Standing], scorer_weights: ScorerWeights
) -> Verdict:
    if candidate.reason is not None:
        return Verdict(candidate.index, candidate.reason, measures=candidate.measures)
    standing = found[candidate.index]
    verdict = _with_measures(
        Verdict(candidate.index, Reason.ADMITTED, measures=candidate.measures),
        {"distance": standing.distance, "distance_limit": standing.limit},
    )
    scores = counted_scores(given, scorer_weights, candidate.index)
    if scores:
        verdict = replace(verdict, score=lower_median(scores), heard=scores)
    refusable = _is_refusable(given, verdict)
    if refusable and standing.distance > standing.limit:
        return replace(verdict, reason=Reason.OUTLIER)
    if verdict.score is None:
        return verdict if given.is_pair(found) else replace(verdict, reason=Reason.UNSCORED)
    if refusable and verdict.score < given.config.gates.score_floor:
        return replace(verdict, reason=Reason.LOW_SCORE)
    return verdict


def _is_refusable(given: RoundInput, verdict: Verdict) -> bool:
    """Return whether distance and scores may refuse an update: it states less error than its rows show."""
    found = dict(verdict.measures).get("misfit")
    return found is None or found > given.config.gates.misfit_limit


def _regrets(
    given: RoundInput, judged: Sequence[Verdict], found: Mapping[int, Standing]
) -> tuple[list[Verdict], Mapping[int, int]]:
    """Return the verdicts after V8's limit on regret, and the regret of each update still admitted."""
    if given.is_pair(found):
        return [*judged], {v.index: 0 for v in judged if v.admitted}
    scores = {v.index: v.score for v in judged if v.admitted and v.score is not None}
    usual = usual_score([*scores.values()], [found[index].influence for index in scores])
    regrets = {index: regret(score, usual) for index, score in scores.items()}
    limit = given.config.gates.regret_limit
    refused = {v.index for v in judged if regrets.get(v.index, 0) > limit and _is_refusable(given, v)}
    verdicts = [_with_measures(v, {"regret": regrets[v.index]}) if v.index in regrets else v for v in judged]
    return (
        [replace(v, reason=Reason.LOW_SCORE) if v.index in refused else v for v in verdicts],
        {index: r for index, r in regrets.items() if index not in refused},
    )


def _with_measures(verdict: Verdict, measures: Mapping[str, int]) -> Verdict:
    return replace(verdict, measures=measured({**dict(verdict.measures), **measures}))


def _weighed(
    given: RoundInput,
    candidates: Sequence[Candidate],
    judged: Sequence[Verdict],
    found: Mapping[int, Standing],
    regrets: Mapping[int, int],
) -> tuple[Verdict, ...]:
    """Return the verdicts with the weights of the admitted updates.

    Raises:
        RoundAbortedError: too few of them have influence.
    """
    admitted = [c for c, v in zip(candidates, judged, strict=True) if v.admitted]
    require_enough(given, given.enough_updates.count(c.index for c in admitted if found[c.index].votes))
    full = weights(given, admitted, found)
    scale = given.config.gates.regret_scale
    weighed = tuple(
        replace(v, weight=full[v.index] * share(regrets[v.index], scale) >> 16) if v.admitted else v
        for v in judged
    )
    return require_weight(weighed)


def _aggregate(
    given: RoundInput, candidates: Sequence[Candidate], verdicts: Sequence[Verdict]
) -> tuple[GlobalModel, int | None]:
    """Return the new model, and the factor by which its roots were contracted, None if they were not."""
    weighed = [
        (information_of(c), v.weight) for c, v in zip(candidates, verdicts, strict=True) if v.weight > 0
    ]
    pooled = given.space.pool(weighed, given.prior, given.config.width)
    exact = given.space.solve(pooled, given.config.theta_scale)
    theta, stabilised = stabilise(exact, given.config.lags, given.config.gates.model_root_bound)
    precision = given.space.precision(pooled, given.config.precision_scale)
    model = GlobalModel(given.config.schema, len(weighed), theta, precision, given.base.kind)
    return model, stabilised


def _drift(given: RoundInput, candidates: Sequence[Candidate], verdicts: Sequence[Verdict]) -> Drift:
    weighed = {c.index: c for c, v in zip(candidates, verdicts, strict=True) if v.weight > 0}
    flags = [
        index for index, c in weighed.items() if c.information is not None and c.information.update.drift
    ]
    flagged, of = len(flags), len(weighed)
    enough = flagged << 16 >= given.config.gates.drift_share * of
    is_vouched_for = at_least(max(1, given.config.faults) + 1, weighed).is_met(flags)
    return Drift(flagged, of, enough and is_vouched_for)
