"""A validator's scores of Newton steps: the share of its weight that each should keep.

Every step is held against the other members' steps, which stand for their held-out rows. So a score
discloses nothing about the validator's own, and honest validators agree. Rules:
1. a step that claims far more information or a far larger gradient than the median one is scaled down;
2. steps that together pull the model in one direction, further than independent ones would, lose weight until
   they do not (the spectral filter of Diakonikolas et al., ICML 2017, at the edge of Marchenko and Pastur);
3. a step **contradicts** the others, and scores -1, if their model has a calibration slope below zero on it,
   further from the median than chance and the members' usual disagreement explain: flipped labels do that;
4. among MANY members, a calibration slope or intercept that is only unusual costs weight; from rules 9 on,
   not that of the only member with some two modalities.

All that is judged at the members' usual weights, under which nobody counts more than twice the median number
of cases (`consensus.newton.sizes`). From rules 7 on, large and unlike sites keep more:
5. in rule 4, a calibration is only as precise as those cases make it, and an intercept may lie further off;
6. rule 2 leaves a pull alone that moves the log odds by less than HARMLESS;
7. a large member keeps the same share of its full weight, as long as all weight beyond the usual moves the
   model by no more than HARMLESS or FARTHEST. Otherwise those that pull that way lose some of it. Among
   fewer than MANY, one member may hold most cases, and the move may be as large as the error of the estimate.
   From rules 9 on, tiny members do not count towards MANY here.

Without a ridge only the third has an effect, so that honest members get the pooled maximum likelihood. No
member then has an intercept of its own, and after the first round a step about an event rate far from the
model's says nothing of the slope: it is refused only if its author's reputation has suffered already.

Auditors compute the scores of old rounds with this file, so a change needs new rules (`protocol.versions`).

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from math import ldexp
from typing import Final, TypeAlias

import numpy as np
import numpy.typing as npt

from ledgerfed.audit.results.newton_steps import Floats, Step, along, penalty_matrix
from ledgerfed.protocol.risk_basis import RiskBasis
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.score_inputs import ScoreInputs

Flags: TypeAlias = npt.NDArray[np.bool_]
INFORMATION: Final = 3.0
GRADIENT: Final = 6.0
"""The largest Frobenius norm of the information, and norm of the gradient, in units of their medians."""
REFITS: Final = 4
REFUSED: Final = 4.0
UNUSUAL: Final = 2.0
"""From how many spreads beside the median a calibration is refused, and loses weight."""
MANY: Final = 8
"""With fewer members, a median and a spread say too little about what is unusual."""
MAD: Final = 1.48
UNUSUAL_LEVEL: Final = 2.5
"""UNUSUAL for an intercept, from rules 7 on: honest sites differ in their event rates most of all."""
HARMLESS: Final = 0.1
"""The root mean square of a change in the cases' log odds. It costs a log loss of about 0.001."""
FARTHEST: Final = 1.5
"""A Mahalanobis distance, so no coefficient moves by more standard errors."""
CUTS: Final = 64


@dataclass(frozen=True, slots=True, eq=False)
class Sizes:
    """The members' `full` weights [m], the `caps` [m] in their usual ones; who is `tiny` or `bridging`."""

    full: Floats
    caps: Floats
    tiny: Flags | bool = False
    bridging: Flags | bool = False


def step_scores(given: ScoreInputs, steps: Sequence[Step] | None = None) -> tuple[int, ...]:
    """Return the score of every registry position, Q16; `steps` stand in for those of the updates."""
    scores, basis = [*given.unscored], given.basis
    if given.authors:
        kinds = np.array(given.tiny or False), np.array(given.bridging or False)
        found = shares(
            steps or [Step.of(update) for update in given.updates],
            np.array(given.earned) / ONE,
            basis,
            np.array([ldexp(value, -given.base.scale) for value in given.base.values]),
            penalty_matrix(basis, np.array(given.ridge) / ONE),
            given.design_effect / ONE,
            np.array(given.trusted) & (not basis.is_penalised),
            Sizes(np.array(given.full) / ONE, np.array(given.caps) / ONE, *kinds) if given.full else None,
        )
        for index, share in zip(given.authors, found, strict=True):
            scores[index] = round(ONE * share)
    return tuple(scores)


