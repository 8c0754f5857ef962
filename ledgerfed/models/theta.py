"""The dynamic optimised Theta method (Fiorucci et al. 2016, International Journal of Forecasting 32).

The forecast is simple exponential smoothing plus a part, 1 - 1/θ, of the slope of the regression line through
all values up to the origin.

Rules:
- the series is seasonally adjusted by classical decomposition if it passes the autocorrelation test at 90 %;
- a fitted row is forecast with the seasonal index of the other cycles, so past errors are not too small;
- α and θ are means over a grid, weighted by the likelihood of the one-step errors, so no search can fail.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import ClassVar, Final

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view

from ledgerfed.exchange.design import Design
from ledgerfed.models.univariate import (
    MOST_ORIGINS,
    TINY,
    FromOrigins,
    by_cycle,
    counted,
    held,
    likelihood_weights,
    moving_mean,
    rounded,
    smoothed,
    span,
    weighted_mean,
)
from ledgerfed.series.arrays import Floats

_ALPHAS: Final = (0.05, 0.1, 0.2, 0.3, 0.45, 0.6, 0.8, 1.0)
_DRIFTS: Final = (0.25, 0.5, 0.75, 1.0)
"""The parts of the slope that are tried, 1 - 1/θ; the standard method has 0.5."""
_SEASONAL_FROM: Final = 1.645
_CYCLE_STAYS: Final = 0.85
"""The weight of a cycle in the seasonal indices, relative to the next."""
_UNSETTLED: Final = 2
"""The first origins have no slope to speak of, so their errors do not count."""


@dataclass(frozen=True, slots=True)
class FittedTheta(FromOrigins):
    """`drift` is 1 - 1/θ; `indices` has a number for each phase, the first being that of row 0.

    `left_out` has, for each fitted row, the index of its phase without that row.
    """

    alpha: float
    drift: float
    indices: tuple[float, ...]
    left_out: tuple[float, ...] = field(repr=False)
    family: ClassVar[str] = "theta"

    def described(self) -> dict[str, float]:
        """Return α, the part of the slope that is forecast, and the rows in a season (1 without)."""
        return {"alpha": self.alpha, "drift": self.drift, "season": float(len(self.indices))}

    def from_origins(self, values: Floats, steps: int, first: int) -> Floats:
        """Return the forecasts that each row from `first` on makes, float64 [steps, T - first]."""
        rows = len(values)
        season = np.resize(self.indices, max(rows + steps, self.stop))
        adjusted = values - season[:rows]
        slope = self.drift * _slopes(adjusted)
        now = smoothed(adjusted, self.alpha) + slope * _lag(adjusted, self.alpha)
        season[: self.stop] = self.left_out
        ahead = sliding_window_view(season[first + 1 : rows + steps], rows - first)
        return np.asarray(now[first:] + np.arange(1, steps + 1)[:, None] * slope[first:] + ahead)


@dataclass(frozen=True, slots=True)
class Theta:
    """Exponential smoothing with a drift, on the seasonally adjusted series."""

    name: ClassVar[str] = "theta"
    exchange_weight: ClassVar[float] = 0.0
    univariate: ClassVar[bool] = True

    def work(self, design: Design) -> float:
        """Return the expected milliseconds of a fit and its paths."""
        return 2 + span(design) / 300 if span(design) else np.inf

    def fit(self, design: Design) -> FittedTheta:
        """Return the fitted model; raises FitError when there are too few rows."""
        values = counted(design, self.name)
        cycle = design.basis.frequency.season
        indices, left_out = _indices(values, cycle if _is_seasonal(values, cycle) else 1)
        alpha, drift = _alpha_and_drift(values - np.resize(indices, len(values)))
        return FittedTheta(len(values), alpha, drift, rounded(indices), rounded(left_out))


def _slopes(values: Floats) -> Floats:
    """Return the slope of the regression line through the values up to each row, float64 [T]."""
    there = ~np.isnan(values)
    t, y = (np.arange(len(values)) - np.argmax(there)) * there.astype(float), np.nan_to_num(values)
    n, st, sy, stt, sty = np.cumsum([there, t, y, t * t, t * y], axis=1)
    return np.asarray((n * sty - st * sy) / np.maximum(n * stt - st * st, 1.0))


def _lag(values: Floats, alpha: float) -> Floats:
    """Return the mean age, in rows, of the values in the smoothed level at each row, float64 [T]."""
    rows = np.arange(len(values), dtype=float)
    return rows - smoothed(np.where(np.isnan(values), np.nan, rows), alpha)


def _alpha_and_drift(adjusted: Floats) -> tuple[float, ...]:
    """Return the means of the grid's α and drift, weighted by their likelihood."""
    scored = np.flatnonzero(~np.isnan(adjusted))[1 + _UNSETTLED :][-MOST_ORIGINS:]
    slope, drifts, errors = _slopes(adjusted)[scored - 1], np.array(_DRIFTS), []
    for alpha in _ALPHAS:
        missed = adjusted[scored] - smoothed(adjusted, alpha)[scored - 1]
        rise = slope * (_lag(adjusted, alpha)[scored - 1] + 1)
        errors.append(((missed - drifts[:, None] * rise) ** 2).mean(axis=1))
    weights = likelihood_weights(np.array(errors), len(scored))
    return rounded(np.array([weights.sum(axis=1) @ _ALPHAS, weights.sum(axis=0) @ drifts]))


def _is_seasonal(values: Floats, cycle: int) -> bool:
    """Return whether the autocorrelation at `cycle` exceeds what Bartlett's formula allows without one."""
    known = np.flatnonzero(~np.isnan(values))
    if cycle == 1 or known[-1] - known[0] + 1 < 2 * cycle:
        return False
    centred = np.nan_to_num(values - values[known].mean())[known[0] :]
    covariances = np.correlate(np.concatenate([centred, np.zeros(cycle)]), centred, "valid")
    r = covariances[1:] / (covariances[0] + TINY)
    return bool(abs(r[-1]) > _SEASONAL_FROM * np.sqrt((1 + 2 * (r[:-1] ** 2).sum()) / len(known)))


def _indices(values: Floats, cycle: int) -> tuple[Floats, Floats]:
    """Return the seasonal index of each phase [cycle], and of each row without its own value [T]."""
    if cycle == 1:
        return np.zeros(1), np.zeros(len(values))
    table = by_cycle(values - _centred_mean(values, cycle), cycle)
    ages = by_cycle(np.arange(len(values))[::-1] / cycle, cycle)
    weights = np.where(np.isnan(table), 0.0, _CYCLE_STAYS ** np.minimum(ages, 40))
    indices, total = np.nan_to_num(weighted_mean(table, weights)), weights.sum(axis=0)
    others = (indices * total - weights * np.nan_to_num(table)) / np.maximum(total - weights, TINY)
    return indices, others.ravel()[: len(values)]


def _centred_mean(values: Floats, cycle: int) -> Floats:
    """Return the centred moving average of one cycle, float64 [T]; NaN in half a cycle at each end."""
    trailing = moving_mean(held(values, cycle), cycle)
    trailing[: np.argmax(~np.isnan(values)) + cycle - 1] = np.nan
    padded = np.concatenate([trailing, np.full(cycle, np.nan)])
    return (padded[cycle // 2 :][: len(values)] + padded[(cycle - 1) // 2 :][: len(values)]) / 2
