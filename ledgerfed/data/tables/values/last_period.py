"""Finds a last value that is far too low, as when a table is exported before its last day is over.

Rules:
- the value is held against the usual one at that time of the week, day or year, at the recent level;
- it looks incomplete if it lacks 30 % or more of that, which is far beyond the series' usual errors, and if
  hardly any earlier value fell nearly as short. So the holidays or zeros of a series do not;
- only if no earlier value did is it unheard of;
- a series with negative values is no sum, and a row that a column of 0 and 1 marks may be unlike others;
- rows less than an hour apart, or counted, are taken for readings: a machine that has just stopped is new
  data.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.data.regression.imputation import seasonal_mean
from ledgerfed.data.series.arrays import Floats, Integers
from ledgerfed.data.series.frequency import HOUR, Frequency
from ledgerfed.data.tables.grid.series_rows import SeriesRows

MOST_SHARE: Final = 0.7
_ERRORS: Final = 7.0
"""How many median relative errors the value lacks at least: 4.7 standard deviations of normal ones."""
_IN_UNIT: Final = 3.0
"""The same in the series' unit, since near 0 every error is relatively large."""
_WORSE: Final = 2.0
"""The value is this much smaller than the lowest earlier one, or lacks this much more."""
_SEASONS: Final = 3
_RECENT: Final = 3
_FEWEST: Final = 10
"""The fewest earlier values that the last one is compared with."""
_MOST_ROWS: Final = 50_000
_LATELY: Final = 60
"""The number of newest errors that give the usual one."""
_SELDOM: Final = 0.01
_RARE: Final = 0.2


@dataclass(frozen=True, slots=True)
class Shortfall:
    """What was `expected` of a last value; `unheard_of`: no earlier value fell nearly as short."""

    expected: float
    unheard_of: bool


def incomplete(rows: SeriesRows, frequency: Frequency) -> Shortfall | None:
    """Return the shortfall of a series' last value, if it looks incomplete."""
    known = ~np.isnan(rows.target)
    if frequency.period < HOUR or known.sum() <= _FEWEST or rows.target[known].min() < 0:
        return None
    places = frequency.rows(rows.times[0], rows.times[known])
    recent = places > places[-1] - _MOST_ROWS
    places = places[recent] - places[recent][0]
    values = np.full(places[-1] + 1, np.nan)
    values[places] = rows.target[known][recent]
    cycle = _cycle(places, frequency)
    earlier = values[(len(values) - 1) % cycle : -1 : cycle]
    usual = earlier[~np.isnan(earlier)][-_SEASONS:]
    if not usual.size or values[-1] >= min(usual.min(), MOST_SHARE * usual.max()) or _marked(rows):
        return None
    expected = _expected(values, cycle)
    counts = (expected > 0) & ~np.isnan(values)
    return _judged(values[counts], expected[counts]) if counts[-1] and counts.sum() > _FEWEST else None


def _cycle(places: Integers, frequency: Frequency) -> int:
    """Return the longest cycle that values in these rows cover twice, else one that they cover, else 1."""
    covered = [cycle for cycle in frequency.cycles if (places >= cycle).sum() > _FEWEST + _RECENT]
    return max(covered, key=lambda cycle: (places[-1] >= 2 * cycle, cycle), default=1)


def _expected(values: Floats, cycle: int) -> Floats:
    """Return what earlier values let expect of each, float64 [T]; a rise just before does not count."""
    usual = seasonal_mean(values, cycle, _SEASONS)
    if cycle == 1:
        return np.minimum(usual, seasonal_mean(values, 1, 1))
    both = 0 * (values + usual)
    lately, then = (seasonal_mean(part + both, 1, _RECENT) for part in (values, usual))
    return usual * np.divide(lately, then, out=np.ones(len(values)), where=(lately < then) & (then > 0))


def _judged(values: Floats, expected: Floats) -> Shortfall | None:
    """Return the shortfall of the last of the values, if it looks incomplete."""
    shares, missed = values / expected, np.abs(values - expected)
    share, earlier = shares[-1], shares[:-1]
    logs = np.abs(np.log(np.maximum(shares, np.finfo(float).tiny)))
    beyond = (
        errors[-1] > n * np.median(errors[-_LATELY:]) for errors, n in ((logs, _ERRORS), (missed, _IN_UNIT))
    )
    if share > MOST_SHARE or not all(beyond):
        return None
    if _WORSE * share < earlier.min() or 1 - share > _WORSE * (1 - earlier.min()):
        return Shortfall(float(expected[-1]), unheard_of=True)
    rare = _WORSE * share < np.quantile(earlier, _SELDOM)
    return Shortfall(float(expected[-1]), unheard_of=False) if rare else None


def _marked(rows: SeriesRows) -> bool:
    """Return whether a column that is seldom 1, and otherwise 0, marks the row of the last value."""
    columns = (values[~np.isnan(values)] for values in rows.columns.values() if values[rows.last] == 1)
    return any(np.isin(marks, (0, 1)).all() and marks.mean() < _RARE for marks in columns)
