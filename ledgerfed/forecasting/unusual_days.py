"""Replaces holidays and other unusual days of a series below a day, so that no model repeats them.

Rules:
- only a series with a strong pattern over at least four weeks has unusual days;
- a day is unusual if it is FAR times further from the median of its weekday in the nearest weeks than days
  are;
- more than LONGEST such days in a row are a new level, and stay. So do the newest ones, unless they look like
  the quietest day of the week or their last hours are usual again;
- a level that wanders off and back is no holiday: the days beside must be at most half as far;
- a day that a flag marks stays, since the models learn the flag's effect from it.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from ledgerfed.models.robust_profile import median
from ledgerfed.series import Panel
from ledgerfed.series.arrays import Booleans, Floats, Integers
from ledgerfed.series.frequency import DAY

FAR: Final = 2.5
LONGEST: Final = 4
STRONG: Final = 0.6
"""The largest distance of a usual day from its median, in standard deviations of the series."""
_ABRUPT: Final = 2.0
_WEEKS: Final = (-3, -2, -1, 1, 2, 3, -4)
_FEWEST_WEEKS: Final = 4


def with_usual_days(panel: Panel, seen: int, flagged: Booleans) -> Floats:
    """Return the target, float64 [T], with the unusual days among the first `seen` rows replaced.

    Their weekday's median stands in. `flagged` bool [T] are the rows that a flag marks.
    """
    cycles, values = panel.frequency.cycles, panel.target[:seen]
    if len(cycles) < 2 or seen < _FEWEST_WEEKS * cycles[1]:
        return panel.target
    days = panel.times[:seen].astype(np.int64) // DAY
    days -= days[0]
    usual = median(np.array([_shifted(values, weeks * cycles[1]) for weeks in _WEEKS]))
    distance = np.sqrt(_daily_mean((values - usual) ** 2, days))
    if np.isnan(distance).all() or not 0 < np.nanmedian(distance) < STRONG * np.nanstd(values):
        return panel.target
    limit = FAR * float(np.nanmedian(distance))
    unusual = (distance > limit) & ~(_daily_mean(flagged[:seen].astype(np.float64), days) > 0)
    for start, stop in np.flatnonzero(np.diff(unusual, prepend=False, append=False)).reshape(-1, 2):
        rows = (days >= start) & (days < stop)
        over = stop <= days[-1] or _has_passed(values[rows], usual[rows], cycles[0], limit)
        passing = over or _like_a_quiet_day(values, usual, rows, cycles[0])
        beside = np.nan_to_num([*distance[max(0, start - 1) : start], *distance[stop : stop + 1], 0.0])
        abrupt = distance[start:stop].max() > _ABRUPT * beside.max()
        unusual[start:stop] = passing and abrupt and stop - start <= LONGEST
    replaced = unusual[days] & ~np.isnan(values + usual)
    return np.concatenate([np.where(replaced, usual, values), panel.target[seen:]])


def _has_passed(values: Floats, usual: Floats, day: int, limit: float) -> bool:
    """Return whether the newest days end within `limit` of the usual, and are no multiple of it for long."""
    known = ~np.isnan(values + usual)
    values, usual = values[known], usual[known]
    scaled = values - usual * (values @ usual) / (usual @ usual or 1.0)
    lasts = len(values) > day and np.linalg.norm(scaled) < np.linalg.norm(values - usual) / 2
    return bool(not lasts and np.abs(values - usual)[-max(1, day // 12) :].mean() < limit)


def _like_a_quiet_day(values: Floats, usual: Floats, rows: Booleans, day: int) -> bool:
    """Return whether these `rows` are nearer to the week's quietest day than to their own."""
    others = np.array([_shifted(usual, -before * day)[rows] for before in range(7)])
    known = ~np.isnan(others + values[rows]).any(axis=0)
    distances = ((others - values[rows])[:, known] ** 2).sum(axis=1)
    return bool(distances[np.argmin(others[:, known].sum(axis=1))] < distances[0] / 2)


def _shifted(values: Floats, rows: int) -> Floats:
    """Return at each row the value so many rows later, float64 [T]; NaN where there is none."""
    padded = np.pad(values, abs(rows), constant_values=np.nan)
    return padded[abs(rows) + rows :][: len(values)]


def _daily_mean(values: Floats, days: Integers) -> Floats:
    counts = np.bincount(days, ~np.isnan(values))
    return np.asarray(np.bincount(days, np.nan_to_num(values)) / np.where(counts > 0, counts, np.nan))
