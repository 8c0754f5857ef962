"""Fits and runs state space models, most of them of statsmodels, over a series of episodes.

Rules:
- a filter runs over the rows of the fit and the past they look back to: the reach of the basis, and at least
  two seasons for the states to settle. Least squares on the basis uses the same values;
- a fit uses only the `newest` rows, as many as its family can afford;
- a gap longer than every lag of the basis, held values included, ends an episode (a batch, a patient): the
  next value starts anew;
- every episode has a model of its own, whose states start anew; all of them share the parameters, and the fit
  maximises the sum of their likelihoods;
- the search runs over parameters without bounds, which the model itself turns into allowed ones. Its slopes
  are central differences: the complex steps of statsmodels are wrong for models that start stationary with
  two or more states;
- parameters are rounded to multiples of 2^-20, far above the rounding errors of the linear algebra, and
  predictions use the rounded ones, so that other machines compute the same update.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final

import numpy as np
from numpy.typing import ArrayLike

from ledgerfed.data.regression.design import Design
from ledgerfed.data.series.arrays import Booleans, Floats
from ledgerfed.errors import FitError

_GRID: Final = 20
_WEEK: Final = 7
"""How many days the columns of a basis for every horizon look back."""
_STEP: Final = 3e-6
"""The step of central differences, relative to a parameter of at least 0.1."""
_ITERATIONS: Final = 200
_FLAT: Final = 1e-7
"""The search ends where the log-likelihood of each value changes by less than this with any parameter."""
_NEAR: Final = 1e-4
"""It has found a maximum if one more step promises less log-likelihood than this."""


@dataclass(frozen=True, slots=True, eq=False)
class Stretch:
    """The rows `span` of a design with `rows` rows: y float64 [T] and the `restarts` bool [T] in it."""

    span: slice
    rows: int
    y: Floats
    restarts: Booleans

    @property
    def values(self) -> int:
        """The number of values that are not missing."""
        return int((~np.isnan(self.y)).sum())

    def episodes(self, values: Floats) -> list[Floats]:
        """Return the rows of `values`, [T] or [T, c], cut into episodes; the gap before one belongs to it."""
        begins = self.restarts[1:] & ~self.restarts[:-1]
        return np.split(values, np.flatnonzero(begins) + 1)

    def scale(self, family: str) -> float:
        """Return the standard deviation of y; raises FitError if it is as good as 0 (`noisy`)."""
        return math.sqrt(*noisy(family, on_grid([np.nanvar(self.y)])))

    def placed(self, predictions: Floats) -> Floats:
        """Return predictions of the stretch as predictions of the whole design, NaN before it."""
        whole = np.full(self.rows, np.nan)
        whole[self.span] = predictions
        return whole


def stretch(design: Design, season: int = 0) -> Stretch:
    """Return the rows a filter runs over, with its restarts, for states that need `season` grid steps."""
    first = int(np.argmax(design.rows))
    span = slice(max(0, first - max(design.basis.reach, 2 * season)), len(design.y))
    y = design.y[span]
    gap = max((1, season, _WEEK * design.basis.ahead, *design.basis.lags)) + design.basis.hold
    return Stretch(span, len(design.y), y, restarts(y, gap))


def newest(design: Design, most: int) -> Design:
    """Return the design in which only the newest `most` of the rows that count do so."""
    final = None if design.final is None else newest(design.final, most)
    return replace(design, rows=design.rows & (np.cumsum(design.rows[::-1])[::-1] <= most), final=final)


def restarts(y: Floats, gap: int) -> Booleans:
    """Return where the states start anew, bool [T]: at row 0 and after `gap` or more missing values.

    It does not depend on whether y[t] itself is missing, which a prediction of y[t] must not know.
    """
    rows = np.arange(len(y))
    last = np.maximum.accumulate(np.where(np.isnan(y), -1, rows))
    before = np.concatenate([[-1], last[:-1]])
    return np.asarray((rows == 0) | (rows - before > gap), dtype=np.bool_)


def on_grid(parameters: ArrayLike) -> tuple[float, ...]:
    """Return the parameters rounded to multiples of 2^-20."""
    scaled = np.rint(np.ldexp(np.asarray(parameters, dtype=np.float64), _GRID))
    return tuple(float(value) for value in np.ldexp(scaled, -_GRID) + 0.0)


def noisy(family: str, variances: tuple[float, ...]) -> tuple[float, ...]:
    """Return the variances; raises FitError if all of them are 0."""
    if not any(variances):
        raise FitError(f"{family!r} reproduces the series exactly; there is no noise to scale by")
    return variances


@dataclass(frozen=True, slots=True, eq=False)
class Maximum:
    """The likeliest parameters float64 [p], and the log-likelihood there.

    `theta` are those of the search, without bounds, and `parameters` what the model makes of them.
    """

    theta: Floats
    parameters: Floats
    loglike: float


def maximise(
    family: str,
    models: Sequence[Any],
    starts: Sequence[ArrayLike],
    prior: Callable[[Floats], float] = lambda _: 0.0,
) -> Maximum:
    """Return the highest maximum that a search from any of `starts` finds.

    Args:
        models: one for each episode, with the methods of statsmodels' `MLEModel`.
        starts: parameters without bounds.
        prior: the log density of such parameters, up to a constant.

    Raises:
        FitError: no search ends at a maximum.
    """

    def loglike(theta: Floats) -> float:
        try:
            return float(sum(model.loglike(theta, transformed=False) for model in models)) + prior(theta)
        except np.linalg.LinAlgError:  # the model reproduces a value exactly
            return -math.inf

    def with_slope(theta: Floats) -> tuple[float, Floats]:
        steps = _STEP * np.maximum(np.abs(theta), 0.1)
        rises = [loglike(theta + step) - loglike(theta - step) for step in np.diag(steps)]
        return loglike(theta), np.array(rises) / (2 * steps)

    theta, value = climb(family, with_slope, starts, sum(int(model.nobs) for model in models))
    return Maximum(theta, np.asarray(models[0].transform_params(theta)), value)


def climb(
    family: str,
    loglike: Callable[[Floats], tuple[float, Floats]],
    starts: Sequence[ArrayLike],
    rows: int,
    information: Floats | None = None,
) -> tuple[Floats, float]:
    """Return place and height of the highest maximum that BFGS finds from any of `starts`.

    `loglike` returns the log-likelihood of `rows` values and its gradient. With about the `information`
    [p, p] of one value, a search takes fewer steps. FitError: none ends at a maximum.
    """
    from scipy.optimize import minimize

    def loss(theta: Floats) -> tuple[float, Floats]:
        value, slope = loglike(theta)
        return -value / rows, -slope / rows  # so the first steps have the right size

    options: dict[str, Any] = {"maxiter": _ITERATIONS, "gtol": _FLAT}
    if information is not None:
        inverse = np.linalg.inv(information)
        options |= {"hess_inv0": (inverse + inverse.T) / 2, "gtol": 100 * _FLAT}
    best: Any = None
    with np.errstate(all="ignore"):
        for start in starts:
            end = minimize(loss, start, jac=True, options=options)
            promised = float(end.jac @ end.hess_inv @ end.jac) / 2 * rows
            if promised < _NEAR and (best is None or end.fun < best.fun):
                best = end
    if best is None:
        raise FitError(f"{family!r} found no maximum within {_ITERATIONS} steps; train on other rows")
    return best.x, -float(best.fun) * rows


def whitened(models: Sequence[Any], parameters: ArrayLike) -> Floats:
    """Return the errors of one-step predictions over their standard deviations, float64 [T].

    0 stands where a value is missing, or where the past does not determine the prediction yet.
    """
    found = []
    for filtered in _filtered(models, parameters):
        errors = filtered.forecasts_error[0] / np.sqrt(filtered.forecasts_error_cov[0, 0])
        errors[: filtered.nobs_diffuse] = 0.0
        found.append(np.nan_to_num(errors))
    return np.concatenate(found)


def predictions(models: Sequence[Any], parameters: ArrayLike) -> Floats:
    """Return predictions of each value from those before it in its episode, float64 [T].

    At the start of an episode they are the model's mean.
    """
    return np.concatenate([filtered.forecasts[0] for filtered in _filtered(models, parameters)])


def predicted_states(models: Sequence[Any], parameters: ArrayLike) -> Floats:
    """Return the expected state at each row given those before it in its episode, float64 [T, m]."""
    return np.concatenate([filtered.predicted_state[:, :-1].T for filtered in _filtered(models, parameters)])


def _filtered(models: Sequence[Any], parameters: ArrayLike) -> Iterator[Any]:
    for model in models:
        model.update(np.array(parameters))
        yield model.ssm.filter()
