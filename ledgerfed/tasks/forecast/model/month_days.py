"""Describes each day's place in its month by the terms from which a monthly pattern is selected.

Rules:
- a date that a month lacks, such as the 31st, falls on its last day;
- business days are Monday to Friday. A date on a weekend may move to the business day before or after it, as
  a payday does;
- simple terms come first, so that they are selected where the history cannot tell two apart. For a series
  without values on weekends, business days come before dates.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import lru_cache
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import ONE_DAY, ONE_MONTH, Booleans, Floats, Times

LONGEST_MONTH: Final = 31
_COUNTED: Final = 5
"""So many days and business days are counted from either end of a month."""
_RAMPS: Final = (2, 3, 5, 7, 10, 14, 21)
"""The days in which an effect fades after a month's beginning, or builds up before its end."""
_FADES: Final = 0.7
"""The share of a payday's effect that is left a day later."""
_WEEKEND: Final = 2
"""A date moves by so many days at most, so it may come from before the first day or after the last."""
_POWERS: Final = (1, 2, 3)
_HARMONICS: Final = (1, 2)


@lru_cache(maxsize=2)  # the series of a table mostly have the same days
def month_terms(first: np.datetime64, count: int, *, has_weekends: bool) -> Floats:
    """Return the terms of `count` days from the `first` on, float64 [count, terms]; read-only."""
    days = first + np.arange(-_WEEKEND, count + _WEEKEND) * ONE_DAY
    last_day, *dates = _dates(days)
    last_business_day, *moved = _business_days(days)
    if has_weekends:
        single_days = [last_day, last_business_day, *dates, *moved]
    else:
        single_days = [last_business_day, *moved, last_day, *dates]
    columns = np.column_stack([*single_days, *_nth_weekdays(days), *_shapes(days)])
    terms = np.asarray(columns[_WEEKEND:-_WEEKEND], np.float64)
    terms.flags.writeable = False
    return terms


def _month_around(days: Times) -> tuple[Times, Times]:
    """Return the first and the last day of each day's month, datetime64[D] each."""
    months = days.astype("datetime64[M]")
    return months.astype("datetime64[D]"), (months + ONE_MONTH).astype("datetime64[D]") - ONE_DAY


def _among(days: Times, dates: Times) -> Booleans:
    return np.isin(days.astype(np.int64), dates.astype(np.int64), kind="table")


def _dates(days: Times) -> Iterator[Booleans]:
    """Yield the days that are a month's last, each date, and each of the days before the last."""
    first, last = _month_around(days)
    yield days == last
    for later in range(LONGEST_MONTH - 1):
        yield days == np.minimum(first + later * ONE_DAY, last)
    for earlier in range(1, _COUNTED + 1):
        yield days == last - earlier * ONE_DAY


def _business_days(days: Times) -> Iterator[Booleans]:
    """Yield the business days counted from a month's ends, and each date as it moves off a weekend."""
    first, last = (np.unique(end) for end in _month_around(days))
    for count in range(_COUNTED):
        yield _among(days, np.busday_offset(last, -count, "backward"))
        yield _among(days, np.busday_offset(first, count, "forward"))
    for later in range(LONGEST_MONTH):
        date = np.minimum(first + later * ONE_DAY, last)
        yield _among(days, np.busday_offset(date, 0, "backward"))
        yield _among(days, np.busday_offset(date, 0, "forward"))


def _nth_weekdays(days: Times) -> Iterator[Booleans]:
    """Yield the days that are a month's last Friday, its second Wednesday, and so on."""
    first, last = _month_around(days)
    week, weekday = (days - first).astype(np.int64) // 7, days.astype(np.int64) % 7
    for is_in_week in (days > last - 7 * ONE_DAY, week == 0, week == 1, week == 2, week == 3):
        for day_of_week in range(7):
            yield is_in_week & (weekday == day_of_week)


def _shapes(days: Times) -> Iterator[Floats | Booleans]:
    """Yield curves over the month, ramps at its ends, steps at each date, and what fades after each date."""
    first, last = _month_around(days)
    since, until = (days - first).astype(np.float64), (last - days).astype(np.float64)
    elapsed = (since + 1) / (since + 1 + until)
    for power in _POWERS:
        yield elapsed**power
    for harmonic in _HARMONICS:
        yield np.cos(2 * np.pi * harmonic * elapsed)
        yield np.sin(2 * np.pi * harmonic * elapsed)
    for length in _RAMPS:
        yield np.maximum(0, 1 - since / length)
        yield np.maximum(0, 1 - until / length)
    first_before, last_before = _month_around(first - ONE_DAY)
    for later in range(LONGEST_MONTH):
        this = np.minimum(first + later * ONE_DAY, last)
        previous = np.minimum(first_before + later * ONE_DAY, last_before)
        yield days >= this
        yield _FADES ** (days - np.where(days >= this, this, previous)).astype(np.float64)