def shares(
    steps: Sequence[Step],
    prior: Floats,
    basis: RiskBasis,
    base: Floats,
    penalty: Floats,
    design_effect: float,
    excused: Flags | bool = False,
    sizes: Sizes | None = None,
) -> Floats:
    """Return for each step the share of its `prior` weight [m] that it keeps, or -1 if it contradicts.

    The `excused` are not refused while their event rate is far from the model's. With `sizes`, rules 7 hold:
    `prior` are the usual weights, and a share is one of the full weight.
    """
    H, moments = np.array([s.information for s in steps]), np.array([s.moment for s in steps])
    claimed, pull = np.array([np.linalg.norm(h) for h in H]), np.linalg.norm(moments - H @ base, axis=1)
    clipped = np.minimum(_within(claimed, prior, INFORMATION), _within(pull, prior, GRADIENT))
    harmless = HARMLESS if sizes else 0.0
    filtered = clipped * _filtered(H, moments, prior * clipped, penalty, harmless)
    refused, agreed = _calibrated(
        steps, prior * filtered, penalty, basis.intervals, design_effect, excused, sizes
    )
    if not basis.is_penalised:
        return np.where(refused, -1.0, 1.0)
    kept = np.where(refused, 0, clipped * agreed)
    if np.array_equal(kept, clipped):
        kept = filtered
    else:
        kept = kept * _filtered(H, moments, prior * kept, penalty, harmless)
    if sizes:
        beyond = sizes.full - prior
        members = int(np.count_nonzero(np.where(sizes.tiny, 0, kept * prior)))
        near = _kept_beyond(H, moments, kept * prior, kept * beyond, penalty, design_effect, members)
        lost = beyond * (1 - near)
        kept = kept * (1 - lost / np.maximum(sizes.full, 1 / ONE))
    return np.where(refused, -1, kept)


def _kept_beyond(
    H: Floats,
    moments: Floats,
    usual: Floats,
    beyond: Floats,
    penalty: Floats,
    design_effect: float,
    members: int,
) -> Floats:
    """Return the shares [m] of the weights `beyond` the `usual` ones that leave the model near enough."""
    kept = np.ones(len(H))
    if not beyond.any():
        return kept
    precision, moment = np.tensordot(usual, H, 1) + penalty, usual @ moments
    centre = np.linalg.solve(precision, moment)
    fitted = np.trace(np.linalg.solve(precision, precision - penalty)) if members < MANY else 0
    limit = max(max(FARTHEST**2, fitted) * design_effect, HARMLESS**2 * precision[-1, -1])
    for _ in range(CUTS):
        more = kept * beyond
        theta = np.linalg.solve(precision + np.tensordot(more, H, 1), moment + more @ moments)
        move = theta - centre
        if (distance := move @ precision @ move) <= 1.01 * limit:
            return kept
        pulling = np.maximum(more * ((moments - H @ theta) @ move), 0)  # unclipped, they sum to the distance
        kept *= 1 - min(0.5, 1 - limit / distance) * pulling / pulling.max()
    return np.zeros(len(H))


def _within(sizes: Floats, prior: Floats, factor: float) -> Floats:
    """Return the shares [m] that bring weighted sizes within a multiple of their median."""
    weighted = np.maximum(prior * sizes, 1e-100)
    return np.asarray(np.minimum(1, factor * np.median(weighted[prior > 0]) / weighted))


