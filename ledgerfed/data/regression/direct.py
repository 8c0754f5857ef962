"""Columns from which hourly rows are forecast directly, any number of rows ahead.

A model of the next row needs its own forecasts as input when it looks further ahead, and their errors add up.
On these columns one set of coefficients forecasts all horizons directly (docs/tasks/forecasts-reference.md).

Rules:
- a column for a forecast h rows ahead uses only values known h rows before. Older values stay in place: last
  week's value is last week's, however far ahead the forecast;
- each training row is forecast from 1 row to a day ahead. The horizon follows from the row's time, so all
  members train on all horizons equally often;
- a row weighs less the further ahead it is forecast, because its error is larger.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats, Integers, Times

COLUMNS: Final = (
    "its hour",
    "yesterday",
    "a week ago",
    "last day",
    "last week",
    "newest, for 4 hours",
    "newest, for 12 hours",
    "newest",
    "second newest",
    "third newest",
    "its hour against the newest's",
    "yesterday against the newest's",
    "a week ago against the newest's",
)
"""The mean of a row's hour over some days, its value yesterday and a week ago, the means of the last day and
week; how far the newest values were from the mean of their hours, and how far the row's hour is from that of
the newest value. From `newest` on, columns shrink to zero within a few rows ahead."""
DAYS: Final = 8
"""The number of days in the mean of an hour."""
LOOKS_BACK: Final = 2 * DAYS
"""The greatest age in days, before the newest value, of a value that is used."""
_FADING: Final = (1 / 6, 1 / 2)
"""The shares of a day after which the newest value's effect has fallen to about a third."""
_SOON: Final = 1.5
"""The number of rows after which the columns for the next few rows have fallen to about a third."""
_CERTAIN: Final = 0.1
"""The variance of a forecast one row ahead, relative to one a day ahead."""
_TURN: Final = 7
"""Has no common factor with the number of rows in a day, so each day has every horizon once."""


def leads(times: Times, cycle: int) -> Integers:
    """Return how many rows before itself each row is forecast, 1 to `cycle`, the rows of a day; int64 [T]."""
    row = times.astype("datetime64[s]").astype(np.int64) * cycle // 86_400
    return np.asarray(1 + (_TURN * row + row // cycle) % cycle)


def weights(ahead: Integers, cycle: int) -> Floats:
    """Return the weights of rows that are forecast `ahead` [T] rows ahead, float64 [T]."""
    uncertainty = 1 - np.exp(-4 * (ahead - 1) / cycle)
    return np.asarray(1 / (_CERTAIN + (1 - _CERTAIN) * uncertainty))


def columns_ahead(values: Floats, ahead: Integers, cycle: int) -> Floats:
    """Return what each row is forecast from, as it was known `ahead` rows earlier, float64 [T, 13].

    Args:
        values: the target [T], NaN where missing. Where a column misses its value, the mean of that hour
            stands in; NaN if there is hardly any value.
        ahead: how many rows before each row it is forecast [T], 1 or more.
        cycle: the number of rows in a day.
    """
    return np.column_stack(each_column(values, np.arange(len(values)), ahead, cycle))


def each_column(values: Floats, rows: Integers, ahead: Integers, cycle: int) -> list[Floats]:
    """Return the 13 COLUMNS of some `rows`, each in the shape to which these and `ahead` broadcast."""
    newest, hour_means = rows - ahead, mean_of_days(values, cycle)
    # `span * -(-ahead // span)` rounds the horizon up to whole days or weeks: to an hour that is known.
    its_hour = taken(hour_means, rows - cycle * -(-ahead // cycle))
    every_row = np.arange(len(values))
    day, week = (taken(_mean(values, every_row, span, cycle), newest) for span in (cycle, 7 * cycle))

    # How far the three newest values were from their hours' means, and how the target has risen between the
    # newest value's hour and the row's: on average, yesterday and a week ago.
    earlier_hour_means = taken(hour_means, every_row - cycle)
    deviations = [otherwise(taken(values - earlier_hour_means, newest - back), 0.0) for back in range(3)]
    rise = otherwise(its_hour - taken(earlier_hour_means, newest), 0.0)
    same_hour_rows = [rows - span * -(-ahead // span) for span in (cycle, 7 * cycle)]
    same_hour_values = [otherwise(taken(values, row), its_hour) for row in same_hour_rows]
    rises = [otherwise(taken(values, row) - taken(values, row - ahead), rise) for row in same_hour_rows]

    # What the newest values say fades with the horizon.
    fading = [deviations[0] * np.exp(-ahead / (share * cycle)) for share in _FADING]
    soon = np.exp(-(ahead - 1) / _SOON)
    return [
        its_hour,
        *same_hour_values,
        day,
        week,
        *fading,
        *(soon * column for column in (*deviations, rise, *rises)),
    ]


def mean_of_days(values: Floats, cycle: int) -> Floats:
    """Return the mean of each row's value and those at the same time of the days before, float64 [T]."""
    past = taken(values, np.arange(len(values))[:, None] - cycle * np.arange(DAYS))
    return divided(np.nan_to_num(past).sum(axis=1), (~np.isnan(past)).sum(axis=1))


def _mean(values: Floats, newest: Integers, span: int, cycle: int) -> Floats:
    """Return the mean of the last `span` values up to each of the rows `newest`; at first, of whole days."""
    stop = np.maximum(newest + 1, 0)
    start = np.where(stop < cycle, 0, stop - np.minimum(span, stop // cycle * cycle))
    sums, counts = (
        np.concatenate([[0], np.cumsum(part)]) for part in (np.nan_to_num(values), ~np.isnan(values))
    )
    return divided(sums[stop] - sums[start], counts[stop] - counts[start])


def divided(sums: Floats, counts: Integers) -> Floats:
    """Return means from `sums` and `counts`; NaN where there is nothing to count."""
    return np.where(counts > 0, sums / np.maximum(counts, 1), np.nan)


def taken(values: Floats, rows: Integers) -> Floats:
    """Return the values [T] of some `rows`, in their shape; NaN for a row before the first."""
    return np.where(rows >= 0, values[np.maximum(rows, 0)], np.nan)


def otherwise(values: Floats, other: Floats | float) -> Floats:
    """Return the values, and the `other` where they are NaN."""
    return np.where(np.isnan(values), other, values)
