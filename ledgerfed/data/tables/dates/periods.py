"""Reads months, quarters, weeks and years: 2026-01, Jan 2026, 2026M01, 2026-Q1, 2026-W05, 2025/26.

Rules:
- a period is held as its first day; weeks are those of ISO 8601, which begin on Monday. Where only the
  epidemiological weeks of the USA (MMWR) have a week 53 that a table names, they count, from Sunday;
- a column has one kind of period; a cell of another kind, such as a year among months, has no time;
- 2026-03 is a month, unless the column's name or numbers above 12 say that it counts quarters or weeks;
- Jan-21 is a month of 2021, unless the number changes from row to row as days do;
- 21-01, 1-01 and 01/21 are months only if, so read, the rows go from month to month for over a year.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final, NamedTuple

import numpy as np

from ledgerfed.data.series.arrays import ONE_DAY, Integers, Times
from ledgerfed.data.tables.dates.centuries import four_digits
from ledgerfed.data.tables.dates.month_names import NAME, month_named
from ledgerfed.data.tables.dates.spellings import Spelling
from ledgerfed.data.tables.dates.time_names import Role
from ledgerfed.data.tables.dates.times import NO_TIME, days_of, sample
from ledgerfed.data.tables.table import Column, Kind, coded

_YEAR: Final = r"(?P<year>[12]\d{3})"
_SHORT: Final = r"'?(?P<year>[12]\d{3}|\d\d)"
_NUMBER: Final = r"(?P<number>\d{1,2})"
_GAP: Final = r"(?:[-/_.:,]? ?| - )"
_QUARTER: Final = r"(?:Q|T|K|KW|Qtr|Quarter|Quartal) ?(?P<number>[1-4])"
_WEEK: Final = rf"(?:W|KW|CW|wk|week) ?{_NUMBER}"
_FORMS: Final = tuple(
    (re.compile(form, re.IGNORECASE), spelling)
    for spelling, forms in {
        None: (rf"{_YEAR}[-/_ ]{_NUMBER}", rf"{_NUMBER}[-/]{_YEAR}", rf"(?P<number>[01]\d)\.{_YEAR}"),
        Spelling.ISO_WEEK: (rf"{_YEAR}{_GAP}{_WEEK}", rf"{_WEEK}[-/, ]+{_YEAR}"),
        Spelling.QUARTER: (
            rf"(?:FY ?)?{_SHORT}{_GAP}{_QUARTER}",
            rf"{_QUARTER}{_GAP}(?:FY ?)?{_SHORT}",
            rf"(?P<number>[1-4])(?:\.|st|nd|rd|th)? ?(?:Q|T|Quarter|Quartal){_GAP}{_SHORT}",
        ),
        Spelling.MONTH: (
            rf"{_YEAR}{_GAP}MM?{_NUMBER}",
            rf"{_YEAR}[年년] ?{_NUMBER}[月월]",
            rf"{NAME}(?:{_GAP}| de ){_SHORT}",
            rf"{_SHORT}{_GAP}{NAME}",
        ),
        Spelling.YEAR: (
            rf"(?:FY ?|YR|[XYF])?{_YEAR}(?: \[YR\d{{4}}\]|[年년*]|JJ00)?",
            rf"{_YEAR}[-/–][12]\d{{3}}",
        ),
    }.items()
    for form in forms
)
_TWO_NUMBERS: Final = re.compile(r"(\d{1,2})[-/](\d{1,2})")
_LETTERS: Final = {Role.WEEK: Spelling.ISO_WEEK, Role.QUARTER: Spelling.QUARTER}
_BY_LENGTH: Final = (Spelling.ISO_WEEK, Spelling.MONTH, Spelling.QUARTER, Spelling.YEAR)


class Period(NamedTuple):
    """The `number` of a period in its year; `spelling` is None where the cell does not say of what."""

    spelling: Spelling | None
    year: int
    number: int


def period_of(cell: str) -> Period | None:
    """Return the period that a cell names, None if it names none."""
    for form, spelling in _FORMS:
        if match := form.fullmatch(cell):
            parts = match.groupdict()
            number = month_named(parts["name"]) if "name" in parts else int(parts.get("number", 1))
            if number or "name" not in parts:
                return Period(spelling, int(parts["year"]), number)
    return None


def is_period(cell: str) -> bool:
    """Return whether a cell names a period and is no plain number, which may be anything."""
    return not cell.isdecimal() and period_of(cell) is not None


def is_longer(cell: str, spelling: Spelling) -> bool:
    """Return whether a cell names a longer period than those of a column, as a year's total does."""
    period = period_of(cell)
    longer = _BY_LENGTH[_BY_LENGTH.index(spelling) + 1 :] if spelling in _BY_LENGTH else (Spelling.YEAR,)
    return period is not None and period.spelling in longer


