"""The likelihood of a logistic model given a site's number of events, as in R's `clogit` with exact ties.

The site's intercept cancels in it. Estimating that instead makes the slopes too large where sites are small.

The usual recursion costs rows times events. Here the condition is written as a Fourier sum: with independent
outcomes of the means p, the probability of m events is the mean over the frequencies w of
exp(-iwm) times the product of (1 - p + p exp(iw)). The means of the site's own intercept add up to m, so that
sum is well conditioned, and a few dozen frequencies give all digits of a float, for any number of rows.
"""

from __future__ import annotations

from dataclasses import dataclass
from math import ceil, sqrt
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.statistics.analysis_plan import BINOMIAL
from ledgerfed.tasks.statistics.site_sums.cases import Cases
from ledgerfed.tasks.statistics.site_sums.likelihoods import Derivatives, own_intercept

_NEGLIGIBLE: Final = 45
"""A frequency is left out if its term is below exp(-_NEGLIGIBLE)."""


@dataclass(frozen=True, slots=True, eq=False)
class _Conditional:
    """The derivatives on n rows.

    Attributes:
        z: the centred design [n, d].
        residuals: the outcomes less their means, given the number of events [n].
        covariance: that of the sum of the events' rows of `z`, given their number [d, d].
    """

    z: Floats
    residuals: Floats
    covariance: Floats

    def gradient(self) -> Floats:
        return np.asarray(self.z.T @ self.residuals)

    def information(self) -> Floats:
        return self.covariance

    def scores(self) -> Floats:
        return self.z * self.residuals[:, None]


def given_events(cases: Cases, z: Floats, theta: Floats) -> Derivatives:
    """Return the derivatives in the slopes `z` [n, d] of cases without weights."""
    plain = own_intercept(BINOMIAL, cases, z, theta)
    if plain.centre is None:  # all rows have one outcome, and tell nothing
        return plain
    y = cases.design.y
    means = (y - plain.residuals)[:, None]
    centred = z - plain.centre

    # 1. The frequencies. With M of them, the sum also counts m ± M events, which is impossible or 12 SDs off.
    # M is odd, so that no factor is 0. A negative frequency gives the conjugate of the positive one.
    variance = float(plain.variances.sum())
    half = min(ceil(len(y) / 2), ceil(6 * sqrt(variance)) + 20)
    frequencies = 2 * np.pi * np.arange(half + 1) / (2 * half + 1)
    frequencies = frequencies[variance * (1 - np.cos(frequencies)) <= _NEGLIGIBLE]

    # 2. Each frequency's share of the probability, and the rows' means [n, frequencies] under it.
    turned = means * np.exp(1j * frequencies)
    factors = 1 - means + turned
    shares = factors.prod(axis=0) * np.exp(-1j * frequencies * y.sum())
    shares[1:] *= 2
    shares /= shares.sum().real
    tilted = turned / factors

    # 3. The moments of that mixture. The covariance is the mean of the covariances, and that of the means.
    expected = (tilted @ shares).real
    row_variances = ((tilted * (1 - tilted)) @ shares).real
    offsets = centred.T @ (tilted - expected[:, None])
    covariance = (centred.T * row_variances) @ centred + ((offsets * shares) @ offsets.T).real
    return _Conditional(z=centred, residuals=y - expected, covariance=covariance)
