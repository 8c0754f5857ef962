"""The calibration intercept and slope, by logistic regression of the outcome on the risk's logit (Cox 1958).

Rules:
1. Newton's method starts at the intercept 0 and the slope 1. For the calibration intercept, the slope stays
   1;
2. a step's length is the root mean square of what it adds to the rows' log odds. It is cut to 4;
3. a step above 2^-6 that raises the loss is halved. What a shorter one gains can be lost in rounding;
4. the fit ends with a step below 2^-20;
5. there is no estimate if the information is singular, as for a constant risk, or after 30 sums, as when the
   risk separates the outcomes.
"""

from __future__ import annotations

from typing import Final

from ledgerfed.consensus.totals.statistics.figures import (
    Table,
)
from ledgerfed.consensus.totals.statistics.linear import (
    ONE,
    Matrix,
    Vector,
    applied,
    inner,
    over,
    root,
    symmetric,
    times,
)
from ledgerfed.consensus.totals.statistics.validation.questions import (
    Computation,
    Question,
    Step,
    real_argument,
)
from ledgerfed.consensus.totals.statistics.validation.strata import (
    LOGIT_BOUND,
    Sample,
    estimate_of,
)
from ledgerfed.protocol.totals import REAL, Quantity

_LONGEST_STEP: Final = 4 * ONE
_SAFE_STEP: Final = ONE >> 6
_LAST_STEP: Final = ONE >> 20
_MOST_SUMS: Final = 30
_ROUNDING: Final = ONE >> 30
"""So much for each row, in an information, may be due to the rounding of sums."""


def fit_calibration(sample: Sample, *, with_slope: bool) -> Computation[Table]:
    """Return a stratum's key `slope`, or its key `intercept`."""
    key, reported = ("slope", 1) if with_slope else ("intercept", 0)
    quantities = [Quantity(REAL, 6, LOGIT_BOUND)]
    if sample.is_robust:
        quantities.append(Quantity(REAL, 3, LOGIT_BOUND * sample.weight_bound))
    rounding = sample.rows * _ROUNDING
    best, least_loss, step = [0, ONE], 0, [0, 0]
    for _ in range(_MOST_SUMS):
        tried = [best[0] + step[0], best[1] + step[1]]
        question = Question(Step.DERIVATIVES, sample.stratum, tuple(quantities), [real_argument(*tried)])
        ((derivatives, *meat),) = yield [question]
        loss, gradient, information = derivatives[0], derivatives[1:3], derivatives[3:]
        if _step_length(sample, step) > _SAFE_STEP and loss > least_loss:
            step = [change // 2 for change in step]
            continue
        inverse = _invert(information, rounding, with_slope=with_slope)
        if inverse is None:
            break
        best, least_loss, step = tried, loss, applied(inverse, gradient)
        length = _step_length(sample, step)
        if length < _LAST_STEP:
            row = inverse[reported]
            variance = inner(row, applied(symmetric(meat[0], 2), row)) if meat else row[reported]
            return {key: estimate_of(best[reported] + step[reported], variance)}
        if length > _LONGEST_STEP:
            step = [change * _LONGEST_STEP // length for change in step]
    return {key: None}


def _invert(information: Vector, rounding: int, *, with_slope: bool) -> Matrix | None:
    of_intercept, mixed, of_slope = information
    if of_intercept <= rounding:
        return None
    if not with_slope:
        return [[over(ONE, of_intercept), 0], [0, 0]]
    determinant = times(of_intercept, of_slope) - times(mixed, mixed)
    if determinant <= times(of_intercept, rounding):
        return None
    return symmetric([over(entry, determinant) for entry in (of_slope, -mixed, of_intercept)], 2)


def _step_length(sample: Sample, step: Vector) -> int:
    at_mean = step[0] + times(step[1], sample.mean_logit)
    return root(times(at_mean, at_mean) + times(times(step[1], step[1]), sample.logit_variance))
