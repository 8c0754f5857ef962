"""Reads dates and times as people write them: 2026-01-31, 31.01.2026 14:00, 1/31/2026 2:00 PM.

Rules:
- a format that the member names (`tables.dates.named_format`) overrules all guesses;
- a column has one format; a cell in another one has no time;
- whether 01/02/2026 is in January or February follows from days after the 12th, or from the steps between the
  rows if only one reading makes them regular (and a note says so); otherwise the column is in doubt;
- times with an offset are converted to UTC, except that midnights with an offset mean days. One without an
  offset among them has that of the row before;
- fractions of a second are dropped;
- each different cell is read once.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import ONE_DAY, ONE_MONTH, ONE_SECOND, Integers, Times
from ledgerfed.data.tables.dates.centuries import four_digits
from ledgerfed.data.tables.dates.month_names import NAME, month_named
from ledgerfed.data.tables.dates.named_format import IsoTime, format_advice, iso_cells, named_format
from ledgerfed.data.tables.table import Column, Kind, coded
from ledgerfed.data.tables.values.numbers import is_number
from ledgerfed.data.tables.values.plain_numbers import NumberCells

_CLOCK: Final = (
    r"(?:(?:T|,? +|[_:])(?P<hour>[01]?\d|2[0-4])"
    r"(?:[:.h]?(?P<minute>[0-5]\d)(?:[:.]?(?P<second>[0-5]\d)(?:[.,](?P<fraction>\d+))?)?)?"
    r"\s?(?P<half>[ap]m)? ?(?P<zone>Z|UTC|GMT|[+-]\d\d:?(?:\d\d)?)?)?"
)
_WEEKDAY: Final = (
    r"(?:(?:mo|tu|we|th|fr|sa|so|su|di|mi|do|sun|lun|mar|mer|mi[eé]|jeu|jue|gio|ven|vie|s[aá]b|sam|dim|dom"
    r"|mon|tues?|wed|thu|thurs?|fri|sat|[a-z]{3,6}(?:day|tag|dag|di|dì)|mittwoch|dimanche)\.?,? )?"
)
_DAY: Final = r"(?P<day>\d{1,2})(?:st|nd|rd|th|er|\.)?"
_YEAR: Final = r"(?P<year>\d{4}|\d\d)"
_HOURS: Final = re.compile(r"(?:[01]?\d|2[0-4]):[0-5]\d(?::[0-5]\d(?:\.\d+)?)?(?: ?[ap]m)?", re.IGNORECASE)
_FORMS: Final = tuple(
    re.compile(date + _CLOCK, re.IGNORECASE)
    for date in (
        r"(?P<year>\d{4})(?P<sign>[-/.]|\. )(?P<month>\d{1,2})(?P=sign)(?P<day>\d{1,2})\.?",
        rf"{_WEEKDAY}(?P<left>\d{{1,2}})(?P<sign>[-/.]|\. )(?P<right>\d{{1,2}})(?P=sign){_YEAR}",
        rf"{_WEEKDAY}{_DAY}(?:[-/ ]| de )?{NAME}(?:[-/ ]|, | de )?{_YEAR}",
        rf"{_WEEKDAY}{NAME}[-/ ]{_DAY}(?:[-/ ]|, ?){_YEAR}",
        rf"(?P<year>\d{{4}})[-/ ]{NAME}[-/ ]{_DAY}",
        r"(?P<year>\d{4})[年년] ?(?P<month>\d{1,2})[月월] ?(?P<day>\d{1,2})[日일]",
        r"(?P<year>(?:19|20)\d\d)(?P<month>0[1-9]|1[0-2])(?P<day>[0-2]\d|3[01])",
    )
)
_DIGITS: Final = _FORMS[-1]
_ISO: Final = re.compile(r"\d{4}-\d\d-\d\d(?:[T ]\d\d:\d\d(?::\d\d)?)?", re.ASCII)
_DECIMAL: Final = re.compile(r"-?\d*[.,]\d*")
_NAMED_SAMPLE: Final = 100
_GLANCE, _SAMPLE = 13, 1000
"""So many cells show whether a column may hold times; so many, in which format."""
NO_TIME: Final = np.datetime64("NaT", "s")
REGULAR: Final = 0.5
"""The least `regularity` of times that are certainly the rows of a series."""
BELOW_A_SECOND: Final = (
    "times differ only below a second, and the smallest step is a second; "
    "average them with --freq s --agg mean, or number the rows"
)


def is_time(cell: str) -> bool:
    """Return whether a cell looks like a time."""
    if _form_of(cell) is not None:
        return True
    return named_format() is not None and not is_number(cell) and named_share([cell]) > 0


def named_share(cells: Sequence[str]) -> float:
    """Return the share of a sample that has the named format, among the cells with a digit."""
    some = [cell for cell in sample(cells, _NAMED_SAMPLE) if any(map(str.isdigit, cell))]
    return sum(isinstance(cell, IsoTime) for cell in iso_cells(some)) / max(len(some), 1)


def has_named_format(cells: Sequence[str], *, expected: bool) -> bool:
    """Return whether the named format is to read a column; numbers only where times are `expected`."""
    if named_format() is None or not (share := named_share(cells)):
        return False
    is_likely = 2 * share > 1 and not all(map(is_number, sample(cells, _GLANCE)))
    return is_likely or (expected and 2 * share > 1) or _form(cells) is not None


def is_iso(cells: Sequence[str]) -> bool:
    """Return whether a column has dates such as 2026-01-31, which need no format."""
    return _form(cells) is _FORMS[0]


def is_clock(cell: str) -> bool:
    """Return whether a cell is a time of day without a date."""
    return _HOURS.fullmatch(cell) is not None


def read_times(cells: Sequence[str], where: Sequence[str]) -> Column | None:
    """Return a column of times, None if most cells are none; any other cell puts it in doubt.

    `where` has each row's position for messages.
    """
    column = read_dates(cells, where)
    if column is None or not np.isnat(column.values).any():
        return column
    at = int(np.argmax(np.isnat(column.values)))
    doubt = f"{no_time(cells[at], where[at])}; correct or remove it"
    return Column(Kind.TIME, np.full(len(cells), NO_TIME), column.cells, doubt)


def read_dates(cells: Sequence[str], where: Sequence[str], *, expected: bool = False) -> Column | None:
    """Return a column of times with NaT for other cells, None if these are most.

    Numbers such as 20260131 are dates if all of the column are such, or if times are `expected` in it.
    """
    if has_named_format(cells, expected=expected):
        cells = iso_cells(cells)
        read = [cell if isinstance(cell, IsoTime) else "" for cell in cells]
        column = _read_guessed(read, where, expected=True)
        return column and replace(column, cells=cells)
    column = _read_guessed(cells, where, expected=expected)
    if column is None or named_format() is None or is_iso(cells):
        return column
    note = f"read without the time format {named_format()!r}, which its cells do not have"
    return replace(column, note="; ".join(filter(None, (note, column.note))))


def _read_guessed(cells: Sequence[str], where: Sequence[str], *, expected: bool) -> Column | None:
    """Return `read_dates` in the one of the usual spellings that most cells have."""
    form = _form(cells)
    if form is None:
        return None
    texts, codes = coded(cells)
    if all(map(_ISO.fullmatch, texts)):
        with suppress(ValueError):  # a day or an hour that does not exist
            return Column(Kind.TIME, np.array(texts, dtype="datetime64[s]")[codes], cells)
    found = [_match(form, text) for text in texts]
    if form is _DIGITS and not expected and any(t and not m for t, m in zip(texts, found, strict=True)):
        return None
    matches = [match for match in found if match is not None]
    places = np.where([match is not None for match in found], np.cumsum([bool(m) for m in found]) - 1, -1)
    clock = _clock(matches)
    readings = {how: days_of(*date) + clock * ONE_SECOND for how, date in _dates(form, matches).items()}
    walls, doubt, note = _reading(readings, matches[0].string, where[int(np.argmax(places[codes] == 0))])
    column = Column(Kind.TIME, np.append(walls, NO_TIME)[places[codes]], cells, doubt, note)
    finer = any((match["fraction"] or "").strip("0") for match in matches)
    return _in_utc(replace(column, finer=finer), matches, places[codes])


def regularity(times: Times) -> float:
    """Return how regular times are, from 0 to 1; 1 means the same seconds or months between all rows."""
    different = different_times(times)
    months = different.astype("datetime64[M]")
    monthly = any((days == days[:1]).all() for days in (different - months, months + ONE_MONTH - different))
    gaps = np.diff(months if monthly else different).astype(np.int64)
    if not len(gaps):
        return 1.0
    steps, counts = np.unique(gaps, return_counts=True)
    step = steps[np.argmax(counts)]
    return min(1.0, float(len(gaps) * step / gaps.sum())) * float(np.mean(gaps % step == 0))


def different_times(times: Times) -> Times:
    """Return each time once, in order, without NaT."""
    seconds = np.sort(times[~np.isnat(times)].astype("datetime64[s]").view(np.int64))
    return seconds[np.diff(seconds, prepend=seconds[:1] - 1) > 0].view("datetime64[s]")


def no_time(cell: str, where: str) -> str:
    """Return a sentence on a cell without a time."""
    if cell and named_format() is not None:
        return f"{where}: {cell[:60]!r} does not match the time format {named_format()!r}"
    return (
        f"{where}: {cell[:60]!r} is no time such as 2026-01-31 14:00"
        if cell
        else f"{where}: the time is missing"
    )


def days_of(year: Integers, month: Integers, day: Integers | int = 1) -> Times:
    """Return days as times, NaT for those that are not in the calendar."""
    months = ((np.clip(year, 1, 9999) - 1970) * 12 + np.clip(month, 1, 12) - 1).astype("datetime64[M]")
    days = months.astype("datetime64[D]") + (np.clip(day, 0, 32) - 1) * ONE_DAY
    good = (
        (year >= 1) & (year <= 9999) & (month >= 1) & (month <= 12) & (days.astype("datetime64[M]") == months)
    )
    return np.where(good, days.astype("datetime64[s]"), NO_TIME)


def filled_down(values: np.ndarray, known: np.ndarray) -> np.ndarray:
    """Return values with the one before in place of each that is not `known`; at the start, the first."""
    places = np.where(known, np.arange(len(known)), np.argmax(known))
    return np.asarray(values[np.maximum.accumulate(places)])


def sample(cells: Sequence[str], size: int = _SAMPLE) -> list[str]:
    """Return at most `size` of the cells that are not empty, from all over the column."""
    some = cells[:: len(cells) // size + 1]
    if all(some):
        return list(some)
    if isinstance(cells, NumberCells):
        rows = cells.filled_rows()
        return cells.at(rows[:: len(rows) // size + 1])
    filled = list(filter(None, cells))
    return filled[:: len(filled) // size + 1]


def _match(form: re.Pattern[str], cell: str) -> re.Match[str] | None:
    match = form.fullmatch(cell)
    return None if match and "name" in form.groupindex and not month_named(match["name"]) else match


def _form_of(cell: str) -> re.Pattern[str] | None:
    if len(cell) < 6 or _DECIMAL.fullmatch(cell):
        return None
    return next((form for form in _FORMS if _match(form, cell)), None)


def _form(cells: Sequence[str]) -> re.Pattern[str] | None:
    """Return the format of times that most cells in a sample have."""
    some = sample(cells)
    if not any(map(is_time, sample(some, _GLANCE))):
        return None
    ((form, count),) = Counter(map(_form_of, some)).most_common(1)
    return None if 2 * count <= len(some) else form


def _dates(
    form: re.Pattern[str], found: Sequence[re.Match[str]]
) -> dict[str, tuple[Integers, Integers, Integers]]:
    """Return years, months and days of the cells, for each possible order."""
    year = _numbers(found, "year")
    if "left" in form.groupindex:
        left, right = _numbers(found, "left"), _numbers(found, "right")
        orders = {"day/month": (four_digits(year), right, left)}
        if found[0]["sign"][0] != ".":
            orders["month/day"] = (four_digits(year), left, right)
        if found[0]["sign"] == "-" and (year < 100).all():
            orders["year-month-day"] = (four_digits(left), right, year)
        return orders
    if "name" in form.groupindex:
        month = np.array([month_named(match["name"]) for match in found])
    else:
        month = _numbers(found, "month")
    return {"": (four_digits(year), month, _numbers(found, "day"))}


def _reading(readings: Mapping[str, Times], cell: str, where: str) -> tuple[Times, str | None, str | None]:
    """Return the times in the likeliest order of day and month, a doubt, and a note.

    An order that makes no date of more cells than another is out, unless it is one mistyped cell that speaks
    against rows which are regular only in this order.
    """
    wrong = {how: int(np.isnat(times).sum()) for how, times in readings.items()}
    regular = {how: regularity(times) for how, times in readings.items()}
    fewest = [how for how in readings if wrong[how] == min(wrong.values())]
    chaotic = max(regular[how] for how in fewest) < 0.1
    mistyped = [
        how for how in readings if chaotic and wrong[how] == wrong[fewest[0]] + 1 and regular[how] > 0.9
    ]
    how, *others = sorted(mistyped or fewest, key=lambda how: -regular[how])
    others = [other for other in others if not np.array_equal(readings[other], readings[how], equal_nan=True)]
    if not others:
        return readings[how], None, None
    if max(regular[other] for other in others) < regular[how] * (0.75 if regular[how] == 1 else 0.5):
        return readings[how], None, f"times such as {cell} were read as {how}: only so the rows are regular"
    doubt = f"{where}: is {cell!r} {' or '.join([how, *others])}? Write dates such as 2026-01-31"
    doubt += f", or {format_advice(cell)}"
    return readings[how], doubt, None


def _in_utc(column: Column, found: Sequence[re.Match[str]], places: Integers) -> Column:
    """Return a column of wall times in UTC, if it has offsets; `places` has each row's match, or -1."""
    zones = [match["zone"] or "" for match in found]
    walls = column.values[~np.isnat(column.values)]
    if not any(zones) or not (walls.astype(np.int64) % 86_400).any():
        return column
    known = np.array([*map(bool, zones), False])[places]
    offsets = filled_down(np.array([*map(_offset, zones), 0])[places], known)
    note = column.note if all(zones) else "times without an offset have that of the row before"
    return replace(column, values=column.values - offsets * ONE_SECOND, offsets=offsets, note=note)


def _clock(found: Sequence[re.Match[str]]) -> Integers:
    """Return the seconds since midnight."""
    hour, half = _numbers(found, "hour"), [(match["half"] or "").lower() for match in found]
    hour = np.where([h != "" for h in half], hour % 12, hour) + np.where([h == "pm" for h in half], 12, 0)
    return np.asarray(3600 * hour + 60 * _numbers(found, "minute") + _numbers(found, "second"))


def _offset(zone: str) -> int:
    if zone[:1] not in ("+", "-"):
        return 0
    digits = zone[1:].replace(":", "")
    seconds = 3600 * int(digits[:2]) + 60 * int(digits[2:] or 0)
    return -seconds if zone[0] == "-" else seconds


def _numbers(found: Sequence[re.Match[str]], group: str) -> Integers:
    return np.array([int(match[group] or 0) for match in found], dtype=np.int64)
