"""Dynamic linear regression: a drifting level, and the modalities with coefficients that stay or drift.

The regressors are the calendar terms and, if there are rows enough, the channels of the basis. At the start
of every episode their coefficients are the same; whether they drift from there is chosen by AICc. West &
Harrison, Bayesian Forecasting and Dynamic Models, 1997, chapter 9.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, ClassVar, Final

import numpy as np
from statsmodels.tsa.statespace.initialization import Initialization
from statsmodels.tsa.statespace.mlemodel import MLEModel

from ledgerfed.data.regression.design import Design, back
from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import FitError
from ledgerfed.tasks.forecast.families.iterated import columns_known
from ledgerfed.tasks.forecast.families.orders import aicc
from ledgerfed.tasks.forecast.families.regressors import explained, regress, regressors
from ledgerfed.tasks.forecast.families.state_space import (
    Stretch,
    newest,
    noisy,
    on_grid,
    predicted_states,
    stretch,
)
from ledgerfed.tasks.forecast.families.structural import Components

MOST_ROWS: Final = 400
"""How many of the newest rows are fitted to."""
_LEAST: Final = 8
_LEVEL: Final = Components(False, 0)
_DRIFT: Final = 0.03
"""The standard deviation of the drift from which the search starts."""


@dataclass(frozen=True, slots=True)
class FittedDynamicRegression:
    """Variances of noise, level and, if they drift, of the coefficients; the latter on `columns`."""

    columns: tuple[int, ...]
    variances: tuple[float, ...]
    coefficients: tuple[float, ...]
    family: ClassVar[str] = "dynamic_regression"

    @property
    def parameters(self) -> tuple[float, ...]:
        """1 if the coefficients drift and else 0, then the variances and the coefficients."""
        return (float(len(self.variances) == 3), *self.variances, *self.coefficients)

    def one_step(self, design: Design) -> Floats:
        """Return the filtered predictions, float64 [T].

        NaN stands before the history and where a regressor is missing; at the start of an episode the level
        is 0, the mean.
        """
        return self._forecast(self._states(design), design.X)

    def paths(self, design: Design, steps: int) -> Floats:
        """Return forecasts made 1 to `steps` rows before each row, float64 [steps, T]."""
        states = self._states(design)
        known = enumerate(columns_known(design, steps))
        return np.array([self._forecast([back(state, h) for state in states], X) for h, X in known])

    def described(self) -> dict[str, float]:
        """Return the variances, and the coefficients by column of the basis."""
        names = ("noise_variance", "level_variance", "drift_variance")[: len(self.variances)]
        names += tuple(f"beta{column + 1}" for column in self.columns)
        return dict(zip(names, (*self.variances, *self.coefficients), strict=True))

    def _states(self, design: Design) -> list[Floats]:
        """Return the level and, if they drift, how far each coefficient has, before each row; each [T]."""
        rest, _ = explained(design, self.columns, self.coefficients)
        if len(self.variances) == 2:
            states = _LEVEL.system(self.variances).states(rest)
        else:
            states = predicted_states(_drifting(rest, design, self.columns), self.variances)
        return [rest.placed(state) for state in states.T]

    def _forecast(self, states: list[Floats], X: Floats) -> Floats:
        level, *drifts = states
        coefficients = np.array(self.coefficients) + (np.column_stack(drifts) if drifts else 0.0)
        return np.asarray(level + (X[:, self.columns] * coefficients).sum(axis=1))


@dataclass(frozen=True, slots=True)
class DynamicRegression:
    """Random-walk level plus a regression on calendar and covariates."""

    name: ClassVar[str] = "dynamic_regression"
    exchange_weight: ClassVar[float] = 0.0

    def fit(self, design: Design) -> FittedDynamicRegression:
        """Return the maximum-likelihood fit; raises FitError when none converges or nothing explains y."""
        design = newest(design, MOST_ROWS)
        given = stretch(design)
        columns = regressors(design, 2)
        if not columns:
            rows = int(design.rows.sum())
            raise FitError(
                f"{self.name!r} finds no calendar term, nor channels that {rows} rows suffice for;"
                " take another family"
            )
        needed = _LEAST + len(columns) + 1
        if given.values < needed:
            raise FitError(f"{self.name!r} needs {needed} values, got {given.values}; train on more")
        starts = _LEVEL.starts(given.scale(self.name))
        fixed = regress(self.name, design, columns, _LEVEL.models, starts)
        start = (*np.sqrt(fixed.rest.parameters), _DRIFT)
        drifting = regress(self.name, design, columns, lambda rest: _drifting(rest, design, columns), [start])
        best = min(
            (fixed, drifting),
            key=lambda one: aicc(-2 * one.rest.loglike, given.values, len(columns) + len(one.rest.theta)),
        )
        variances = noisy(self.name, on_grid(best.rest.parameters))
        return FittedDynamicRegression(columns, variances, on_grid(best.coefficients))


class _Drifting(MLEModel):  # type: ignore[misc] # statsmodels has no types
    """y_t = μ_t + x_t'd_t + ε_t for y float64 [T] and x [T, c].

    μ is a random walk with a diffuse start, d a random walk from 0 with the same variance for each column.
    The parameters are the variances of ε, μ and d.
    """

    def __init__(self, y: Floats, x: Floats) -> None:
        states = 1 + x.shape[1]
        super().__init__(y, k_states=states)
        self["design"] = np.column_stack([np.ones(len(y)), x]).T[None]
        self["transition"] = self["selection"] = np.eye(states)
        start = Initialization(states)
        start.set(0, "diffuse")
        start.set((1, states), "known", constant=np.zeros(states - 1))
        self.ssm.initialize(start)

    def transform_params(self, unconstrained: Any) -> Any:
        """Return the variances of these standard deviations."""
        return unconstrained**2

    def update(self, params: Any, **options: Any) -> None:
        """Put the variances into the model's matrices."""
        noise, level, drift = super().update(params, **options)
        self["obs_cov", 0, 0] = noise
        self["state_cov"] = np.diag([level] + [drift] * (self.k_states - 1))


def _drifting(rest: Stretch, design: Design, columns: tuple[int, ...]) -> list[Any]:
    x = np.nan_to_num(design.X[rest.span, columns])
    return [_Drifting(*both) for both in zip(rest.episodes(rest.y), rest.episodes(x), strict=True)]
