"""The stretches of the local clock that rows stand for: hours, days, weeks, calendar months.

Rules:
- a row stands for the period that begins at its time;
- but weeks dated on a Friday, Saturday or Sunday end with that day, and months that are not dated on their
  first day end with the month of their date;
- periods that `freq` asks for are dated as its pandas offset says: `MS` on the first day, `ME` on the last,
  `W` on Sundays. Without an offset they are dated on their first day, and weeks begin on Monday.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, Final

import numpy as np
from numpy.typing import ArrayLike

from ledgerfed.data.series.arrays import ONE_DAY, ONE_MONTH, Integers, Times
from ledgerfed.data.series.closed_hours import weekdays
from ledgerfed.data.series.frequency import WEEK, Frequency, Rule

_FRIDAY: Final = 4


@dataclass(frozen=True, slots=True, eq=False)
class Periods:
    """Numbered periods, of which 0 begins at `origin`; with `closing` each is dated on its last day."""

    frequency: Frequency
    origin: np.datetime64
    closing: bool = False

    @staticmethod
    def dated(frequency: Frequency, time: np.datetime64) -> Periods:
        """Return the periods for which the rows of a grid stand, of which row 0 has this time."""
        day, month = time.astype("datetime64[D]"), time.astype("datetime64[M]")
        if frequency.rule is Rule.MONTHS:
            closing = bool(day != month)
            opening = month - closing * (frequency.count - 1) * ONE_MONTH
            return Periods(frequency, np.datetime64(opening, "s"), closing)
        if _in_weeks(frequency) and weekdays(np.array([day]))[0] >= _FRIDAY:
            end = np.datetime64(day + ONE_DAY, "s")
            return Periods(frequency, end + np.timedelta64(-frequency.count, "s"), closing=True)
        return Periods(frequency, time)

    @staticmethod
    def asked(frequency: Frequency, offset: Any, first: np.datetime64) -> Periods:
        """Return the periods of a pandas offset, which may be None, for rows from the time `first` on."""
        day = first.astype("datetime64[D]")
        if frequency.rule is Rule.MONTHS:
            closing = type(offset).__name__.endswith("End")
            month = getattr(offset, "startingMonth", getattr(offset, "month", 12 if closing else 1))
            opening = np.datetime64(int(month) - (not closing), "M")
            return Periods(frequency, opening.astype("datetime64[s]"), closing)
        if _in_weeks(frequency) and type(offset).__name__ != "Day":
            weekday = getattr(offset, "weekday", None) or 0
            closing, own = weekday >= _FRIDAY, weekdays(np.array([day]))[0]
            days_back = (own - weekday - closing) % 7
            return Periods(frequency, np.datetime64(day - days_back * ONE_DAY, "s"), closing)
        if frequency.rule is Rule.BUSINESS_DAYS:
            day = np.busday_offset(day, 0, "backward")
        return Periods(frequency, np.datetime64(0 if frequency.rule is Rule.STEPS else day, "s"))

    def numbers(self, times: Times) -> Integers:
        """Return the period of each time, int64 [n]. A weekend belongs to the business day before it."""
        if self.frequency.rule is Rule.BUSINESS_DAYS:
            times = np.busday_offset(times.astype("datetime64[D]"), 0, "backward")
        return self.frequency.rows(self.origin, times)

    def starts(self, numbers: ArrayLike) -> Times:
        """Return the time at which each of these periods begins, and the one before it ends."""
        return self.frequency.grid(np.array([self.origin], "datetime64[s]"), numbers)

    def dates(self, numbers: Integers) -> Times:
        """Return the time of each period's row."""
        return np.asarray(self.starts(numbers + 1) - ONE_DAY) if self.closing else self.starts(numbers)


def _in_weeks(frequency: Frequency) -> bool:
    return frequency.rule is Rule.SECONDS and frequency.count % WEEK == 0
