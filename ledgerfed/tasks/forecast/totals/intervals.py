"""Puts prediction intervals around totals, from the errors of the same totals at earlier origins.

Adding the ends of the rows' intervals would assume that all errors go the same way, and adding their
variances that they are independent. The errors of the totals themselves need neither assumption.

Rules:
- an earlier origin lies a whole number of days back if a day has several rows, and else any number of rows;
- a past total counts if more than KNOWN of its weight has known errors. Its error is scaled up to the whole;
- an interval needs FEWEST past totals that do not overlap, and otherwise its ends are NaN;
- its half width is a conformal quantile of the absolute errors, in which overlapping ones count as fewer
  (`forecast.model.intervals`). It ends at the sum of the series' limits, such as 0.
"""

from __future__ import annotations

from collections.abc import Iterable
from math import ceil
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats, Integers
from ledgerfed.data.series.frequency import Frequency
from ledgerfed.tasks.forecast.model.intervals import half_width
from ledgerfed.tasks.forecast.model.result import Bands
from ledgerfed.tasks.forecast.totals.sums import Sums

FEWEST: Final = 5
KNOWN: Final = 0.81
"""More than four fifths: a week of five open days is then compared only with weeks that have all five."""
ORIGINS: Final = 400
"""How many earlier origins count, unless _HORIZONS horizons have more."""
_HORIZONS: Final = 8


def earlier_origins(frequency: Frequency, steps: int) -> Integers:
    """Return how many rows before the forecast's own origin the earlier ones lie, the oldest first."""
    stride = frequency.season if frequency.within_day else 1
    count = max(ORIGINS, ceil(_HORIZONS * steps / stride))
    return stride * np.arange(count, 0, -1)


def total_intervals(sums: Sums, origins: Integers, levels: Iterable[float]) -> Bands:
    """Return the prediction intervals of the totals whose past errors are of these `earlier_origins`."""
    summands = sums.summands
    shares = summands.known_weight / np.where(summands.rows > 0, summands.weight, np.nan)
    errors = summands.errors / np.where(shares > KNOWN, shares, np.nan)
    bands = {}
    for level in levels:
        half = np.array(
            [
                _half_width(of_total, origins, length, reach, level)
                for of_total, length, reach in zip(errors.T, sums.lengths, sums.reaches, strict=True)
            ]
        )
        # A member's own model may forecast beyond the limits.
        lower = np.maximum(summands.mean - half, np.minimum(summands.lowest, summands.mean))
        upper = np.minimum(summands.mean + half, np.maximum(summands.highest, summands.mean))
        bands[level] = (lower, upper)
    return bands


def _half_width(errors: Floats, origins: Integers, length: int, reach: int, level: float) -> float:
    """Return the half width for a total of `length` rows that ends `reach` rows ahead, or NaN."""
    known = origins[~np.isnan(errors)]
    separate_totals = np.unique((known - known.min(initial=origins[0])) // length).size
    if separate_totals < FEWEST:
        return np.nan
    stride = int(origins[-1])
    return half_width(errors, level / 100, ahead=ceil(reach / stride))
