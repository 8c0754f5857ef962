"""Aggregates transactions, or rows that are finer than wanted, to one row a period (`period_bounds`).

Rules:
- the target is aggregated as `agg` says. A column of 0 and 1 gets its maximum, any other its mean.
  `tables.grid.over_time` has the rules of `increase` and `time-mean`;
- codes for a missing value, such as -999, are left out first (`tables.values.missing_codes`), and so are far
  dates;
- a sum or count is 0 for a period without rows, from the series' first period to the table's last. A metered
  series that has next to no such periods ends with its own last one: it reports late;
- a meter's unknown readings are estimated in a sum (`tables.grid.unknown_steps`);
- an incomplete first or last period is left out (`tables.grid.partial_periods`, which defines *metered*);
- in periods of an hour or less, the hour that a clock repeats is averaged, and one that it skips is empty.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import ONE_SECOND, Floats, Integers, Times
from ledgerfed.data.series.frequency import DAY, HOUR, WEEK, Frequency, Rule
from ledgerfed.data.tables.dates.far_dates import far_away
from ledgerfed.data.tables.dates.timing import OVER_TIME
from ledgerfed.data.tables.grid.local_clock import as_dates
from ledgerfed.data.tables.grid.over_time import NoReadingsError, OverTime
from ledgerfed.data.tables.grid.partial_periods import (
    find_incomplete,
    find_late_start,
    meter_step,
    note_lacking_rows,
    without_periods,
)
from ledgerfed.data.tables.grid.period_bounds import Periods
from ledgerfed.data.tables.grid.repeats import clock_passes, note_hour_twice
from ledgerfed.data.tables.grid.runs import aggregated, run_starts
from ledgerfed.data.tables.grid.series_rows import MAX_ROWS, SeriesRows, too_long
from ledgerfed.data.tables.grid.unknown_steps import chooses_by_quality, with_estimates
from ledgerfed.data.tables.holidays import is_flag
from ledgerfed.data.tables.questions import DOUBTFUL_CODES
from ledgerfed.data.tables.remarks import Remarks, some_times
from ledgerfed.data.tables.values.missing_codes import coded, far_repeats, on_doubtful_code
from ledgerfed.display.notes import Weight
from ledgerfed.limits import MOST_ROWS, require_at_most

_ADDED: Final = ("sum", "count")
_ENOUGH: Final = 14
"""The fewest periods that are worth a forecast."""
_FEW: Final = 0.05
_MOSTLY_UNKNOWN: Final = "has no period in which most readings are known; give a shorter --freq"


def sensible_frequency(times: Times) -> Frequency:
    """Return the periods for transactions at these times: days, or as long as it takes to fill most of them.

    Less than two weeks of transactions get hours, minutes or seconds.
    """
    for unit, step in (("D", DAY), ("h", HOUR), ("m", 60)):
        different = np.unique(times.astype(f"datetime64[{unit}]"))
        if len(different) >= _ENOUGH:
            gap = float(np.median(np.diff(different).astype(np.int64)))
            if step < DAY or gap < 3:
                return Frequency(step)
            return Frequency(WEEK) if gap <= 7 else Frequency(1, Rule.MONTHS)
    return Frequency(1)


def resampled(
    series: Sequence[SeriesRows],
    periods: Periods,
    how: str,
    remarks: Remarks,
    *,
    keep_unusual: bool,
    where: str | None = None,
) -> list[SeriesRows]:
    """Return the series, which all have values, with one row for each period; `where` is `Timing`'s.

    InvalidValueError: their periods are more than a table may have rows.
    """
    if not keep_unusual:
        series = _without_far_dates([_without_codes(rows, remarks) for rows in series], periods, remarks)
    if not series:
        return []
    flags = {n for n in series[0].columns if is_flag(np.concatenate([rows.columns[n] for rows in series]))}
    if how in OVER_TIME:
        return _over_time(series, periods, how, flags, remarks, keep_unusual=keep_unusual)
    if how == "sum":
        lacks_bad_rows = chooses_by_quality(where)
        series = [with_estimates(rows, periods, remarks, lacks_bad_rows=lacks_bad_rows) for rows in series]
        remarks.left_out.update({rows.name: _MOSTLY_UNKNOWN for rows in series if not rows.values})
        if not (series := [rows for rows in series if rows.values]):
            return []
    pooled = _distinct(series)
    partial = find_incomplete(pooled, periods, meter_step(pooled, pooled))
    end = int(periods.numbers(pooled[-1:])[0])
    end -= end in partial
    found, total = [], 0
    for rows in series:
        times = np.unique(rows.times[rows.valued])
        step = meter_step(times, rows.instants[rows.valued])
        incomplete = (
            find_incomplete(times, periods, step) if step else {*partial, *find_late_start(times, periods)}
        )
        whole = without_periods(rows, sorted(incomplete), periods, remarks)
        if not whole.values:
            remarks.left_out[rows.name] = f"has no whole period of {periods.frequency}; give a shorter --freq"
            continue
        one = _aggregated(whole, periods, how, flags, remarks)
        if how in _ADDED:
            note_lacking_rows(whole, periods, step, remarks)
            numbers = periods.numbers(one.times[one.valued])
            late = step and len(numbers) >= (1 - _FEW) * (numbers[-1] - numbers[0] + 1)
            span = range(int(numbers[0]), 1 + int(numbers[-1] if late else max(end, numbers[-1])))
            if len(span) > MAX_ROWS:
                remarks.left_out[rows.name] = too_long(len(span))
                continue
            total += len(span)
            require_at_most(
                "the periods of the series make {} rows", total, MOST_ROWS, "give a longer --freq"
            )
            one = _with_zeros(one, np.arange(span.start, span.stop), periods, remarks)
        found.append(_with_offsets(as_dates(one)))
    return found


def _over_time(
    series: Sequence[SeriesRows],
    periods: Periods,
    how: str,
    flags: set[str],
    remarks: Remarks,
    *,
    keep_unusual: bool,
) -> list[SeriesRows]:
    """Return the series with the increase or the time-weighted mean of each period."""
    newest = max(rows.instants[rows.valued].max() for rows in series)
    found, total = [], 0
    for rows in series:
        instants = rows.instants[rows.valued]
        step = int(meter_step(np.unique(instants), instants))
        until = instants.max() + step * ONE_SECOND if step else newest
        span = int(np.ptp(periods.numbers(np.append(rows.times, until))))
        if span > MAX_ROWS:
            remarks.left_out[rows.name] = too_long(span)
            continue
        total += span
        require_at_most("the periods of the series make {} rows", total, MOST_ROWS, "give a longer --freq")
        over = OverTime(rows, periods, remarks, keep_unusual)
        try:
            numbers, target = (
                over.increase(rows.target) if how == "increase" else over.time_mean(rows.target, until)
            )
        except NoReadingsError as error:
            remarks.left_out[rows.name] = str(error)
            continue
        if np.isnan(target).all():
            remarks.left_out[rows.name] = (
                f"has no period of {periods.frequency} that its readings cover without a gap or a break"
            )
            continue
        found.append(_with_offsets(as_dates(_with_covariates(over, numbers, target, how, flags))))
    return found


def _with_covariates(
    over: OverTime, numbers: Integers, target: Floats, how: str, flags: set[str]
) -> SeriesRows:
    """Return a series with the `target` in the periods of these `numbers`, and each period's covariates."""
    rows, periods = over.rows, over.periods
    by_rows = _aggregated(rows, periods, "count", flags, Remarks())
    own = periods.numbers(by_rows.times)
    every = np.union1d(numbers, own[own > numbers[-1]])

    def placed(at: Integers, values: Floats) -> Floats:
        found = np.full(len(every), np.nan)
        found[np.isin(every, at)] = values[np.isin(at, every)]
        return found

    columns = {}
    for name, values in by_rows.columns.items():
        column = placed(own, values)
        if name not in flags and (timed := over.covariate(name, how)):
            by_time = placed(*timed)
            column = by_time if how == "increase" else np.where(np.isnan(by_time), column, by_time)
        if np.isnan(rows.ahead(name)[1]).all():  # or what was observed last would seem to be known ahead
            column[every > numbers[-1]] = np.nan
        columns[name] = column
    return SeriesRows(rows.name, periods.dates(every), placed(numbers, target), columns, rows.zone)


