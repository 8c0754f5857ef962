"""Finds the format of a column of times, so that other times can be written like its cells.

Rules:
- a format is used only if it reproduces the cells: all of them, or of many an even sample;
- and only if it loses nothing of the times, such as their hours;
- a time with an offset is written as its local clock shows it, and with its offset if the cells have one;
- days are written without a time of day, unless the cells are midnights with one.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from datetime import datetime, time, timedelta
from itertools import product
from typing import Final

from ledgerfed.data.tables.dates.time_columns import read_time_column

_DAYS: Final = (
    *("%Y-%m-%d", "%d.%m.%Y", "%d/%m/%Y", "%m/%d/%Y", "%Y/%m/%d", "%Y.%m.%d", "%Y%m%d", "%d-%m-%Y"),
    *("%m-%d-%Y", "%d.%m.%y", "%d/%m/%y", "%m/%d/%y", "%d-%m-%y", "%m-%d-%y", "%d %b %Y", "%d-%b-%Y"),
    *("%d-%b-%y", "%d %B %Y", "%b %d, %Y", "%B %d, %Y", "%b %d %Y", "%B %d %Y"),
)
_CLOCKS: Final = ("", *(f"{a}%H:%M{b}" for a in " T" for b in ("", ":%S")), " %I:%M %p", " %I:%M:%S %p")
_PERIODS: Final = (
    *(
        between.join(parts)
        for part, year in product(("%m", "M%m", "%b", "%B", "Q{quarter}"), ("%Y", "%y"))
        for parts in ((year, part), (part, year))
        for between in ("-", " ", "/", ".", "")
    ),
    *("%G-W%V", "%GW%V", "%G W%V", "%Y"),
)
_LEADING_ZERO: Final = re.compile(r"(?<![\d:])0(?=\d)")
"""A leading zero of a day, a month or an hour, not of minutes."""
_STYLES: Final[tuple[Callable[[str], str], ...]] = (str, lambda text: _LEADING_ZERO.sub("", text), str.upper)
_ZONE: Final = re.compile(r"(.*\d:\d\d(?: [AP]M)?)( ?)(Z|UTC|GMT|[+-]\d\d(?::?\d\d)?)")
"""A time of day with its distance from UTC."""
_SAMPLE: Final = 2_000
_SECOND: Final = timedelta(seconds=1)


def formatted(times: Sequence[datetime], name: str, cells: Sequence[str]) -> list[str] | None:
    """Return the times in the format of the cells of column `name`; None if they have none that is known."""
    distinct = [cell for cell in dict.fromkeys(cells) if cell]
    zoned = [match for match in map(_ZONE.fullmatch, distinct) if match is not None]
    if zoned and (len(zoned) < len(distinct) or not all(one.tzinfo for one in times)):
        return None
    known = _known(name, [match[1] for match in zoned] or distinct)
    found = _format(known) if known else None
    if found is None:
        return None
    day, clock, style = found
    if all(map(is_day, times)) and not all(is_day(one) for one, _ in known):
        clock = ""
    if any(_written(one, day + clock) == _written(one - _SECOND, day + clock) for one in times):
        return None
    texts = [style(_written(one, day + clock)) for one in times]
    if not zoned:
        return texts
    _, space, example = zoned[-1].groups()
    return [text + space + _offset(one, example) for text, one in zip(texts, times, strict=True)]


def is_day(one: datetime) -> bool:
    """Return whether a time stands for a day: it is a midnight without an offset."""
    return one.tzinfo is None and one.time() == time()


def _known(name: str, cells: Sequence[str]) -> list[tuple[datetime, str]]:
    """Return a sample of the cells that are times, each after the time that it stands for."""
    column = read_time_column(name, cells, cells) if cells else None
    if column is None or column.doubt is not None:
        return []
    sample = slice(None, None, (len(cells) // _SAMPLE) | 1)
    times = column.values[sample].astype("datetime64[us]").tolist()
    return [(one, cell) for one, cell in zip(times, cells[sample], strict=True) if one is not None]


def _format(known: Sequence[tuple[datetime, str]]) -> tuple[str, str, Callable[[str], str]] | None:
    """Return the patterns of the date and of the time of day, and the style, that give these cells."""
    patterns = (*product(_DAYS, _CLOCKS), *product(_PERIODS, [""]))
    for (day, clock), style in product(patterns, _STYLES):
        if all(style(_written(one, day + clock)) == cell for one, cell in known):
            return day, clock, style
    return None


def _written(one: datetime, pattern: str) -> str:
    return one.strftime(pattern.format(quarter=(one.month + 2) // 3))


def _offset(one: datetime, example: str) -> str:
    """Return a time's distance from UTC, written like the example where that can say it."""
    digits = one.strftime("%z")[:5]
    if example.isalpha() and digits == "+0000":
        return example
    if example[1:].isdigit() and (len(example) == len(digits) or digits.endswith("00")):
        return digits[: len(example)]
    return f"{digits[:3]}:{digits[3:]}"
