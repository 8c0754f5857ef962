"""Reads dates and times as people write them: 2026-01-31, 31.01.2026 14:00, 1/31/2026 2:00 PM.

Rules:
- a column has one format; a cell in another one puts the column in doubt;
- whether 01/02/2026 is in January or February follows from days after the 12th, or from the steps between the
  rows if only one reading makes them regular (and a note says so); otherwise the column is in doubt;
- times with an offset are converted to UTC, except that midnights with an offset mean days.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Sequence
from typing import Final

import numpy as np

from ledgerfed.series.arrays import Booleans, Integers, Times
from ledgerfed.tables.table import Column, Kind

_MONTHS: Final = ("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec")
_NAME: Final = rf"(?P<name>{'|'.join(_MONTHS)})[a-z]*\.?"
_CLOCK: Final = (
    r"(?:(?:T|,? +)(?P<hour>[01]?\d|2[0-4]):?(?P<minute>[0-5]\d)(?::?(?P<second>[0-5]\d)(?:[.,]\d+)?)?"
    r" ?(?P<half>[ap]m)? ?(?P<zone>Z|UTC|GMT|[+-]\d\d:?(?:\d\d)?)?)?"
)
_YEAR_LAST: Final = r"(?P<left>\d{1,2})(?P<sign>[-/.])(?P<right>\d{1,2})(?P=sign)(?P<year>\d{4}|\d\d)"
_HOURS: Final = re.compile(r"(?:[01]?\d|2[0-4]):[0-5]\d(?::[0-5]\d(?:\.\d+)?)?(?: ?[ap]m)?", re.IGNORECASE)
_FORMS: Final = tuple(
    re.compile(date + _CLOCK, re.IGNORECASE)
    for date in (
        r"(?P<year>\d{4})(?P<sign>[-/.])(?P<month>\d{1,2})(?P=sign)(?P<day>\d{1,2})",
        _YEAR_LAST,
        rf"(?P<day>\d{{1,2}})\.?[- ]{_NAME}[- ](?P<year>\d{{4}}|\d\d)",
        rf"{_NAME} (?P<day>\d{{1,2}}),? (?P<year>\d{{4}})",
        r"(?P<year>(?:19|20)\d\d)(?P<month>0[1-9]|1[0-2])(?P<day>[0-2]\d|3[01])",
    )
)
_DIGITS: Final = _FORMS[-1]
_SAMPLE: Final = 1000
REGULAR: Final = 0.5
"""The least `regularity` of times that are certainly the rows of a series."""


def is_time(cell: str) -> bool:
    """Return whether a cell looks like a time."""
    return cell[:1].isalnum() and any(form.fullmatch(cell) for form in _FORMS)


def is_clock(cell: str) -> bool:
    """Return whether a cell is a time of day without a date."""
    return _HOURS.fullmatch(cell) is not None


def read_times(cells: Sequence[str], where: Sequence[str]) -> Column | None:
    """Return a column of times, None if most cells are none; `where` has each row's position for messages."""
    form = _form([cell for cell in cells if cell])
    if form is None:
        return None
    nothing = np.full(len(cells), np.datetime64("NaT"), dtype="datetime64[s]")
    found = [match for match in map(form.fullmatch, cells) if match is not None]
    if len(found) < len(cells):
        at = next(at for at, cell in enumerate(cells) if not form.fullmatch(cell))
        return Column(Kind.TIME, nothing, cells, _wrong(cells[at], where[at]))
    clock, shift = _clock(found)
    dates = [(how, *_days(*date)) for how, date in _dates(form, found).items()]
    readings = {how: days + clock for how, days, good in dates if good.all()}
    if not readings:
        at = int(np.argmin(dates[0][2]))
        return Column(Kind.TIME, nothing, cells, _wrong(cells[at], where[at]))
    how, *others = sorted(readings, key=lambda how: -regularity(readings[how]))
    walls = readings[how]
    others = [other for other in others if (readings[other] != walls).any()]
    doubt = note = None
    if others and max(regularity(readings[other]) for other in others) < regularity(walls) / 2:
        note = f"times such as {cells[0]} were read as {how}: only so the rows are regular"
    elif others:
        doubt = f"{where[0]}: is {cells[0]!r} {' or '.join([how, *others])}? Write dates such as 2026-01-31"
    midnights = not (walls.astype(np.int64) % 86_400).any()
    if midnights or not any(match["zone"] for match in found):
        return Column(Kind.TIME, walls, cells, doubt, note)
    return Column(Kind.TIME, walls - shift, cells, doubt, note, offsets=shift)


