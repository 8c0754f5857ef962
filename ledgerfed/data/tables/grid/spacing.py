"""Finds the frequency of a series' times, and the grid on which they lie.

The first of these that nearly all times fit is taken; one in twenty may stray:
1. a day of the month, or its last, every so many months;
2. the commonest distance between two times;
3. near a day of the month, as first business days are;
4. near a round step, as the times of a clock with jitter are: within a quarter of the step, or, for a clock
   that drifts, a step apart within a tenth;
5. the greatest common divisor of the distances, if a quarter of that grid has rows.

A second or a minute may be no more than the resolution of a clock that stamps events. It is the step only if
a quarter of the rows follow one another so. Times that fit nothing are irregular.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import ONE_DAY, ONE_MONTH, ONE_SECOND, Integers, Times
from ledgerfed.data.series.frequency import DAY, HOUR, WEEK, Frequency, Rule

RESOLUTIONS: Final = (Frequency(1), Frequency(60))
_ROUND: Final = np.array(
    [
        *(unit * count for unit in (1, 60) for count in (1, 2, 3, 4, 5, 6, 10, 12, 15, 20, 30)),
        *(HOUR * count for count in (1, 2, 3, 4, 6, 8, 12)),
        *(DAY * count for count in (1, 2, 3, 7, 14, 28)),
    ]
)
_UNITS: Final = (DAY, HOUR, 1_800, 900, 300, 60, 10, 5, 1)
"""To which the times of a grid are rounded, the roundest first."""
_FEWEST: Final = 5
"""With fewer times, none may be off the grid."""
_MONTHLY: Final = 20 * DAY
_LAST_DAY: Final = 31


@dataclass(frozen=True, slots=True, eq=False)
class Spacing:
    """The grid of a `frequency` on which the `known` times lie; a row within `reach` seconds is put on it."""

    frequency: Frequency
    known: Times
    reach: int = 0

    def nearest(self, times: Times) -> Times:
        """Return the time of the grid that is nearest to each of these."""
        if self.frequency.rule in (Rule.SECONDS, Rule.STEPS):
            step, since = self.frequency.count, times.astype(np.int64) - int(self.known[0].astype(np.int64))
            return np.asarray(self.known[0] + (since + (step - 1) // 2) // step * step * ONE_SECOND)
        rows = self.frequency.rows(self.known[0], times)
        around = self.frequency.grid(self.known, np.concatenate([rows, rows + 1, rows - 1])).reshape(3, -1)
        return np.asarray(around[np.abs(around - times).argmin(axis=0), np.arange(len(times))])

    def distances(self, times: Times) -> Integers:
        """Return how many seconds each time is off the grid."""
        return np.asarray(np.abs(times - self.nearest(times)).astype(np.int64))

    def holds(self, times: Times, *, exactly: bool = False) -> bool:
        """Return whether nearly all of these increasing times have a place of their own on the grid."""
        slots = self.nearest(times)
        near = np.abs(times - slots).astype(np.int64) <= (
            0 if exactly or len(times) < _FEWEST else self.reach
        )
        placed = near.any() + np.count_nonzero(np.diff(slots[near]))
        return bool(len(times) - placed <= max(len(times) // 20, min(2, len(times) // _FEWEST)))

    def adjacent(self, times: Times) -> float:
        """Return the share of these increasing times that are one row after the time before."""
        rows = self.frequency.rows(self.known[0], self.nearest(times))
        return float(np.mean(np.diff(rows) == 1))


def spacing_of(times: Times, *, counted: bool = False) -> Spacing | None:
    """Return the grid of distinct, increasing times; None if they are irregular, or there is only one."""
    if len(times) < 2:
        return None
    gaps = np.diff(times).astype(np.int64)
    if not counted and gaps[0] < _MONTHLY and (gaps == gaps[0]).all():
        return _exact(times[:1], Frequency(int(gaps[0])))
    for found, exactly in _counted(times, gaps) if counted else _candidates(times, gaps):
        stamped = found.frequency in RESOLUTIONS and found.adjacent(times) < 1 / 4
        if not stamped and found.holds(times, exactly=exactly):
            return found
    return None


def spacing_at(times: Times, frequency: Frequency) -> Spacing | None:
    """Return the grid of this frequency that holds the distinct, increasing times; None if there is none."""
    found: Spacing | None
    if frequency.rule is Rule.MONTHS:
        found = _months(times, frequency.count)
    elif frequency.rule is Rule.BUSINESS_DAYS:
        days = spacing_at(times, Frequency(DAY))
        found = None if days is None else Spacing(frequency, _on_weekday(days.nearest(times)), days.reach)
    else:
        found = _exact(times, frequency)
        if frequency.rule is Rule.SECONDS and not found.holds(times, exactly=True):
            found = _jittered(times, frequency.count)
    return found if found is not None and found.holds(times) else None


def _counted(times: Times, gaps: Integers) -> Iterator[tuple[Spacing, bool]]:
    for step in (_commonest(gaps), int(np.gcd.reduce(gaps))):
        yield _exact(times, Frequency(step, Rule.STEPS)), True


def _candidates(times: Times, gaps: Integers) -> Iterator[tuple[Spacing, bool]]:
    """Yield the grids to try, each with whether the times must be exactly on it."""
    short, usual = np.quantile(gaps, (0.25, 0.5), method="lower").tolist()
    months = [_months(times)] if usual >= _MONTHLY else []
    yield from ((found, True) for found in months)
    yield _exact(times, Frequency(_commonest(gaps))), True
    yield from ((found, False) for found in months)
    for step in dict.fromkeys(int(_ROUND[np.abs(np.log(_ROUND / gap)).argmin()]) for gap in (usual, short)):
        yield _jittered(times, step), False
    if 4 * (divisor := int(np.gcd.reduce(gaps))) * len(gaps) >= gaps.sum():
        yield _exact(times, Frequency(divisor)), True


def _commonest(numbers: Integers) -> int:
    """Return the commonest number, the smallest of equally common ones."""
    different, counts = np.unique(numbers, return_counts=True)
    return int(different[counts.argmax()])


def _exact(times: Times, frequency: Frequency) -> Spacing:
    """Return the grid on which most of the times lie. It reaches a day from that of weeks."""
    phase = _commonest(times.astype(np.int64) % frequency.count)
    reach = 0 if frequency.rule is Rule.STEPS else frequency.count // 7
    return Spacing(frequency, np.array([phase], "datetime64[s]"), reach)


def _jittered(times: Times, step: int) -> Spacing:
    """Return the grid with the roundest times that is as near to these as they are to each other."""
    seconds = times.astype(np.int64)
    turns = np.exp(2j * np.pi * (seconds % step) / step).mean()
    centre = float(np.angle(turns)) * step / (2 * np.pi)
    spread = float(np.quantile(np.abs((seconds - centre + step / 2) % step - step / 2), 0.95))
    drifts = spread > step / 4 and np.mean(np.abs(np.diff(seconds) - step) <= step / 10) >= 0.9
    leeway = step / 2 if drifts else min(max(2 * spread, step / 100), step / 4 - spread)
    rounded = (round(centre / unit) * unit for unit in _UNITS if step % unit == 0)
    phase = next((time for time in rounded if abs(time - centre) <= leeway), round(centre))
    return Spacing(Frequency(step), np.array([phase], "datetime64[s]"), step // (2 if drifts else 4))


def _months(times: Times, count: int | None = None) -> Spacing:
    """Return the grid of months that is nearest to the times; by default with the commonest distance."""
    dates = times.astype("datetime64[D]")
    days = (dates - times.astype("datetime64[M]")).astype(np.int64) + 1
    clock = int(np.quantile((times - dates).astype(np.int64), 0.5, method="lower"))
    choices = dict.fromkeys((_LAST_DAY, 1, _commonest(days), int(days.max())))
    day = min(choices, key=lambda day: int(_on_day(day, clock).distances(times).sum()))
    months = _on_day(day, clock).nearest(times).astype("datetime64[M]").astype(np.int64)
    if count is None:
        gaps = np.diff(np.unique(months)).astype(np.int64)
        count = _commonest(gaps) if gaps.size else 1
        count = int(np.gcd.reduce(gaps)) if 10 * np.count_nonzero(gaps % count) > len(gaps) else count
    return _on_day(day, clock, count, _commonest(months % count))


def _on_day(day: int, clock: int, count: int = 1, first: int = 0) -> Spacing:
    """Return the grid of a day of the month, `clock` seconds after midnight, from the month `first` on."""
    months = (first + count * np.arange(12)).astype("datetime64[M]")
    last = (months + ONE_MONTH).astype("datetime64[D]") - ONE_DAY
    dates = np.minimum(months.astype("datetime64[D]") + (day - 1) * ONE_DAY, last)
    return Spacing(Frequency(count, Rule.MONTHS), dates.astype("datetime64[s]") + clock * ONE_SECOND, WEEK)


def _on_weekday(times: Times) -> Times:
    """Return the first of the times that is on a business day, as an array; else the first of all."""
    return times[[np.is_busday(times.astype("datetime64[D]")).argmax()]]
