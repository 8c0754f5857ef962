"""Forecasts of all horizons from any fitted model."""

from __future__ import annotations

from collections.abc import Iterable

import numpy as np

from ledgerfed.exchange.design import Design
from ledgerfed.models.family import Fitted, Forecasting, Iterated
from ledgerfed.series.arrays import Floats


class FromPaths:
    """Gives a fitted model `one_step` and `ahead` as rows of its `paths`."""

    __slots__ = ()

    def paths(self, design: Design, steps: int) -> Floats:
        """Return `Forecasting.paths`."""
        raise NotImplementedError

    def one_step(self, design: Design) -> Floats:
        """Return predictions made one row before, float64 [T]; NaN before the rows that are filtered."""
        return self.ahead(design, 1)

    def ahead(self, design: Design, steps: int) -> Floats:
        """Return predictions made `steps` rows before, float64 [T]; NaN where the past is too short."""
        return np.asarray(self.paths(design, steps)[-1])


def numbered(name: str, values: Iterable[float]) -> dict[str, float]:
    """Return coefficients under the names `ar1`, `ar2` and so on, for `described`."""
    return {f"{name}{place}": value for place, value in enumerate(values, 1)}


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
