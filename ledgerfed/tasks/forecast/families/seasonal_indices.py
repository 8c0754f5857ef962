"""Seasonal adjustment by classical decomposition, between additive and multiplicative.

Rules:
- a series has a season if its autocorrelation at the cycle is significant at 90 %, as in the Theta method;
- a standardised series has lost its zero, so how much the season grows with the level is estimated;
- newer cycles count more;
- a fitted row is forecast with the index of the other cycles, so that past errors are not too small.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view

from ledgerfed.data.series.arrays import Floats
from ledgerfed.tasks.forecast.families.univariate import (
    TINY,
    by_cycle,
    held,
    likelihood_weights,
    moving_mean,
    rounded,
    weighted_mean,
)

_SEASONAL_FROM: Final = 1.645
_CYCLE_STAYS: Final = 0.8
"""The weight of a cycle relative to the next; the oldest all count as the `_OLDEST` does."""
_OLDEST: Final = 40
_GROWTHS: Final = (0.0, 0.1, 0.2, 0.35, 0.6, 1.0, 2.0)
"""By how much of its size at the least value the season may grow with a standard deviation of the level."""


@dataclass(frozen=True, slots=True)
class SeasonalIndices:
    """A value is its level z plus its index times 1 + `growth` (z - `floor`).

    `indices` has a number for each phase, from that of row 0 on. `left_out` has, for each fitted row, the
    index of its phase without that row.
    """

    indices: tuple[float, ...] = (0.0,)
    left_out: tuple[float, ...] = field(default=(), repr=False)
    growth: float = 0.0
    floor: float = 0.0

    def adjusted(self, values: Floats) -> Floats:
        """Return the level of each of `values`, float64 [T]."""
        indices = np.resize(self.indices, len(values))
        return np.asarray(self.floor + (values - self.floor - indices) / (1 + self.growth * indices))

    def restored(self, levels: Floats, first: int) -> Floats:
        """Return forecasts of the level [steps, origins] with the season; the first origin is row `first`."""
        steps, origins = levels.shape
        stop = first + origins + steps
        indices = np.resize(self.indices, max(stop, len(self.left_out)))
        indices[: len(self.left_out)] = self.left_out
        ahead = sliding_window_view(indices[first + 1 : stop], origins)
        found = self.growth * levels  # in place from here on: new arrays of this size take the time
        found += 1 - self.growth * self.floor
        np.maximum(found, 0.0, out=found)
        found *= ahead
        found += levels
        return found


def seasonal_indices(values: Floats, cycle: int, final: Floats | None = None) -> SeasonalIndices:
    """Return the season of `values` [T], which repeats after `cycle` rows; none if the test finds none.

    In a fit for validation, the values of the `final` fit are tested.
    """
    if not _is_seasonal(values if final is None else final, cycle):
        return SeasonalIndices()
    floor, trend = float(np.nanmin(values)), _centred_mean(values, cycle)
    distances, above = by_cycle(values - trend, cycle), by_cycle(trend - floor, cycle)
    there = ~np.isnan(distances)
    if not there.any():
        return SeasonalIndices()
    ages = by_cycle(np.arange(len(values))[::-1] / cycle, cycle)
    weights = np.where(there, _CYCLE_STAYS ** np.minimum(ages, _OLDEST), 0.0)
    misfits = np.array([_misfit(distances, 1 + tried * above, weights) for tried in _GROWTHS])
    (growth,) = rounded(np.array([likelihood_weights(misfits, max(1, int(there.sum()) - cycle)) @ _GROWTHS]))
    table = distances / (1 + growth * above)
    indices, total = np.nan_to_num(weighted_mean(table, weights)), weights.sum(axis=0)
    others = (indices * total - weights * np.nan_to_num(table)) / np.maximum(total - weights, TINY)
    return SeasonalIndices(rounded(indices), rounded(others.ravel()[: len(values)]), growth, floor)


def _misfit(distances: Floats, sizes: Floats, weights: Floats) -> float:
    """Return the mean squared error, comparable by likelihood, if season and noise have these `sizes`."""
    table, there = distances / sizes, weights > 0
    missed = (table - weighted_mean(table, weights))[there]
    return float(np.mean(missed**2) * np.exp(2 * np.log(sizes[there]).mean()))


def _is_seasonal(values: Floats, cycle: int) -> bool:
    """Return whether the autocorrelation at `cycle` exceeds what Bartlett's formula allows without one."""
    known = np.flatnonzero(~np.isnan(values))
    if cycle == 1 or known[-1] - known[0] + 1 < 2 * cycle:
        return False
    centred = np.nan_to_num(values - values[known].mean())[known[0] :]
    covariances = np.correlate(np.concatenate([centred, np.zeros(cycle)]), centred, "valid")
    r = covariances[1:] / (covariances[0] + TINY)
    return bool(abs(r[-1]) > _SEASONAL_FROM * np.sqrt((1 + 2 * (r[:-1] ** 2).sum()) / len(known)))


def _centred_mean(values: Floats, cycle: int) -> Floats:
    """Return the centred moving average of one cycle, float64 [T]; NaN in half a cycle at each end."""
    trailing = moving_mean(held(values, cycle), cycle)
    trailing[: np.argmax(~np.isnan(values)) + cycle - 1] = np.nan
    padded = np.concatenate([trailing, np.full(cycle, np.nan)])
    later, earlier = padded[cycle // 2 :][: len(values)], padded[(cycle - 1) // 2 :][: len(values)]
    return np.asarray((later + earlier) / 2)
