"""Forecasts a series that is too short to personalise the global model.

Rules:
- a forecast needs ten values, and two weeks of days: with fewer, its error cannot be estimated. Of months,
  quarters and years it needs six values, and their season is left to `forecast.model.yearly`;
- the global model is taken as it is, from two seasons on. Where it needs values before the first one, the
  first season is repeated. One on the columns of `data.regression.short_term` needs no season.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.data.regression import design, model_to_theta
from ledgerfed.data.regression.imputation import bridged
from ledgerfed.data.series import Panel, align
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.series.closed_days import still_closed
from ledgerfed.data.series.frequency import Frequency, Rule
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.tasks.forecast.model.multistep import paths
from ledgerfed.tasks.forecast.model.readings import readings_of
from ledgerfed.tasks.forecast.model.views import View

FEWEST_VALUES: Final = 10
FEWEST_MONTHS: Final = 6
BY_SHARED: Final = "it has too few rows to adapt the global model, which takes part as it is"


def fewest_values(frequency: Frequency | int) -> int:
    """Return how many values a forecast needs, for rows of a frequency or so many seconds apart."""
    frequency = Frequency.of(frequency)
    if frequency.rule is Rule.MONTHS:
        return FEWEST_MONTHS
    return FEWEST_VALUES if frequency.within_day else max(2 * frequency.season, FEWEST_VALUES)


def shared_paths(view: View, model: GlobalModel, steps: int) -> Floats:
    """Return the global model's forecasts of each row, made 1 to `steps` rows before; float64 [steps, T]."""
    panel, basis = view.panel, view.basis
    cycle = 1 if basis.units or panel.rule is Rule.MONTHS else panel.frequency.season
    if (~np.isnan(panel.target[: view.seen])).sum() < 2 * cycle:
        return np.full((steps, len(panel)), np.nan)
    before = cycle * -(-basis.reach // cycle)
    longer, closed = _with_a_past(bridged(panel, basis), before, cycle), still_closed(panel)
    never = None if closed is None else np.pad(closed, (before, 0))
    rows = design(align(longer), basis, view.scale)
    readings = readings_of(longer, rows, view.scale, before + view.seen)
    expected = readings.expected(steps) if readings else None
    found = paths(rows, model_to_theta(model), steps, never, expected)[:, before:]
    for ahead in range(steps):  # made when the first season, which stands in for the past, was not over yet
        found[ahead, : cycle + ahead] = np.nan
    return found


def _with_a_past(panel: Panel, rows: int, cycle: int) -> Panel:
    """Return the panel with `rows` rows put before the first: whole seasons that repeat the first one."""
    phases = [panel.target[phase::cycle] for phase in range(cycle)]
    known = [values[~np.isnan(values)] for values in phases]
    first = [values[0] if values.size else np.nanmean(panel.target) for values in known]
    times = panel.grid(np.arange(-rows, len(panel)))
    return replace(panel, times=times, target=np.concatenate([np.tile(first, rows // cycle), panel.target]))