def _distinct(series: Sequence[SeriesRows]) -> Times:
    """Return the times at which any series has a value."""
    return np.unique(np.concatenate([rows.times[rows.valued] for rows in series]))


def _without_codes(rows: SeriesRows, remarks: Remarks) -> SeriesRows:
    """Return a series without codes for a missing value, which nobody could tell in a sum."""

    def plain(values: Floats, where: str) -> Floats:
        codes = coded(values)
        if codes.any():
            said = f"{values[codes][0]:.10g}{where} seems to stand for a missing value, and is left out"
            remarks.add(
                "codes", rows.name, f"{said}; if it is real, confirm it with --keep-unusual", lost=True
            )
        return np.where(codes, np.nan, values)

    columns = {name: plain(values, f" in {name!r}") for name, values in rows.columns.items()}
    found = replace(rows, target=plain(rows.target, ""), columns=columns)
    for value in far_repeats(found.target)[1]:
        is_code = found.target == value
        if meter_step(np.unique(rows.instants), rows.instants):  # a receipt may be of any round sum
            said = on_doubtful_code(value, int(is_code.sum()))
            remarks.add(DOUBTFUL_CODES, rows.name, said, lost=True, weight=Weight.DECISIVE)
            found = replace(found, target=np.where(is_code, np.nan, found.target))
    if not found.values:
        remarks.left_out[rows.name] = "has no value that can be used"
    return found


