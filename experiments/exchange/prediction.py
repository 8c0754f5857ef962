"""The best predictor from autocovariances, and the cepstrum of an autoregression.

x_t = Σ a_j x_{t-j} + e_t throughout; arrays hold a_1..a_p, so an empty one is white noise.

- Levinson-Durbin gives the best predictor from autocovariances (Levinson 1946; Durbin 1960);
- the cepstrum c_j are the coefficients of -log(1 - Σ a_j z^j) (Markel and Gray, Linear Prediction of Speech,
  1976, 10.2).
"""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np
from numpy.typing import ArrayLike

from experiments.exchange.linear_prediction import coefficients, lengthen, padded
from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import InvalidValueError


@dataclass(frozen=True, slots=True, eq=False)
class LinearPrediction:
    """The best predictor of order p: `ar` and `reflections` float64 [p], `variance` of its error."""

    ar: Floats
    reflections: Floats
    variance: float


def levinson(r: ArrayLike) -> LinearPrediction:
    """Return the best predictor from the autocovariances r_0..r_p; always stable.

    Raises:
        InvalidValueError: r is no positive definite sequence.
    """
    r = coefficients("the autocovariances", r)
    if not r.size or not r[0] > 0:
        raise InvalidValueError(f"autocovariances start with a variance above 0, got {r[:1].tolist()}")
    ar, reflections, variance = np.empty(0), [], float(r[0])
    for order in range(1, len(r)):
        k = float(r[order] - ar @ r[order - 1 : 0 : -1]) / variance
        if not abs(k) < 1:
            raise InvalidValueError(
                f"the autocovariances are not positive definite at lag {order}: partial autocorrelation {k}"
            )
        ar = lengthen(ar, k)
        reflections.append(k)
        variance *= (1 - k) * (1 + k)
    return LinearPrediction(ar, np.array(reflections, dtype=np.float64), variance)


def cepstrum(ar: ArrayLike, count: int) -> Floats:
    """Return c_1..c_count of the model a [p], float64: c_n = a_n + Σ_{k<n} (k/n) c_k a_{n-k}."""
    a = padded(coefficients("the coefficients", ar), count)
    c = np.zeros(count)
    for n in range(1, count + 1):
        weights = np.arange(1, n) / n
        c[n - 1] = a[n - 1] + (weights * c[: n - 1]) @ a[: n - 1][::-1]
    return c


def from_cepstrum(c: ArrayLike) -> Floats:
    """Return a_1..a_p of the model with the cepstrum c_1..c_p; exact if its order is at most p."""
    c = coefficients("the cepstrum", c)
    a = np.zeros(len(c))
    for n in range(1, len(c) + 1):
        weights = np.arange(1, n) / n
        a[n - 1] = c[n - 1] - (weights * c[: n - 1]) @ a[: n - 1][::-1]
    return a
