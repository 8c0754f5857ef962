"""Forecasts of all horizons from any fitted model."""

from __future__ import annotations

import numpy as np

from ledgerfed.exchange.design import Design
from ledgerfed.models.family import Fitted, Forecasting, Iterated
from ledgerfed.series.arrays import Floats


def paths_of(fitted: Fitted, design: Design, steps: int) -> Floats:
    """Return `Forecasting.paths` of a fitted model, float64 [steps, T]."""
    if isinstance(fitted, Forecasting):
        return fitted.paths(design, steps)
    if isinstance(fitted, Iterated):
        return np.array([fitted.ahead(design, step) for step in range(1, steps + 1)])
    return np.array([fitted.one_step(design), *[np.full(len(design.y), np.nan)] * (steps - 1)])


def described(fitted: Fitted) -> dict[str, float]:
    """Return a fitted model's parameters by name; they are numbered if it does not name them."""
    if isinstance(fitted, Forecasting):
        return fitted.described()
    return {str(place): float(value) for place, value in enumerate(getattr(fitted, "parameters", ()))}
