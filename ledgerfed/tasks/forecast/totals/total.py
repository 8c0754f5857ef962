"""Reads the option `total`: a calendar period, the word `series`, or both."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Final

import numpy as np

from ledgerfed.data.series.arrays import ONE_DAY
from ledgerfed.data.series.frequency import DAY, WEEK, Frequency, Rule
from ledgerfed.data.tables.dates.timing import read_freq
from ledgerfed.data.tables.grid.period_bounds import Periods
from ledgerfed.errors import InvalidValueError

SERIES: Final = "series"
type TotalOption = str | int | Sequence[str | int] | None


@dataclass(frozen=True, slots=True)
class Total:
    """What is added up.

    Attributes:
        period: the length of the periods; None if each row stays by itself.
        offset: the period's pandas offset, which says where periods begin and how they are dated; or None.
        over_series: whether the series of a member are added up.
    """

    period: Frequency | None
    offset: Any
    over_series: bool

    def periods(self, first: np.datetime64) -> Periods | None:
        """Return the periods as `freq` lays them out for rows from the wall time `first` on, or None."""
        if self.period is None:
            return None
        if self.period.rule is Rule.STEPS:  # rows may be counted from 0 or from 1, so periods begin here
            return Periods(self.period, first)
        return Periods.asked(self.period, self.offset, first)

    def in_words(self) -> str:
        """Return a heading, such as `totals over 1 week from Monday to Sunday, dated by the last day`."""
        over_series = "over each member's series"
        periods = self.periods(np.datetime64(0, "s"))
        if periods is None:
            return f"totals {over_series}"
        words = f"totals over {periods.frequency}"
        if self.over_series:
            words = f"totals {over_series} and over {periods.frequency}"
        if _is_weeks(periods.frequency) and type(self.offset).__name__ != "Day":  # 7D begins on any day
            words += f" from {periods.origin.item():%A} to {(periods.origin - ONE_DAY).item():%A}"
        return f"{words}, dated by the last day" if periods.closing else words

    def require_suits(self, rows: Frequency) -> None:
        """Raise InvalidValueError unless each period consists of several whole rows of this frequency."""
        if self.period is None:
            return
        if rows.rule is Rule.STEPS and self.period.rule is not Rule.STEPS:
            raise InvalidValueError(
                f"the rows have no dates, so they have no totals over {self.period}; give a number of steps, "
                f"such as {4 * rows.count}"
            )
        if self.period.rule is Rule.STEPS and rows.rule is not Rule.STEPS:
            raise InvalidValueError(
                f"total is the number {self.period.count}, and the rows have dates; give a period such as D, "
                "W or MS"
            )
        if self.period.period <= rows.period:
            raise InvalidValueError(
                f"there is a row every {rows}, so totals over {self.period} add nothing up; give a longer "
                "period"
            )
        if not _is_made_of(self.period, rows):
            raise InvalidValueError(
                f"rows of {rows} do not add up to periods of {self.period}; give a multiple of {rows}"
            )


def read_total(option: TotalOption) -> Total | None:
    """Return what the option asks for; None if it asks for no total.

    InvalidValueError: a value is neither a period nor `series`, or there are two periods.
    """
    if option is None:
        return None
    values = [*option] if isinstance(option, list | tuple) else [option]
    if not values:
        return None
    named = [value for value in values if str(value).strip().lower() != SERIES]
    periods = [*dict.fromkeys(map(_read_period, named))]
    if len(periods) > 1:
        raise InvalidValueError(f"total takes one period, got {named[0]!r} and {named[-1]!r}; ask for each")
    period, offset = periods[0] if periods else (None, None)
    return Total(period, offset, over_series=len(named) < len(values))


def _read_period(value: object) -> tuple[Frequency, Any]:
    try:
        return read_freq(value)
    except InvalidValueError as error:
        raise InvalidValueError(
            f"a total is a period such as D, W or MS, or the word {SERIES}, got {value!r:.80}; for both, "
            "give two values"
        ) from error


def _is_weeks(period: Frequency) -> bool:
    return period.rule is Rule.SECONDS and period.count % WEEK == 0


def _is_made_of(period: Frequency, rows: Frequency) -> bool:
    """Return whether no row reaches from one period into the next."""
    if period.rule is rows.rule:
        return period.count % rows.count == 0
    if rows.rule is Rule.BUSINESS_DAYS:
        return rows.count == 1 and (period.rule is Rule.MONTHS or _is_weeks(period))
    return rows.rule is Rule.SECONDS and DAY % rows.count == 0
