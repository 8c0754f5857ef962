"""Tells the rows at which a series rests from those at which it runs, for its prediction intervals.

Rules:
- only a series with as many zeros as intermittent demand has idle rows; zero is its least value;
- a row is idle if its time was zero in two of the last three cycles, as the nights of solar power are.
  Without a cycle, or where that fits better, the last three rows decide;
- where that foretells too few of the zeros, they come at random, and all rows are idle.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Booleans, Floats
from ledgerfed.tasks.forecast.families.intermittent import is_intermittent
from ledgerfed.tasks.forecast.families.robust_profile import median
from ledgerfed.tasks.forecast.families.univariate import TINY, held, lagged

_CYCLES: Final = 3
_SURPRISES: Final = 0.1
"""The largest share of zeros among the rows that are expected to run."""
_FEWEST: Final = 14
_LEAST_SIZE: Final = 0.1
"""Errors are taken to be at least this share of their mean size, however low the usual value is."""


def idle_rows(values: Floats, cycles: tuple[int, ...], rows: int, steps: int) -> tuple[Booleans, Floats]:
    """Return which of the newest `rows` of `values` and the next `steps` are idle, and their usual values.

    Both have the shape [rows + steps]. The usual values are 0 unless there are both kinds of rows.
    """
    newest = values[-rows:]
    if not is_intermittent(newest):
        return np.zeros(rows + steps, bool), np.zeros(rows + steps)
    zero, best = np.nanmin(newest), (np.ones(rows + steps, bool), np.zeros(rows + steps))
    fewest = np.inf
    for cycle in (1, *cycles):
        usual = _usual(values, cycle, steps)[-rows - steps :] - zero
        running = usual[:rows] > 0
        zeros = np.count_nonzero(newest[running] == zero)
        wrong = zeros + np.count_nonzero(newest[~running] > zero)
        count = np.count_nonzero(~np.isnan(newest[running]))
        if count >= _FEWEST and zeros <= _SURPRISES * count and wrong < fewest:
            fewest, best = float(wrong), (~(usual > 0), np.nan_to_num(usual))
    return best


def error_sizes(errors: Floats, usual: Floats) -> Floats:
    """Return the relative size of errors at `usual` values [rows + steps], from `errors` [h, rows].

    It is a straight line that does not fall.
    """
    known = ~np.isnan(errors)
    levels, sizes = np.broadcast_to(usual[: errors.shape[1]], errors.shape)[known], np.abs(errors[known])
    slope = max(0.0, float(np.mean((levels - levels.mean()) * sizes) / (levels.var() + TINY)))
    return np.asarray(np.maximum(1 + slope * (usual - levels.mean()) / (sizes.mean() + TINY), _LEAST_SIZE))


def _usual(values: Floats, cycle: int, steps: int) -> Floats:
    """Return the median of each row's time in the cycles before it, float64 [T + steps]."""
    medians = held(median(lagged(values, cycle, _CYCLES)), cycle)
    known = np.concatenate([np.full(cycle, np.nan), medians])
    return np.concatenate([known[: len(values)], np.resize(known[len(values) :], steps)])
