"""Counts days from Easter, so that a yearly profile can follow the feasts that move with it.

The dates are those of Gauss's computus (Meeus, Astronomical Algorithms, chapter 8).
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import ONE_DAY, ONE_MONTH, Integers, Times

FEASTS: Final = ((-54, -41), (-9, 9), (33, 66))
"""The days from Easter Sunday of carnival, of Easter itself, and of Ascension to Corpus Christi. They are so
many that a week with the feast may be dated on any of its days."""
Calendar = Callable[[Integers], Times]


def western(years: Integers) -> Times:
    """Return Easter Sunday of the Gregorian calendar in these years, datetime64[D]."""
    centuries, golden = years // 100, years % 19
    moon = (19 * golden + 15 + centuries - centuries // 4 - (8 * centuries + 13) // 25) % 30
    return _sunday_after(years, moon - (moon + golden // 11) // 29)


def orthodox(years: Integers) -> Times:
    """Return Easter Sunday of the Julian calendar in these years, as a Gregorian date; datetime64[D]."""
    return _sunday_after(years, (19 * (years % 19) + 15) % 30 + years // 100 - years // 400 - 2)


def days_from(easter: Calendar, times: Times) -> Integers:
    """Return how many days after Easter Sunday of its year each time lies, int64 [T]."""
    return np.asarray((times.astype("datetime64[D]") - easter(_years(times))).astype(np.int64))


def same_days(easter: Calendar, times: Times, years: Integers) -> Times:
    """Return the day as far from Easter as each time is, so many `years` [k, T] later; datetime64[D]."""
    return np.asarray(easter(_years(times) + years) + days_from(easter, times) * ONE_DAY)


def _years(times: Times) -> Integers:
    return np.asarray(times.astype("datetime64[Y]").astype(np.int64) + 1970)


def _sunday_after(years: Integers, days: Integers) -> Times:
    """Return the first Sunday after the full moon, which is so many `days` after 21 March."""
    march = (years - 1970).astype("datetime64[Y]").astype("datetime64[M]") + 2 * ONE_MONTH
    day_after = march.astype("datetime64[D]") + (21 + days) * ONE_DAY
    return np.asarray(np.busday_offset(day_after, 0, "forward", "Sun"))
