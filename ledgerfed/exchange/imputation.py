"""Fills missing values: with the value one season earlier, or the last open day's."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from ledgerfed.exchange.basis import Basis
from ledgerfed.series.arrays import Floats, Integers
from ledgerfed.series.closed_days import closed_days
from ledgerfed.series.frequency import DAY
from ledgerfed.series.panel import Panel


def missing_rows(panel: Panel, basis: Basis) -> Integers:
    """Return the rows without a value, int64, among those that the next forecast uses as lags."""
    stop = int(np.flatnonzero(~np.isnan(panel.target))[-1]) + 1
    first = max(0, stop - max(basis.lags, default=basis.reach))
    return first + np.flatnonzero(np.isnan(panel.target[first:stop]))


def bridged(panel: Panel, basis: Basis) -> Panel:
    """Return the panel with its `missing_rows` filled in, for forecasting only: nobody trains on them."""
    target, closed = panel.target.copy(), closed_days(panel).rows(panel)
    for row in missing_rows(panel, basis):
        lag = max(1, DAY // panel.period) if closed[row] else panel.frequency.season
        target[row] = _before(panel, row, lag)
    return replace(panel, target=target)


def last_season(panel: Panel, first: int, steps: int) -> Floats:
    """Return the naive forecast of `steps` rows from `first` on, the last season again; float64 [steps]."""
    lag = panel.frequency.season
    return np.array([_before(panel, row, lag) for row in range(first, first + steps)])


def _before(panel: Panel, row: int, lag: int) -> float:
    """Return the newest value a multiple of `lag` rows before `row`, or the mean if there is none."""
    earlier = panel.target[row % lag : row : lag]
    known = earlier[~np.isnan(earlier)]
    return float(known[-1]) if known.size else float(np.nanmean(panel.target))
