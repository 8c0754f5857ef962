"""Forecasts several steps ahead from a linear model.

On lags of the target, a model forecasts the next row. For lags that are not known yet it uses its own
forecasts of those rows. On the columns of `exchange.direct`, it forecasts every horizon directly.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.exchange.basis import Basis
from ledgerfed.exchange.design import Design, back
from ledgerfed.exchange.direct import LOOKS_BACK, columns_ahead
from ledgerfed.series.arrays import Booleans, Floats

MOST_ROWS: Final = 2_000
"""The most rows that are forecast directly, the newest; older ones say little about future errors."""


def paths(
    design: Design, theta: Floats, steps: int, closed: Booleans | None = None, expected: Floats | None = None
) -> Floats:
    """Return the forecasts of every row made 1, 2, ... `steps` rows before it, float64 [steps, T].

    In the standardised units of the design; NaN where the past is too short. A channel that is not known
    ahead is taken at its mean, 0, from its first unknown row on. `closed` bool [T] marks rows that never get
    a value; the target's newest lag is their forecast. `expected` float64 [steps, T, k] stands in for the k
    columns of observed covariates (`forecasting.readings`).
    """
    basis, found = design.basis, list[Floats]()
    if basis.ahead:
        return _directly(design, theta, steps, expected)
    lags = [*basis.lags, *(term.lag for term in basis.channels)]
    for ahead in range(1, steps + 1):
        X = design.X.copy()
        for column, lag in enumerate(lags):
            if 0 < lag < ahead:
                forecast = found[ahead - 1 - lag]
                X[:, column] = back(forecast if column < basis.past else 0 * forecast, lag)
        if expected is not None:
            X[:, list(basis.observed)] = expected[ahead - 1]
        found.append(X @ theta)
        if closed is not None:
            found[-1][closed] = X[closed, lags.index(min(basis.lags))]
    return np.array(found)


def _directly(design: Design, theta: Floats, steps: int, expected: Floats | None) -> Floats:
    """Return `paths` for a basis with `ahead`; NaN before the newest `MOST_ROWS`."""
    rows, cycle, past = len(design.y), design.basis.ahead, design.basis.past
    known = design.X[:, past:] @ theta[past:]
    first = max(0, rows - MOST_ROWS)
    start = max(0, first - LOOKS_BACK * cycle - steps)
    found = np.full((steps, rows), np.nan)
    for step in range(1, steps + 1):
        ahead = np.full(rows - start, step)
        columns = columns_ahead(design.y[start:], ahead, cycle)[first - start :]
        found[step - 1, first:] = columns @ theta[:past] + known[first:]
    if expected is not None:
        observed = list(design.basis.observed)
        found += (expected - design.X[:, observed]) @ theta[observed]
    return found


def observed_effect(rows: Design, theta: Floats, expected: Floats) -> tuple[Floats, Floats]:
    """Return what observed covariates add to an autoregression's target, float64 [T], and forecasts of that.

    An effect lasts through the target's lags. The forecasts, float64 [steps, T], are made as in `paths`.
    """
    from scipy.signal import lfilter

    basis = rows.basis
    polynomial = np.zeros(max(basis.lags) + 1)
    polynomial[[0, *basis.lags]] = 1, *-theta[: basis.past]
    effect = lfilter([1.0], polynomial, expected[0] @ theta[list(basis.observed)])
    X = np.zeros_like(rows.X)
    X[:, : basis.past] = np.nan_to_num([back(effect, lag) for lag in basis.lags]).T
    return effect, paths(replace(rows, X=X), theta, len(expected), expected=expected)


def response(basis: Basis, theta: Floats, steps: int) -> Floats:
    """Return what 1 more in the target's equation, on every row, changes 1, 2, ... rows ahead; [steps]."""
    found: list[float] = []
    for ahead in range(1, steps + 1):
        lags = [(column, lag) for column, lag in enumerate(basis.lags) if lag < ahead]
        found.append(1 + sum(float(theta[column]) * found[ahead - 1 - lag] for column, lag in lags))
    return np.array(found)
