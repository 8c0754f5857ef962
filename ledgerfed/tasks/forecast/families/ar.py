"""Autoregressions by least squares on columns of the basis."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass, replace
from typing import ClassVar

import numpy as np

from ledgerfed.data.regression.design import Design
from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import FitError
from ledgerfed.tasks.forecast.families.iterated import columns_known, iterated_paths, system_of
from ledgerfed.tasks.forecast.families.least_squares import Linear, fit_linear, nested_order, sample_of
from ledgerfed.tasks.forecast.families.orders import ROWS_PER_COEFFICIENT
from ledgerfed.tasks.forecast.families.paths import FromPaths, numbered


@dataclass(frozen=True, slots=True)
class ARX:
    """Autoregression with calendar terms and covariates."""

    name: ClassVar[str] = "arx"
    exchange_weight: ClassVar[float] = 1.0

    def fit(self, design: Design) -> Linear:
        """Return the least-squares fit; raises FitError when there are too few rows."""
        return fit_linear(self.name, design, tuple(range(design.basis.width)))


@dataclass(frozen=True, slots=True)
class FittedVARX(FromPaths):
    """One equation for each variable (`iterated.System`), the target's first, by column of the basis."""

    equations: tuple[tuple[float, ...], ...]
    family: ClassVar[str] = "varx"

    @property
    def parameters(self) -> tuple[float, ...]:
        """All coefficients, equation by equation."""
        return tuple(value for equation in self.equations for value in equation)

    def one_step(self, design: Design) -> Floats:
        """Return X θ of the target's equation, float64 [T]; NaN where a column is missing."""
        return Linear(tuple(range(design.basis.width)), self.equations[0]).one_step(design)

    def paths(self, design: Design, steps: int) -> Floats:
        """Return forecasts made 1 to `steps` rows before, float64 [steps, T]; the channels' are fed back."""
        return iterated_paths(design.basis, columns_known(design, steps), self.equations)

    def described(self) -> dict[str, float]:
        """Return the number of variables, and the coefficients of the target's equation by column."""
        return {"variables": len(self.equations)} | numbered("beta", self.equations[0])


@dataclass(frozen=True, slots=True)
class VARX:
    """Vector autoregression of the target and its observed covariates.

    All equations have the same regressors, so least squares of each alone equals generalised least squares of
    the whole system (Zellner 1962, J. American Statistical Association 57, 348-368). One step ahead only the
    target's equation counts, and that is ARX.
    """

    name: ClassVar[str] = "varx"
    exchange_weight: ClassVar[float] = 1.0

    def fit(self, design: Design) -> FittedVARX:
        """Return the least-squares fit of each equation; raises FitError when the target has too few rows."""
        system = system_of(design.basis)
        target = fit_linear(self.name, design, range(design.basis.width)).parameters
        youngest = (system.youngest(variable) for variable in range(1, system.size))
        return FittedVARX((target, *(self._equation(design, c, system.lag[c]) for c in youngest)))

    def _equation(self, design: Design, column: int, lag: int) -> tuple[float, ...]:
        """Return the equation of a column's channel; with too few rows or no noise, it stays as it was."""
        response = np.concatenate([design.X[lag:, column], np.full(min(lag, len(design.y)), np.nan)])
        rows, columns = design.rows & ~np.isnan(response), range(design.basis.width)
        if rows.sum() + design.later >= ROWS_PER_COEFFICIENT * len(columns):
            with suppress(FitError):
                return fit_linear(self.name, replace(design, y=response, rows=rows), columns).parameters
        return tuple(float(other == column) for other in columns)


@dataclass(frozen=True, slots=True)
class AR:
    """Autoregression with calendar terms, without covariates.

    The number of lags, counted from the shortest, is the one with the least AICc on the node's own rows.
    """

    name: ClassVar[str] = "ar"
    exchange_weight: ClassVar[float] = 1.0

    def fit(self, design: Design) -> Linear:
        """Return the least-squares fit; raises FitError when there are too few rows."""
        basis = design.basis
        lags = sorted(range(basis.past), key=lambda column: basis.lags[column] if basis.lags else column)
        known = [*range(basis.past + len(basis.channels), basis.width)]
        used = nested_order(*sample_of(design, known + lags), len(known), design.later)
        return fit_linear(self.name, design, sorted(lags) + known, sorted(lags[:used]) + known)
