"""Forecasts further ahead from a model that predicts only one row, by feeding its predictions back.

Rules:
- from each origin the model sees a design without any later value. Its prediction of the next row becomes
  that row's value and enters the lag columns of later rows, and so on to the horizon;
- observed covariates are as they were expected at the origin (`iterated.columns_known`);
- that takes a call of the model for each origin and step, so only some origins are forecast from: the last
  value, and others spread over the newer half of the values.
"""

from __future__ import annotations

import math
from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.data.regression.design import Design
from ledgerfed.data.series.arrays import Floats, Integers
from ledgerfed.errors import FitError
from ledgerfed.tasks.forecast.families.family import Fitted
from ledgerfed.tasks.forecast.families.iterated import columns_known, require_steps

CALLS: Final = 400
"""About how often the model is called, unless the horizon is so long that FEWEST_ORIGINS need more."""
FEWEST_ORIGINS: Final = 8
MOST_ORIGINS: Final = 60
_SEASONS: Final = 2 * 3 * 5 * 7


def fed_back(fitted: Fitted, design: Design, steps: int) -> Floats:
    """Return `Forecasting.paths`, float64 [steps, T]; beyond one step, NaN from all but some origins.

    Raises:
        FitError: `one_step` does not return one number for each row.
    """
    require_steps(steps)
    rows, starts = len(design.y), origins(design.y, steps)
    found = np.full((steps, rows), np.nan)
    found[0] = _one_step(fitted, design)
    ahead = np.minimum(starts[:, None] + np.arange(1, steps + 1), rows - 1)
    expected = np.stack([X[ahead[:, h]] for h, X in enumerate(columns_known(design, steps))], axis=1)
    for origin, columns in zip(starts.tolist(), expected, strict=True):
        path = _from_origin(fitted, design, origin, columns[: rows - 1 - origin])
        found[np.arange(len(path)), origin + 1 + np.arange(len(path))] = path
    return found


def origins(y: Floats, steps: int) -> Integers:
    """Return the rows to forecast from, in order: the last with a value, and earlier ones.

    Their distance shares no factor with a usual season, so that they fall on all of its phases.
    """
    known = np.flatnonzero(~np.isnan(y))
    count = min(MOST_ORIGINS, max(FEWEST_ORIGINS, CALLS // steps))
    scored = known[len(known) // 2 : max(len(known) // 2 + 1, len(known) - steps)]
    apart = max(1, len(scored) // count)
    while math.gcd(apart, _SEASONS) > 1:
        apart -= 1
    return np.union1d(scored[::-apart][:count], known[-1:])


def _from_origin(fitted: Fitted, design: Design, origin: int, expected: Floats) -> Floats:
    """Return the forecasts of the rows after `origin`, whose columns are `expected` [h, d] there; [h]."""
    first, lags = origin + 1, design.basis.lags
    X, y, rows = design.X.copy(), design.y.copy(), design.rows.copy()
    X[first:], y[first:], rows[first:] = np.nan, np.nan, False
    for row, columns in enumerate(expected, first):
        X[row] = columns
        for column, lag in enumerate(lags):
            if row - lag >= first:
                X[row, column] = y[row - lag]
        y[row] = _one_step(fitted, replace(design, X=X, y=y, rows=rows))[row]
        rows[row] = not np.isnan(y[row])
    return y[first : first + len(expected)]


def _one_step(fitted: Fitted, design: Design) -> Floats:
    found = np.asarray(fitted.one_step(design), dtype=np.float64)
    if found.shape != design.y.shape:
        raise FitError(
            f"{type(fitted).__name__}.one_step returned the shape {found.shape} for {len(design.y)} rows; "
            "return one number for each row, NaN where there is none"
        )
    return found
