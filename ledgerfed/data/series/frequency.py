"""Frequencies as calendar rules: which times are the rows of a series, and after how many rows it repeats.

Rules:
- times are those of the member's local clock (`series.zones`), so a day always has 24 hourly rows;
- a frequency says how far apart rows are, not where they lie. Members that date a month by its first day
  and members that date it by its last have the same one, and each series keeps its own dates;
- rows that are counted, not dated, have the time `n` seconds after 1970 for the number `n`.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from enum import Enum
from typing import Final

import numpy as np
from numpy.typing import ArrayLike

from ledgerfed.data.series.arrays import ONE_DAY, ONE_MONTH, Integers, Times
from ledgerfed.errors import InvalidValueError

HOUR: Final = 3_600
DAY: Final = 86_400
WEEK: Final = 7 * DAY
YEAR: Final = 31_556_952
"""The mean length of a Gregorian year."""
_MONDAY: Final = np.datetime64("1970-01-05", "D")


class Rule(Enum):
    """What a frequency counts."""

    SECONDS = "seconds"
    BUSINESS_DAYS = "business days"
    MONTHS = "months"
    STEPS = "steps"


_LENGTHS: Final = {Rule.SECONDS: 1, Rule.BUSINESS_DAYS: WEEK // 5, Rule.MONTHS: YEAR // 12, Rule.STEPS: 1}
_UNITS: Final = {
    "year": (12, Rule.MONTHS),
    "quarter": (3, Rule.MONTHS),
    "month": (1, Rule.MONTHS),
    "week": (WEEK, Rule.SECONDS),
    "day": (DAY, Rule.SECONDS),
    "hour": (HOUR, Rule.SECONDS),
    "minute": (60, Rule.SECONDS),
    "second": (1, Rule.SECONDS),
    "business day": (1, Rule.BUSINESS_DAYS),
    "step": (1, Rule.STEPS),
}
_IN_WORDS: Final = re.compile(rf"(?:(\d{{1,9}}) )?({'|'.join(_UNITS)})s?")


@dataclass(frozen=True, slots=True)
class Frequency:
    """A row every `count` seconds, business days (Monday to Friday), months or counted steps."""

    count: int
    rule: Rule = Rule.SECONDS

    def __post_init__(self) -> None:
        if self.count < 1:
            raise InvalidValueError(f"rows are 1 or more {self.rule.value} apart, got {self.count}")

    @staticmethod
    def of(period: int | Frequency, rule: Rule = Rule.SECONDS) -> Frequency:
        """Return the frequency of a rule whose rows are on average `period` seconds apart."""
        if isinstance(period, Frequency):
            return period
        if period % _LENGTHS[rule]:
            raise InvalidValueError(f"{period} seconds are no whole number of {rule.value}")
        return Frequency(period // _LENGTHS[rule], rule)

    @staticmethod
    def from_words(text: str) -> Frequency | None:
        """Return the frequency that `str` writes so, such as `15 minutes` or `month`; None for other text."""
        found = _IN_WORDS.fullmatch(text.strip().lower())
        if found is None or not int(found[1] or 1):
            return None
        size, rule = _UNITS[found[2]]
        return Frequency(int(found[1] or 1) * size, rule)

    def __str__(self) -> str:
        """Return it in words, such as `1 day` or `2 quarters`."""
        fitting = ((size, unit) for unit, (size, rule) in _UNITS.items() if rule is self.rule)
        size, unit = next((size, unit) for size, unit in fitting if self.count % size == 0)
        return f"1 {unit}" if self.count == size else f"{self.count // size} {unit}s"

    @property
    def period(self) -> int:
        """The mean number of seconds between two rows; for counted rows, the difference of their numbers."""
        return self.count * _LENGTHS[self.rule]

    @property
    def within_day(self) -> bool:
        """Whether there are several rows in a day."""
        return self.rule is Rule.SECONDS and self.count < DAY

    @property
    def cycles(self) -> tuple[int, ...]:
        """The rows in a day and in a week, or those of months in a year; only whole numbers above 1."""
        spans = {Rule.SECONDS: (DAY, WEEK), Rule.BUSINESS_DAYS: (5,), Rule.MONTHS: (12,), Rule.STEPS: ()}
        return tuple(s // self.count for s in spans[self.rule] if self.count < s and s % self.count == 0)

    @property
    def season(self) -> int:
        """The rows in the shortest of the `cycles`, 1 if there is none."""
        return (*self.cycles, 1)[0]

    @property
    def year(self) -> float:
        """The rows in a year, for frequencies from a day to half a year; else 0."""
        dated = self.rule is not Rule.STEPS
        return YEAR / self.period if dated and DAY <= self.period <= YEAR // 2 else 0.0

    def ticks(self, times: ArrayLike) -> Integers:
        """Return the second, business day, month or step of each time, counted from 1970; int64.

        A weekend counts as the Monday after it.
        """
        given = np.asarray(times, "datetime64[s]")
        if self.rule is Rule.BUSINESS_DAYS:
            weeks, day = np.divmod((given.astype("datetime64[D]") - _MONDAY).astype(np.int64), 7)
            return np.asarray(5 * weeks + np.minimum(day, 5))
        return (given.astype("datetime64[M]") if self.rule is Rule.MONTHS else given).astype(np.int64)

    def rows(self, first: np.datetime64, times: ArrayLike) -> Integers:
        """Return the row of each time, int64, on a grid whose row 0 has the time `first`; rounded down."""
        return np.asarray((self.ticks(times) - self.ticks(first)) // self.count)

    def grid(self, known: Times, rows: ArrayLike) -> Times:
        """Return the times of some `rows`, int [n], of the grid on which the `known` times lie.

        Row 0 is the first of them. Months keep their day, or stay the last day of each month.
        """
        ticks = self.ticks(known[0]) + self.count * np.asarray(rows, np.int64)
        if self.rule in (Rule.SECONDS, Rule.STEPS):
            return np.asarray(ticks.astype("datetime64[s]"))
        if self.rule is Rule.MONTHS:
            days = _days_of_months(known, ticks.astype("datetime64[M]"))
        else:
            days = _MONDAY + (7 * (ticks // 5) + ticks % 5) * ONE_DAY
        return np.asarray(days + (known[0] - known[0].astype("datetime64[D]")), "datetime64[s]")

    def label(self, time: np.datetime64) -> str:
        """Return a row's time for messages: ISO 8601 without the time of day at midnight, or its number."""
        if self.rule is Rule.STEPS:
            return f"row {int(self.ticks(time))}"
        return str(time).removesuffix("T00:00:00")


def _days_of_months(known: Times, months: Times) -> Times:
    """Return the day in each of the `months` that continues the `known` times."""
    days, own = known.astype("datetime64[D]"), known.astype("datetime64[M]")
    last = (months + ONE_MONTH).astype("datetime64[D]") - ONE_DAY
    if ((days + ONE_DAY).astype("datetime64[M]") != own).all():
        return np.asarray(last)
    return np.asarray(np.minimum(months.astype("datetime64[D]") + (days - own).max(), last))


def season(step: int) -> int:
    """Return the number of rows in a season, for rows `step` seconds apart: a day, else a week, else 1."""
    return Frequency(step).season


def cycles(step: int) -> tuple[int, ...]:
    """Return the number of rows in a day and in a week, leaving out what the step does not divide."""
    return Frequency(step).cycles