def _without_far_dates(series: Sequence[SeriesRows], periods: Periods, remarks: Remarks) -> list[SeriesRows]:
    """Return the series without periods far from all others, up to which everything would count as 0."""
    numbers = np.unique(periods.numbers(_distinct(series)))
    far = [
        numbers[at] for at, _ in far_away(SeriesRows("", periods.dates(numbers), np.ones(len(numbers)), {}))
    ]
    kept = []
    for rows in series:
        wrong = np.isin(periods.numbers(rows.times), far)
        if wrong.any():
            remarks.add("far dates", rows.name, far_dates(rows.times[wrong], periods.frequency), lost=True)
        if (rows.valued & ~wrong).any():
            kept.append(rows.take(~wrong))
    return kept


def far_dates(times: Times, frequency: Frequency) -> str:
    """Return a sentence on times that are left out, since they are far from all others of the table."""
    return (
        f"{some_times(np.unique(times), frequency)} is far from all other rows; is the date right? It is "
        "left out until you correct it, or confirm it with --keep-unusual"
    )


def _aggregated(
    rows: SeriesRows, periods: Periods, how: str, flags: set[str], remarks: Remarks
) -> SeriesRows:
    numbers = periods.numbers(rows.times)
    order = np.argsort(numbers, kind="stable")
    starts = run_starts(numbers[order])
    dates, target = periods.dates(numbers[order][starts]), aggregated(rows.target[order], starts, how)
    if periods.frequency.within_day and periods.frequency.count <= HOUR:
        passes = clock_passes(rows, periods.frequency)[order]
        twice = np.minimum.reduceat(passes, starts) < np.maximum.reduceat(passes, starts)
        target = np.where(twice & (how in _ADDED), target / 2, target)
        note_hour_twice(rows.name, dates[twice], periods.frequency, remarks)
    columns = {
        name: aggregated(values[order], starts, "max" if name in flags else "mean")
        for name, values in rows.columns.items()
    }
    return SeriesRows(rows.name, dates, target, columns, rows.zone)


def _with_zeros(rows: SeriesRows, numbers: Integers, periods: Periods, remarks: Remarks) -> SeriesRows:
    """Return a series with 0 in those of the periods that have no row."""
    empty = periods.dates(np.setdiff1d(numbers, periods.numbers(rows.times), assume_unique=True))
    if rows.zone is not None and empty.size and periods.frequency.period <= HOUR:
        empty = empty[~rows.zone.skips(empty)]
    if not empty.size:
        return rows
    remarks.add("empty periods", rows.name, "a period without rows counts as 0")

    def longer(values: Floats, filling: float) -> Floats:
        return np.append(values, np.full(len(empty), filling))

    columns = {name: longer(values, np.nan) for name, values in rows.columns.items()}
    both = SeriesRows(rows.name, np.append(rows.times, empty), longer(rows.target, 0.0), columns, rows.zone)
    return both.take(np.argsort(both.times))


def _with_offsets(rows: SeriesRows) -> SeriesRows:
    if rows.zone is None:
        return rows
    return replace(rows, offsets=(rows.times - rows.zone.instants(rows.times)).astype(np.int64))
