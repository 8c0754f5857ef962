"""Joins times that stand in several columns: year, month and day; year and week; a date and its hour.

Rules:
- a year goes with the finest of: month and day, day of the year, week, month, quarter;
- months may be names, and numbers may have a letter, as in Q1, M01 or W05;
- a year that stands only in its first row, as merged cells give it, counts for the rows below;
- hours from 24 on are in the day after, as in the timetables of GTFS.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import ONE_DAY, Integers, Times
from ledgerfed.data.tables.dates.centuries import four_digits
from ledgerfed.data.tables.dates.month_names import month_named
from ledgerfed.data.tables.dates.periods import starts
from ledgerfed.data.tables.dates.spellings import Spelling
from ledgerfed.data.tables.dates.time_names import Role
from ledgerfed.data.tables.dates.times import NO_TIME, days_of, filled_down, read_dates
from ledgerfed.data.tables.table import Column, Kind, coded

_NUMBER: Final = re.compile(r"[^\W\d]{0,7} ?(\d{1,4})(?:\.0*|st|nd|rd|th|\.? ?[^\W\d]{1,8})?")
_AFTER_MIDNIGHT: Final = re.compile(r"(2[4-9]|[34]\d)(:[0-5]\d(?::[0-5]\d)?)")
_ROMAN: Final = {"I": 1, "II": 2, "III": 3, "IV": 4}
_SECONDS: Final = {Role.HOUR: (3600, 24), Role.MINUTE: (60, 59), Role.SECOND: (1, 59)}
"""The length of each part of a day, and its largest number."""
_PERIODS: Final = {Role.WEEK: Spelling.ISO_WEEK, Role.MONTH: Spelling.MONTH, Role.QUARTER: Spelling.QUARTER}

Parts = Mapping[Role, Sequence[str]]


def from_parts(parts: Parts) -> tuple[Column, list[Role]] | None:
    """Return the days or periods that a year and other parts give, and the parts used; None without such."""
    if Role.YEAR not in parts:
        return None
    numbers = {role: _numbers(cells) for role, cells in parts.items() if role not in _SECONDS}
    year, written = numbers[Role.YEAR], np.array(parts[Role.YEAR], dtype=object) != ""
    if written.mean() < 0.5:
        year = filled_down(year, written)
    numbers[Role.YEAR] = year = np.where(year >= 0, four_digits(np.where(year >= 0, year, 9999)), 0)
    for times, spelling, used in _readings(year, numbers):
        if 2 * np.isnat(times).sum() < len(times):
            return Column(Kind.TIME, times, _spelled(times, spelling), spelling=spelling), [Role.YEAR, *used]
    return None


def clock_of(parts: Parts) -> tuple[list[str], list[Role]] | None:
    """Return the times of day that hours, minutes and seconds give, and the parts used; or None."""
    seconds, used = np.zeros(len(parts.get(Role.HOUR, ())), np.int64), list[Role]()
    for role, (length, most) in _SECONDS.items():
        numbers = _numbers(parts.get(role, ()))
        good = (numbers >= 0) & (numbers <= most)
        if 10 * good.sum() <= 9 * len(good):
            break
        seconds, used = np.where(good & (seconds >= 0), seconds + length * numbers, -1), [*used, role]
    different, codes = np.unique(seconds, return_inverse=True)
    texts = [f"{s // 3600:02}:{s // 60 % 60:02}:{s % 60:02}" if s >= 0 else "?" for s in different.tolist()]
    return (np.array(texts, dtype=object)[codes].tolist(), used) if used else None


def with_clock(days: Column, clock: Sequence[str], where: Sequence[str]) -> Column | None:
    """Return dates with their times of day, None if that gives no times beyond doubt."""
    dates = days.cells if days.doubt else _spelled(days.values.astype("datetime64[D]"), Spelling.DATE)
    pairs = dict.fromkeys(zip(dates, clock, strict=True))
    on_dial = {cell: on_the_dial(cell) for cell in {*clock}}
    texts = {(date, cell): f"{date} {on_dial[cell]}" for date, cell in pairs}
    both = read_dates(list(map(texts.__getitem__, zip(dates, clock, strict=True))), where)
    if both is None or both.doubt:
        return None
    if all(cell == read for cell, read in on_dial.items()):
        return replace(both, note=None)
    is_next_day = np.array([on_dial[cell] != cell for cell in clock])
    times = both.values + is_next_day * ONE_DAY
    cells = np.where(is_next_day, np.char.replace(np.datetime_as_string(times), "T", " "), both.cells)
    return replace(both, values=times, cells=cells.tolist(), note=None)


def on_the_dial(clock: str) -> str:
    """Return a time of day as it is, or one after midnight, such as 25:10, as 01:10."""
    late = _AFTER_MIDNIGHT.fullmatch(clock)
    return clock if late is None else f"{int(late[1]) - 24:02}{late[2]}"


def _readings(
    year: Integers, numbers: Mapping[Role, Integers]
) -> Iterator[tuple[Times, Spelling, list[Role]]]:
    """Yield the times that the parts may mean, the finest first."""
    if Role.DAY in numbers:
        day = numbers[Role.DAY]
        if Role.MONTH in numbers and np.median(day) <= 31:
            yield days_of(year, numbers[Role.MONTH], day), Spelling.DATE, [Role.MONTH, Role.DAY]
        elif day.max() > 31:
            first, following = (days_of(y, np.ones_like(y)) for y in (year, year + 1))
            days = first + (np.clip(day, 0, 367) - 1) * ONE_DAY
            yield np.where((day > 0) & (days < following), days, NO_TIME), Spelling.DATE, [Role.DAY]
    for role, spelling in _PERIODS.items():
        of_month = (
            role is Role.WEEK and Role.MONTH in numbers and role in numbers and numbers[role].max() <= 6
        )
        if role in numbers and not of_month:
            times, spelled = starts(spelling, np.maximum(year, 1), numbers[role])
            yield np.where(year > 0, times, NO_TIME), spelled, [role]


def _numbers(cells: Sequence[str]) -> Integers:
    """Return the number of each part, -1 for a cell that has none."""
    texts, codes = coded(cells)
    found = [(text, _NUMBER.fullmatch(text)) for text in texts]
    numbers = [
        int(match[1]) if match else _ROMAN.get(text) or month_named(text) or -1 for text, match in found
    ]
    return np.array(numbers, dtype=np.int64)[codes]


def _spelled(times: Times, spelling: Spelling) -> list[str]:
    """Return days or periods as cells, which are empty for NaT."""
    different, codes = np.unique(times.astype("datetime64[s]").view(np.int64), return_inverse=True)
    days = different.view("datetime64[s]").tolist()
    texts = [spelling.of(time).removesuffix("T00:00:00") if time else "" for time in days]
    return list(np.array(texts, dtype=object)[codes].tolist())
