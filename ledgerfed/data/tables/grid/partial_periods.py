"""Finds the periods that a series' rows cover only in part, so that their sums would be too low.

Rules:
- a series is *metered* if most of its rows are one step apart and hardly any share a time. Other rows are
  transactions;
- the first or last period is incomplete, and left out, if its rows begin later or end earlier than those of
  other periods do. For transactions, those of all series tell that, and a busy series' own for its first;
- a metered series *fills* its periods if most have a row for each step. Then a first or last period needs
  its first or last step whatever outages others have, and a note names the others whose sum lacks many.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import ONE_DAY, Floats, Integers, Times
from ledgerfed.data.series.frequency import DAY, Rule
from ledgerfed.data.tables.grid.period_bounds import Periods
from ledgerfed.data.tables.grid.runs import run_starts
from ledgerfed.data.tables.grid.series_rows import SeriesRows
from ledgerfed.data.tables.remarks import Remarks, some_times
from ledgerfed.display.notes import weight_of_loss

_FEW: Final = 0.05
_BUSY: Final = 14
"""With so many transactions a period, a late start is no chance."""
_MOST_FILLED: Final = 0.6
_NEARLY_FILLED: Final = 7 / 8
"""A day on which the clocks go forward is filled more."""


def meter_step(distinct: Times, times: Times) -> float:
    """Return the usual seconds between the rows of a metered series; 0 for transactions."""
    gaps = np.diff(distinct).astype(np.int64)
    if not gaps.size or len(distinct) < (1 - _FEW) * len(times):
        return 0.0
    step = float(np.median(gaps))
    return step if np.mean(np.abs(gaps - step) <= step / 8) >= 0.6 else 0.0


def find_incomplete(times: Times, periods: Periods, step: float) -> list[int]:
    """Return the first and the last period of distinct, increasing times, each if it is incomplete."""
    if not step and periods.frequency.rule is not Rule.STEPS and periods.frequency.period >= 2 * DAY:
        times, step = np.unique(times.astype("datetime64[D]")).astype("datetime64[s]"), DAY
    numbers = periods.numbers(times)
    starts = run_starts(numbers)
    own = numbers[starts]
    leads = (times[starts] - periods.starts(own)).astype(np.int64)
    ends = periods.starts(own + 1)
    if periods.frequency.rule is Rule.BUSINESS_DAYS:
        ends = periods.starts(own) + periods.frequency.count * ONE_DAY
    tails = (ends - times[np.append(starts[1:], len(times)) - 1]).astype(np.int64)
    is_filled = _fills_periods(times, periods, step)  # then the spans without rows are outages
    late = leads[0] >= 0.9 * step and (is_filled or leads[0] > _usual(leads[1:], step))
    early = tails[-1] > 1.1 * step and (is_filled or tails[-1] > _usual(tails[:-1], step))
    return sorted({int(number) for number, short in ((own[0], late), (own[-1], early)) if short})


def find_late_start(times: Times, periods: Periods) -> list[int]:
    """Return the first period of a series' transactions, if they are so many that it is seen to be short."""
    numbers = periods.numbers(times)
    is_busy = len(times) >= _BUSY * (numbers[-1] - numbers[0] + 1)
    return [number for number in find_incomplete(times, periods, 0.0) if is_busy and number == numbers[0]]


def _filled_shares(times: Times, periods: Periods, step: float) -> tuple[Integers, Floats]:
    """Return the periods with rows at these distinct times, and the share of each that their steps fill."""
    numbers, counts = np.unique(periods.numbers(times), return_counts=True)
    lengths = (periods.starts(numbers + 1) - periods.starts(numbers)).astype(np.int64)
    return numbers, counts * step / lengths


def _fills_periods(times: Times, periods: Periods, step: float) -> bool:
    if not 0 < 2 * step <= periods.frequency.period:
        return False
    return bool(np.mean(_filled_shares(times, periods, step)[1] >= 1) >= _MOST_FILLED)


def note_lacking_rows(rows: SeriesRows, periods: Periods, step: float, remarks: Remarks) -> None:
    """Note the periods whose sum lacks many rows, if the series fills its periods."""
    times = np.unique(rows.times[rows.valued])
    if _fills_periods(times, periods, step):
        numbers, shares = _filled_shares(times, periods, step)
        if (short := periods.dates(numbers[shares < _NEARLY_FILLED])).size:
            said = f"rows are missing in {some_times(short, periods.frequency)}, and count as 0 there"
            remarks.add("short periods", rows.name, said, weight=weight_of_loss(len(short), len(numbers)))


def _usual(seconds: Integers, step: float) -> float:
    """Return the longest of these spans without rows that is no exception; transactions leave more room."""
    if not seconds.size:
        return 0.0
    middle, long = np.quantile(seconds, (0.5, 1 - _FEW), method="higher").tolist()
    return float(long if step else 2 * long - middle)


def without_periods(
    rows: SeriesRows, incomplete: Sequence[int], periods: Periods, remarks: Remarks
) -> SeriesRows:
    """Return a series without its values in incomplete periods."""
    numbers = periods.numbers(rows.times)
    for number in incomplete:
        if (rows.valued & (numbers == number)).any():
            date = periods.frequency.label(periods.dates(np.array([number]))[0])
            said = f"the period of {date} is incomplete, and is left out"
            remarks.add("incomplete periods", rows.name, said, lost=True)
    return rows.take(~(rows.valued & np.isin(numbers, incomplete))) if incomplete else rows
