"""Iterates linear one-step equations on a basis to predictions further ahead.

A column that is younger than the horizon is not known yet: the prediction of its variable replaces it.
A channel that
no equation predicts is expected to return from its newest value to its mean (`columns_known`).
Lütkepohl, New Introduction to Multiple Time Series Analysis, 2005, 2.2.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import ArrayLike

from ledgerfed.data.regression.basis import MAX_LAG, Basis, ChannelTerm
from ledgerfed.data.regression.design import Design, back
from ledgerfed.data.regression.direct import columns_ahead
from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.hashing import require_range


@dataclass(frozen=True, slots=True)
class System:
    """The variables of a basis: `variable[c]` and `lag[c]` say which one column c holds, and how old it is.

    Variable 0 is the target, the others are the lagged channel terms in the order of their first columns. A
    column that is known ahead, or is no plain lag (`data.regression.direct`), has the variable -1.
    """

    variable: tuple[int, ...]
    lag: tuple[int, ...]

    @property
    def size(self) -> int:
        """The number of variables, the target included."""
        return 1 + max(0, *self.variable)

    def youngest(self, variable: int) -> int:
        """Return the column with the smallest lag of a variable."""
        own = [column for column, held in enumerate(self.variable) if held == variable]
        return min(own, key=lambda column: self.lag[column])


def system_of(basis: Basis) -> System:
    """Return the variables of a basis."""
    terms: list[ChannelTerm] = []
    variable, lag = [0] * len(basis.lags), [*basis.lags]
    for term in basis.channels:
        unlagged = replace(term, lag=0)
        if term.lag and unlagged not in terms:
            terms.append(unlagged)
        variable.append(1 + terms.index(unlagged) if term.lag else -1)
        lag.append(term.lag)
    known = basis.width - len(variable)
    return System((*variable, *[-1] * known), (*lag, *[0] * known))


def require_steps(steps: int) -> None:
    """Raise InvalidValueError unless `steps` is a horizon."""
    require_range("the steps of a horizon", steps, 1, MAX_LAG)


def iterate(design: Design, equations: ArrayLike, steps: int) -> Floats:
    """Return the target's predictions made `steps` rows before, float64 [T]; NaN where a column is missing.

    `equations` [variables, columns] are the coefficients of every variable of the basis' system.
    Raises:
        InvalidValueError: less than 1 step, or more on a basis without lags to iterate.
    """
    require_steps(steps)
    if design.basis.ahead and steps > 1:
        raise InvalidValueError(
            f"a basis for every horizon has no lags to iterate {steps} steps; use a basis with lags"
        )
    return np.asarray(iterated_paths(design.basis, [design.X] * steps, equations)[-1])


def iterated_paths(
    basis: Basis, columns: Iterable[Floats], equations: ArrayLike, added: Floats | None = None
) -> Floats:
    """Return the target's forecasts made 1, 2, … rows before each row, float64 [steps, T].

    Args:
        columns: for each horizon the columns of the basis, float64 [T, d].
        equations: the coefficients of the first variables of the system, [variables, d].
        added: what is added to the target's equation at each horizon, float64 [steps, T].
    """
    system, weights = system_of(basis), np.array(equations, dtype=np.float64).T
    found: list[Floats] = []
    for h, known in enumerate(columns, 1):
        X = known.copy()
        for column, (variable, lag) in enumerate(zip(system.variable, system.lag, strict=True)):
            if 0 <= variable < weights.shape[1] and lag < h:
                X[:, column] = back(found[h - 1 - lag][:, variable], lag)
        found.append(X @ weights)
        if added is not None:
            found[-1][:, 0] += added[h - 1]
    return np.array([variables[:, 0] for variables in found])


def columns_known(design: Design, steps: int) -> Iterator[Floats]:
    """Yield the columns of each row as they are expected 1 to `steps` rows before it, each float64 [T, d].

    A value that is missing or not known so early is forecast from the column's older values. Lags of the
    target that are younger than the horizon are left for the caller to replace.
    """
    require_steps(steps)
    system, basis = system_of(design.basis), design.basis
    lagged = {column: system.lag[column] for column, variable in enumerate(system.variable) if variable > 0}
    lacking = np.flatnonzero(np.isnan(design.X).any(axis=0)).tolist()
    courses = {column: _reversion(design.X[:, column]) for column in {*lagged, *lacking}}
    filled = design.X.copy()
    for column in lacking:
        mean, away, _ = courses[column]
        filled[:, column] = np.where(np.isnan(filled[:, column]), mean + away, filled[:, column])
    for h in range(1, steps + 1):
        X = filled.copy()
        if basis.ahead:
            X[:, : basis.past] = columns_ahead(design.y, np.full(len(X), h), basis.ahead)
        for column, lag in lagged.items():
            if lag < h:
                mean, away, stays = courses[column]
                X[:, column] = back(mean + away * stays ** (h - lag), h - lag)
        yield X


def _reversion(values: Floats) -> tuple[Floats, Floats, Floats]:
    """Return an AR(1) of the values up to each row: mean, distance from it, and coefficient; each [T].

    They are NaN before the first value. The distance at a missing value is the expected one.
    """
    seen, rows = ~np.isnan(values), np.arange(len(values))
    mean = np.nancumsum(values) / np.where(seen.cumsum() > 0, seen.cumsum(), np.nan)
    away = values - mean
    stays = np.clip(np.nancumsum(away * back(away, 1)) / np.maximum(np.nancumsum(away**2), 1e-12), 0.0, 1.0)
    last = np.maximum.accumulate(np.where(seen, rows, 0))
    return mean, away[last] * stays ** (rows - last), stays
