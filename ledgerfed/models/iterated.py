"""Iterates linear one-step equations on a basis to predictions further ahead.

A column that is younger than the horizon is not known yet: the prediction of its variable replaces it.
Lütkepohl, New Introduction to Multiple Time Series Analysis, 2005, 2.2.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import ArrayLike

from ledgerfed.errors import InvalidValueError
from ledgerfed.exchange.basis import MAX_LAG, Basis, ChannelTerm
from ledgerfed.exchange.design import Design, back
from ledgerfed.protocol.hashing import require_range
from ledgerfed.series.arrays import Floats


@dataclass(frozen=True, slots=True)
class System:
    """The variables of a basis: `variable[c]` and `lag[c]` say which one column c holds, and how old it is.

    Variable 0 is the target, the others are the lagged channel terms in the order of their first columns. A
    column that is known ahead, or is no plain lag (`exchange.direct`), has the variable -1.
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
    system, weights = system_of(design.basis), np.array(equations, dtype=np.float64).T
    found: list[Floats] = []
    for h in range(1, steps + 1):
        X = design.X.copy()
        for column, (variable, lag) in enumerate(zip(system.variable, system.lag, strict=True)):
            if variable >= 0 and lag < h:
                X[:, column] = back(found[h - 1 - lag][:, variable], lag)
        found.append(X @ weights)
    return found[-1][:, 0]
