"""Finds the errors that a forecast would have had at earlier origins, so that they can be added up.

Rules:
- errors are in the target's unit, also where models take logarithms;
- the errors of such a series grow with its level, so each origin's are scaled to the level of the forecast;
- the models were fitted to these rows, so the errors are enlarged as for the rows' own intervals;
- an error is NaN where the value is missing, lies outside the history, or was not forecast.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats, Integers
from ledgerfed.tasks.forecast.model.forecaster import Forecaster
from ledgerfed.tasks.forecast.model.own_models import Combined
from ledgerfed.tasks.forecast.model.result import Forecast, PastErrors

MOST_RATIO: Final = 5.0
"""The most by which errors are scaled to today's level, since those near 0 do not shrink with it."""


@dataclass(frozen=True, slots=True, eq=False)
class ErrorRequest:
    """Asks for the errors at `origins` [n], in rows before the forecast's own; `receive` gets a series'."""

    origins: Integers
    receive: Callable[[Forecast, PastErrors], None]


def past_errors(member: Forecaster, found: Combined, rows: Integers, origins: Integers) -> PastErrors:
    """Return the errors of the forecasts of the coming `rows`, 0 for the next, at earlier `origins`."""
    shifted = member.trained + rows - origins[:, None]
    is_past = (shifted >= 0) & (shifted < member.trained)
    shifted = shifted.clip(0, member.trained - 1)
    enlarged = np.where(is_past, member.errors(found)[rows, shifted], np.nan)
    values = member.values[shifted]
    forecasts = np.where(np.isnan(enlarged), np.nan, found.paths[rows, shifted])

    errors = values - forecasts
    if as_fitted := np.nansum(np.abs(member.standard(values) - member.standard(forecasts))):
        errors *= np.nansum(np.abs(enlarged)) / as_fitted
    if member.view.scale.bend is not None:
        errors *= _level_ratios(found.coming(member.trained)[rows], forecasts)[:, None]
    return PastErrors(errors, member.view.scale.limits)


def _level_ratios(coming: Floats, earlier: Floats) -> Floats:
    """Return the level of the `coming` forecasts [h] over that of the `earlier` ones [n, h], float64 [n]."""
    now = ~np.isnan(earlier) @ np.abs(coming)
    then = np.nansum(np.abs(earlier), axis=1)
    ratios = np.divide(now, then, out=np.ones_like(now), where=then > 0)
    return np.asarray(ratios.clip(1 / MOST_RATIO, MOST_RATIO))
