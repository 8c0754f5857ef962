"""A validator's scores in a round of a risk federation: the share of its weight that each update keeps.

An update is a Newton step of a logistic regression: a member's information matrix H and its moment b, so that
b - H theta is its gradient at the coefficients theta. Each step is judged against the other members' steps,
which stand in for held-out rows. So a score discloses nothing about the validator's own rows, and honest
validators agree. A step passes five stages:
1. Clip: a step that claims far more information or a far larger gradient than the median one is scaled down.
2. Filter: steps that together pull the model in one direction, further than independent ones would, lose
   weight until they do not (the spectral filter of Diakonikolas et al., ICML 2017).
3. Reject: a step *contradicts* the others, and scores -1, if their model has a calibration slope below zero
   on it, further from the median than chance and the usual disagreement explain. Flipped labels do that.
   A step is exact only near the round's base model, and the others' model may be far from that. So a step
   on which the base model has a slope of 1 or more is spared.
4. Calibrate: among MANY members, a calibration slope or intercept that is only unusual costs weight.
5. Size: stages 1 to 4 use the *usual* weights, under which nobody counts more than twice the median number of
   cases. A large member keeps the same share of its *full* weight, unless that moves the model too far.

Without a ridge penalty only stage 3 has an effect, so that honest members get the pooled maximum likelihood.
Auditors compute the scores of old rounds with this file, so a change needs a new version of the protocol's
rules (`protocol.versions`). Stage 5, and all else that depends on `Sizes`, came with version 7. The
number in the name of some `Limits` is that of their first version.

Shapes: m steps, d coefficients. The last coefficient is the common intercept.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from math import ldexp
from typing import Final, Literal

import numpy as np
import numpy.typing as npt

from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.risk.score_inputs import ScoreInputs
from ledgerfed.protocol.score import ONE
from ledgerfed.results.risk.newton_steps import Floats, Step, along, penalty_matrix

type Flags = npt.NDArray[np.bool_]
type Median = Literal["higher", "midpoint"]
INFORMATION: Final = 3.0
"""Stage 1: the largest Frobenius norm of a weighted information matrix, in units of the median one."""
GRADIENT: Final = 6.0
"""Stage 1: the largest norm of a weighted gradient, in units of the median one."""
REFITS: Final = 4
"""Stage 2: the most times that the model is fitted and the filter is run around it."""
REFUSED: Final = 4.0
"""Stage 3: a negative calibration slope is rejected from so many spreads below the median."""
UNUSUAL: Final = 2.0
"""Stage 4 before rules 11: a calibration costs weight from so many spreads beside the median."""
UNUSUAL_LEVEL: Final = 2.5
"""UNUSUAL for an intercept, if there are `Sizes`: honest sites differ in their event rates most of all."""
MANY: Final = 8
"""With fewer members, a median and a spread say too little about what is unusual."""
MAD: Final = 1.48
"""Turns a median absolute deviation into the standard deviation of a normal distribution."""
HARMLESS: Final = 0.1
"""Stages 2 and 5 allow this root mean square change in the cases' log odds: a log loss of about 0.001."""
FARTHEST: Final = 1.5
"""Stage 5 allows a move of this Mahalanobis distance, at which no coefficient moves more standard errors."""
CUTS: Final = 64
"""Stage 5: if so many cuts leave the move too large, no weight beyond the usual counts."""
_DEEPEST_CUT: Final = 0.5
"""The largest share of its weight that a step loses in one pass of stage 2 or 5."""


@dataclass(frozen=True, slots=True)
class Limits:
    """Where a step begins to lose weight.

    Attributes:
        slope: stage 4, in spreads of the calibration slope beside the median.
        level: the same for the intercept.
        edge: stage 2, as a factor on the largest eigenvalue that independent steps give on average.
        median: numpy's name for the median of an even number that stage 4 compares with.
        below_one: stage 3 rejects only a slope that is also so many standard errors below 1. A model without
            signal has slopes of any size, so that their median alone proves nothing.
        spares_supporters: stage 3 spares a step that fully supports the base model.
    """

    slope: float
    level: float
    edge: float = 1.0
    median: Median = "higher"
    below_one: float = 0.0
    spares_supporters: bool = False


LIMITS_4: Final = Limits(UNUSUAL, UNUSUAL)
LIMITS_7: Final = Limits(UNUSUAL, UNUSUAL_LEVEL)
LIMITS_11: Final = Limits(3.5, 3.5, edge=1.5, median="midpoint", below_one=3.0)
"""Under the earlier limits, most consortia of alike sites lost weight somewhere: real rows have heavy tails,
and an average eigenvalue is passed often. 3.5 is the usual limit of a z-score from a median and its MAD."""
LIMITS_13: Final = replace(LIMITS_11, spares_supporters=True)


