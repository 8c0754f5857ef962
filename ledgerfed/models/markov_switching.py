"""Markov switching regression: two regimes with an intercept and a variance of their own.

    y_t = μ_s + x_t'β + σ_s ε_t,  s a Markov chain of two states

x_t holds the shortest lag and the one of a season, the calendar and, if there are rows enough, the channels
of the basis. statsmodels computes the likelihood. Without the weak priors it would be unbounded, where a
regime shrinks onto one value. The calmer regime comes first. Hamilton, Econometrica 57, 1989.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, ClassVar, Final

import numpy as np
from statsmodels.tsa.regime_switching.markov_regression import MarkovRegression

from ledgerfed.errors import FitError
from ledgerfed.exchange.design import Design
from ledgerfed.exchange.information import RIDGE
from ledgerfed.models.orders import ROWS_PER_COEFFICIENT, season_of
from ledgerfed.models.regressors import regressors
from ledgerfed.models.state_space import Stretch, maximise, noisy, on_grid, stretch
from ledgerfed.series.arrays import Booleans, Floats

_LEAST: Final = 24
_INTERCEPTS: Final = 2


@dataclass(frozen=True, slots=True)
class FittedMarkovSwitching:
    """Intercepts, variances and probabilities of staying by regime, and β on `columns` of the basis."""

    columns: tuple[int, ...]
    intercepts: tuple[float, float]
    variances: tuple[float, float]
    stay: tuple[float, float]
    beta: tuple[float, ...]
    family: ClassVar[str] = "markov_switching"

    @property
    def parameters(self) -> tuple[float, ...]:
        """The intercepts, variances and probabilities of staying, then β."""
        return (*self.intercepts, *self.variances, *self.stay, *self.beta)

    def one_step(self, design: Design) -> Floats:
        """Return the mean of both regimes, weighted by their probability given the past, float64 [T].

        NaN stands before the history and where a column is missing.
        """
        given = stretch(design)
        x = design.X[given.span, self.columns]
        to_first = (self.stay[0], 1 - self.stay[1])
        parameters = np.array([*to_first, *self.intercepts, *self.beta, *self.variances])
        found = _model(given, given.y, x).predictions(parameters)
        return given.placed(np.where(np.isnan(x).any(axis=1), np.nan, found))


@dataclass(frozen=True, slots=True)
class MarkovSwitching:
    """Two regimes; short and seasonal lag, calendar and channels with coefficients in common."""

    name: ClassVar[str] = "markov_switching"
    exchange_weight: ClassVar[float] = 0.0

    def fit(self, design: Design) -> FittedMarkovSwitching:
        """Return the fit to the rows that count; raises FitError when it does not converge."""
        given = stretch(design)
        columns = chosen_columns(design)
        x = design.X[given.span, columns]
        y = np.where(design.rows[given.span], given.y, np.nan)
        seen = ~np.isnan(np.column_stack([y, x])).any(axis=1)
        plain = np.column_stack([np.ones(int(seen.sum())), x[seen]])
        mean, *beta = np.linalg.solve(plain.T @ plain + RIDGE * np.eye(plain.shape[1]), plain.T @ y[seen])
        noise = float(np.mean((y[seen] - plain @ [mean, *beta]) ** 2))
        noisy(self.name, on_grid([noise]))
        sd = np.sqrt(noise)
        starts = [
            np.array([2.0, -2.0, mean - apart * sd, mean + apart * sd, *beta, 0.7 * sd, other * sd])
            for apart, other in ((1.0, 0.7), (-1.0, 0.7), (0.1, 1.5))
        ]
        model = _model(given, y, x)
        best = max(starts, key=lambda start: model.loglike(start, transformed=False))
        return _ordered(columns, maximise(self.name, [model], [best], _prior(noise)).parameters)


class _Regression(MarkovRegression):  # type: ignore[misc] # statsmodels has no types
    """Two regimes with an intercept and a variance each, and the same coefficients on x float64 [T, c].

    Where y float64 [T] is NaN, it says nothing about the regime; at `restarts`, bool [T], both regimes are
    equally likely. The parameters are the probabilities of going from either regime to the first, the
    intercepts, the coefficients, and the variances.
    """

    def __init__(self, y: Floats, x: Floats, restarts: Booleans) -> None:
        self.missing, self.restarts = np.isnan(y), restarts
        super().__init__(
            np.nan_to_num(y),
            k_regimes=2,
            exog=x if x.shape[1] else None,
            switching_exog=False,
            switching_variance=True,
        )

    def predictions(self, params: Floats) -> Floats:
        """Return the mean of both regimes, weighted by their probability given the past, float64 [T]."""
        joint = self.filter(params, return_raw=True).predicted_joint_probabilities  # [now, before, T]
        return np.asarray((joint * self.predict_conditional(params)).sum(axis=(0, 1)))

    def regime_transition_matrix(self, params: Any, exog_tvtp: Any = None) -> Any:  # noqa: ARG002
        """Return the probability of going from one regime (second axis) to another, at each row (third)."""
        return np.where(self.restarts, 0.5, super().regime_transition_matrix(params))

    def _conditional_loglikelihoods(self, params: Any) -> Any:
        return np.where(self.missing, 0.0, super()._conditional_loglikelihoods(params))


def chosen_columns(design: Design) -> tuple[int, ...]:
    """Return the columns of the basis that the regression uses.

    Raises:
        FitError: too few rows even without the channels.
    """
    basis, n = design.basis, int(design.rows.sum())
    lags = {min(basis.lags), season_of(basis)} if basis.lags else set()
    own = [i for i, lag in enumerate(basis.lags) if lag in lags]
    needed = max(_LEAST, ROWS_PER_COEFFICIENT * (len(own) + len(basis.calendar) + _INTERCEPTS))
    if n < needed:
        raise FitError(f"'markov_switching' needs {needed} rows, got {n}; train on more")
    return (*own, *regressors(design, len(own) + _INTERCEPTS))


def _model(given: Stretch, y: Floats, x: Floats) -> Any:
    y = np.where(np.isnan(x).any(axis=1), np.nan, y)
    return _Regression(y, np.nan_to_num(x), given.restarts)


def _prior(noise: float) -> Callable[[Floats], float]:
    """Return the prior: a transition of each kind, and for each regime two values of the variance `noise`."""

    def density(theta: Floats) -> float:
        odds, variances = theta[:2], theta[-2:] ** 2
        transitions = odds - 2 * np.logaddexp(0.0, odds)
        return float((transitions - np.log(variances) - noise / variances).sum())

    return density


def _ordered(columns: tuple[int, ...], found: Floats) -> FittedMarkovSwitching:
    order = [0, 1] if found[-2] <= found[-1] else [1, 0]
    stays = np.array([found[0], 1 - found[1]])
    (m0, m1), (v0, v1), (s0, s1) = (on_grid(pair[order]) for pair in (found[2:4], found[-2:], stays))
    return FittedMarkovSwitching(columns, (m0, m1), (v0, v1), (s0, s1), on_grid(found[4:-2]))
