"""The dynamic optimised Theta method (Fiorucci et al. 2016, International Journal of Forecasting 32).

The forecast is simple exponential smoothing plus a part, 1 - 1/θ, of the slope of the regression line through
all values up to the origin.

Rules:
- the series is seasonally adjusted first, if it passes a test (`forecast.families.seasonal_indices`);
- the drift fades at long horizons (`forecast.families.trends`);
- α and θ are means over a grid, weighted by the likelihood of the one-step errors, so no search can fail.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import ClassVar, Final

import numpy as np

from ledgerfed.data.regression.design import Design
from ledgerfed.data.series.arrays import Floats
from ledgerfed.tasks.forecast.families.seasonal_indices import SeasonalIndices, seasonal_indices
from ledgerfed.tasks.forecast.families.trends import faded_drift
from ledgerfed.tasks.forecast.families.univariate import (
    MOST_ORIGINS,
    FromOrigins,
    counted,
    likelihood_weights,
    rounded,
    smoothed,
    span,
)

_ALPHAS: Final = (0.05, 0.1, 0.2, 0.3, 0.45, 0.6, 0.8, 1.0)
_DRIFTS: Final = (0.25, 0.5, 1.0, 1.5)
"""The parts of the slope that are tried, 1 - 1/θ. The standard method has 0.5; above 1 suits growth that
speeds up."""
_UNSETTLED: Final = 0.1
"""The share of the first values whose errors do not count: their slope is mostly noise."""


@dataclass(frozen=True, slots=True)
class FittedTheta(FromOrigins):
    """`drift` is the part of the slope that is forecast, 1 - 1/θ."""

    alpha: float
    drift: float
    season: SeasonalIndices
    family: ClassVar[str] = "theta"

    def described(self) -> dict[str, float]:
        """Return α, the drift, the rows in a season (1 without), and the season's growth with the level."""
        season = {"season": float(len(self.season.indices)), "season_growth": self.season.growth}
        return {"alpha": self.alpha, "drift": self.drift} | season

    def from_origins(self, values: Floats, steps: int, first: int) -> Floats:
        """Return the forecasts that each row from `first` on makes, float64 [steps, T - first]."""
        adjusted = self.season.adjusted(values)
        slope = self.drift * _slopes(adjusted)
        ((level,), (lag,)) = _levels(adjusted, (self.alpha,))
        now = level + slope * lag
        levels = np.outer(faded_drift(np.arange(1.0, steps + 1), self.stop), slope[first:])
        levels += now[first:]
        return self.season.restored(levels, first)


@dataclass(frozen=True, slots=True)
class Theta:
    """The Theta method: smoothing with a drift, seasonally adjusted."""

    name: ClassVar[str] = "theta"
    exchange_weight: ClassVar[float] = 0.0
    univariate: ClassVar[bool] = True

    def work(self, design: Design) -> float:
        """Return the expected milliseconds of a fit and its paths."""
        return 2 + span(design) / 250 if span(design) else np.inf

    def fit(self, design: Design) -> FittedTheta:
        """Return the fitted model; raises FitError when there are too few rows."""
        values = counted(design, self.name)
        season = seasonal_indices(values, design.basis.frequency.season, counted(design.for_form, self.name))
        alpha, drift = _alpha_and_drift(season.adjusted(values))
        return FittedTheta(len(values), alpha, drift, season)


def _slopes(values: Floats) -> Floats:
    """Return the slope of the regression line through the values up to each row, float64 [T]."""
    there = ~np.isnan(values)
    t, y = (np.arange(len(values)) - np.argmax(there)) * there.astype(float), np.nan_to_num(values)
    n, st, sy, stt, sty = np.cumsum([there, t, y, t * t, t * y], axis=1)
    return np.asarray((n * sty - st * sy) / np.maximum(n * stt - st * st, 1.0))


def _levels(values: Floats, alphas: tuple[float, ...]) -> tuple[Floats, Floats]:
    """Return the smoothed level at each row, and the mean age in rows of its values; [alphas, T] each."""
    rows = np.arange(len(values), dtype=float)
    both = np.array([values, np.where(np.isnan(values), np.nan, rows)])
    found = np.array([smoothed(both, alpha) for alpha in alphas])
    return found[:, 0], rows - found[:, 1]


def _alpha_and_drift(adjusted: Floats) -> tuple[float, ...]:
    """Return the means of the grid's α and drift, weighted by their likelihood."""
    known = np.flatnonzero(~np.isnan(adjusted))
    scored = known[max(3, int(_UNSETTLED * len(known))) :][-MOST_ORIGINS:]
    levels, lags = (found[:, None, scored - 1] for found in _levels(adjusted, _ALPHAS))
    rise = _slopes(adjusted)[scored - 1] * (lags + 1)
    errors = ((adjusted[scored] - levels - np.array(_DRIFTS)[:, None] * rise) ** 2).mean(axis=2)
    weights = likelihood_weights(errors, len(scored))
    return rounded(np.array([weights.sum(axis=1) @ _ALPHAS, weights.sum(axis=0) @ _DRIFTS]))
