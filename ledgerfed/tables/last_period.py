"""Finds a last value that is far too low, as when a table is exported before its last day is over.

Rules:
- the value is held against the usual one at that time of the week, day or year, at the recent level;
- it looks incomplete if it lacks 30 % or more of that, which is far beyond the series' usual errors, and if
  no earlier value fell nearly as short. So a series with holidays or zeros keeps such a value;
- a series with negative values is no sum, and a row that a column of 0 and 1 marks may be unlike others.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from ledgerfed.exchange.imputation import seasonal_mean
from ledgerfed.series.arrays import Floats
from ledgerfed.series.frequency import Frequency
from ledgerfed.tables.series_rows import SeriesRows

MOST_SHARE: Final = 0.7
_ERRORS: Final = 7.0
"""How many median errors the value lacks at least; for normal errors these are 4.7 standard deviations."""
_WORSE: Final = 2.0
"""The value is this much smaller than the lowest earlier one, or lacks this much more."""
_SEASONS: Final = 3
_RECENT: Final = 3
_FEWEST: Final = 10
"""The fewest earlier values that the last one is compared with."""
_MOST_ROWS: Final = 50_000
_RARE: Final = 0.2


def incomplete(rows: SeriesRows, frequency: Frequency) -> float | None:
    """Return the value that was to be expected, if a series' last one looks incomplete."""
    known = ~np.isnan(rows.target)
    if known.sum() <= _FEWEST or rows.target[known].min() < 0:
        return None
    places = frequency.rows(rows.times[0], rows.times[known])
    recent = places > places[-1] - _MOST_ROWS
    places = places[recent] - places[recent][0]
    values = np.full(places[-1] + 1, np.nan)
    values[places] = rows.target[known][recent]
    cycle = max((c for c in frequency.cycles if (places >= c).sum() > _FEWEST + _RECENT), default=1)
    earlier = values[(len(values) - 1) % cycle : -1 : cycle]
    if not (values[-1] <= MOST_SHARE * earlier[~np.isnan(earlier)][-_SEASONS:]).any() or _marked(rows):
        return None
    expected = _expected(values, cycle)
    counts = (expected > 0) & ~np.isnan(values)
    if not counts[-1] or counts.sum() <= _FEWEST or not _unheard_of(values[counts], expected[counts]):
        return None
    return float(expected[-1])


def _expected(values: Floats, cycle: int) -> Floats:
    """Return what earlier values let expect of each, float64 [T]; a rise just before does not count."""
    usual = seasonal_mean(values, cycle, _SEASONS)
    if cycle == 1:
        return np.minimum(usual, seasonal_mean(values, 1, 1))
    both = 0 * (values + usual)
    lately, then = (seasonal_mean(part + both, 1, _RECENT) for part in (values, usual))
    return usual * np.divide(lately, then, out=np.ones(len(values)), where=(lately < then) & (then > 0))


def _unheard_of(values: Floats, expected: Floats) -> bool:
    """Return whether the last of the values falls short of what was expected as none before it did."""
    shares, missed = values / expected, np.abs(values - expected)
    share, lowest = shares[-1], shares[:-1].min()
    return bool(
        share <= MOST_SHARE
        and (_WORSE * share < lowest or 1 - share > _WORSE * (1 - lowest))
        and 1 - share > _ERRORS * np.median(np.abs(1 - shares))
        and missed[-1] > _ERRORS * np.median(missed)
    )


def _marked(rows: SeriesRows) -> bool:
    """Return whether a column that is seldom 1, and otherwise 0, marks the row of the last value."""
    columns = (values[~np.isnan(values)] for values in rows.columns.values() if values[rows.last] == 1)
    return any(np.isin(marks, (0, 1)).all() and marks.mean() < _RARE for marks in columns)
