"""Decides a round: a pure function in integers from evidence to outcome.

Rules:
- with fewer than 2f + 1 score reveals the round aborts;
- V3 an update counts as available when f + 1 reveals hold it;
- V7 an update that passes V1-V6 must not be an outlier; `standing` computes its weight;
- V8 the median of its counted scores (`scores`) is at least `score_floor`, and its regret at most
  `regret_limit`; `consensus.regret` also says what share of its weight an update keeps;
- the round aborts if fewer than `min_updates` admitted updates have influence, or if none keeps any weight;
  it never falls back to a plain mean;
- the new model is the exact weighted sum of the admitted information; if its autoregression has roots beyond
  `model_root_bound`, they are contracted (`consensus.stability`). An aborted round changes nothing;
- the federation drifts when more than f, at least two, and a share of `drift_share` of the admitted updates
  with weight report it: a false report costs its author nothing, so f liars must not be enough.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from ledgerfed.consensus import reputation as rule
from ledgerfed.consensus.gates import MEASURE_MAX, Candidate, RoundInput, information_of, pass_gates
from ledgerfed.consensus.history import shown_openings
from ledgerfed.consensus.regret import quality, regret, share, usual_score
from ledgerfed.consensus.scores import ScorerWeights, counted_scores, scorers, validated, weigh_scorers
from ledgerfed.consensus.stability import stabilise
from ledgerfed.consensus.weights import Standing, standings, weights
from ledgerfed.errors import InvalidValueError, RoundAbortedError
from ledgerfed.protocol.manifest import Drift, Outcome, Reason, Scorer, Verdict
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.reputation import Reputation
from ledgerfed.protocol.score import lower_median


def decide(given: RoundInput) -> Outcome:
    """Return the outcome of a round from authenticated evidence.

    Raises:
        RoundAbortedError: too few reveals, too few verified updates with influence, or their sum does not fit
            the integers of the model.
    """
    reveals = given.evidence.reveals
    needed = 2 * given.config.faults + 1
    if len(reveals) < needed:
        raise RoundAbortedError(f"{len(reveals)} score reveals, {needed} are needed; the round aborts")
    candidates, scorer_weights = pass_gates(given, available(given)), weigh_scorers(given)
    try:
        found = standings(given, [c for c in candidates if c.reason is None])
        judged = [_judge(given, c, found, scorer_weights) for c in candidates]
        judged, regrets = _regrets(given, judged, found)
        verdicts = _weighed(given, candidates, judged, found, regrets)
        model, stabilised = _aggregate(given, candidates, verdicts)
    except InvalidValueError as error:
        raise RoundAbortedError(f"the updates cannot be added up; the round aborts: {error}") from error
    conduct = scorers(given, scorer_weights, verdicts)
    return Outcome(
        federation=given.evidence.federation,
        round=given.evidence.round,
        base_model=given.base.hash(),
        evidence=given.evidence.hash(),
        verdicts=verdicts,
        model=model,
        reputations=_new_reputations(given, verdicts, conduct, regrets),
        depth=given.config.depth,
        drift=_drift(given, candidates, verdicts),
        stabilised=stabilised,
        aggregation=given.config.aggregation,
        scorers=conduct,
    )


def available(given: RoundInput) -> frozenset[int]:
    """Return the indices whose opening at least f + 1 reveals hold; raises as `shown_openings`."""
    return frozenset(o.index for o in shown_openings(given.config, given.evidence, given.payloads))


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
    if standing.distance > standing.limit:
        return replace(verdict, reason=Reason.OUTLIER)
    if verdict.score is None:
        return replace(verdict, reason=Reason.UNSCORED)
    if verdict.score < given.config.gates.score_floor:
        return replace(verdict, reason=Reason.LOW_SCORE)
    return verdict


def _regrets(
    given: RoundInput, judged: Sequence[Verdict], found: Mapping[int, Standing]
) -> tuple[list[Verdict], Mapping[int, int]]:
    """Return the verdicts after V8's limit on regret, and the regret of each update still admitted."""
    scores = {v.index: v.score for v in judged if v.admitted and v.score is not None}
    usual = usual_score([*scores.values()], [found[index].influence for index in scores])
    regrets = {index: regret(score, usual) for index, score in scores.items()}
    limit = given.config.gates.regret_limit
    verdicts = [_with_measures(v, {"regret": regrets[v.index]}) if v.index in regrets else v for v in judged]
    return (
        [replace(v, reason=Reason.LOW_SCORE) if regrets.get(v.index, 0) > limit else v for v in verdicts],
        {index: r for index, r in regrets.items() if r <= limit},
    )


def _with_measures(verdict: Verdict, measures: Mapping[str, int]) -> Verdict:
    both = {**dict(verdict.measures), **measures}
    return replace(verdict, measures=tuple(sorted((k, min(v, MEASURE_MAX)) for k, v in both.items())))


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
    votes = sum(found[c.index].votes for c in admitted)
    if votes < given.config.min_updates:
        raise RoundAbortedError(
            f"{votes} updates are good enough to count, {given.config.min_updates} are needed; "
            "the round aborts"
        )
    full, scale = weights(given, admitted, found), given.config.gates.regret_scale
    weighed = tuple(
        replace(v, weight=full[v.index] * share(regrets[v.index], scale) >> 16) if v.admitted else v
        for v in judged
    )
    if not any(v.weight for v in weighed):
        raise RoundAbortedError("no verified update keeps any weight; the round aborts")
    return weighed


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
    flags = [
        c.update is not None and c.update.drift
        for c, v in zip(candidates, verdicts, strict=True)
        if v.weight > 0
    ]
    flagged, of = sum(flags), len(flags)
    enough = flagged << 16 >= given.config.gates.drift_share * of
    return Drift(flagged, of, enough and flagged > max(1, given.config.faults))


def _new_reputations(
    given: RoundInput,
    verdicts: Sequence[Verdict],
    conduct: Sequence[Scorer],
    regrets: Mapping[int, int],
) -> tuple[Reputation, ...]:
    scale = given.config.gates.regret_scale
    trained = [
        rule.train_step(
            given.reputations[v.index],
            v.reason,
            quality(regrets[v.index], scale) if v.admitted else 0,
            given.evidence.round,
        )
        for v in verdicts
    ]
    return tuple(validated(given, verdicts, conduct, index, r) for index, r in enumerate(trained))