@dataclass(frozen=True, slots=True, eq=False)
class Sizes:
    """What the members' numbers of cases allow them. A plain False stands for "no member".

    Attributes:
        full: each member's full weight [m], which counts more of a large member's cases than the usual one.
        caps: the share [m] of each member's cases that its usual weight counts.
        tiny: which members [m] have under a quarter of the size that the configuration states as ordinary.
            They do not count towards MANY in stage 5. Set from version 9 of the protocol's rules.
        bridging: which members [m] are the only one with some two modalities (kinds of data). Stage 4 spares
            them, as the others' model counts twice what the two have in common. Also from version 9.
        eliminated: the information [m] about the common intercept that site intercepts have taken out of the
            steps. With it, stages 2 and 5 turn HARMLESS log odds into a distance. From version 13.
    """

    full: Floats
    caps: Floats
    tiny: Flags | bool = False
    bridging: Flags | bool = False
    eliminated: Floats | float = 0.0


def step_scores(given: ScoreInputs, steps: Sequence[Step] | None = None) -> tuple[int, ...]:
    """Return a score for every member, by its index in the registry, as an integer in which ONE stands for 1.

    Args:
        given: the updates that passed the validator's checks, with their authors, weights and base model, all
            in fixed-point integers. A member without such an update keeps its marker from `given.unscored`.
        steps: used in place of the updates' own steps; an audit passes slightly disturbed ones.
    """
    scores, basis = [*given.unscored], given.basis
    if not given.authors:
        return tuple(scores)
    sizes = None
    if given.full:  # empty before version 7 of the protocol's rules
        sizes = Sizes(
            full=np.array(given.full) / ONE,
            caps=np.array(given.caps) / ONE,
            tiny=np.array(given.tiny or False),
            bridging=np.array(given.bridging or False),
            eliminated=np.array(given.eliminated or 0) / ONE,
        )
    # Without a ridge no member has an intercept of its own, so an honest one with a far-off event rate can
    # seem to contradict. It is excused if it is trusted: its reputation has risen since the founding.
    excused = np.array(given.trusted) & (not basis.is_penalised)
    limits = None
    if given.spares_honest_sites:
        limits = LIMITS_13
    elif given.allows_for_chance:
        limits = LIMITS_11
    kept_shares = shares(
        steps or [Step.of(update) for update in given.updates],
        prior=np.array(given.earned) / ONE,
        basis=basis,
        base=np.array([ldexp(value, -given.base.scale) for value in given.base.values]),
        penalty=penalty_matrix(basis, np.array(given.ridge) / ONE),
        design_effect=given.design_effect / ONE,
        excused=excused,
        sizes=sizes,
        limits=limits,
    )
    for index, share in zip(given.authors, kept_shares, strict=True):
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
    limits: Limits | None = None,
) -> Floats:
    """Return the share [m] of its weight that each step keeps, or -1 if it contradicts the others.

    Args:
        steps: the members' Newton steps.
        prior: their usual weights [m], before any score.
        basis: the model's agreed columns. It says how many intercepts there are, and whether a ridge.
        base: the coefficients [d] that the round started from.
        penalty: the ridge penalty, as a diagonal matrix [d, d].
        design_effect: the factor by which several cases of one patient or machine inflate a variance.
        excused: the steps [m] that stage 3 spares while their event rate is far from the others' model's.
        sizes: with these, stage 5 runs, and a share is one of the full weight instead of `prior`.
        limits: by default those of the rules before 11.
    """
    limits = limits or (LIMITS_7 if sizes else LIMITS_4)
    H = np.array([step.information for step in steps])
    moments = np.array([step.moment for step in steps])

    # 1. Clip.
    information_norms = np.array([np.linalg.norm(information) for information in H])
    gradient_norms = np.linalg.norm(moments - H @ base, axis=1)
    clipped = np.minimum(
        _clip_to_median(information_norms, prior, INFORMATION),
        _clip_to_median(gradient_norms, prior, GRADIENT),
    )

    # 2. Filter.
    filtered = clipped * _filter_steps(H, moments, prior * clipped, penalty, sizes, limits)

    # 3. Reject, and 4. calibrate.
    supporters = np.array([limits.spares_supporters and _supports(step, base, basis) for step in steps])
    rejected, calibrated = _judge_calibrations(
        steps, prior * filtered, penalty, basis.intervals, design_effect, excused, supporters, sizes, limits
    )
    if not basis.is_penalised:
        return np.where(rejected, -1.0, 1.0)

    # The first filter only served stages 3 and 4. If they have changed a weight, it runs again on the result.
    kept = np.where(rejected, 0, clipped * calibrated)
    if np.array_equal(kept, clipped):
        kept = filtered
    else:
        kept = kept * _filter_steps(H, moments, prior * kept, penalty, sizes, limits)

    # 5. Size.
    if sizes:
        extra = sizes.full - prior
        members = int(np.count_nonzero(np.where(sizes.tiny, 0, kept * prior)))
        kept_extra = _limit_extra_weights(
            H, moments, kept * prior, kept * extra, penalty, design_effect, members, sizes.eliminated
        )
        lost_weights = extra * (1 - kept_extra)
        kept = kept * (1 - lost_weights / np.maximum(sizes.full, 1 / ONE))  # a full weight may be 0
    return np.where(rejected, -1, kept)


