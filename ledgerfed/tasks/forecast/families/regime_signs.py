"""Cheap tests of whether a series is unlike a linear Gaussian one, as a series with regimes is.

The signs are residuals with heavy tails, residuals whose size clusters, values that are skewed or flat, and
residuals that bend with the recent level (Ramsey's RESET). The threshold is low: a false alarm costs one fit,
which validation then discards.
"""

from __future__ import annotations

import math
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats

_HINT: Final = 2.1
"""The z score from which a sign counts."""
_MEMORY: Final = 4
"""Over how many rows the signs of a lasting regime are averaged."""


def hints_at_regimes(y: Floats, residuals: Floats) -> bool:
    """Return whether values and the residuals of their autoregression, float64 [n], have any of the signs."""
    if min(y.std(), residuals.std()) < 1e-6:
        return False
    n, errors, z = len(y), residuals / residuals.std(), (y - y.mean()) / y.std()
    sizes = np.abs(errors) - np.abs(errors).mean()
    tails = (np.mean(errors**4) - 3) * math.sqrt(n / 24)
    clusters = sizes[_MEMORY:] @ _recent(sizes) * math.sqrt(_MEMORY / n) / max(sizes.var(), 1e-12)
    return bool(max(tails, clusters, _shape(z), _bend(z, errors)) > _HINT)


def _recent(values: Floats) -> Floats:
    """Return the mean of the _MEMORY values before each later one."""
    return np.convolve(values, np.ones(_MEMORY) / _MEMORY, "valid")[:-1]


def _shape(z: Floats) -> float:
    """Return the larger z score of skewness and of flatness, allowing for autocorrelation."""
    n = len(z)
    rho = np.correlate(z, z, "full") / n
    skewed = abs(float(np.mean(z**3))) * math.sqrt(n / (6 * max(np.sum(rho**3), 1.0)))
    flat = -3 * math.log(np.mean(z**4) / 3) * math.sqrt(n / (24 * max(np.sum(rho**4), 1.0)))
    return max(skewed, flat)


def _bend(z: Floats, errors: Floats) -> float:
    """Return the z score of an S-shaped response to the recent level: it tells the regime, and no more."""
    level = _recent(z)
    step = np.tanh(3 * (level - (level.max() + level.min()) / 2))
    linear = np.column_stack([np.ones(len(level)), z[_MEMORY - 1 : -1], level])
    step -= linear @ np.linalg.lstsq(linear, step, rcond=None)[0]
    return float(errors[_MEMORY:] @ step / max(float(np.linalg.norm(step)), 1e-6))
