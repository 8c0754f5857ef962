"""Puts the rows of one series on its grid, one for each time, without aggregating them.

Rules:
- a row near a time of the grid is moved there; of several, the nearest with a value. Others are left out;
- of two rows for one time, one may lack the target: it was there before the value came. Then they are one;
- rows with the same value count once;
- the hour that a clock repeats in autumn has the mean of its two values. In times without offsets it is an
  hour in a weekend's night, in spring or autumn, of which all rows are there twice, unlike those around it;
- other times with different values have none. The caller says whether a series is of use without them.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import ONE_DAY, ONE_HOUR, Integers, Times
from ledgerfed.data.series.closed_hours import weekdays
from ledgerfed.data.series.frequency import DAY, HOUR, Frequency
from ledgerfed.data.tables.grid.runs import aggregated, run_lengths, run_starts
from ledgerfed.data.tables.grid.series_rows import SeriesRows
from ledgerfed.data.tables.grid.spacing import Spacing
from ledgerfed.data.tables.remarks import Remarks, some_times
from ledgerfed.display.notes import weight_of_loss

_CHANGE_MONTHS: Final = (1, 2, 3, 8, 9, 10)
"""Counted from 0: when clocks go back, south and north of the equator."""
_CHANGE_HOURS: Final = (23, 0, 1, 2, 3)
_SATURDAY: Final = 5


def once_each(rows: SeriesRows, spacing: Spacing, remarks: Remarks) -> tuple[SeriesRows, Times]:
    """Return a series on its grid, and the times that are left without a value since they had several."""
    frequency, slots = spacing.frequency, spacing.nearest(rows.times)
    if (slots == rows.times).all() and (slots[1:] > slots[:-1]).all():
        return rows, slots[:0]
    passes = clock_passes(rows, frequency)
    kept = _nearest_rows(rows, slots, passes, spacing.reach)
    _note_moves(rows, slots, kept, frequency, remarks)
    rows, passes = replace(rows, times=slots).take(kept), passes[kept]
    starts = run_starts(rows.times, passes)
    differ = aggregated(rows.target, starts, "min") < aggregated(rows.target, starts, "max")
    again = np.where(differ, 0, np.nan_to_num(aggregated(rows.target, starts, "count") - 1))
    if again.any():
        times = some_times(rows.times[starts[again > 0]], frequency)
        remarks.add("repeated rows", rows.name, f"rows with the same value are counted once: {times}")
    rows = rows.merged(starts, "last")
    rows = replace(rows, target=np.where(differ, np.nan, rows.target))
    return _one_pass(rows, frequency, remarks), np.unique(rows.times[differ])


def clock_passes(rows: SeriesRows, frequency: Frequency) -> Integers:
    """Return a number for each row, int64 [n], that is larger the second time that a clock shows its hour."""
    passes = np.zeros(len(rows.times), np.int64)
    if not frequency.within_day:
        return passes
    instants = rows.instants
    twice = 1 + np.flatnonzero(instants[1:] == instants[:-1])
    hours = rows.times.astype("datetime64[h]")
    for hour in _of_clock_changes(rows, np.unique(hours[twice])) if twice.size else ():
        own, doubled = hours == hour, twice[hours[twice] == hour]
        if own.sum() == 2 * len(doubled) == 2 * len(np.unique(rows.times[own])):
            passes[doubled] = HOUR
    return passes if rows.offsets is None else passes - rows.offsets


def note_hour_twice(name: str, times: Times, frequency: Frequency, remarks: Remarks) -> None:
    """Note the times whose two values were averaged, since the clocks went back."""
    if times.size:
        hours = np.unique(times.astype("datetime64[h]")).astype("datetime64[s]")
        said = f"the hour from {some_times(hours, frequency)} is there twice, as the clocks went back"
        remarks.add("an hour twice", name, f"{said}; its values are averaged")


def _of_clock_changes(rows: SeriesRows, hours: Times) -> Times:
    """Return those of some hours with repeated rows in which the clocks may have gone back."""
    alone = hours[~np.isin(hours - ONE_HOUR, hours) & ~np.isin(hours + ONE_HOUR, hours)]
    if rows.zone is not None:
        times = alone.astype("datetime64[s]")
        return np.asarray(alone[rows.zone.ahead(times - ONE_DAY) > rows.zone.ahead(times + ONE_DAY)])
    at_night = np.isin(alone.astype(np.int64) % 24, _CHANGE_HOURS) & (weekdays(alone) >= _SATURDAY)
    return np.asarray(
        alone[at_night & np.isin(alone.astype("datetime64[M]").astype(int) % 12, _CHANGE_MONTHS)]
    )


def _nearest_rows(rows: SeriesRows, slots: Times, passes: Integers, reach: int) -> Integers:
    """Return the positions of the rows that have a place on the grid, in its order."""
    distances = np.abs(rows.times - slots).astype(np.int64)
    near = np.flatnonzero(distances <= reach)
    order = near[np.lexsort((distances[near], ~rows.valued[near], passes[near], slots[near]))]
    starts = run_starts(slots[order], passes[order])
    best = np.repeat(rows.times[order[starts]], run_lengths(starts, len(order)))
    kept = np.sort(order[(rows.times[order] == best) | (distances[order] == 0)])
    return np.asarray(kept[np.lexsort((passes[kept], slots[kept]))])


def _note_moves(
    rows: SeriesRows, slots: Times, kept: Integers, frequency: Frequency, remarks: Remarks
) -> None:
    grid = f"the grid of one row every {frequency}"
    moves = np.abs(rows.times - slots).astype(np.int64)[kept][rows.valued[kept]]
    if moves.any():
        unit = next(unit for unit in (DAY, HOUR, 60, 1) if moves.max() >= 2 * unit or moves.max() % unit == 0)
        most = Frequency(-(-int(moves.max()) // unit) * unit)
        remarks.add("moved times", rows.name, f"times are up to {most} off {grid}, and were put on it")
    strays = np.delete(rows.times, kept)[np.delete(rows.valued, kept)]
    if strays.size:
        said = f"left out, since off {grid}: {some_times(strays, frequency)}; --freq and --agg use all rows"
        remarks.add(
            "rows off the grid", rows.name, said, lost=True, weight=weight_of_loss(strays.size, rows.values)
        )


def _one_pass(rows: SeriesRows, frequency: Frequency, remarks: Remarks) -> SeriesRows:
    """Return a series with one row for each time that the clock showed twice."""
    starts = run_starts(rows.times)
    both = aggregated(rows.target, starts, "count") > 1
    note_hour_twice(rows.name, rows.times[starts[both]], frequency, remarks)
    return rows.merged(starts, "mean")
