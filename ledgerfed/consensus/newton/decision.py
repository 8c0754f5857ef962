"""Decides a round of the scheme `newton`: one Newton step of ridge logistic regression on the members' sums.

The method is GLORE's (Wu, Jiang, Kim and Ohno-Machado, JAMIA 19, 2012), with a ridge and robust weights.

Rules:
- a score is the share of its weight that an update should keep (`risk.model.trust`). V8 refuses an update
  whose median score is below `score_floor`;
- its weight is that median, if above zero, times the full weight of `consensus.newton.sizes`;
- from rules 7 on, any score above zero is good for the author's reputation: a large or unlike site may get a
  low one;
- the updates of a pair (`RoundInput.is_pair`) have their full weights, whatever their scores;
- the penalty of each group of columns is the median of the admitted updates' votes, weighted by influence;
  the intercepts have none beyond the configuration's `prior`;
- the model solves (sum of weight * R'R + penalties) theta = sum of weight * R'z, exactly;
- the model's limit is the widest that an update with weight declares;
- the fit has converged when, from a base model with contributors, the coefficients move by at most a tenth of
  a standard error in the mean square; without a ridge, whose standard errors are quoted, by a hundredth.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Final

from ledgerfed.consensus.aggregation.information import (
    PRODUCT_SCALE,
    Pooled,
    penalised,
    pool,
    precision_triangle,
    solve,
)
from ledgerfed.consensus.newton.calibration import apart_among, offset_of
from ledgerfed.consensus.newton.gates import step_of
from ledgerfed.consensus.newton.sizes import sizes
from ledgerfed.consensus.round_input import Candidate, Decision, RoundInput
from ledgerfed.consensus.scores import ScorerWeights, counted_scores
from ledgerfed.consensus.weights import influences, require_enough, require_weight
from ledgerfed.protocol.fixedpoint import FixedVector, dot
from ledgerfed.protocol.hashing import MAX_NUMBER
from ledgerfed.protocol.manifest import Reason, Verdict
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.risk.basis import read_risk_basis
from ledgerfed.protocol.risk.newton import Fit
from ledgerfed.protocol.score import ONE, lower_median, weighted_median

CONVERGED: Final = ONE // 100
CONVERGED_WITHOUT_RIDGE: Final = ONE // 10_000
LENIENCE: Final = 8
"""Before rules 7, an update has full quality from a score of 1/8 on."""


def decision(given: RoundInput, candidates: Sequence[Candidate], scorer_weights: ScorerWeights) -> Decision:
    """Return the verdicts and the new model; RoundAbortedError: too few updates count."""
    survivors = [c for c in candidates if c.reason is None]
    sized = sizes(given, survivors)
    earned = {index: size.full for index, size in sized.items()}
    verdicts = tuple(_judge(given, c, earned, scorer_weights) for c in candidates)
    voters = [c for c in candidates if verdicts[c.index].admitted and earned[c.index]]
    require_enough(given, given.enough_updates.count(c.index for c in voters))
    weighed = [(*step_of(candidates[v.index]), v.weight) for v in require_weight(verdicts) if v.weight]
    config = given.config
    basis = read_risk_basis(config.basis)
    ridge, design_effect = votes(given, voters)
    total = pool(((information, weight) for information, _, weight in weighed), given.prior, config.width)
    total = penalised(total, [*(ridge[column.group] for column in basis.columns), *[0] * basis.intervals])
    theta = solve(total, config.theta_scale)
    precision = precision_triangle(total, config.precision_scale)
    step = _step(total, given.base.theta, theta)
    tolerance = CONVERGED if basis.is_penalised else CONVERGED_WITHOUT_RIDGE
    fit = Fit(
        ridge,
        step,
        converged=given.base.contributors > 0 and step <= tolerance,
        cases=sum(information.update.n_samples for information, _, _ in weighed),
        events=sum(summary.events for _, summary, _ in weighed),
        design_effect=design_effect,
        limit=max((summary.limit for _, summary, _ in weighed if summary.limit), default=None),
    )
    if given.rules.fits_unlike_members:
        said = [
            (step_of(candidates[v.index])[1], v.weight, sized[v.index].usual) for v in verdicts if v.weight
        ]
        apart = apart_among([summary for summary, _, _ in said], len(basis.encodings))
        fit = replace(fit, offset=offset_of(said), apart=apart)
    lenience = ONE if given.rules.counts_large_sites else LENIENCE
    qualities = {v.index: max(0, min(ONE, lenience * (v.score or 0))) for v in verdicts if v.admitted}
    if given.is_pair(survivors):
        qualities = dict.fromkeys(qualities, ONE)
    return Decision(verdicts, qualities, GlobalModel(config.schema, len(weighed), theta, precision), fit=fit)


def votes(given: RoundInput, voters: Sequence[Candidate]) -> tuple[tuple[int, ...], int]:
    """Return the medians of these updates' votes: the penalty of each group, and the design effect; Q16."""
    influence = [*influences(given, voters).values()]
    summaries = [step_of(candidate)[1] for candidate in voters]
    by_group = zip(*(summary.ridge for summary in summaries), strict=True)
    ridge = tuple(weighted_median(penalties, influence) for penalties in by_group)
    return ridge, weighted_median([summary.design_effect for summary in summaries], influence)


def _judge(
    given: RoundInput, candidate: Candidate, earned: Mapping[int, int], scorer_weights: ScorerWeights
) -> Verdict:
    verdict = Verdict(candidate.index, candidate.reason or Reason.UNSCORED, measures=candidate.measures)
    if candidate.reason is None and given.is_pair(earned):
        return replace(verdict, reason=Reason.ADMITTED, weight=earned[candidate.index])
    scores = () if candidate.reason else counted_scores(given, scorer_weights, candidate.index)
    if not scores:
        return verdict
    score = lower_median(scores)
    if score < given.config.gates.score_floor:
        return replace(verdict, reason=Reason.CONTRADICTS, score=score, heard=scores)
    weight = earned[candidate.index] * max(0, score) >> 16
    return replace(verdict, reason=Reason.ADMITTED, score=score, weight=weight, heard=scores)


def _step(total: Pooled, before: FixedVector, after: FixedVector) -> int:
    """Return move' precision move / d, Q16."""
    move = [new - old for new, old in zip(after.values, before.values, strict=True)]
    return min(
        MAX_NUMBER, dot(move, total.matrix.times(move)) // (len(move) << PRODUCT_SCALE + 2 * after.scale)
    )
