"""Finds rows whose date looks like a typing error, such as 2052 for 2025.

Rules:
- such rows lie before or after all others, `FAR` steps and more than a long weekend away. Ten steps are
  enough if they make most of a year, and the row would fill a gap in another year;
- up to two rows together look mistyped. More are a pause, unless they are few, most of a year away, and
  either scattered or further away than the series is long;
- so are the last rows of a daily series if they come in several short runs far apart, as with swapped days
  and months;
- most rows of a series are right.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Integers, Times
from ledgerfed.data.series.frequency import DAY, YEAR
from ledgerfed.data.tables.grid.series_rows import SeriesRows

FAR: Final = 60
_NEAR: Final = 10
_LONG_WEEKEND: Final = 5 * DAY
_MOST_OF_A_YEAR: Final = 300 * DAY
_TOGETHER: Final = 2
_FEW: Final = 0.2
_FEWEST: Final = 4
_SCATTERED: Final = 3


def far_away(rows: SeriesRows) -> list[tuple[int, int]]:
    """Return the positions of rows whose date looks like a typing error, with their distance in steps."""
    present = np.flatnonzero(~np.isnan(rows.target))
    seconds = rows.times[present].astype(np.int64)
    gaps = np.diff(seconds)
    if len(present) < _FEWEST or gaps.max() <= _NEAR * gaps.min():
        return []
    step = usual_step(rows.times[present])
    counted = abs(int(seconds[len(seconds) // 2])) < YEAR and step < FAR  # no clock began in 1970
    far = max(FAR * step, 0 if counted else _LONG_WEEKEND)
    cuts = 1 + np.flatnonzero(gaps >= min(far, max(_NEAR * step, _MOST_OF_A_YEAR)))
    groups = np.split(np.arange(len(present)), cuts)
    main = int(np.argmax([len(group) for group in groups]))
    strays: list[int] = []
    for side, inward in ((groups[:main], 1), (groups[:main:-1], -1)):
        for group in side:
            gap = int(gaps[group[-1] if inward > 0 else group[0] - 1])
            if not _astray(seconds[group], seconds[groups[main]], step, gap, far):
                break
            strays += group.tolist()
    strays = sorted({*strays, *_thinning_out(gaps, step)})
    if 2 * len(strays) >= len(present):
        return []
    first, last = np.delete(seconds, strays)[[0, -1]]
    return [
        (int(present[n]), int(max(first - seconds[n], seconds[n] - last)) // step) for n in sorted(strays)
    ]


def _thinning_out(gaps: Integers, step: int) -> range:
    """Return the last rows, if they come in short runs far apart, as swapped days and months do."""
    rows = len(gaps) + 1
    run_starts = np.append(0, 1 + np.flatnonzero(gaps > _NEAR * step))
    long_runs = np.flatnonzero(np.diff(run_starts, append=rows) >= _NEAR)
    if step != DAY or not long_runs.size:
        return range(0)
    short_starts = run_starts[long_runs[-1] + 1 :]
    if len(short_starts) < _SCATTERED or rows - short_starts[0] > _FEW * rows:
        return range(0)
    return range(short_starts[0], rows)


def usual_step(times: Times) -> int:
    """Return the usual seconds between different times, the lower median; 1 if there are none."""
    gaps = np.diff(times).astype(np.int64)
    gaps = np.sort(gaps[gaps > 0])
    return int(gaps[(len(gaps) - 1) // 2]) if gaps.size else 1


def _astray(group: Integers, main: Integers, step: int, gap: int, far: int) -> bool:
    """Return whether a group of rows looks mistyped, which a `gap` parts from the rest; all in seconds."""
    if gap < far and not all(_fills_a_gap(int(time), main, step) for time in group[:_FEWEST]):
        return False
    if len(group) <= _TOGETHER:
        return True
    apart = gap > main[-1] - main[0] or np.median(np.diff(group)) >= _SCATTERED * step
    return bool(len(group) <= _FEW * len(main) and gap >= _MOST_OF_A_YEAR and apart)


def _fills_a_gap(time: int, main: Integers, step: int) -> bool:
    """Return whether, in another year, a time lies where the `main` rows lack one, or next to their ends."""
    first, last = main[0] - 3 * step // 2, main[-1] + 3 * step // 2
    moved = np.arange(first + (time - first) % YEAR, last, YEAR)
    return bool((np.abs(moved[:, None] - main).min(axis=1) > step // 2).any())