def _calibrated(
    steps: Sequence[Step],
    weights: Floats,
    penalty: Floats,
    intervals: int,
    design_effect: float,
    excused: Flags | bool,
    sizes: Sizes | None,
) -> tuple[Flags, Floats]:
    """Return which steps contradict the others, and the shares [m] that their calibration allows.

    The worst is refused first, and then the others are judged again; more than half always remain.
    """
    refused, voters = np.zeros(len(steps), np.bool_), weights > 0
    while True:
        used = np.where(refused, 0, weights)
        slope, slope_weight, level, level_weight = _calibrations(steps, used, penalty, intervals).T
        below = -_beside_median(slope, slope_weight, used > 0, design_effect)
        judged = ~refused & ~(excused & (np.abs(level) > 1))
        suspects = np.where(judged & (slope < 0) & (below > REFUSED), below, 0)
        worst = int(suspects.argmax())
        if not suspects[worst] or 2 * ((used > 0).sum() - voters[worst]) <= voters.sum():
            break
        refused[worst] = True
    if (used > 0).sum() < MANY:
        return refused, np.ones(len(steps))
    caps, lenience = (sizes.caps, UNUSUAL / UNUSUAL_LEVEL) if sizes else (1.0, 1.0)
    off = np.maximum(
        np.abs(_beside_median(slope, caps * slope_weight, used > 0, design_effect)),
        np.abs(_beside_median(level, caps * level_weight, used > 0, design_effect)) * lenience,
    )
    return refused, np.where(sizes.bridging if sizes else False, 1, UNUSUAL / np.maximum(off, UNUSUAL)) ** 3


def _calibrations(steps: Sequence[Step], weights: Floats, penalty: Floats, intervals: int) -> Floats:
    """Return [m, 4]: slope and intercept of the others' model on each step, each with its precision."""
    precision, moment = penalty.copy(), np.zeros(len(penalty))
    for weight, step in zip(weights, steps, strict=True):
        precision += weight * step.information
        moment += weight * step.moment
    found = []
    for weight, step in zip(weights, steps, strict=True):
        theta = np.linalg.solve(precision - weight * step.information, moment - weight * step.moment)
        ones = step.information[-1]
        found.append((*along(step, theta, intervals), (step.moment[-1] - ones @ theta) / ones[-1], ones[-1]))
    return np.array(found)


def _beside_median(values: Floats, precisions: Floats, voters: Flags, design_effect: float) -> Floats:
    """Return how far values lie from their median: in standard errors, or in their spread if that is more."""
    off = (values - np.quantile(values[voters], 0.5, method="higher")) * np.sqrt(precisions)
    return np.asarray(off / max(np.sqrt(design_effect), MAD * np.median(np.abs(off[voters]))))


def _filtered(H: Floats, moments: Floats, weights: Floats, penalty: Floats, harmless: float) -> Floats:
    """Return the shares [m] after the spectral filter, each time about the model that the last ones give."""
    kept, voters = np.ones(len(H)), weights > 0
    for _ in range(REFITS):
        information = np.tensordot(weights * kept, H, 1)
        covariance = np.linalg.inv(information + penalty)
        theta = covariance @ ((weights * kept) @ moments)
        moves = weights[:, None] * (moments - H @ theta) @ covariance
        moves[voters] -= np.average(moves[voters], 0, kept[voters])
        gram = moves @ information @ moves.T  # of what each step does to the log odds of all members' rows
        squared = np.linalg.matrix_power(covariance @ information, 2)
        dimensions = np.trace(squared) ** 2 / np.sum(squared * squared.T)
        edge = np.median(np.diag(gram)[voters]) * (1 + np.sqrt(voters.sum() / dimensions)) ** 2
        before, kept = kept, _filter(gram, max(edge, harmless**2 * information[-1, -1]))
        if np.allclose(before, kept, atol=0.01):
            break
    return kept


def _filter(gram: Floats, limit: float) -> Floats:
    """Return shares [m] under which the largest eigenvalue of the steps' Gram matrix is within the limit."""
    kept = np.ones(len(gram))
    for _ in range(100 * len(gram)):
        values, vectors = np.linalg.eigh(kept[:, None] * gram * kept)
        if values[-1] <= 1.001 * limit or limit <= 0:
            break
        pulling = (gram @ (kept * vectors[:, -1])) ** 2 * kept
        kept *= 1 - min(0.5, 1 - np.sqrt(limit / values[-1])) * pulling / pulling.max()
    return kept
