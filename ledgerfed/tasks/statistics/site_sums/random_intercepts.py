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

_QUADRATURE_POINTS: Final = 25
"""An odd number, so that the middle point is the mode."""
_NODES, _WEIGHTS = np.polynomial.hermite_e.hermegauss(_QUADRATURE_POINTS)
_LEAST_SHARE: Final = 1e-4
"""A variance is at least this share of that of the site's own intercept: less changes nothing but digits."""
_LEAST_PRIOR_VARIANCE: Final = 1e-12
"""Keeps the precision finite where the variance between sites is 0."""
_LEAST_RESIDUAL_VARIANCE: Final = 2.0**-56
"""The protocol has the same floor for the scale of that variance."""


@dataclass(frozen=True, slots=True, eq=False)
class Marginal:
    """The derivatives in d terms and k variances.

    Attributes:
        gradient: [d + k].
        observed: the observed information [d + k, d + k].
        expected: the expected information of the variances [k, k].
        restriction: for REML in a linear model, the matrix [d, d] whose trace with the terms' covariance
            corrects the gradient.
    """

    gradient: Floats
    observed: Floats
    expected: Floats
    restriction: Floats | None = None


def marginal(family: str, cases: Cases, theta: Floats, scales: Floats) -> Marginal:
    """Return the derivatives of a site that has cases."""
    if family == GAUSSIAN:
        unscaled = _differentiate_linear_model(cases, theta)
    else:
        unscaled = _differentiate_by_quadrature(family, cases, theta)
    variance_scales = scales[cases.design.z.shape[1] :]
    restriction = None
    if unscaled.restriction is not None:
        restriction = unscaled.restriction * scales[-1] * scales[-2]
    return Marginal(
        gradient=unscaled.gradient * scales,
        observed=unscaled.observed * np.outer(scales, scales),
        expected=unscaled.expected * np.outer(variance_scales, variance_scales),
        restriction=restriction,
    )


def own_mode(family: str, cases: Cases, theta: Floats) -> Floats:
    """Return the linear predictor [n] with the site's most likely intercept; the model is not linear."""
    predictor = cases.design.z @ theta[:-1] + cases.offset
    precision = 1 / max(theta[-1], _LEAST_PRIOR_VARIANCE)
    return np.asarray(predictor + intercept_of(family, cases.design.y, cases.weights, predictor, precision))


def _differentiate_linear_model(cases: Cases, theta: Floats) -> Marginal:
    """Return the derivatives in closed form; θ ends with the variances within and between sites.

    The variances have the average of observed and expected information (Gilmour and others 1995).
    """
    z = cases.design.z
    n = len(cases)
    within = max(theta[-2], _LEAST_RESIDUAL_VARIANCE)
    between = max(theta[-1], 0)

    # The residuals fall into independent parts: n - 1 deviations from their mean, with the variance `within`,
    # and that mean, with the variance `total` / n.
    total = within + n * between
    residuals = cases.design.y - z @ theta[:-2]
    mean_residual = residuals.mean()
    squares_within = ((residuals - mean_residual) ** 2).sum() / within
    square_of_mean = n * mean_residual**2 / total
    # The gradients of log(total) and of log(within) in the two variances.
    of_total = np.array([1, n]) / total
    of_within = np.array([1 / within, 0])

    def information_of_variances(inner: float, outer: float) -> Floats:
        return np.asarray((inner * np.outer(of_within, of_within) + outer * np.outer(of_total, of_total)) / 2)

    means = z.mean(axis=0)
    centred = z - means
    observed = np.zeros((len(theta),) * 2)
    observed[:-2, :-2] = centred.T @ centred / within + n * np.outer(means, means) / total
    observed[-2:, -2:] = information_of_variances(squares_within, square_of_mean)
    gradient_of_terms = centred.T @ residuals / within + n * means * mean_residual / total
    gradient_of_variances = ((squares_within - n + 1) * of_within + (square_of_mean - 1) * of_total) / 2
    return Marginal(
        gradient=np.append(gradient_of_terms, gradient_of_variances),
        observed=observed,
        expected=information_of_variances(n - 1, 1),
        restriction=np.outer(means, means) * of_total[1] ** 2,
    )


def _differentiate_by_quadrature(family: str, cases: Cases, theta: Floats) -> Marginal:
    """Return the derivatives by adaptive Gauss-Hermite quadrature; θ ends with the variance between sites."""
    z, y = cases.design.z, cases.design.y
    predictor = z @ theta[:-1] + cases.offset
    _, variances_at_zero = mean_and_variance(family, predictor)
    variance = max(theta[-1], _LEAST_SHARE / max(1, variances_at_zero.sum()))

    # 1. Place the points around the mode of the site's intercept, as widely as its posterior is spread.
    mode = intercept_of(family, y, cases.weights, predictor, 1 / variance)
    _, variances_at_mode = mean_and_variance(family, predictor + mode)
    precision = variances_at_mode.sum()
    moves = _NODES / np.sqrt(precision + 1 / variance)
    intercepts = mode + moves
    predictors = (predictor + mode)[:, None] + moves  # [n, points]
    means, variances = mean_and_variance(family, predictors)

    # 2. Weigh each point by the posterior. Its likelihood is taken relative to that at the mode.
    cumulants = np.logaddexp(0, predictors) if family == BINOMIAL else means
    cumulants_at_mode = cumulants[:, [_QUADRATURE_POINTS // 2]]
    squares = intercepts**2 / variance
    log_posterior = y.sum() * moves - (cumulants - cumulants_at_mode).sum(axis=0)
    log_posterior += (_NODES**2 - squares) / 2
    posterior = _WEIGHTS * np.exp(log_posterior - log_posterior.max())
    posterior /= posterior.sum()

    # 3. The gradient is the posterior mean of the scores at a known intercept.
    scores = np.vstack([z.T @ (y[:, None] - means), (squares - 1) / (2 * variance)])
    gradient = scores @ posterior

    # 4. Louis's formula: the mean information at a known intercept, less the covariance of those scores.
    complete_information = np.zeros((len(theta),) * 2)
    complete_information[:-1, :-1] = (z.T * (variances @ posterior)) @ z
    complete_information[-1, -1] = (posterior @ squares - 0.5) / variance**2
    centred_scores = scores - gradient[:, None]
    observed = complete_information - (centred_scores * posterior) @ centred_scores.T
    expected = (precision / (1 + variance * precision)) ** 2 / 2
    return Marginal(gradient=gradient, observed=observed, expected=np.array([[expected]]))