def read_periods(cells: Sequence[str], role: Role | None = None) -> Column | None:
    """Return a column of periods with NaT for other cells, None if these are most."""
    some = sample(cells, 100)
    if 2 * sum(map(is_period, some)) <= len(some):
        return _short_months(cells) if some and all(map(_TWO_NUMBERS.fullmatch, some)) else None
    texts, codes = coded(cells)
    found = [period_of(text) for text in texts]
    bare = _meaning([period for period in found if period and period.spelling is None], role)
    kinds = np.array([(period.spelling or bare).value if period else 0 for period in found])
    spelling = Spelling(int(np.argmax(np.bincount(kinds[codes])[1:])) + 1)
    ours = kinds == spelling.value
    year, number = (np.array([period[at] for period in found if period])[ours[kinds > 0]] for at in (1, 2))
    times = np.full(len(texts), NO_TIME)
    times[ours], spelled = starts(spelling, four_digits(year), number)
    doubt = None
    if spelling is Spelling.MONTH and _are_days(year, number):
        doubt = f"dates such as {texts[int(np.argmax(ours))]!r} have no year; write them as 2026-01-31"
    return Column(Kind.TIME, times[codes], cells, doubt, spelling=spelled)


def starts(spelling: Spelling, year: Integers, number: Integers) -> tuple[Times, Spelling]:
    """Return the first days of weeks, months, quarters or years, NaT where there is none, and their kind."""
    if spelling is not Spelling.ISO_WEEK:
        months = {Spelling.MONTH: 1, Spelling.QUARTER: 3, Spelling.YEAR: 0}[spelling]
        return days_of(year, (number - 1) * months + 1), spelling
    mondays, sundays = _weeks(year, number, "Mon"), _weeks(year, number, "Sun")
    only_mmwr = np.isnat(mondays).any() and not np.isnat(sundays).any()
    return (sundays, Spelling.DATE) if only_mmwr else (mondays, spelling)


def unit_named(role: Role | None, numbers: Integers) -> Spelling:
    """Return what the numbers of periods within a year count, by their column's name and their size."""
    weeks = len(np.unique(numbers[(numbers > 12) & (numbers <= 53)])) > 2
    return _LETTERS.get(role or Role.TIME, Spelling.ISO_WEEK if weeks else Spelling.MONTH)


def _short_months(cells: Sequence[str]) -> Column | None:
    """Return months whose year has one or two digits; None unless the order of the rows proves them."""
    texts, codes = coded(cells)
    found = [_TWO_NUMBERS.fullmatch(text) for text in texts]
    left, right = np.array([(int(match[1]), int(match[2])) if match else (0, 0) for match in found]).T
    for year, month in ((left, right), (right, left)):
        times = days_of(four_digits(year), month)
        months = times[~np.isnat(times)].astype("datetime64[M]").astype(np.int64)
        adjacent = np.count_nonzero(np.abs(np.diff(months)) == 1)
        if len(months) > 12 and adjacent >= 0.95 * (sum(map(bool, found)) - 1):
            first = int(np.argmax(~np.isnat(times)))
            note = f"times such as {texts[first]} were read as months, this one as {str(times[first])[:7]}"
            return Column(Kind.TIME, times[codes], cells, note=note, spelling=Spelling.MONTH)
    return None


def _meaning(periods: Sequence[Period], role: Role | None) -> Spelling:
    """Return what cells such as 2020-21 stand for."""
    if len(periods) > 1 and all(period.number == (period.year + 1) % 100 for period in periods):
        return Spelling.YEAR
    return unit_named(role, np.array([period.number for period in periods], dtype=np.int64))


def _weeks(year: Integers, week: Integers, first_day: str) -> Times:
    """Return the first days of weeks; the first week of a year is the one with 4 January."""
    first, following = (
        np.busday_offset(days_of(y, np.ones_like(y), 4).astype("datetime64[D]"), 0, "backward", first_day)
        for y in (year, year + 1)
    )
    days = first + 7 * (np.clip(week, 0, 54) - 1) * ONE_DAY
    return np.where((week >= 1) & (days < following), days.astype("datetime64[s]"), NO_TIME)


def _are_days(year: Integers, month: Integers) -> bool:
    """Return whether what looks like the years of months, in the order of the rows, counts their days."""
    within = np.diff(month) == 0
    return bool(year.max() <= 31 and len(np.unique(month)) > 1 and within.mean() > 0.5 and year.min() <= 7)
