"""Keeps the format of a text table, so that forecasts can be written in the same way."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from math import floor, isfinite, log10
from typing import Final

from ledgerfed.data.tables.dates.spellings import Spelling
from ledgerfed.data.tables.dates.time_formats import formatted, is_day
from ledgerfed.display.numbers import needs_exponent

DIGITS: Final = 6
"""The number of digits written if the table gives no example."""

EITHER: Final = re.compile(r"-?[1-9]\d{0,2}\.\d{3}")
"""A number whose decimal sign could stand for thousands."""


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
        Tiny and huge numbers have an exponent: 1.04000e-09.
        """
        if not value or not isfinite(value):
            return f"{value:g}"
        text = format(value, self._format(value))
        text = f"{value:.4f}" if EITHER.fullmatch(text) else text
        return text.replace(".", self.decimal)

    def rounded(self, value: float) -> float:
        """Return a number with as many decimals as `number` writes."""
        return float(format(value, self._format(value))) if value and isfinite(value) else value

    def _format(self, value: float) -> str:
        if needs_exponent(value):
            return f".{DIGITS - 1}e"
        before = floor(log10(abs(value))) + 1
        behind = DIGITS - before if self.decimals is None else max(self.decimals, 3 - before)
        return f".{max(0, behind)}f"

    @property
    def iso(self) -> Writing:
        """The format for programs: ISO 8601, in which a month is still a month (2026-01)."""
        return Writing(spelling=self.spelling)

    def times(self, column: str, times: Sequence[datetime]) -> list[str]:
        """Return times in the format of the column of that name, or else in the table's `spelling`.

        If neither tells them apart they are in ISO 8601, without the time of day if all are days.
        """
        distinct = list({(time, time.utcoffset()): time for time in times}.values())
        texts = formatted(distinct, column, self.cells[column]) if column in self.cells else None
        if texts is None and self.spelling is not Spelling.DATE:
            texts = [self.spelling.of(time) for time in distinct]
        if texts is None or len(set(texts)) < len(distinct):
            days = all(map(is_day, distinct))
            texts = [(time.date() if days else time).isoformat() for time in distinct]
        written = {(time, time.utcoffset()): text for time, text in zip(distinct, texts, strict=True)}
        return [written[time, time.utcoffset()] for time in times]


PLAIN: Final = Writing()
"""Commas between the cells, decimal points, and times in ISO 8601."""
