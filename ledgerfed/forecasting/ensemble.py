"""Combines the models' forecasts into one: the weight of each model, and all arithmetic on the weights.

Rules:
1. the built-in models (`forecasting.forecaster`) are averaged row by row, and one that has just failed counts
   less (`forecasting.residuals`). The prediction intervals are measured on that average;
2. Chronos-2 is added where it is installed (`forecasting.zero_shot`), in standardised units;
3. the member's own model is added where there is one (`forecasting.plugins`), in the target's unit.

An added model gives a `ModelForecast`, has a line in `ADDED_WEIGHTS`, and joins through `add`.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from enum import Enum, auto
from typing import Final

import numpy as np

from ledgerfed.exchange.design import Design
from ledgerfed.forecasting.plugins import AddedModels, own_forecast
from ledgerfed.forecasting.residuals import reliability
from ledgerfed.forecasting.result import Bands, Forecast, ModelForecast
from ledgerfed.series import Panel
from ledgerfed.series.arrays import Floats, Integers


class Model(Enum):
    """The models that can take part in a forecast."""

    GLOBAL = auto()
    AUTOREGRESSION = auto()
    SMOOTHING = auto()
    PRETRAINED = auto()
    OWN = auto()


RECURSIVE_WEIGHTS: Final = {Model.GLOBAL: 1.0, Model.AUTOREGRESSION: 1.0, Model.SMOOTHING: 1.0}
"""The weights of the built-in models where the global model forecasts step by step."""
DIRECT_WEIGHTS: Final = {Model.GLOBAL: 2.0, Model.AUTOREGRESSION: 2.0, Model.SMOOTHING: 1.0}
"""Their weights where it forecasts all horizons directly, as it does hours. The autoregression's is then
divided by the horizon, since its errors add up."""
BUILT_IN_WEIGHT: Final = 1.0
"""The weight of the built-in models' average beside the added models."""
ADDED_WEIGHTS: Final = {Model.PRETRAINED: 1.0, Model.OWN: 1.0}
"""One added model makes half of a forecast; two make a third each."""


@dataclass(frozen=True, slots=True, eq=False)
class Ensemble:
    """The combined forecast of the models so far, whose weights add up to `weight`.

    `mean` is made with the global model and `alone` without it, float64 [h] each; `bands` are around `mean`.
    """

    mean: Floats
    alone: Floats
    bands: Bands
    weight: float = BUILT_IN_WEIGHT


def average_built_in(paths: Mapping[Model, Floats], rows: Design) -> Floats:
    """Return the weighted average of built-in models' forecasts of `rows`, float64 [steps, T] like each."""
    forecasts = list(paths.values())
    horizons = np.arange(1, len(forecasts[0]) + 1)
    weights = np.array([_by_horizon(model, horizons, direct=bool(rows.basis.ahead)) for model in paths])
    counts = weights[:, :, None] * reliability(forecasts, rows.y)
    return np.asarray((counts * np.array(forecasts)).sum(axis=0) / counts.sum(axis=0))


def _by_horizon(model: Model, horizons: Integers, *, direct: bool) -> Floats:
    weights = np.full(len(horizons), (DIRECT_WEIGHTS if direct else RECURSIVE_WEIGHTS)[model])
    return weights / horizons if direct and model is Model.AUTOREGRESSION else weights


def add(ensemble: Ensemble, model: Model, forecast: ModelForecast) -> Ensemble:
    """Return the weighted average of an ensemble and one more model's forecast of the same rows.

    Both are in the same unit. If the model has prediction intervals, their ends are averaged too. Otherwise
    the ensemble's intervals move with its forecast, and keep their width.
    """
    weight = ADDED_WEIGHTS[model]
    total = ensemble.weight + weight
    if forecast.bands is None:
        moved, moved_alone = (weight / total * (forecast.point - x) for x in (ensemble.mean, ensemble.alone))
        bands = {level: (lower + moved, upper + moved) for level, (lower, upper) in ensemble.bands.items()}
        return Ensemble(ensemble.mean + moved, ensemble.alone + moved_alone, bands, total)

    def average(so_far: Floats, added: Floats) -> Floats:
        return (ensemble.weight * so_far + weight * added) / total

    bands = {
        level: (average(lower, forecast.bands[level][0]), average(upper, forecast.bands[level][1]))
        for level, (lower, upper) in ensemble.bands.items()
    }
    mean, alone = average(ensemble.mean, forecast.point), average(ensemble.alone, forecast.point)
    return Ensemble(mean, alone, bands, total)


def with_own_model(found: Forecast, panel: Panel, added: AddedModels) -> Forecast:
    """Return a finished forecast with the member's own model added, if it has one.

    An installed Chronos-2 counts as part of `found`, even for a constant series, in which it took no part.

    Raises:
        InvalidValueError: the model failed, or did not return a plausible number for each row.
    """
    if added.own is None:
        return found
    weight = BUILT_IN_WEIGHT + (0.0 if added.pretrained is None else ADDED_WEIGHTS[Model.PRETRAINED])
    so_far = Ensemble(found.mean, found.alone, found.bands, weight)
    combined = add(so_far, Model.OWN, own_forecast(added.own, panel, found.times))
    return replace(found, mean=combined.mean, alone=combined.alone, bands=combined.bands)
