"""Recognises the readings of a counter, such as a meter's register, and finds its rise between them.

Rules:
1. readings are *strays* if the counter goes on afterwards from where it was, as after a 0 for a failed
   reading. They are left out;
2. a fall from just below a power of ten or of two to just above 0 is a *rollover*, and loses nothing;
3. another fall to just above 0 is a *reset*. The counter has then risen by its new reading, as in Prometheus'
   `increase`;
4. after any other fall, or a jump of `JUMP` times a high rise, the rise is unknown: a meter may have been
   replaced.

A *high* rise is one that few rises of the series exceed in that time.

Internal: it may change in any release.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Booleans, Floats, Integers
from ledgerfed.data.tables.runs import aggregated, run_starts
from ledgerfed.data.tables.series_rows import SeriesRows

JUMP: Final = 30.0
_HIGH: Final = 0.95
"""The quantile of the rises that is called high."""
_NEAR: Final = 2.0
"""A reading is just above 0 up to so many high rises."""
_RESTART: Final = 0.9
"""A counter that keeps more of its reading was not reset."""
_TRIED: Final = 3
"""So many of the next readings, and of the next breaks, are tried as the end of a run of strays."""
_FEWEST_RISES: Final = 10
"""Independent values rise so often in a row once in 40 million series."""
_HARDLY: Final = 0.1
"""The most falls for each rise of what looks like a counter: one with hourly readings may be reset daily."""
_MOST_FALLS: Final = 0.25
"""With a larger share of falls among its changes, resets apart, a series is no counter."""
_FLICKER: Final = 0.01
"""A fall of up to this share of a high rise comes from rounding."""
_SMALLEST_REGISTER: Final = 256


@dataclass(frozen=True, slots=True, eq=False)
class Rises:
    """What a counter did between its readings.

    Attributes:
        kept: the positions of the readings that are no strays, int64 [m].
        amounts: the rise from each of them to the next, float64 [m - 1]; NaN where it is unknown.
        resets: in which of these intervals the counter was reset, bool [m - 1].
        rollovers: in which it rolled over.
    """

    kept: Integers
    amounts: Floats
    resets: Booleans
    rollovers: Booleans


@dataclass(frozen=True, slots=True)
class _Pace:
    """A high rise from one reading to the next, and a high one for each second."""

    step: float
    rate: float

    @staticmethod
    def of(seconds: Integers, values: Floats) -> _Pace:
        steps, lengths = np.diff(values), np.diff(seconds)
        rising = steps > 0
        if not rising.any():
            return _Pace(0.0, 0.0)
        rates = steps[rising] / np.maximum(lengths[rising], 1)
        return _Pace(*(float(np.quantile(rises, _HIGH, method="lower")) for rises in (steps[rising], rates)))

    def high(self, lengths: Integers) -> Floats:
        """Return a high rise for intervals of so many seconds."""
        return np.asarray(np.maximum(self.step, self.rate * lengths))


def hardly_falls(rows: SeriesRows, values: Floats) -> bool:
    """Return whether a column of a series, float64 [n], rises and hardly ever falls, as a counter does."""
    # Rows of one time have no order: a day's receipts may be sorted by their amounts.
    largest = aggregated(values, run_starts(rows.times), "max")
    steps = np.diff(largest[~np.isnan(largest)])
    rises, falls = np.count_nonzero(steps > 0), np.count_nonzero(steps < 0)
    return bool(rises >= _FEWEST_RISES and falls <= _HARDLY * rises)


def falls_often(seconds: Integers, values: Floats) -> bool:
    """Return whether readings at these increasing seconds fall too often to be those of a counter."""
    steps = np.diff(values)
    is_reset = (values[1:] >= 0) & (values[1:] < values[:-1] / 2)
    falls = np.count_nonzero((steps < -_FLICKER * _Pace.of(seconds, values).step) & ~is_reset)
    return bool(falls > max(1, _MOST_FALLS * np.count_nonzero(steps)))


def find_rises(seconds: Integers, values: Floats, *, keep_jumps: bool) -> Rises:
    """Return the rises of readings at these increasing seconds; with `keep_jumps` none is too large."""
    pace = _Pace.of(seconds, values)
    kept = np.flatnonzero(~_find_strays(seconds, values, pace))  # rule 1
    before, after = values[kept][:-1], values[kept][1:]
    high = pace.high(np.diff(seconds[kept]))

    restarts = (after >= 0) & (after < _RESTART * before) & (after <= _NEAR * high)
    over_the_top = _register_size(before, values[kept].max()) - before + after
    rollovers = restarts & (over_the_top <= _NEAR * high)  # rule 2
    resets = restarts & ~rollovers  # rule 3

    amounts = after - before
    is_jump = amounts > (np.inf if keep_jumps else JUMP * high)
    amounts[(amounts < 0) | is_jump] = np.nan  # rule 4
    amounts[rollovers] = over_the_top[rollovers]
    amounts[resets] = after[resets]
    return Rises(kept, amounts, resets, rollovers)


def _register_size(readings: Floats, largest: float) -> Floats:
    """Return for each reading the power of ten or of two that it is just below; infinite if there is none."""
    size = np.full(len(readings), np.inf)
    for base in (2.0, 10.0):
        power = base ** np.ceil(np.emath.logn(base, max(largest, _SMALLEST_REGISTER)))
        size = np.where(readings >= _RESTART * power, np.minimum(size, power), size)
    return size


def _find_strays(seconds: Integers, values: Floats, pace: _Pace) -> Booleans:
    """Return which readings are strays, bool [n]."""

    def follows(earlier: int, later: int) -> bool:
        """Return whether the counter may well have risen from one reading to another."""
        most = _NEAR * pace.high(seconds[later] - seconds[earlier])
        return bool(0 <= values[later] - values[earlier] <= most)

    steps = np.diff(values)
    breaks = 1 + np.flatnonzero((steps < 0) | (steps > _NEAR * pace.high(np.diff(seconds))))
    strays, settled = np.zeros(len(values), np.bool_), 0
    for number, first in enumerate(breaks.tolist()):
        if first <= settled:
            continue
        last = first - 1
        is_slight = _RESTART * values[last] <= values[first] < values[last]

        # Strays end with another break. After a reset a counter passes its old reading too, but gradually.
        ends = breaks[number + 1 : number + 1 + _TRIED].tolist()
        if is_slight:
            ends = sorted({*ends, *range(first + 1, min(first + 1 + _TRIED, len(values)))})
        elif values[first] > values[last]:  # a steep rise is right unless it is taken back
            ends = [end for end in ends if values[end] < values[end - 1]]
        else:
            ends = [end for end in ends if values[end] > values[end - 1]]
        end = next((end for end in ends if follows(last, end)), None)

        # A reading that is a little too high shows only in the fall after it.
        if is_slight and end != first + 1 and last > settled and follows(last - 1, first):
            strays[last], settled = True, first
        elif end is not None and np.count_nonzero(steps[first : end - 1]) < _TRIED:  # or it was counting
            strays[first:end], settled = True, end
    return strays
