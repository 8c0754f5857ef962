"""The columns of the basis, besides the target's lags, that a local model regresses on.

These are the calendar terms and, if there are rows enough for all of them, the channels: with too few rows
their coefficients would fit noise. The federation finds out which channel matters.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final

import numpy as np
from numpy.typing import ArrayLike

from ledgerfed.data.regression.design import Design
from ledgerfed.data.regression.information import RIDGE
from ledgerfed.data.series.arrays import Floats
from ledgerfed.tasks.forecast.families.iterated import columns_known
from ledgerfed.tasks.forecast.families.orders import ROWS_PER_COEFFICIENT
from ledgerfed.tasks.forecast.families.state_space import Maximum, Stretch, maximise, stretch, whitened

_TURNS: Final = 3
_AWAY: Final = 0.01
"""A turn starts where the last one ended, but this far from 0: no slope leads a deviation away from 0."""


def regressors(design: Design, others: int, intercept: bool = False) -> tuple[int, ...]:
    """Return the columns, in the order of the basis.

    Args:
        others: how many coefficients the model has besides.
        intercept: whether the one of the basis is a regressor.
    """
    basis = design.basis
    first = basis.past + len(basis.channels)
    known = tuple(range(first, first + len(basis.calendar) + (basis.intercept and intercept)))
    channels = tuple(range(basis.past, first))
    needed = ROWS_PER_COEFFICIENT * (len(channels) + len(known) + others)
    return (*channels, *known) if int(design.rows.sum()) + design.later >= needed else known


def explained(
    design: Design, columns: Sequence[int], coefficients: Sequence[float] | Floats
) -> tuple[Stretch, Floats]:
    """Return the rows that a filter runs over, less what the columns explain, and the latter, float64 [T].

    Both are NaN where a column is missing.
    """
    given = stretch(design)
    mean = design.X[given.span, columns] @ np.array(coefficients)
    return replace(given, y=given.y - mean), np.asarray(mean)


def explained_paths(
    design: Design, columns: Sequence[int], coefficients: Sequence[float], steps: int
) -> Floats:
    """Return what the columns are expected to explain 1 to `steps` rows before, float64 [steps, T]."""
    return np.array([X[:, columns] @ np.array(coefficients) for X in columns_known(design, steps)])


@dataclass(frozen=True, slots=True, eq=False)
class Regressed:
    """`coefficients` float64 [c] of the regressors, and the maximum of the model of what they leave."""

    coefficients: Floats
    rest: Maximum


def regress(
    family: str,
    design: Design,
    columns: Sequence[int],
    models: Callable[[Stretch], list[Any]],
    starts: Sequence[ArrayLike],
    prior: Callable[[Floats], float] = lambda _: 0.0,
) -> Regressed:
    """Return the fit of a regression whose errors follow a state space model.

    In turn a search finds the likeliest parameters of the model given the coefficients, and generalised least
    squares the coefficients given the parameters (Cochrane & Orcutt 1949, J. American Statistical Association
    44).

    Args:
        models: returns the model of each episode of a stretch (`state_space`).

    Raises:
        FitError: a search did not converge.
    """
    given = stretch(design)
    x = design.X[given.span, columns]
    known = np.asarray(np.isfinite(np.column_stack([given.y, x])).all(axis=1))
    # where the errors wander, plain least squares would be far off, and the turns slow
    pairs = known[1:] & known[:-1]
    coefficients = _least_squares(np.diff(x, axis=0)[pairs], np.diff(given.y)[pairs])
    for _ in range(_TURNS):
        rest, _ = explained(design, columns, coefficients)
        found = maximise(family, models(rest), starts, prior)
        starts = [np.where(np.abs(found.theta) < _AWAY, _AWAY, found.theta)]
        white = [
            whitened(models(replace(given, y=np.where(known, column, np.nan))), found.parameters)
            for column in (given.y, *x.T)
        ]
        coefficients = _least_squares(np.column_stack(white[1:]), white[0])
    return Regressed(coefficients, found)


def _least_squares(x: Floats, y: Floats) -> Floats:
    """Return the coefficients, float64 [c]; a small ridge holds that of a constant column at 0."""
    return np.asarray(np.linalg.solve(x.T @ x + RIDGE * np.eye(x.shape[1]), x.T @ y))