def _clip_to_median(norms: Floats, weights: Floats, factor: float) -> Floats:
    """Return the shares [m] that bring each weighted norm within `factor` times their median (stage 1)."""
    weighted = np.maximum(weights * norms, 1e-100)  # never 0, as it is a divisor
    return np.asarray(np.minimum(1, factor * np.median(weighted[weights > 0]) / weighted))


def _filter_steps(
    H: Floats, moments: Floats, weights: Floats, penalty: Floats, sizes: Sizes | None, limits: Limits
) -> Floats:
    """Return the shares [m] that the spectral filter leaves (stage 2).

    Pulls are measured from the pooled model, which they have already moved. So the model is fitted again
    under the new shares, until these settle. With `sizes`, a pull on the log odds below HARMLESS stays.
    """
    kept, has_weight = np.ones(len(H)), weights > 0
    for _ in range(REFITS):
        information = np.tensordot(weights * kept, H, 1)
        covariance = np.linalg.inv(information + penalty)
        theta = covariance @ ((weights * kept) @ moments)

        # How each step's gradient would move the coefficients, less the mean move.
        moves = weights[:, None] * (moments - H @ theta) @ covariance
        moves[has_weight] -= np.average(moves[has_weight], 0, kept[has_weight])
        gram = moves @ information @ moves.T  # of what each step does to the log odds of all members' rows

        # The largest eigenvalue that independent moves would give, in as many dimensions as the ridge leaves
        # free: the upper edge of the Marchenko-Pastur distribution.
        squared = np.linalg.matrix_power(covariance @ information, 2)
        dimensions = np.trace(squared) ** 2 / np.sum(squared * squared.T)
        edge = np.median(np.diag(gram)[has_weight]) * (1 + np.sqrt(has_weight.sum() / dimensions)) ** 2

        harmless = 0.0
        if sizes:
            harmless = HARMLESS**2 * (information[-1, -1] + np.sum(weights * kept * sizes.eliminated))
        previous = kept
        kept = _limit_top_eigenvalue(gram, max(limits.edge * edge, harmless))
        if np.allclose(previous, kept, atol=0.01):
            break
    return kept


def _limit_top_eigenvalue(gram: Floats, limit: float) -> Floats:
    """Return shares [m] under which the largest eigenvalue of the steps' Gram matrix is within the limit."""
    kept = np.ones(len(gram))
    for _ in range(100 * len(gram)):  # only a bound on the work
        eigenvalues, eigenvectors = np.linalg.eigh(kept[:, None] * gram * kept)
        largest = eigenvalues[-1]
        if largest <= 1.001 * limit or limit <= 0:  # the cuts shrink near the limit, so close is enough
            break
        # Each step loses in proportion to its pull along the top eigenvector.
        pulls = (gram @ (kept * eigenvectors[:, -1])) ** 2 * kept
        kept *= 1 - min(_DEEPEST_CUT, 1 - np.sqrt(limit / largest)) * pulls / pulls.max()
    return kept


def _supports(step: Step, base: Floats, basis: RiskBasis) -> bool:
    """Return whether a step's rows ask for the base model's coefficients, or for larger ones (stage 3)."""
    slope, precision = along(step, base, basis.intervals)
    return precision > 0 and slope >= 1


