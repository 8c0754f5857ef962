"""Forecasts a series that is still too short for a model of its own.

Rules:
- it needs two seasons, and ten values: with fewer, the forecast's error cannot be estimated. Of months,
  quarters and years it needs six values, and their season is left to `forecasting.yearly`;
- the shared model forecasts alone. Where it needs values before the first one, the first season is repeated;
- before there is a shared model, or where its past errors are unknown, or clearly larger than those of
  repeating the last season, the forecast repeats the last season.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from ledgerfed.errors import InvalidValueError
from ledgerfed.exchange import Basis, design, model_to_theta
from ledgerfed.exchange.design import standardised_target
from ledgerfed.exchange.imputation import bridged, last_season
from ledgerfed.forecasting.intervals import as_if_unseen
from ledgerfed.forecasting.multistep import paths
from ledgerfed.forecasting.readings import readings_of
from ledgerfed.forecasting.yearly import Adjusted, adjusted
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.series import Panel, Standardisation, Window, align, standardisation
from ledgerfed.series.arrays import Floats
from ledgerfed.series.closed_days import still_closed
from ledgerfed.series.frequency import Frequency, Rule

FEWEST_VALUES: Final = 10
FEWEST_MONTHS: Final = 6
UNITS: Final = 2
"""Parameters that a short series itself adds to the shared model: its mean and its spread."""
CLEARLY: Final = 1.5
"""The shared model is dropped when its past errors exceed those of repeating the last season so many times.
On few rows it often looks worse by chance."""
BY_SHARED: Final = "its own rows give no model yet; the forecast rests on the shared model"
BY_SEASON: Final = "its own rows give no model yet; the forecast is the last season again"
BY_VALUE: Final = "its own rows give no model yet; the forecast is the last value again"


@dataclass(frozen=True, slots=True, eq=False)
class Outlook:
    """Forecasts of the next rows, float64 [steps], and the past errors of such forecasts.

    Everything is in the standardised units of `scale`. `missed`, float64 [steps, T], are the errors of
    forecasts made 1, 2, ... rows ahead, enlarged to the size expected on new rows; NaN where none is known.
    `rests` says what the forecast is made from if the series is too short for a model of its own.
    `effect` float64 [T] is what observed covariates add to each row, if that is known.
    """

    mean: Floats
    alone: Floats
    missed: Floats
    scale: Standardisation
    rests: str = ""
    effect: Floats | None = None


def fewest_values(frequency: Frequency | int) -> int:
    """Return how many values a forecast needs, for rows of a frequency or so many seconds apart."""
    frequency = Frequency.of(frequency)
    return FEWEST_MONTHS if frequency.rule is Rule.MONTHS else max(2 * frequency.season, FEWEST_VALUES)


def _cycle(panel: Panel) -> int:
    return 1 if panel.rule is Rule.MONTHS else panel.frequency.season


def outlook(panel: Panel, basis: Basis, model: GlobalModel, steps: int) -> Outlook:
    """Return the forecast of a panel's last `steps` rows, which have no values yet."""
    values, needed = int((~np.isnan(panel.target)).sum()), fewest_values(panel.frequency)
    if values < needed:
        raise InvalidValueError(
            f"{panel.name!r} has {values} value{'s' * (values != 1)}, a forecast needs {needed}"
        )
    together, alone = adjusted(panel, basis, model, steps)
    found = _of_adjusted(together, steps)
    own = found if alone is together else _of_adjusted(alone, steps)
    mean, rests = found.mean + together.profile[-steps:], found.rests if alone is together else BY_SHARED
    return replace(found, mean=mean, alone=own.alone + alone.profile[-steps:], rests=rests)


def _of_adjusted(series: Adjusted, steps: int) -> Outlook:
    panel, basis, model = series.panel, series.basis, series.model
    aligned, known, cycle = align(panel), len(panel) - steps, _cycle(panel)
    scale = series.scale or standardisation(aligned, Window(0, known), logarithm=basis.logarithm)
    standard = replace(panel, target=standardised_target(aligned, basis, scale))
    again = last_season(standard, known, steps) if cycle > 1 else np.full(steps, standard.target[known - 1])
    naive = Outlook(
        again,
        again,
        _missed_by_season(standard, cycle, steps),
        scale,
        BY_SEASON if cycle == panel.frequency.season else BY_VALUE,
    )
    if not model.contributors:
        return naive
    shared = _by_shared(panel, basis, model, steps, naive)
    both = ~np.isnan(shared.missed + naive.missed)
    sizes = [float(np.abs(found.missed[both]).sum()) for found in (shared, naive)]
    unknown = np.isnan(shared.mean).any() or not both.any()
    return naive if unknown or sizes[0] > CLEARLY * sizes[1] else shared


def _missed_by_season(panel: Panel, cycle: int, steps: int) -> Floats:
    missed = np.full((steps, len(panel)), np.nan)
    for ahead in range(1, steps + 1):
        lag = cycle * -(-ahead // cycle)
        missed[ahead - 1, lag:] = panel.target[lag:] - panel.target[:-lag]
    return missed


def _by_shared(panel: Panel, basis: Basis, model: GlobalModel, steps: int, naive: Outlook) -> Outlook:
    known, cycle = len(panel) - steps, _cycle(panel)
    before = cycle * -(-basis.reach // cycle)
    longer = _with_a_past(bridged(panel, basis), before, cycle)
    aligned, closed = align(longer), still_closed(panel)
    never = None if closed is None else np.pad(closed, (before, 0))
    rows = design(aligned, basis, naive.scale)
    readings = readings_of(longer, rows, naive.scale, before + known)
    found = paths(rows, model_to_theta(model), steps, never, readings.expected(steps) if readings else None)
    missed = (rows.y - found)[:, before:]
    for ahead in range(steps):  # made when the first season, which stands in for the past, was not over yet
        missed[ahead, : cycle + ahead] = np.nan
    each = np.arange(steps)
    mean, missed = found[each, before + known + each], as_if_unseen(missed, UNITS / known)
    return Outlook(mean, naive.mean, missed, naive.scale, BY_SHARED)


def _with_a_past(panel: Panel, rows: int, cycle: int) -> Panel:
    """Return the panel with `rows` rows put before the first: whole seasons that repeat the first one."""
    phases = [panel.target[phase::cycle] for phase in range(cycle)]
    known = [values[~np.isnan(values)] for values in phases]
    first = [values[0] if values.size else np.nanmean(panel.target) for values in known]
    times = panel.grid(np.arange(-rows, len(panel)))
    return replace(panel, times=times, target=np.concatenate([np.tile(first, rows // cycle), panel.target]))
