"""Keeps the format of a text table, so that forecasts can be written in the same way.

A format of times is used only if it reproduces every cell of the table.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from itertools import product
from math import floor, isfinite, log10
from typing import Final

import numpy as np

from ledgerfed.tables.spellings import Spelling
from ledgerfed.tables.times import read_times

_DAYS: Final = (
    *("%Y-%m-%d", "%d.%m.%Y", "%d/%m/%Y", "%m/%d/%Y", "%Y/%m/%d", "%Y.%m.%d", "%Y%m%d", "%d-%m-%Y"),
    *("%m-%d-%Y", "%d.%m.%y", "%d/%m/%y", "%m/%d/%y", "%d-%m-%y", "%m-%d-%y", "%d %b %Y", "%d-%b-%Y"),
    *("%d-%b-%y", "%d %B %Y", "%b %d, %Y", "%B %d, %Y"),
)
_CLOCKS: Final = (
    "",
    *(f"{a}%H:%M{b}" for a in " T" for b in ("", ":%S", ":%SZ")),
    " %I:%M %p",
    " %I:%M:%S %p",
)
_LEADING_ZERO: Final = re.compile(r"(?<![\d:])0(?=\d)")
"""A leading zero of a day, a month or an hour, not of minutes."""

_ZONE: Final = re.compile(r"(.*\d)([+-]\d\d:?\d\d)")
"""A time of day with its distance from UTC."""

DIGITS: Final = 6
"""The number of digits written if the table gives no example."""

EITHER: Final = re.compile(r"-?[1-9]\d{0,2}\.\d{3}")
"""A number whose decimal sign could stand for thousands."""

TimeText = Callable[[datetime], str]


@dataclass(frozen=True, slots=True)
class Writing:
    """The separator and the decimal sign of a text table, and the `cells` of its columns by name.

    `decimals` is the number of digits after the decimal sign, None if it is unknown. `spelling` is that of
    the table's times.
    """

    separator: str = ","
    decimal: str = "."
    cells: Mapping[str, Sequence[str]] = field(default_factory=dict)
    encoding: str = "utf-8"
    decimals: int | None = None
    spelling: Spelling = Spelling.DATE

    def number(self, value: float) -> str:
        """Return a number as the table has them; where that leaves fewer, with three digits that count.

        Three decimals become four where the number could be taken for thousands: 434.7700, not 434.770.
        """
        if not value or not isfinite(value):
            return f"{value:g}"
        text = f"{value:.{self._behind(value)}f}"
        text = f"{value:.4f}" if EITHER.fullmatch(text) else text
        return text.replace(".", self.decimal)

    def rounded(self, value: float) -> float:
        """Return a number with as many decimals as `number` writes."""
        return round(value, self._behind(value)) if value and isfinite(value) else value

    def _behind(self, value: float) -> int:
        before = floor(log10(abs(value))) + 1
        return max(0, DIGITS - before if self.decimals is None else max(self.decimals, 3 - before))

    def times(self, column: str, times: Sequence[datetime]) -> list[str] | None:
        """Return times in the format of the column of that name; None if it has none or lacks the hour."""
        cells = self.cells.get(column)
        text = None if cells is None else _written_as(cells)
        texts = [] if text is None else [text(time) for time in times]
        return texts if texts and len(set(texts)) == len(set(times)) else None


PLAIN: Final = Writing()
"""Commas between the cells, decimal points, and times in ISO 8601."""


def _written_as(cells: Sequence[str]) -> TimeText | None:
    """Return a function that formats times as in these cells."""
    column = read_times(cells, cells)
    if column is None or column.doubt is not None:
        return None
    zoned = [match for match in map(_ZONE.fullmatch, cells) if match is not None]
    if len(zoned) == len(cells):
        return _in_zone(column.values[-1], [match[1] for match in zoned], zoned[-1][2])
    known = list(zip(column.values.astype("datetime64[us]").tolist(), cells, strict=True))
    ways = (way(day + clock) for day, clock in product(_DAYS, _CLOCKS) for way in (_padded, _short))
    return next((text for text in ways if all(text(time) == cell for time, cell in known)), None)


def _in_zone(last: np.datetime64, walls: Sequence[str], zone: str) -> TimeText | None:
    """Return a function that writes times in UTC by the clock of the newest cell, which was read as `last`.

    Midnights mean days, which have no zone.
    """
    clock, text = read_times(walls, walls), _written_as(walls)
    if clock is None or text is None or not (clock.values.astype(np.int64) % 86_400).any():
        return None
    ahead = (clock.values[-1] - last).astype("timedelta64[s]").astype(object)
    return lambda time: text(time + ahead) + zone


def _padded(pattern: str) -> TimeText:
    return lambda time: time.strftime(pattern)


def _short(pattern: str) -> TimeText:
    return lambda time: _LEADING_ZERO.sub("", time.strftime(pattern))
