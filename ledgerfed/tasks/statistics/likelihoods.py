"""A site's gradient and information matrix of the four log-likelihoods, at a point θ.

The design `z` is [n, d], θ is [d], a gradient [d] and a matrix [d, d]. All are finite for every finite θ,
since another member's false totals can move θ far from any fit. They cost O(n·d) and O(n·d²).
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats

_EXPONENTS: Final = 300.0
"""Weights whose logarithms differ by at most this are added at one scale."""


@dataclass(frozen=True, slots=True, eq=False)
class Derivatives:
    """The gradient zᵀ·`residuals`, and the information zᵀ·diag(`weights`)·z − `means`ᵀ·`means`.

    `held` counts the rows whose Poisson mean was held at its limit.
    """

    z: Floats
    residuals: Floats
    weights: Floats
    means: Floats | None = None
    held: int = 0

    def gradient(self) -> Floats:
        """Return the first derivatives."""
        return self.z.T @ self.residuals

    def information(self) -> Floats:
        """Return the negated second derivatives."""
        weighted = (self.z.T * self.weights) @ self.z
        return weighted if self.means is None else weighted - self.means.T @ self.means


def gaussian(z: Floats, y: Floats, theta: Floats) -> Derivatives:
    """Return the derivatives of a linear model with a variance of 1."""
    return Derivatives(z, y - z @ theta, np.ones(len(y)))


def binomial(z: Floats, y: Floats, theta: Floats) -> Derivatives:
    """Return the derivatives of a logistic regression; `y` is 0 or 1."""
    mean = np.exp(-np.logaddexp(0.0, -(z @ theta)))
    return Derivatives(z, y - mean, mean * (1 - mean))


def poisson(z: Floats, y: Floats, theta: Floats, *, largest_mean: float) -> Derivatives:
    """Return the derivatives of a Poisson regression; they are exact unless a mean was `held`."""
    predictor, limit = z @ theta, np.log(largest_mean)
    mean = np.exp(np.minimum(predictor, limit))
    return Derivatives(z, y - mean, mean, held=int((predictor > limit).sum()))


def cox(z: Floats, time: Floats, event: Floats, theta: Floats) -> Derivatives:
    """Return the derivatives of one stratum's partial likelihood, with Efron's handling of ties.

    Who is censored at the time of an event is still at risk. The l-th of m tied events, from 0, has the risk
    set without the share l/m of each of the m. Rows are sorted once, from the latest time on, so that each
    risk set is a running sum.
    """
    if not event.any():
        return Derivatives(z[:0], event[:0], event[:0])
    order = np.argsort(-time, kind="stable")
    z, time, event = z[order] - z.mean(axis=0), time[order], event[order]  # centred, or digits cancel
    is_first = np.append(True, time[1:] != time[:-1])
    starts, time_of = np.flatnonzero(is_first), np.cumsum(is_first) - 1

    # Each time has its own scale, the largest risk in its risk set, so that no sum overflows or vanishes.
    predictor = z @ theta
    scales = np.maximum.accumulate(np.maximum.reduceat(predictor, starts))
    risk = np.exp(predictor - scales[time_of])
    moments = risk[:, None] * np.column_stack([np.ones(len(z)), z])
    at_risk = _running_sums(np.add.reduceat(moments, starts), scales)
    tied = np.add.reduceat(moments * event[:, None], starts)

    when = time_of[event > 0]
    share = (np.arange(len(when)) - np.searchsorted(when, when)) / np.bincount(when)[when]
    risk_sets = at_risk[when] - share[:, None] * tied[when]
    hazard = np.bincount(when, 1 / risk_sets[:, 0], len(starts)).astype(np.float64)
    spared = np.bincount(when, share / risk_sets[:, 0], len(starts))
    cumulative = _running_sums(hazard[::-1, None], -scales[::-1])[::-1, 0]
    expected = risk * (cumulative[time_of] - event * spared[time_of])
    return Derivatives(z, event - expected, expected, risk_sets[:, 1:] / risk_sets[:, :1])


def _running_sums(values: Floats, scales: Floats) -> Floats:
    """Return, for each t, the sum over u ≤ t of values[u]·exp(scales[u] − scales[t]); the scales ascend."""
    sums, start = np.empty_like(values), 0
    while start < len(values):
        end = int(np.searchsorted(scales, scales[start] + _EXPONENTS, side="right"))
        lift = np.exp(scales[start:end] - scales[start])[:, None]
        carried = sums[start - 1] * np.exp(scales[start - 1] - scales[start]) if start else 0.0
        sums[start:end] = (carried + np.cumsum(values[start:end] * lift, axis=0)) / lift
        start = end
    return sums