def regularity(times: Times) -> float:
    """Return how regular times are, from 0 to 1; 1 means the same step between all rows."""
    gaps = np.diff(np.unique(times)).astype(np.int64)
    if not len(gaps):
        return 1.0
    steps, counts = np.unique(gaps, return_counts=True)
    step = steps[np.argmax(counts)]
    return min(1.0, float(len(gaps) * step / gaps.sum())) * float(np.mean(gaps % step == 0))


def _wrong(cell: str, where: str) -> str:
    said = f"{cell!r} is no time such as 2026-01-31 14:00" if cell else "the time is missing"
    return f"{where}: {said}; correct or remove it"


def _form(filled: Sequence[str]) -> re.Pattern[str] | None:
    """Return the format of times that most cells in a sample have."""
    sample = filled[:: len(filled) // _SAMPLE + 1]
    counts = Counter(next((form for form in _FORMS if form.fullmatch(cell)), None) for cell in sample)
    (form, count), *_ = counts.most_common(1) or [(None, 0)]
    if form is _DIGITS and not all(map(form.fullmatch, filled)):  # numbers, some of which look like dates
        return None
    return None if 2 * count <= len(sample) else form


def _dates(
    form: re.Pattern[str], found: Sequence[re.Match[str]]
) -> dict[str, tuple[Integers, Integers, Integers]]:
    """Return years, months and days of the cells, for each possible order."""
    year = _numbers(found, "year")
    if "left" in form.groupindex:
        left, right = _numbers(found, "left"), _numbers(found, "right")
        orders = {"day/month": (_four_digits(year), right, left)}
        if found[0]["sign"] != ".":
            orders["month/day"] = (_four_digits(year), left, right)
        if found[0]["sign"] == "-" and (year < 100).all():
            orders["year-month-day"] = (_four_digits(left), right, year)
        return orders
    if "name" in form.groupindex:
        month = np.array([_MONTHS.index(match["name"].lower()) + 1 for match in found])
    else:
        month = _numbers(found, "month")
    return {"": (_four_digits(year), month, _numbers(found, "day"))}


def _four_digits(year: Integers) -> Integers:
    return np.where(year < 100, year + np.where(year < 70, 2000, 1900), year)


def _days(year: Integers, month: Integers, day: Integers) -> tuple[Times, Booleans]:
    """Return the days as times, and which of them exist in the calendar."""
    months = ((year - 1970) * 12 + np.clip(month, 1, 12) - 1).astype("datetime64[M]")
    days = months.astype("datetime64[D]") + (day - 1)
    good = (month >= 1) & (month <= 12) & (days.astype("datetime64[M]") == months)
    return days.astype("datetime64[s]"), np.asarray(good)


def _clock(found: Sequence[re.Match[str]]) -> tuple[Integers, Integers]:
    """Return the seconds since midnight, and how many seconds the clock is ahead of UTC."""
    hour, half = _numbers(found, "hour"), [(match["half"] or "").lower() for match in found]
    hour = np.where([h != "" for h in half], hour % 12, hour) + np.where([h == "pm" for h in half], 12, 0)
    seconds = 3600 * hour + 60 * _numbers(found, "minute") + _numbers(found, "second")
    return seconds, np.array([_offset(match["zone"] or "") for match in found])


def _offset(zone: str) -> int:
    if zone[:1] not in ("+", "-"):
        return 0
    digits = zone[1:].replace(":", "")
    seconds = 3600 * int(digits[:2]) + 60 * int(digits[2:] or 0)
    return -seconds if zone[0] == "-" else seconds


def _numbers(found: Sequence[re.Match[str]], group: str) -> Integers:
    return np.array([int(match[group] or 0) for match in found], dtype=np.int64)
