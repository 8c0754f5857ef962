"""Finds a cycle of a series that is not the calendar's, such as that of a machine.

Rules:
- it is the first high peak of the autocorrelation after that has fallen below zero;
- the series must have had FEWEST_CYCLES of it;
- a cycle of the calendar is left to the models.

Internal: it may change in any release.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.series.frequency import Frequency

FEWEST_CYCLES: Final = 5
STRONG: Final = 0.6
"""The least autocorrelation at the cycle's length."""
NEARLY: Final = 0.9
"""A peak with this share of the highest one is the cycle, and later ones are its multiples."""


def own_cycle(values: Floats, frequency: Frequency) -> int:
    """Return the rows in the cycle of `values` [T], which may have gaps; 0 if they have none of their own."""
    known, longest = ~np.isnan(values), len(values) // FEWEST_CYCLES
    if longest < 2 or not np.ptp(values[known]):
        return 0
    centred = np.where(known, values - values[known].mean(), 0.0)
    products, pairs = (
        np.fft.irfft(np.abs(np.fft.rfft(one, 2 * len(values))) ** 2)[: longest + 2]
        for one in (centred, known * 1.0)
    )
    covariance = products / np.maximum(pairs, 1)
    correlation = covariance / covariance[0]
    inner = correlation[1:-1]
    is_peak = (inner >= correlation[:-2]) & (inner > correlation[2:]) & (np.minimum.accumulate(inner) < 0)
    heights = inner * is_peak
    if heights.max() < STRONG:
        return 0
    rows = 1 + int(np.argmax(heights >= NEARLY * heights.max()))
    is_yearly = bool(frequency.year) and abs(rows / frequency.year - 1) < 1 - NEARLY
    return 0 if is_yearly or rows in frequency.cycles else rows
