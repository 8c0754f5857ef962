"""Finds what looks like a typing error: 36252 instead of 362,52, or a date in another year.

Rules:
- one or two rows at the beginning or the end of a series look like that if they are `FAR` steps or more from
  all others;
- a value does if it is `TIMES` times as large as usual around it, and `ALONE` times as large as any other of
  the series. If three or more values are as large, they are taken as right;
- `SLIPPED` times are enough if no other value reaches even a third of that (`CALM`): the error may be a
  decimal sign one place off;
- such values are not used for training or for measuring errors until their owner has confirmed them; a note
  names each.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.series.arrays import Floats, Integers, usual_size
from ledgerfed.tables.series_rows import SeriesRows

TIMES: Final = 30.0
SLIPPED: Final = 7.0
CALM: Final = 3.0
ALONE: Final = 2.0
REPEATED: Final = 3
AROUND: Final = 30
"""The number of values on either side from which the usual size is computed."""
_LIVELY: Final = 20
"""The number of largest other values from which the series' variability is computed."""
FAR: Final = 60
FEWEST: Final = 14
"""With fewer values, nothing is reported as unusual."""


def without_unusual(series: Sequence[SeriesRows]) -> tuple[tuple[SeriesRows, ...], tuple[str, ...]]:
    """Return the series without values that look like typing errors, and a sentence on each of these."""
    kept, notes = [], []
    for rows in series:
        target = rows.target.copy()
        for place, steps in far_away(rows):
            day = str(rows.times[place]).removesuffix("T00:00:00")
            notes.append(
                f"{rows.name}, {day}: all other rows are {steps} steps away or more; is the date right? It "
                "is left out until you correct it, or confirm it with --keep-unusual"
            )
            target[place] = np.nan
        for place, times in unusual(target.copy()):
            day, size = str(rows.times[place]).removesuffix("T00:00:00"), f"{target[place]:,.10g}"
            notes.append(
                f"{rows.name}, {day}: {size} is {times:.0f} times its usual value; is that right? It is left "
                "out until you correct it, or confirm it with --keep-unusual"
            )
            target[place] = np.nan
        kept.append(replace(rows, target=target))
    return tuple(kept), tuple(notes)


def far_away(rows: SeriesRows) -> list[tuple[int, int]]:
    """Return the positions of rows whose date looks like a typing error, with their distance in steps."""
    present = np.flatnonzero(~np.isnan(rows.target))
    if len(present) < FEWEST:
        return []
    gaps = np.diff(rows.times[present]).astype(np.int64)
    steps = gaps // int(np.median(gaps))
    found = []
    for few in (1, 2):
        if steps[few - 1] >= FAR:
            found += [(int(place), int(steps[few - 1])) for place in present[:few]]
        if steps[-few] >= FAR:
            found += [(int(place), int(steps[-few])) for place in present[-few:]]
    return sorted(set(found))


def unusual(values: Floats) -> list[tuple[int, float]]:
    """Return the positions of values [T] that look like typing errors, with their ratio to the usual size."""
    present = np.flatnonzero(~np.isnan(values))
    if len(present) < FEWEST:
        return []
    sizes = np.abs(values[present])
    largest = np.argsort(-sizes, kind="stable")[:REPEATED]
    alone = [n for n in range(1, REPEATED) if sizes[largest[n - 1]] > ALONE * sizes[largest[n]]]
    suspects = sorted(largest[: max(alone, default=0)].tolist())
    times = {place: _times(sizes, place, largest) for place in suspects}
    others = np.setdiff1d(np.arange(len(sizes)), suspects)
    liveliest = max(_times(sizes, place, largest) for place in others[np.argsort(-sizes[others])][:_LIVELY])
    enough = min(TIMES, max(SLIPPED, CALM * liveliest))
    return [(int(present[place]), size) for place, size in times.items() if size >= enough]


def _times(sizes: Floats, place: int, but: Integers) -> float:
    """Return the ratio of a value to the usual size around it; 0 if there is no usual size."""
    near = np.setdiff1d(np.arange(max(0, place - AROUND), min(len(sizes), place + AROUND + 1)), but)
    usual = usual_size(sizes[near])
    return float(sizes[place] / usual) if usual else 0.0
