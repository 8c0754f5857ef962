"""Linear prediction: an autoregression as coefficients or partial autocorrelations.

x_t = Σ a_j x_{t-j} + e_t throughout; arrays hold a_1..a_p, so an empty one is white noise.

The partial autocorrelations k_j are below 1 in size for all j if and only if the model is stable (Monahan,
Biometrika 71, 1984); step-up and step-down go between k and a.
"""

from __future__ import annotations

import numpy as np
from numpy.typing import ArrayLike

from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import InvalidValueError


def step_up(reflections: ArrayLike) -> Floats:
    """Return the coefficients a [p] of the model with these partial autocorrelations [p]."""
    ar = np.empty(0)
    for k in coefficients("the partial autocorrelations", reflections):
        ar = lengthen(ar, float(k))
    return ar


def step_down(ar: ArrayLike, bound: float | None = None) -> Floats:
    """Return the partial autocorrelations [p] of the model a [p].

    Args:
        bound: below 1: bring each one that lies beyond it back to ±bound, before it is taken out of the
            lower orders; by default a model that is not stable is refused.

    Raises:
        InvalidValueError: the model is not stable and there is no bound, or the bound is not below 1.
    """
    ar = coefficients("the coefficients", ar)
    if bound is not None and not 0 <= bound < 1:
        raise InvalidValueError(f"the bound of partial autocorrelations lies in [0, 1), got {bound}")
    reflections = np.zeros(len(ar))
    for order in range(len(ar), 0, -1):
        k = float(ar[-1]) if bound is None else float(np.clip(ar[-1], -bound, bound))
        if not abs(k) < 1:
            raise InvalidValueError(
                f"not stable: partial autocorrelation {k} at lag {order}; difference first, or give a bound"
            )
        reflections[order - 1] = k
        ar = (ar[:-1] + k * ar[-2::-1]) / ((1 - k) * (1 + k))
    return reflections


def lengthen(ar: Floats, k: float) -> Floats:
    """Return the coefficients [p + 1] that the partial autocorrelation k at lag p + 1 makes of a [p]."""
    return np.append(ar - k * ar[::-1], k)


def coefficients(what: str, values: ArrayLike) -> Floats:
    """Return `values` as float64 [n]; InvalidValueError unless one-dimensional and finite."""
    array = np.asarray(values, dtype=np.float64)
    if array.ndim != 1 or not np.isfinite(array).all():
        raise InvalidValueError(f"{what} must be a list of finite numbers, got {array.tolist()}")
    return array


def padded(values: Floats, length: int) -> Floats:
    """Return the first `length` values, followed by zeros if there are fewer."""
    return np.concatenate([values[:length], np.zeros(max(0, length - len(values)))])
