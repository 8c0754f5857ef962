"""Finds the bounds at which a series stands, such as 100 per cent or the capacity of a hall.

Rules:
- a bound is the largest or the least value, where values pile up: it is more frequent than each of the
  values next to it. A series that merely has not passed a value yet has no bound there;
- at 1 or 100, three values are enough. Elsewhere it takes five, on three occasions, and three times as many
  as next to it, since counts repeat by chance and a sensor may stick.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats

WHOLES: Final = (1.0, 100.0)
"""The upper ends of shares and percentages."""
_FEWEST_AT_WHOLE, _FEWEST, _OCCASIONS, _PILED = 3, 5, 3, 3
_NEXT: Final = 3
"""How many other values count as next to a bound."""


def bounds(values: Floats) -> tuple[float, float]:
    """Return the lower and the upper bound of `values` [T]; infinite where there is none."""
    known = values[~np.isnan(values)]
    levels, counts = np.unique(known, return_counts=True)
    if len(levels) <= _NEXT:
        return -np.inf, np.inf

    def stands(level: float, count: int, beside: int, *, whole: bool) -> bool:
        if whole:
            return count >= _FEWEST_AT_WHOLE and count > beside
        occasions = np.count_nonzero(np.diff(known == level, prepend=False)[known == level])
        return bool(count >= max(_FEWEST, _PILED * beside) and occasions >= _OCCASIONS)

    low, high = float(levels[0]), float(levels[-1])
    below = stands(low, counts[0], int(counts[1 : 1 + _NEXT].max()), whole=False)
    above = stands(high, counts[-1], int(counts[-1 - _NEXT : -1].max()), whole=high in WHOLES)
    return low if below else -np.inf, high if above else np.inf
