"""Recognises the readings of a counter, such as a meter's register, and finds its rise between them.

Rules:
1. a fall by one unit of the last digit is flicker, and counts as no change. Readings are *strays* if the
   counter goes on afterwards from where it was, as after a 0 for a failed reading; so are zeros at either
   end of a counter that is never reset. They are left out;
2. a fall from just below a power of ten or of two to just above 0 is a *rollover*, and loses nothing;
3. another fall to just above 0 is a *reset*. The counter has then risen by its new reading, as in Prometheus'
   `increase`;
4. a small fall is a *correction*, and a negative rise;
5. after any other fall, or a jump of `JUMP` times a high rise, the rise is unknown: a meter may have been
   replaced.

A *high* rise is one that few rises of the series exceed in that time.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Booleans, Floats, Integers
from ledgerfed.data.tables.grid.runs import aggregated, run_starts
from ledgerfed.data.tables.grid.series_rows import SeriesRows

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
_CLIMB: Final = 3
"""Among these falls, one to under half is taken for a reset if so many steps before it were no falls."""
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
    steps = np.diff(_without_flicker(largest[~np.isnan(largest)]))
    rises, falls = np.count_nonzero(steps > 0), np.count_nonzero(steps < 0)
    return bool(rises >= _FEWEST_RISES and falls <= _HARDLY * rises)


def falls_often(values: Floats) -> bool:
    """Return whether readings in the order of time fall too often to be those of a counter."""
    values = _without_flicker(values)
    steps = np.diff(values)
    falls = np.flatnonzero(steps < 0)
    before, after = values[falls], values[falls + 1]
    has_climbed = np.diff(falls, prepend=-_CLIMB - 1) > _CLIMB
    is_reset = (after == 0) | (has_climbed & (after > 0) & (after < before / 2))
    return bool(np.count_nonzero(~is_reset) > max(1, _MOST_FALLS * np.count_nonzero(steps)))


def find_rises(seconds: Integers, values: Floats, *, keep_jumps: bool) -> Rises:
    """Return the rises of readings at these increasing seconds; with `keep_jumps` none is too large."""
    values = _without_flicker(values)  # rule 1
    pace = _Pace.of(seconds, values)
    kept = np.flatnonzero(~_find_strays(seconds, values, pace))
    kept = kept[~_find_zeros_at_ends(values[kept], pace)]
    before, after = values[kept][:-1], values[kept][1:]
    high = pace.high(np.diff(seconds[kept]))

    keeps_most = after >= _RESTART * before
    restarts = (after >= 0) & ~keeps_most & (after <= _NEAR * high)
    over_the_top = _register_size(before, values[kept].max()) - before + after
    rollovers = restarts & (over_the_top <= _NEAR * high)  # rule 2
    resets = restarts & ~rollovers  # rule 3

    amounts = after - before
    is_correction = keeps_most & (amounts >= -_NEAR * pace.step)  # rule 4
    is_jump = amounts > (np.inf if keep_jumps else JUMP * high)
    amounts[((amounts < 0) & ~is_correction) | is_jump] = np.nan  # rule 5
    amounts[rollovers] = over_the_top[rollovers]
    amounts[resets] = after[resets]
    return Rises(kept, amounts, resets, rollovers)


def _without_flicker(values: Floats) -> Floats:
    """Return readings in which those one unit below an earlier one equal that; a 0 may be a reset."""
    steps = np.diff(values)
    least = np.abs(steps[steps != 0]).min(initial=np.inf)
    if not np.isclose(steps, least, rtol=0.01, atol=0).any():  # it is no unit unless the counter rises by it
        return values
    steady, one_unit = values.copy(), 1.5 * least
    for first in np.flatnonzero((steps < 0) & (steps > -one_unit)).tolist():
        at = first + 1
        while at < len(steady) and steady[at] and 0 < steady[at - 1] - steady[at] < one_unit:
            steady[at] = steady[at - 1]
            at += 1
    return steady


def _find_zeros_at_ends(values: Floats, pace: _Pace) -> Booleans:
    """Return the first and last readings that are 0, if all others are far from that, bool [n]."""
    is_zero = values == 0
    at_ends = np.logical_and.accumulate(is_zero) | np.logical_and.accumulate(is_zero[::-1])[::-1]
    others = values[~at_ends]
    return np.asarray(at_ends & (len(others) > 1 and others.min() > JUMP * pace.step))


def _register_size(readings: Floats, largest: float) -> Floats:
    """Return for each reading the power of ten or of two that it is just below; infinite if there is none."""
    size = np.full(len(readings), np.inf)
    for base in (2.0, 10.0):
        power = base ** np.ceil(np.log(max(largest, _SMALLEST_REGISTER)) / np.log(base))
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

    def are_strays(first: int, end: int) -> bool:
        """Return whether readings between two breaks are the wrong ones, and not those after them."""
        if np.count_nonzero(steps[first : end - 1]) >= _TRIED:  # they count on
            return False
        next_break = np.append(breaks, len(values))[np.searchsorted(breaks, end, "right")]
        return bool(end - first <= max(_TRIED, next_break - end) or not values[first:end].any())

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
        elif end is not None and are_strays(first, end):
            strays[first:end], settled = True, end
    return strays