def _judge_calibrations(
    steps: Sequence[Step],
    weights: Floats,
    penalty: Floats,
    intercepts: int,
    design_effect: float,
    excused: Flags | bool,
    supporters: Flags,
    sizes: Sizes | None,
    limits: Limits,
) -> tuple[Flags, Floats]:
    """Return which steps [m] are rejected (stage 3), and the shares [m] that calibration allows (stage 4)."""
    # 3. The worst step is rejected first, and then the others are judged again without it.
    rejected, had_weight = np.zeros(len(steps), np.bool_), weights > 0
    while True:
        remaining_weights = np.where(rejected, 0, weights)
        remains = remaining_weights > 0
        slopes, slope_precisions, levels, level_precisions = _calibrate_on_each_step(
            steps, remaining_weights, penalty, intercepts
        ).T
        spreads_below = -_spreads_from_median(slopes, slope_precisions, remains, design_effect)
        has_far_event_rate = np.abs(levels) > 1  # in log odds
        is_spared = supporters | (excused & has_far_event_rate)
        is_reversed = (slopes < 0) & ((1 - slopes) * np.sqrt(slope_precisions) > limits.below_one)
        contradicts = ~rejected & ~is_spared & is_reversed & (spreads_below > REFUSED)
        if not contradicts.any():
            break
        worst = int(np.where(contradicts, spreads_below, 0).argmax())
        would_remain = remains.sum() - had_weight[worst]
        if 2 * would_remain <= had_weight.sum():  # more than half must remain
            break
        rejected[worst] = True

    # 4. Beyond its limit, a share falls with the cube of the distance.
    if remains.sum() < MANY:
        return rejected, np.ones(len(steps))
    # With sizes, a calibration is only as precise as the cases in the member's usual weight make it.
    caps: Floats | float = sizes.caps if sizes else 1.0
    level_discount = limits.slope / limits.level
    slope_spreads = _spreads_from_median(
        slopes, caps * slope_precisions, remains, design_effect, limits.median
    )
    level_spreads = _spreads_from_median(
        levels, caps * level_precisions, remains, design_effect, limits.median
    )
    distances = np.maximum(np.abs(slope_spreads), np.abs(level_spreads) * level_discount)
    is_bridging = sizes.bridging if sizes else False
    return rejected, np.where(is_bridging, 1, limits.slope / np.maximum(distances, limits.slope)) ** 3


def _calibrate_on_each_step(
    steps: Sequence[Step], weights: Floats, penalty: Floats, intercepts: int
) -> Floats:
    """Return how the model of all other steps is calibrated on each step's rows.

    A row of the result [m, 4] has the slope, its precision, the *level*, and its precision. The level is the
    calibration intercept: what the member's rows would add to the common intercept.
    """
    precision, moment = penalty.copy(), np.zeros(len(penalty))
    for weight, step in zip(weights, steps, strict=True):
        precision += weight * step.information
        moment += weight * step.moment
    calibrations = []
    for weight, step in zip(weights, steps, strict=True):
        others_theta = np.linalg.solve(precision - weight * step.information, moment - weight * step.moment)
        slope, slope_precision = along(step, others_theta, intercepts)
        intercept_row = step.information[-1]
        level_precision = intercept_row[-1]
        level = (step.moment[-1] - intercept_row @ others_theta) / level_precision
        calibrations.append((slope, slope_precision, level, level_precision))
    return np.array(calibrations)


def _spreads_from_median(
    values: Floats,
    precisions: Floats,
    voters: Flags,
    design_effect: float,
    median: Median = "higher",
) -> Floats:
    """Return how far each value [m] lies above the median of the `voters`' values, in *spreads*.

    A spread is a standard error, widened by the design effect, or by the voters' scatter if that is more.
    """
    z_scores = (values - np.quantile(values[voters], 0.5, method=median)) * np.sqrt(precisions)
    spread = max(np.sqrt(design_effect), MAD * np.median(np.abs(z_scores[voters])))
    return np.asarray(z_scores / spread)


def _limit_extra_weights(
    H: Floats,
    moments: Floats,
    usual: Floats,
    extra: Floats,
    penalty: Floats,
    design_effect: float,
    members: int,
    eliminated: Floats | float,
) -> Floats:
    """Return the shares [m] of the `extra` weights that keep the model near that of the `usual` (stage 5).

    `members` is the number of those that have weight and are not tiny.
    """
    kept = np.ones(len(H))
    if not extra.any():
        return kept
    precision, moment = np.tensordot(usual, H, 1) + penalty, usual @ moments
    usual_theta = np.linalg.solve(precision, moment)

    # Among few members one may hold most cases, so the move may be as large as the error of the estimate.
    # As a squared Mahalanobis distance, that is the effective number of coefficients.
    squared_error = np.trace(np.linalg.solve(precision, precision - penalty)) if members < MANY else 0
    harmless = HARMLESS**2 * (precision[-1, -1] + np.sum(usual * eliminated))
    limit = max(max(FARTHEST**2, squared_error) * design_effect, harmless)

    for _ in range(CUTS):
        added = kept * extra
        theta = np.linalg.solve(precision + np.tensordot(added, H, 1), moment + added @ moments)
        move = theta - usual_theta
        # The distance is squared, as the limit is. The cuts shrink near the limit, so close is enough.
        if (distance := move @ precision @ move) <= 1.01 * limit:
            return kept
        # Only steps that pull along the move lose weight. With the negative ones, pulls sum to the distance.
        pulls = np.maximum(added * ((moments - H @ theta) @ move), 0)
        kept *= 1 - min(_DEEPEST_CUT, 1 - limit / distance) * pulls / pulls.max()
    return np.zeros(len(H))
