"""Gives years of two digits their century."""

from __future__ import annotations

import numpy as np

from ledgerfed.data.series.arrays import Integers


def four_digits(year: Integers, pivot: int = 50) -> Integers:
    """Return years with their century: 19xx from the `pivot` on, and for the years that lead up to it."""
    short, first = set(np.unique(year[year < 100]).tolist()), pivot
    while first in short and first - 1 in short:
        first -= 1
    return np.where(year < 100, year + np.where(year < (first or pivot), 2000, 1900), year)
