"""Reads times that are written as numbers; what they count follows from their size and their column's name.

| numbers | times |
|---|---|
| 20260131, 2026013114, 202601311400 | dates, with hours and minutes |
| 202601, 20261 | months, or weeks; quarters under that name |
| 1769817600, also in milli-, micro- and nanoseconds | Unix times |
| 2026 | years |
| 2026.083, 2026.01, 2026.1 | decimal years, months, quarters |
| 46053, 46053.5 | days since 1900, as spreadsheets count them |
| other whole numbers | counted rows |

Under a name that counts rows, such as `ds` or `step`, numbers like years or a spreadsheet's days are counted.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import ONE_SECOND, Booleans, Floats, Integers, Times
from ledgerfed.data.series.frequency import DAY
from ledgerfed.data.tables.dates.periods import starts, unit_named
from ledgerfed.data.tables.dates.spellings import Spelling
from ledgerfed.data.tables.dates.time_names import Role
from ledgerfed.data.tables.dates.times import NO_TIME, days_of
from ledgerfed.data.tables.table import Column, Kind, coded

_YEARS: Final = (1500, 2200)
_UNIX: Final = (3e8, 4.2e9)
"""Seconds from 1979 to 2103."""
_UNIX_UNITS: Final = {"seconds": 1.0, "milliseconds": 1e3, "microseconds": 1e6, "nanoseconds": 1e9}
_SERIAL: Final = (18_000, 73_000)
"""A spreadsheet's days from 1949 to 2099."""
_SERIAL_ZERO: Final = np.datetime64("1899-12-30", "s")
_MOST_COUNTED: Final = 2e11
"""So many seconds after 1970 still have a year of four digits."""
_NEARLY_ALL: Final = 0.9


def read_numeric_times(cells: Sequence[str], role: Role | None) -> Column | None:
    """Return the times in a column of numbers with NaT for other cells; None if most are no such numbers."""
    texts, codes = coded(cells)
    numbers = np.array([_number(text) for text in texts])
    known = ~np.isnan(numbers)
    if 2 * known[codes].sum() <= np.array([text != "" for text in texts])[codes].sum():
        return None
    readers = (_digits, _unix) if role is Role.COUNTER else (_digits, _unix, _years, _serial)
    found = next(filter(None, (read(numbers[known], role) for read in readers)), None)
    found = found or _counted(numbers[known])
    times = np.full(len(texts), NO_TIME)
    times[known] = found.values
    note = (
        found.note and f"numbers such as {texts[int(np.argmax(~np.isnat(times)))]} were read as {found.note}"
    )
    return replace(found, values=times[codes], cells=cells, note=note)


def _number(text: str) -> float:
    try:
        number = float(text.replace(",", "."))
    except ValueError:
        return np.nan
    return number if abs(number) < 9e18 else np.nan


def _found(times: Times, note: str | None, spelling: Spelling = Spelling.DATE) -> Column | None:
    """Return a column if nearly all numbers gave times."""
    missed = int(np.isnat(times).sum())
    if missed > max((1 - _NEARLY_ALL) * len(times), len(times) > 4):
        return None
    return Column(Kind.TIME, times, (), note=note, spelling=spelling)


def _within(numbers: Floats | Integers, bounds: tuple[float, float]) -> Booleans:
    return np.asarray((numbers >= bounds[0]) & (numbers <= bounds[1]))


