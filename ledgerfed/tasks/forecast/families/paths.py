"""Forecasts of all horizons from any fitted model."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

import numpy as np

from ledgerfed.data.regression.design import Design
from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import FitError, InvalidValueError
from ledgerfed.tasks.forecast.families.family import Fitted, Iterated
from ledgerfed.tasks.forecast.families.feedback import fed_back

_REFUSALS: Final = (ValueError, InvalidValueError, FitError, NotImplementedError)
"""How a plug-in refuses a horizon; a fault of its own may look the same, so the error is passed on."""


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
    """Return `Forecasting.paths` of a fitted model, float64 [steps, T]; `noted_paths` says how."""
    return noted_paths(fitted, design, steps)[0]


def noted_paths(fitted: Fitted, design: Design, steps: int) -> tuple[Floats, str]:
    """Return `paths_of`, and the error with which the model refused a horizon; "" if there was none.

    A model without `paths` is asked for each horizon `ahead`. Where it has no `ahead`, refuses the horizon,
    or leaves the rows after the last value open, its own predictions are fed back (`feedback`).
    """
    if callable(own := getattr(fitted, "paths", None)):
        return np.asarray(own(design, steps), dtype=np.float64), ""
    found, refusal = np.full((steps, len(design.y)), np.nan), ""
    if isinstance(fitted, Iterated):
        for step in range(1, steps + 1):
            try:
                found[step - 1] = fitted.ahead(design, step)
            except _REFUSALS as error:
                refusal = f"at step {step} ({type(error).__name__}: {' '.join(str(error).split())})"
                break
    after = len(design.y) - int(np.argmin(np.isnan(design.y[::-1])))
    if np.isnan(found).all(axis=1).any() or np.isnan(found[:, after:].diagonal()).any():
        return np.where(np.isnan(found), fed_back(fitted, design, steps), found), refusal
    return found, refusal


def described(fitted: Fitted) -> dict[str, float]:
    """Return a fitted model's parameters by name; they are numbered if it does not name them."""
    if callable(own := getattr(fitted, "described", None)):
        return dict(own())
    return {str(place): float(value) for place, value in enumerate(getattr(fitted, "parameters", ()))}
