"""Linear models as families that forecast h steps: a member's own autoregression, and its direct features.

Rules:
- forecasts on lags are recursive. They never explode, their trend is damped (`forecast.model.damping`), and
  they are corrected by their newest errors (`forecast.model.residuals`);
- observed covariates are forecast, too (`forecast.model.readings`).
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from functools import cache
from typing import ClassVar, Final

import numpy as np

from ledgerfed.data.regression.design import Design, back
from ledgerfed.data.series import Panel
from ledgerfed.data.series.arrays import Booleans, Floats
from ledgerfed.data.series.closed_days import still_closed
from ledgerfed.errors import FitError
from ledgerfed.tasks.forecast.families.least_squares import Linear
from ledgerfed.tasks.forecast.families.trends import ERROR_FADES, faded
from ledgerfed.tasks.forecast.model.damping import damped
from ledgerfed.tasks.forecast.model.multistep import observed_effect, paths, response
from ledgerfed.tasks.forecast.model.readings import readings_of
from ledgerfed.tasks.forecast.model.residuals import corrected
from ledgerfed.tasks.forecast.model.training.local import PreparedSeries, own_family

_HARMLESS: Final = 1e-4
"""By how much forecasts may grow within the longest lag, so that a unit root counts as stable."""
_HALVINGS: Final = 16


@dataclass(frozen=True, slots=True, eq=False)
class Circumstances:
    """What a series' linear models need beside its rows.

    `closed` marks the rows that never get a value, bool [T]. `expected` gives the observed covariates as they
    were known 1 to so many rows before, and `blind` marks the rows whose errors say nothing, since they
    lacked one. Each is None if there is none. `late`: the newest reading of one is missing.
    """

    closed: Booleans | None = None
    expected: Callable[[int], Floats] | None = None
    blind: Booleans | None = None
    late: bool = False

    @classmethod
    def of(cls, panel: Panel, prepared: PreparedSeries, seen: int) -> Circumstances:
        """Return those of a series whose first `seen` rows are known."""
        readings = readings_of(panel, prepared.whole, prepared.scale, seen)
        if readings is None:
            return cls(still_closed(panel))
        blind = ~readings.complete() if prepared.only_informed else None
        return cls(still_closed(panel), cache(readings.expected), blind, any(readings.late.values()))

    def informed(self, values: Floats) -> Floats:
        """Return values [T] with NaN in the blind rows."""
        return values if self.blind is None else np.where(self.blind, np.nan, values)

    def informative(self, errors: Floats) -> Floats:
        """Return errors [steps, rows] with NaN where a forecast lacked readings that the next one has."""
        if self.blind is None:
            return errors
        blind = self.blind[: errors.shape[1]].astype(np.float64)
        return np.where([back(blind, before) > 0 for before in range(len(errors))], np.nan, errors)


@dataclass(frozen=True, slots=True, eq=False)
class FittedLinear:
    """Coefficients `theta` float64 [d] on the columns `names`, fitted to the first `trained` rows."""

    theta: Floats
    names: tuple[str, ...]
    trained: int
    given: Circumstances

    def one_step(self, design: Design) -> Floats:
        """Return the forecasts one row ahead, float64 [T]."""
        return np.asarray(self.paths(design, 1)[0])

    def paths(self, design: Design, steps: int) -> Floats:
        """Return the forecasts of each row made 1 to `steps` rows before, float64 [steps, T]."""
        expected = None if self.given.expected is None else self.given.expected(steps)
        if design.basis.ahead:
            return paths(design, self.theta, steps, expected=expected)
        found = paths(design, self.theta, steps, self.given.closed, expected)
        found = damped(found, design, self.theta, self.trained)
        lasting = faded(response(design.basis, self.theta, steps), ERROR_FADES)
        return corrected(found, self.given.informed(design.y), lasting, self.trained)

    def described(self) -> dict[str, float]:
        """Return the coefficients that are not 0."""
        return {name: value for name, value in zip(self.names, self.theta.tolist(), strict=True) if value}

    def effects(self, design: Design, steps: int) -> tuple[Floats, Floats]:
        """Return what covariates add to each row, float64 [T], and forecasts of that, [T] or [steps, T]."""
        known = known_effect((design, self.theta))
        if self.given.expected is None:
            return known, known
        effect, to_come = observed_effect(design, self.theta, self.given.expected(steps))
        return known + effect, known + to_come


@dataclass(frozen=True, slots=True, eq=False)
class Autoregression:
    """The family `ar`, or `arx` where there are covariates, for a series in the `given` circumstances."""

    given: Circumstances
    name: str = "ar"
    exchange_weight: ClassVar[float] = 1.0

    def fit(self, design: Design) -> FittedLinear:
        """Return the least-squares fit; FitError: there are too few rows."""
        theta, trained = coefficients(design), len(design.y)
        theta = theta if design.basis.ahead else without_explosion(design, theta, trained)
        return FittedLinear(theta, design.basis.names, trained, self.given)


def coefficients(design: Design) -> Floats:
    """Return those of the own autoregression, float64 [d]; FitError: there are too few rows."""
    try:
        found: Linear = own_family(design.basis).fit(design)
    except FitError:  # its values may repeat exactly, as in a timetable: there is no error to weigh rows by
        X, y = design.sample()
        exact, _, rank, _ = np.linalg.lstsq(X, y, rcond=None)
        if len(y) <= rank + 1:  # too few rows, which any columns would repeat
            raise
        return np.asarray(exact, np.float64)
    theta = np.zeros(design.basis.width)
    theta[list(found.columns)] = found.parameters
    return theta


def known_effect(*models: tuple[Design, Floats]) -> Floats:
    """Return what columns that are known ahead, such as holidays, add to each row, float64 [T].

    It is the average over the linear models, given as (rows, coefficients). Smoothing uses no columns, so it
    gets the series with this effect subtracted.
    """
    effects = []
    for rows, theta in models:
        first, terms = rows.basis.past, rows.basis.channels
        known = [first + place for place, term in enumerate(terms) if not term.lag]
        effects.append(rows.X[:, known] @ theta[known])
    return np.asarray(np.mean(effects, axis=0))


def without_explosion(rows: Design, theta: Floats, trained: int) -> Floats:
    """Return the coefficients, changed if their forecasts of `rows` would explode.

    Fitted to a series that has just risen, an autoregression may expect each value to exceed the last, so
    that its forecasts grow without end. Its lags are contracted until that stops, as those of the shared
    model are (`consensus.information.stability`), and its other columns explain what is left of the first
    `trained` rows.
    """
    lags = rows.basis.lags
    if _is_stable(theta[: len(lags)], lags, 1 - _HARMLESS / max(lags, default=1)):
        return theta
    low, high = 0.0, 1.0
    for _ in range(_HALVINGS):
        middle = (low + high) / 2
        low, high = (middle, high) if _is_stable(theta[: len(lags)], lags, middle) else (low, middle)
    X = rows.X[:trained][rows.rows[:trained]]
    past, rest = X[:, : len(lags)], X[:, len(lags) :]
    found = theta[: len(lags)] * low ** np.array(lags)
    left = past @ (theta[: len(lags)] - found)
    return np.concatenate([found, theta[len(lags) :] + np.linalg.lstsq(rest, left, rcond=None)[0]])


def _is_stable(coefficients: Floats, lags: tuple[int, ...], factor: float) -> bool:
    """Return whether all roots lie within the unit circle once they are multiplied by `factor` (Schur)."""
    dense = np.zeros(max(lags, default=0))
    dense[np.array(lags, int) - 1] = coefficients * factor ** np.array(lags)
    if np.abs(dense).sum() < 1 or dense.sum() >= 1:
        return bool(dense.sum() < 1)
    for order in reversed(range(len(dense))):
        if abs(reflection := dense[order]) >= 1:
            return False
        dense = (dense[:order] + reflection * dense[:order][::-1]) / (1 - reflection**2)
    return True
