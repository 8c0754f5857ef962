"""Finds runs of one value that a machine wrote in place of readings: an outage as zeros, or a stuck sensor.

Rules:
- a run is stuck if it is LONGER times as long as any before, apart from stuck ones. It need not have ended;
- the values before it must be many, and seldom alike. So prices, set points, small counts and intermittent
  demand have none;
- a run that came a year before or after too, or that a flag marks, is a closure;
- rows of more than a day have none.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats, Integers
from ledgerfed.data.series.frequency import DAY, WEEK, YEAR, Frequency, Rule
from ledgerfed.data.tables.grid.series_rows import SeriesRows

LONGER: Final = 4
SHORTEST: Final = 8
FEWEST_BEFORE: Final = 100
ALIKE: Final = 0.1
"""The largest chance that two of the other values just before a run are the same."""
_JUST_BEFORE: Final = 30


def stuck_runs(rows: SeriesRows, frequency: Frequency) -> Iterator[Integers]:
    """Yield the positions of each stuck run."""
    known = np.flatnonzero(rows.valued)
    values = rows.target[known]
    starts = np.flatnonzero(np.diff(values, prepend=np.nan) != 0)
    lengths = np.diff(starts, append=len(values))
    if (frequency.rule is not Rule.STEPS and frequency.period > WEEK // 5) or lengths.max(
        initial=0
    ) < SHORTEST:
        return
    is_long = lengths >= SHORTEST
    shorter, longest = np.maximum.accumulate(lengths * ~is_long), 0
    for k in np.flatnonzero(is_long).tolist():
        start, length = int(starts[k]), int(lengths[k])
        run = known[start : start + length]
        is_unheard_of = start >= FEWEST_BEFORE and length >= LONGER * max(int(longest), int(shorter[k]))
        if is_unheard_of and _varies(values[:start], values[start]) and not _is_closure(rows, run):
            yield run
        else:
            longest = max(longest, length)


def _varies(before: Floats, value: float) -> bool:
    others = before[before != value]
    counts = np.unique(others[-_JUST_BEFORE:], return_counts=True)[1]
    pairs = counts.sum() * (counts.sum() - 1)
    return bool(3 * len(others) > len(before) and counts @ (counts - 1) <= ALIKE * pairs)


def _is_closure(rows: SeriesRows, run: Integers) -> bool:
    others = np.ones(len(rows.times), np.bool_)
    others[run] = False
    for flag in rows.columns.values():
        if (flag[run] == 1).mean() > 1 / 2 > (flag[others] != 0).mean():
            return True
    distance = np.abs(rows.times - rows.times[run[len(run) // 2]]).astype(np.int64)
    reach = WEEK + int((rows.times[run[-1]] - rows.times[run[0]]).astype(np.int64)) // 2
    then = np.abs(distance - YEAR) <= reach + DAY
    return bool(2 * np.count_nonzero(rows.target[then & others] == rows.target[run[0]]) >= len(run))
