"""Combines the models' forecasts into one.

Rules:
1. validated models are averaged row by row with their weights (`forecast.model.validation`), and one that has
   just failed counts less (`forecast.model.residuals`). The prediction intervals are measured on that
   average;
2. Chronos-2 and the member's own model are too costly to validate. Each that is there weighs as much as that
   average, and is added in the target's unit.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from ledgerfed.data.series import Panel
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.series.bounds import bounds
from ledgerfed.tasks.forecast.model.network import Network
from ledgerfed.tasks.forecast.model.plugins import AddedModels, own_forecast
from ledgerfed.tasks.forecast.model.residuals import reliability
from ledgerfed.tasks.forecast.model.result import Bands, Forecast, ModelForecast, Part

GLOBAL: Final = "global"
PRETRAINED: Final = "chronos-2"
OWN: Final = "own"
_LEAST: Final = 1e-12
"""The weight with which a model stands in where no other makes a forecast."""


@dataclass(frozen=True, slots=True, eq=False)
class Ensemble:
    """The combined forecast of the models so far, which are its `parts`.

    `mean` is made with the global model and `alone` without it, float64 [h] each; `bands` are around `mean`.
    """

    mean: Floats
    alone: Floats
    bands: Bands
    parts: tuple[Part, ...] = ()


def averaged(paths: Sequence[Floats], weights: Floats, values: Floats) -> Floats:
    """Return the mean of models' forecasts [steps, T] of `values` [T], by their `weights` [models, steps].

    Where a model makes no forecast, the others share its weight.
    """
    if len(paths) == 1:
        return paths[0]
    summed, total = np.zeros((2, *paths[0].shape))
    for path, weight, reliable in zip(paths, weights, reliability(paths, values), strict=True):
        made = ~np.isnan(path)
        counts = np.maximum(weight, _LEAST)[:, None] * made * reliable
        summed += counts * np.where(made, path, 0.0)
        total += counts
    return np.asarray(summed / np.where(total > 0, total, np.nan))


def add(ensemble: Ensemble, name: str, forecast: ModelForecast) -> Ensemble:
    """Return the weighted average of an ensemble and one more model's forecast of the same rows.

    If the model has prediction intervals, their ends are averaged too. Otherwise the ensemble's intervals
    move with its forecast, and keep their width.
    """
    share = 1 / (2 + sum(part.name in (PRETRAINED, OWN) for part in ensemble.parts))

    def average(so_far: Floats, added: Floats) -> Floats:
        return so_far + share * (added - so_far)

    moved = forecast.point - ensemble.mean
    ends = forecast.bands or {
        level: (low + moved, high + moved) for level, (low, high) in ensemble.bands.items()
    }
    bands = {
        level: (average(lower, ends[level][0]), average(upper, ends[level][1]))
        for level, (lower, upper) in ensemble.bands.items()
    }
    parts = [replace(p, weight=p.weight * (1 - share), alone=p.alone * (1 - share)) for p in ensemble.parts]
    mean, alone = average(ensemble.mean, forecast.point), average(ensemble.alone, forecast.point)
    return Ensemble(mean, alone, bands, heaviest_first([*parts, Part(name, share, share)]))


def heaviest_first(parts: Iterable[Part]) -> tuple[Part, ...]:
    """Return the parts of a forecast in the order of their weights."""
    return tuple(sorted(parts, key=lambda part: -part.weight))


def with_own_model(found: Forecast, panel: Panel, added: AddedModels) -> Forecast:
    """Return a finished forecast with the member's own model added, if it has one, within the series' bounds.

    InvalidValueError: the model failed, or did not return a plausible number for each row.
    """
    if added.own is None or isinstance(added.own, Network):
        return found
    so_far = Ensemble(found.mean, found.alone, found.bands, found.parts)
    new = add(so_far, OWN, own_forecast(added.own, panel, found.times))
    low, high = bounds(panel.target)
    bands = {level: (a.clip(low, high), b.clip(low, high)) for level, (a, b) in new.bands.items()}
    mean, alone = new.mean.clip(low, high), new.alone.clip(low, high)
    return replace(found, mean=mean, alone=alone, bands=bands, parts=new.parts)
