"""A site's derivatives of its marginal likelihood, in which its own intercept is normal and integrated out.

θ ends with variances, and derivatives are with respect to each coordinate over its `scale`
(`consensus.totals.statistics.mixed`).
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.statistics.analysis_plan import BINOMIAL, GAUSSIAN
from ledgerfed.tasks.statistics.site_sums.cases import Cases
from ledgerfed.tasks.statistics.site_sums.likelihoods import intercept_of, mean_and_variance

_NODES, _WEIGHTS = np.polynomial.hermite_e.hermegauss(25)
_LEAST: Final = 1e-4
"""A variance is at least this share of that of the site's own intercept: less changes nothing but digits."""


@dataclass(frozen=True, slots=True, eq=False)
class Marginal:
    """The `gradient`, the `observed` information, and the `expected` one of the variances.

    `restriction` is the matrix whose trace with the terms' covariance corrects a linear model's gradient.
    """

    gradient: Floats
    observed: Floats
    expected: Floats
    restriction: Floats | None = None


def marginal(family: str, cases: Cases, theta: Floats, scales: Floats) -> Marginal:
    """Return the derivatives of a site that has cases."""
    found = _linear(cases, theta) if family == GAUSSIAN else _by_quadrature(family, cases, theta)
    last = scales[cases.design.z.shape[1] :]
    restriction = None if found.restriction is None else found.restriction * scales[-1] * scales[-2]
    observed = found.observed * np.outer(scales, scales)
    return Marginal(found.gradient * scales, observed, found.expected * np.outer(last, last), restriction)


def own_mode(family: str, cases: Cases, theta: Floats) -> Floats:
    """Return the linear predictor with the site's most likely intercept; the model is not linear."""
    predictor = cases.design.z @ theta[:-1] + cases.offset
    precision = 1 / max(theta[-1], 1e-12)
    return predictor + intercept_of(family, cases.design.y, cases.weights, predictor, precision)


def _linear(cases: Cases, theta: Floats) -> Marginal:
    """The variances have the average of observed and expected information (Gilmour and others 1995)."""
    z, n, within, between = cases.design.z, len(cases), max(theta[-2], 2.0**-56), max(theta[-1], 0)
    residuals, means, total = cases.design.y - z @ theta[:-2], z.mean(axis=0), within + n * between
    level, centred = residuals.mean(), z - means
    inside, outside = ((residuals - level) ** 2).sum() / within, n * level**2 / total
    of_total, of_within = np.array([1, n]) / total, np.array([1 / within, 0])

    def matrix(inner: float, outer: float) -> Floats:
        return (inner * np.outer(of_within, of_within) + outer * np.outer(of_total, of_total)) / 2

    observed = np.zeros((len(theta),) * 2)
    observed[:-2, :-2] = centred.T @ centred / within + n * np.outer(means, means) / total
    observed[-2:, -2:] = matrix(inside, outside)
    of_terms = centred.T @ residuals / within + n * means * level / total
    of_variances = ((inside - n + 1) * of_within + (outside - 1) * of_total) / 2
    restriction = np.outer(means, means) * of_total[1] ** 2
    return Marginal(np.append(of_terms, of_variances), observed, matrix(n - 1, 1), restriction)


def _by_quadrature(family: str, cases: Cases, theta: Floats) -> Marginal:
    """Adaptive Gauss-Hermite quadrature around the mode, and Louis's formula for the information."""
    z, y = cases.design.z, cases.design.y
    predictor = z @ theta[:-1] + cases.offset
    variance = max(theta[-1], _LEAST / max(1, mean_and_variance(family, predictor)[1].sum()))
    mode = intercept_of(family, y, cases.weights, predictor, 1 / variance)
    precision = mean_and_variance(family, predictor + mode)[1].sum()
    moves = _NODES / np.sqrt(precision + 1 / variance)
    at, intercepts = (predictor + mode)[:, None] + moves, mode + moves
    means, spreads = mean_and_variance(family, at)
    cumulants = np.logaddexp(0, at) if family == BINOMIAL else means
    logs = y.sum() * moves - (cumulants - cumulants[:, [len(moves) // 2]]).sum(axis=0)
    logs += (_NODES**2 - intercepts**2 / variance) / 2
    posterior = _WEIGHTS * np.exp(logs - logs.max())
    posterior /= posterior.sum()
    squares = intercepts**2 / variance
    scores = np.vstack([z.T @ (y[:, None] - means), (squares - 1) / (2 * variance)])
    gradient = scores @ posterior
    observed = np.zeros((len(theta),) * 2)
    observed[:-1, :-1] = (z.T * (spreads @ posterior)) @ z
    observed[-1, -1] = (posterior @ squares - 0.5) / variance**2
    centred = scores - gradient[:, None]
    expected = (precision / (1 + variance * precision)) ** 2 / 2
    return Marginal(gradient, observed - (centred * posterior) @ centred.T, np.array([[expected]]))
