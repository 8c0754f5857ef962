"""Linear Gaussian state space of order k about the mean that its inputs give, by maximum likelihood.

    y_t = d'u_t + H x_t + e_t,  x_{t+1} = F x_t + K e_t

Every minimal model of k states is an ARMA(k, k) about d'u_t, so statsmodels' `SARIMAX` fits it. u_t are the
calendar terms, the intercept and, if there are rows enough, the channels of the basis.

Two weak priors keep it usable. One keeps partial autocorrelations away from ±1, where the likelihood no
longer moves. The other keeps the error φ(1) / θ(1) small that a lasting shift of y by 1 leaves: few values do
not show it, but the next shift would. The order is chosen by BIC: one state too many is a pole anywhere that
nearly cancels a zero, and AIC takes it too often. The coefficients of the inputs are those found with one
state. Hannan & Deistler, The Statistical Theory of Linear Systems, 1988, chapters 1 and 2.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, ClassVar, Final

import numpy as np

from ledgerfed.data.regression.design import Design
from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import FitError
from ledgerfed.tasks.forecast.families.arima import FittedARIMA
from ledgerfed.tasks.forecast.families.orders import Order
from ledgerfed.tasks.forecast.families.paths import numbered
from ledgerfed.tasks.forecast.families.regressors import explained, explained_paths, regress, regressors
from ledgerfed.tasks.forecast.families.state_space import (
    Maximum,
    Stretch,
    maximise,
    newest,
    noisy,
    on_grid,
    stretch,
)

LARGEST: Final = 3
MOST_ROWS: Final = 400
"""How many of the newest rows are fitted to."""
_LEAST: Final = 10
_PRIOR: Final = 2.0
"""Standard deviation of atanh of a partial autocorrelation: 19 of 20 lie within ±0.9993."""
_AMPLIFIED: Final = math.log(2.0)
"""Standard deviation of the logarithm of what a shift leaves, above 0: amplifying it twofold is unusual."""
_SHARPNESS: Final = 4.0


@dataclass(frozen=True, slots=True)
class FittedLinearStateSpace:
    """φ, θ and σ² of the ARMA, and d on `columns` of the basis."""

    columns: tuple[int, ...]
    phi: tuple[float, ...]
    theta: tuple[float, ...]
    sigma2: float
    inputs: tuple[float, ...]
    family: ClassVar[str] = "linear_state_space"

    @property
    def parameters(self) -> tuple[float, ...]:
        """The order, φ, the gain K = φ + θ, σ² and d."""
        gain = (phi + theta for phi, theta in zip(self.phi, self.theta, strict=True))
        return (float(len(self.phi)), *self.phi, *gain, self.sigma2, *self.inputs)

    def one_step(self, design: Design) -> Floats:
        """Return the filtered predictions, float64 [T].

        NaN stands before the history and where an input is missing; an episode starts at the mean.
        """
        rest, mean = explained(design, self.columns, self.inputs)
        return np.asarray(rest.placed(mean) + self._deviations(rest, 1)[0])

    def paths(self, design: Design, steps: int) -> Floats:
        """Return forecasts made 1 to `steps` rows before each row, float64 [steps, T]."""
        rest, _ = explained(design, self.columns, self.inputs)
        return self._deviations(rest, steps) + explained_paths(design, self.columns, self.inputs, steps)

    def described(self) -> dict[str, float]:
        """Return the number of states, φ, θ, the noise variance, and d by column of the basis."""
        inputs = {f"beta{column + 1}": d for column, d in zip(self.columns, self.inputs, strict=True)}
        arma = numbered("ar", self.phi) | numbered("ma", self.theta)
        return {"states": len(self.phi), **arma, "variance": self.sigma2, **inputs}

    def _deviations(self, rest: Stretch, steps: int) -> Floats:
        arma = FittedARIMA(Order(len(self.phi), 0, len(self.theta)), 0.0, self.phi, self.theta, ())
        return arma.system().paths(rest, steps)


@dataclass(frozen=True, slots=True)
class LinearStateSpace:
    """One to three hidden states, with calendar and covariates as inputs."""

    name: ClassVar[str] = "linear_state_space"
    exchange_weight: ClassVar[float] = 0.0

    def fit(self, design: Design) -> FittedLinearStateSpace:
        """Return the maximum-likelihood fit of the best order; raises FitError when none converges."""
        design = newest(design, MOST_ROWS)
        columns = regressors(design, 2, intercept=True)
        given = stretch(design)
        needed = _LEAST + 1 + len(columns)
        if given.values < needed:
            raise FitError(f"{self.name!r} needs {needed} values, got {given.values}; train on more")
        starts = [(sign, 0.1, given.scale(self.name)) for sign in (-0.5, 0.5)]
        one = regress(self.name, design, columns, _models(1), starts, _prior(1))
        rest, _ = explained(design, columns, one.coefficients)
        best = _best_order(self.name, one.rest, rest)
        *arma, sigma2 = on_grid(best.parameters)
        noisy(self.name, (sigma2,))
        phi, theta = arma[: len(arma) // 2], arma[len(arma) // 2 :]
        radius = float(np.abs(np.roots([1.0, *np.negative(phi)])).max(initial=0.0))
        if radius >= 1:
            raise FitError(
                f"{self.name!r} found a system of radius {radius}, not a stable one; difference the series"
            )
        return FittedLinearStateSpace(columns, tuple(phi), tuple(theta), sigma2, on_grid(one.coefficients))


def _best_order(family: str, first: Maximum, rest: Stretch) -> Maximum:
    """Return the fit of the order with the least BIC, given that of order 1."""
    found = [first]
    for k in range(2, LARGEST + 1):
        start = np.insert(found[-1].theta, (k - 1, 2 * k - 2), (0.3, 0.0))
        try:
            found.append(maximise(family, _models(k)(rest), [start], _prior(k)))
        except FitError:
            break  # a larger order would start where this one ended
    return min(found, key=lambda one: len(one.theta) * math.log(rest.values) - 2 * one.loglike)


def _models(k: int) -> Callable[[Stretch], list[Any]]:
    from statsmodels.tsa.statespace.sarimax import SARIMAX

    return lambda given: [SARIMAX(y, order=(k, 0, k)) for y in given.episodes(given.y)]


def _prior(k: int) -> Callable[[Floats], float]:
    from statsmodels.tsa.statespace.tools import constrain_stationary_univariate

    def density(theta: Floats) -> float:
        partial = np.arcsinh(theta[: 2 * k])
        phi, minus_theta = (constrain_stationary_univariate(part) for part in (theta[:k], theta[k : 2 * k]))
        left = np.log((1 - phi.sum()) / (1 - minus_theta.sum()))
        above = np.logaddexp(0.0, _SHARPNESS * left) / _SHARPNESS
        return float(-0.5 * (((partial / _PRIOR) ** 2).sum() + (above / _AMPLIFIED) ** 2))

    return density
