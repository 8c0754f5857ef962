"""A site's derivatives of the log-likelihood of a generalised linear model, at a point θ.

The design `z` is [n, d], θ is [d], a gradient [d] and a matrix [d, d]. All are finite for every finite θ,
since another member's false totals can move θ far from any fit. They cost O(n·d) and O(n·d²).
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final, Protocol

import numpy as np

from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.statistics.analysis_plan import BINOMIAL, GAUSSIAN
from ledgerfed.tasks.statistics.site_sums.cases import Cases

LARGEST_EXPONENT: Final = 100.0
_LARGEST_FINITE: Final = 700.0
_AT_ONCE: Final = 1 << 12
"""So many rows of a design are copied at a time."""


class Derivatives(Protocol):
    """A site's likelihood at a point."""

    def gradient(self) -> Floats:
        """Return the first derivatives."""

    def information(self) -> Floats:
        """Return the negated second derivatives."""

    def scores(self) -> Floats:
        """Return each row's part of the gradient, [n, d]."""


@dataclass(frozen=True, slots=True, eq=False)
class LinearPredictor:
    """The derivatives of rows with `weights`, `residuals` and `variances`; `held` means were limited.

    The design is `z` less its `centre`.
    """

    z: Floats
    weights: Floats
    residuals: Floats
    variances: Floats
    held: int = 0
    centre: Floats | None = None

    def gradient(self) -> Floats:
        pulls = self.weights * self.residuals
        if self.centre is None:
            return self.z.T @ pulls
        parts = (pulls[rows] @ (self.z[rows] - self.centre) for rows in _in_parts(len(pulls)))
        return sum(parts, np.zeros(self.z.shape[1]))

    def information(self) -> Floats:
        return products([self.z], self.weights * self.variances, self.centre)

    def scores(self) -> Floats:
        z = self.z if self.centre is None else self.z - self.centre
        return z * (self.weights * self.residuals)[:, None]

    def pearson(self) -> float:
        """Return Pearson's chi-square."""
        return float(self.weights @ (self.residuals**2 / np.maximum(self.variances, 1e-100)))


def products(columns: Sequence[Floats], weights: Floats, centre: Floats | None = None) -> Floats:
    """Return the weighted sums of products of these matrices' columns, [n, k] each, less their `centre`."""
    found = np.zeros((sum(one.shape[1] for one in columns),) * 2)
    for rows in _in_parts(len(weights)):
        part = np.concatenate([one[rows].T for one in columns])
        if centre is not None:
            part -= centre[:, None]
        part *= np.sqrt(weights[rows])
        found += part @ part.T
    return found


def _in_parts(rows: int) -> Iterator[slice]:
    return (slice(start, start + _AT_ONCE) for start in range(0, rows, _AT_ONCE))


def mean_and_variance(family: str, predictor: Floats) -> tuple[Floats, Floats]:
    """Return those of the outcome; a linear model has the variance 1."""
    if family == GAUSSIAN:
        return predictor, np.ones_like(predictor)
    if family == BINOMIAL:
        mean = 1 / (1 + np.exp(np.minimum(-predictor, _LARGEST_FINITE)))
        return mean, mean * (1 - mean)
    mean = np.exp(np.minimum(predictor, LARGEST_EXPONENT))
    return mean, mean


def common_intercept(family: str, cases: Cases, theta: Floats, limit: float = np.inf) -> LinearPredictor:
    """Return the derivatives of all terms; they are exact unless a linear predictor is above the `limit`."""
    predictor = cases.design.z @ theta + cases.offset
    mean, variance = mean_and_variance(family, np.minimum(predictor, limit))
    held = int((predictor > limit).sum())
    return LinearPredictor(cases.design.z, cases.weights, cases.design.y - mean, variance, held)


def own_intercept(family: str, cases: Cases, z: Floats, theta: Floats) -> LinearPredictor:
    """Return the derivatives in the slopes `z`, with the site's intercept at its maximum.

    The intercept never leaves the site. If all rows have one outcome it is infinite, and they tell nothing.
    """
    y, weights = cases.design.y, cases.weights
    if is_idle(family, y):
        return LinearPredictor(z * 0, weights, y * 0, y * 0)
    predictor = z @ theta + cases.offset
    mean, variance = mean_and_variance(family, predictor + intercept_of(family, y, weights, predictor))
    working = weights * variance
    centre = working @ z / working.sum() if working.sum() > 1e-200 else z.mean(axis=0)
    return LinearPredictor(z, weights, y - mean, variance, centre=centre)


def is_idle(family: str, y: Floats) -> bool:
    """Return whether rows with an intercept of their own say nothing about slopes."""
    return not len(y) or (family != GAUSSIAN and (not y.any() or (family == BINOMIAL and bool(y.all()))))


def intercept_of(family: str, y: Floats, weights: Floats, predictor: Floats, precision: float = 0.0) -> float:
    """Return the most likely intercept, under a normal prior of this `precision` unless it is linear."""
    from scipy.optimize import brentq

    if family == GAUSSIAN:
        return float(weights @ (y - predictor) / weights.sum())
    top = float(predictor.max())

    def slope(shift: float) -> float:
        return float(weights @ (y - mean_and_variance(family, predictor + shift)[0]) - shift * precision)

    low, high = min(-top, 0) - LARGEST_EXPONENT, max(-float(predictor.min()), 0) + LARGEST_EXPONENT
    if not slope(low) > 0 > slope(high):
        return low if slope(low) <= 0 else high
    return float(brentq(slope, low, high, xtol=1e-13, maxiter=500))
