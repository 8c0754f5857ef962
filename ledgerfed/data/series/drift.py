"""Detects concept drift: whether a forecaster's one-step errors have grown.

CUSUM (Page, Biometrika 41, 1954), one-sided, on squared errors; the usual level is estimated from the errors
so far (self-starting, Hawkins 1987, The Statistician 36). Rules:
- an error is rounded to multiples of 2^-20 of the node's standardised unit; everything after that is in
  integers, so that all machines give the same alarms;
- a squared error is divided by the mean of those before it, and cut at CAP times that mean: one outlier is no
  drift;
- a sum grows by what exceeds 1 + SLACK and never falls below zero; above THRESHOLD it is an alarm;
- the threshold was simulated on errors without drift: `python -m experiments.drift.threshold`.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats, Integers

GRID_BITS: Final = 20
LARGEST: Final = 1 << 10
"""The limit at which errors are cut, in standardised units."""
ONE: Final = 1 << 10
"""1 in the units of SLACK, THRESHOLD and the sum."""
CAP: Final = 9
"""The limit of a squared error, in mean squared errors: three standard deviations."""
SLACK: Final = ONE // 2
"""The best against a doubled error (Page's reference value, half way between)."""
THRESHOLD: Final = 31_296
"""Exceeded once in twenty series of 1,000 errors without drift (Student's t, five degrees of freedom)."""
WARMUP: Final = 30
"""The number of errors before the first that can raise an alarm."""


def errors_grew(errors: Floats) -> bool:
    """Return whether one-step errors grew, float64 [T], oldest first; NaN marks a missing one.

    They should be from rows that the forecaster was not fitted on, in standardised units.
    """
    total = above = 0
    for seen, square in enumerate(squared_steps(errors[~np.isnan(errors)]).tolist()):
        if seen < WARMUP:
            total += square
            continue
        level = max(1, total // seen)
        counted = min(square, CAP * level)
        above = max(0, above + counted * ONE // level - ONE - SLACK)
        if above > THRESHOLD:
            return True
        total += counted
    return False


def squared_steps(errors: Floats) -> Integers:
    """Return the squares of `errors` on the grid, in units of 2^-40 of a standardised unit squared, int64."""
    clipped = np.clip(errors, -LARGEST, LARGEST)
    steps = np.rint(clipped * float(1 << GRID_BITS)).astype(np.int64)
    return np.asarray(steps * steps)
