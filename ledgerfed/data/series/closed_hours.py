"""Times of the day at which a series never has a value: nights, lunch breaks, Saturday afternoons.

Rules:
- only days with a value count, so neither an outage nor a closed weekday says anything about hours;
- a stretch of the day is closed if it had no value on three or more days, or on one weekday in two or more
  weeks, and never had one there;
- chance must hardly explain that: gaps as long as the stretch must be too rare at the other times.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Booleans, Integers, Times
from ledgerfed.data.series.frequency import DAY

FEWEST_DAYS: Final = 3
FEWEST_WEEKDAYS: Final = 2
CHANCE: Final = 1e-3
"""How likely it may be at most that any stretch of the day or week lacks its values by chance."""


@dataclass(frozen=True, slots=True)
class Hours:
    """`length` seconds from `start` seconds after midnight, on a `weekday` (Monday is 0) or on all days."""

    start: int
    length: int
    weekday: int | None = None

    def __str__(self) -> str:
        """Return the times of day, such as `from 17:00 to 09:00`."""
        ends = (str(np.datetime64(end, "s"))[11:] for end in (self.start, self.start + self.length))
        return "from {} to {}".format(*(end.removesuffix(":00") for end in ends))


def within(times: Times, hours: Iterable[Hours]) -> Booleans:
    """Return which wall times lie within any of the `hours`, bool [T]."""
    found, seconds = np.zeros(len(times), bool), times.astype("datetime64[s]").astype(np.int64)
    for span in hours:
        inside = (seconds - span.start) % DAY < span.length
        found |= inside if span.weekday is None else inside & (weekdays(times) == span.weekday)
    return found


def weekdays(times: Times) -> Integers:
    """Return the day of the week of each time, int64 [T]; Monday is 0."""
    return np.asarray((times.astype("datetime64[D]").astype(np.int64) + 3) % 7)  # 1970 began on a Thursday


def closed_hours(times: Times, present: Booleans, step: int) -> tuple[Hours, ...]:
    """Return the closed hours of rows `step` seconds apart, of which those `present` [T] have a value."""
    if DAY % step or present.all():
        return ()
    day, second = np.divmod(times.astype(np.int64), DAY)
    counts, cycle, offset = np.isin(day, day[present]), DAY // step, int(second[0] % step)
    slot, present = (cycle * weekdays(times) + second // step)[counts], present[counts]
    seen, lived = (np.bincount(s, minlength=7 * cycle).reshape(7, cycle) for s in (slot, slot[present]))
    daily = ~lived.any(axis=0) & (seen.sum(axis=0) >= FEWEST_DAYS)
    weekly = (lived == 0) & (seen >= FEWEST_WEEKDAYS) & ~daily
    others = ~(weekly | daily).ravel()[slot]
    gaps, rows = _runs(~present[others])[1], int(others.sum())

    def sure(days: Integers, places: int) -> bool:
        """Return whether a stretch that lacked its values on so many `days` [length] did not by chance."""
        return bool(places * (gaps[gaps >= len(days)].sum() / rows) ** days.min() <= CHANCE)

    def hours(run: Integers, weekday: int | None = None) -> Hours:
        return Hours(offset + step * int(run[0]), step * len(run), weekday)

    found = [hours(run) for run in _around_midnight(daily) if sure(seen.sum(axis=0)[run], cycle)]
    for weekday in range(7):
        runs = (np.arange(first, first + n) for first, n in zip(*_runs(weekly[weekday]), strict=True))
        found += [hours(run, weekday) for run in runs if sure(seen[weekday, run], 7 * cycle)]
    return tuple(found)


def _around_midnight(marked: Booleans) -> Iterator[Integers]:
    """Yield the positions of each run of a day's `marked` rows; a run may go on after midnight."""
    opens = int(np.argmin(marked))
    for first, length in zip(*_runs(np.roll(marked, -opens)), strict=True):
        yield (opens + first + np.arange(length)) % len(marked)


def _runs(marked: Booleans) -> tuple[Integers, Integers]:
    """Return the first position and the length of each run of `marked` rows."""
    edges = np.flatnonzero(np.diff(marked, prepend=False, append=False))
    return edges[::2], edges[1::2] - edges[::2]