def _digits(numbers: Floats, role: Role | None) -> Column | None:
    """Return times whose digits are the year and what follows it."""
    whole = np.where(numbers == np.round(numbers), numbers, 0).astype(np.int64)
    after = len(str(int(np.median(whole)))) - 4
    if after not in (2, 4, 6, 8, 10) and (after, role) != (1, Role.QUARTER):
        return None
    year, rest = np.divmod(whole, 10**after)
    year = np.where(_within(year, (1800, 2100)), year, 0)
    if after <= 2:
        times, spelling = starts(unit_named(role, rest), year, rest)
        return _found(times, None, spelling)
    month, day, hour, minute, second = (rest * 10 ** (10 - after) // 100**at % 100 for at in range(4, -1, -1))
    times = days_of(year, month, day) + (3600 * hour + 60 * minute + second) * ONE_SECOND
    return _found(np.where((hour <= 24) & (minute < 60) & (second < 60), times, NO_TIME), None)


def _unix(numbers: Floats, _: Role | None) -> Column | None:
    for unit, size in _UNIX_UNITS.items():
        seconds = np.round(numbers / size, 5)
        if not _UNIX[0] <= np.median(seconds) <= _UNIX[1]:
            continue
        good = (np.abs(seconds) <= _UNIX[1]) & (seconds != 0)  # a clock that was not set
        times = np.where(good, _after_1970(np.where(good, seconds, 0)), NO_TIME)
        if found := _found(times, f"Unix times in {unit}, in UTC"):
            return replace(found, utc=True, finer=bool((seconds % 1).any()))
    return None


def _years(numbers: Floats, role: Role | None) -> Column | None:
    """Return years, or the months, quarters or days that their decimals stand for."""
    good = _within(numbers, _YEARS)
    if role in (Role.DAY, Role.HOUR, Role.MINUTE, Role.SECOND) or not good.any():
        return None
    year, part = np.where(good, np.floor(numbers), 0).astype(np.int64), numbers % 1
    if not part[good].any():
        counted = role in (Role.WEEK, Role.MONTH) or _runs_on(numbers, good)
        return None if counted else _found(days_of(year, np.ones_like(year)), None, Spelling.YEAR)
    for spelling, digits, most in ((Spelling.QUARTER, 10, 4), (Spelling.MONTH, 100, 12)):
        number = np.round(part * digits).astype(np.int64)
        if np.allclose(part * digits, number, atol=1e-6, rtol=0) and _within(number[good], (1, most)).all():
            return _found(starts(spelling, year, number)[0], f"year.{spelling.name.lower()}", spelling)
    rows = 1 / np.median(np.diff(np.unique(numbers[good]))) if good.sum() > 1 else 1.0
    for spelling, count in ((Spelling.YEAR, 1), (Spelling.QUARTER, 4), (Spelling.MONTH, 12)):
        if abs(rows / count - 1) < 0.15:
            number = np.minimum(np.floor(part * count + 0.1).astype(np.int64) + 1, count)
            return _found(starts(spelling, year, number)[0], "decimal years", spelling)
    return _found(_days_in_years(year, part, float(rows)), "decimal years")


def _runs_on(numbers: Floats, good: Booleans) -> bool:
    """Return whether numbers that look like years are only a stretch of a longer count."""
    return bool(_within(numbers[~good], (_YEARS[0] - 1, _YEARS[1] + 1)).any())


def _days_in_years(year: Integers, part: Floats, rows: float) -> Times:
    """Return the days of decimal years with about `rows` in each; weeks stay seven days apart."""
    first, following = days_of(year, np.ones_like(year)), days_of(year + 1, np.ones_like(year))
    days = np.floor(part * (following - first).astype(np.int64) / DAY + 0.25).astype(np.int64)
    times = first + DAY * days
    if abs(rows / 52 - 1) > 0.15:
        return np.asarray(times)
    start, known = np.nanmin(times), ~np.isnat(times)
    weeks = np.round(np.where(known, (times - start).astype(np.int64), 0) / (7 * DAY)).astype(np.int64)
    return np.where(known, start + 7 * DAY * weeks, NO_TIME)


def _serial(numbers: Floats, role: Role | None) -> Column | None:
    if role in (Role.HOUR, Role.MINUTE, Role.SECOND):
        return None
    good = _within(numbers, _SERIAL)
    seconds = np.where(good, numbers, 0) * DAY
    minutes = 60 * np.round(seconds / 60)
    seconds = minutes if np.abs(seconds - minutes).max() < 5 else np.round(seconds)  # four decimals are 9 s
    times = np.where(good, _SERIAL_ZERO + seconds.astype(np.int64) * ONE_SECOND, NO_TIME)
    return _found(times, "days since 1900, as spreadsheets count them")


def _counted(numbers: Floats) -> Column:
    good = (numbers == np.round(numbers)) & (np.abs(numbers) < _MOST_COUNTED)
    times = np.where(good, _after_1970(np.where(good, numbers, 0)), NO_TIME)
    doubt = (
        f"numbers such as {numbers[int(np.argmin(good))]:g} are no times, and the smallest step is a second; "
        "give dates, or count the rows in whole numbers"
    )
    found = _found(times, "counted rows", Spelling.COUNT)
    return found or Column(Kind.TIME, times, (), doubt, spelling=Spelling.COUNT)


def _after_1970(seconds: Floats) -> Times:
    return np.floor(seconds).astype(np.int64).astype("datetime64[s]")
