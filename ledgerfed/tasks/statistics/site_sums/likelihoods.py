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
"""A linear predictor is limited to this, so that its exponential can still be squared and added up."""
_LARGEST_FINITE: Final = 700.0
"""`exp` overflows a float a little above 709."""
_LEAST_VARIANCE: Final = 1e-100
"""Keeps Pearson's chi-square finite where a mean is at the end of its range."""
_LEAST_TOTAL_WEIGHT: Final = 1e-200
"""Below it the working weights have all but vanished, and their weighted mean could be 0 / 0."""
_INTERCEPT_TOLERANCE: Final = 1e-13
_MOST_ITERATIONS: Final = 500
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
    """The derivatives of a generalised linear model on n rows.

    Attributes:
        z: the design [n, d].
        weights: the rows' weights [n].
        residuals: their outcomes less their means [n].
        variances: the variance of each outcome at its mean [n].
        held: how many of the means were limited.
        centre: what is subtracted from each row of the design [d], if anything.
    """

    z: Floats
    weights: Floats
    residuals: Floats
    variances: Floats
    held: int = 0
    centre: Floats | None = None

    def gradient(self) -> Floats:
        weighted_residuals = self.weights * self.residuals
        if self.centre is None:
            return np.asarray(self.z.T @ weighted_residuals)
        parts = (
            weighted_residuals[rows] @ (self.z[rows] - self.centre) for rows in _slice_rows(len(self.weights))
        )
        return sum(parts, np.zeros(self.z.shape[1]))

    def information(self) -> Floats:
        return products([self.z], self.weights * self.variances, self.centre)

    def scores(self) -> Floats:
        z = self.z if self.centre is None else self.z - self.centre
        return z * (self.weights * self.residuals)[:, None]

    def pearson(self) -> float:
        """Return Pearson's chi-square."""
        return float(self.weights @ (self.residuals**2 / np.maximum(self.variances, _LEAST_VARIANCE)))


def products(columns: Sequence[Floats], weights: Floats, centre: Floats | None = None) -> Floats:
    """Return the weighted sums of products of these matrices' columns, [n, k] each, less their `centre`."""
    width = sum(matrix.shape[1] for matrix in columns)
    totals = np.zeros((width, width))
    for rows in _slice_rows(len(weights)):
        part = np.concatenate([matrix[rows].T for matrix in columns])
        if centre is not None:
            part -= centre[:, None]
        part *= np.sqrt(weights[rows])
        totals += part @ part.T
    return totals


def _slice_rows(rows: int) -> Iterator[slice]:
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
    return LinearPredictor(
        z=cases.design.z,
        weights=cases.weights,
        residuals=cases.design.y - mean,
        variances=variance,
        held=int((predictor > limit).sum()),
    )


def own_intercept(family: str, cases: Cases, z: Floats, theta: Floats) -> LinearPredictor:
    """Return the derivatives in the slopes `z`, with the site's intercept at its maximum.

    The intercept never leaves the site. If all rows have one outcome it is infinite, and they tell nothing.
    """
    y = cases.design.y
    weights = cases.weights
    if is_idle(family, y):
        return LinearPredictor(z=z * 0, weights=weights, residuals=y * 0, variances=y * 0)
    predictor = z @ theta + cases.offset
    intercept = intercept_of(family, y, weights, predictor)
    mean, variance = mean_and_variance(family, predictor + intercept)
    # Centring by the working weights gives the information that is left once the intercept is estimated.
    working_weights = weights * variance
    total_weight = working_weights.sum()
    centre = working_weights @ z / total_weight if total_weight > _LEAST_TOTAL_WEIGHT else z.mean(axis=0)
    return LinearPredictor(z=z, weights=weights, residuals=y - mean, variances=variance, centre=centre)


def is_idle(family: str, y: Floats) -> bool:
    """Return whether rows with an intercept of their own say nothing about slopes."""
    if not len(y):
        return True
    if family == GAUSSIAN:  # its intercept is always finite
        return False
    if not y.any():  # the intercept is minus infinity
        return True
    return family == BINOMIAL and bool(y.all())


def intercept_of(family: str, y: Floats, weights: Floats, predictor: Floats, precision: float = 0.0) -> float:
    """Return the most likely intercept, under a normal prior of this `precision` unless it is linear."""
    from scipy.optimize import brentq

    if family == GAUSSIAN:
        return float(weights @ (y - predictor) / weights.sum())

    def score(intercept: float) -> float:
        mean, _ = mean_and_variance(family, predictor + intercept)
        return float(weights @ (y - mean) - intercept * precision)

    # At `low` every mean is all but 0, and at `high` as large as it gets. The score falls in between.
    low = min(-float(predictor.max()), 0) - LARGEST_EXPONENT
    high = max(-float(predictor.min()), 0) + LARGEST_EXPONENT
    if score(low) > 0 > score(high):
        return float(brentq(score, low, high, xtol=_INTERCEPT_TOLERANCE, maxiter=_MOST_ITERATIONS))
    return low if score(low) <= 0 else high
