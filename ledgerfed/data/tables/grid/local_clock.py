"""Puts a table's series on the member's local clock (`series.zones`).

Rules:
- midnights as they were written are dates, whatever their offset; dates have no zone;
- `timezone` names the clock: times with an offset are converted to it, and those without are on it;
- else the clock is the table's own zone, or for each series the offsets that it shows. Plain UTC needs none;
- where a clock skips midnight, the first instant of that day counts as midnight;
- offsets that change within a week are those of several clocks: the newest one is used throughout.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import ONE_SECOND, Integers, Times
from ledgerfed.data.series.frequency import DAY, HOUR, WEEK
from ledgerfed.data.series.zones import Zone
from ledgerfed.data.tables.grid.series_rows import LongRows, SeriesRows, split

_UTC: Final = frozenset({"UTC", "Etc/UTC", "GMT", "Etc/GMT"})


def on_local_clock(rows: LongRows, named: Zone | None) -> tuple[SeriesRows, ...]:
    """Return the series with wall times, in the order of their instants; `named` is the user's `timezone`."""
    if rows.counted or (rows.offsets is None and (named is None or are_midnights(rows.times))):
        return split(rows._replace(offsets=None))
    if rows.offsets is not None and are_midnights(written := rows.times + rows.offsets * ONE_SECOND):
        return split(rows._replace(times=written, offsets=None))
    zone = named or (Zone.named(rows.zone) if rows.zone else None)
    if named is not None:
        rows = _converted(rows, named)
    return tuple(_with_walls(one, zone) for one in split(rows))


def are_midnights(times: Times) -> bool:
    """Return whether all times are at 00:00."""
    return not (times.astype(np.int64) % DAY).any()


def on_fixed_clock(rows: SeriesRows, offset: int) -> SeriesRows:
    """Return a series on a clock that is always `offset` seconds ahead of UTC."""
    offsets = np.full(len(rows.times), offset)
    walls = rows.instants + offset * ONE_SECOND
    return replace(rows, times=walls, zone=Zone(offsets=(offset,)), offsets=offsets)


def as_dates(rows: SeriesRows) -> SeriesRows:
    """Return a series without its zone if all its times are midnights."""
    return replace(rows, zone=None, offsets=None) if rows.zone and are_midnights(rows.times) else rows


def _converted(rows: LongRows, zone: Zone) -> LongRows:
    times, places = np.unique(rows.times, return_inverse=True)
    if rows.offsets is not None:
        return rows._replace(offsets=zone.ahead(times)[places])
    instants = zone.instants(times)
    return rows._replace(times=instants[places], offsets=(times - instants).astype(np.int64)[places])


def _with_walls(rows: SeriesRows, zone: Zone | None) -> SeriesRows:
    """Return a series whose times are instants with the wall times of the zone, or of its own offsets."""
    offsets = rows.offsets
    if offsets is None or (zone.name in _UTC if zone else not offsets.any()):
        return replace(rows, offsets=None)
    zone = zone or Zone.seen(rows.times, offsets)
    offsets = _without_skipped_midnights(rows.times, offsets)
    local = replace(rows, times=rows.times + offsets * ONE_SECOND, zone=zone, offsets=offsets)
    return on_fixed_clock(local, zone.offsets[-1]) if (np.diff(zone.changes) < WEEK).any() else local


def _without_skipped_midnights(instants: Times, offsets: Integers) -> Integers:
    """Return the offsets with which days that began at 01:00 begin at midnight, if all others do."""
    clock = (instants + offsets * ONE_SECOND).astype(np.int64) % DAY
    late = np.flatnonzero(clock)
    skipped = (clock[late] == HOUR) & (offsets[late] - offsets.min() == HOUR)
    return offsets - clock if skipped.all() and 2 * len(late) < len(clock) else offsets
