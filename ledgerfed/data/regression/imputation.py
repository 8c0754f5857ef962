"""Fills missing values where they are lags, so that a gap costs a series only the rows that it lacks.

A series comes as a panel (`data.series.panel`), and its `Design` has the rows of the regression on the basis.
A *stand-in* is a value that is filled in. Rules:
- a missing value is the mean of its time in the last seasons, plus the recent distance from such means. Which
  season, if any, and how recent, is decided by what predicts the series' own values best;
- *closed* days and hours, at which a series never has a value, such as a shop's Sundays, repeat the last open
  ones;
- in a long gap the stand-ins lead up to the next value, whose row is then not trained on. No stand-in of a
  gap is a row's target;
- a basis may let the last value stand in for `hold` rows. One without `hold`, or whose `hold` spans all its
  lags, has its own rule for gaps, such as those between patients' stays. Rows that this rule leaves out are
  forecast, but not trained on.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.data.regression.basis import Basis
from ledgerfed.data.regression.design import Design, design, standardised_target
from ledgerfed.data.series.arrays import Booleans, Floats, Integers
from ledgerfed.data.series.closed_days import last_open, still_closed
from ledgerfed.data.series.frequency import Frequency
from ledgerfed.data.series.panel import Panel, align
from ledgerfed.data.series.standardise import Standardisation

_SEASONS: Final = 6
"""The number of earlier values in the mean of a time of the season."""
_RECENT: Final = (1, 3, 12)
"""The numbers of values in the recent distance that are tried."""
_SHORT: Final = 3
"""The most missing values in a gap that is not long."""


def bridged_design(panel: Panel, basis: Basis, scale: Standardisation) -> Design:
    """Return a panel's regression rows, with stand-ins for the lags that it lacks; raises as `design`.

    The targets `y` stay the real ones, and the mask `rows` marks the rows that may be trained on.
    """
    aligned = align(panel)  # the covariates on the target's grid
    plain = design(aligned, basis, scale)
    with_value = np.flatnonzero(~np.isnan(panel.target))
    has_no_gap = not with_value.size or with_value.size == with_value[-1] - with_value[0] + 1
    if has_no_gap:
        return plain

    if basis.ahead:  # columns for direct forecasts bridge all gaps but those of a day, `ahead` rows, or more
        target = without_empty_days(panel.target, basis.ahead)
        bridged_rows = design(replace(aligned, target=target), basis, scale)
        return replace(bridged_rows, y=plain.y, rows=bridged_rows.rows & ~np.isnan(plain.y))

    closed = still_closed(panel)
    target = filled(panel.target, panel.frequency, closed)
    bridged_rows = design(replace(aligned, target=target), basis, scale)
    has_own_rule = not 0 < basis.hold < max(basis.lags, default=0)
    if has_own_rule:
        return replace(plain, X=np.where(np.isnan(plain.X), bridged_rows.X, plain.X))
    is_trained_on = bridged_rows.rows & ~np.isnan(plain.y)
    _, after_long_gaps = _long_gaps(panel.target, closed)
    is_trained_on[after_long_gaps] = False  # their lags were made from their own targets
    return replace(bridged_rows, y=plain.y, rows=is_trained_on)


def with_targets(rows: Design, panel: Panel, scale: Standardisation) -> Design:
    """Return the regression rows with the values of a panel that has stand-ins on closed days as targets."""
    y = standardised_target(panel, rows.basis, scale)
    added = np.isnan(rows.y) & ~np.isnan(y) & ~np.isnan(rows.X).any(axis=1)
    return replace(rows, y=y, rows=rows.rows | added)


def filled(values: Floats, frequency: Frequency, closed: Booleans | None = None) -> Floats:
    """Return values [T] with a stand-in for each that is missing between the first and the last."""
    known = np.flatnonzero(~np.isnan(values))
    inside = slice(known[0], known[-1] + 1)
    result, gaps = values.copy(), _gaps(values, closed)
    if gaps[inside].any():
        result[inside] = _best_guesses(values[inside], frequency)
        for last, after in zip(*_long_gaps(values, closed), strict=True):
            result[last:after] += np.linspace(0, values[after] - result[after], after - last, endpoint=False)
        result = np.where(gaps, np.clip(result, np.nanmin(values), np.nanmax(values)), values)
    if closed is not None:
        result[inside] = result[inside][last_open(closed[inside], frequency)]
    return result


def _gaps(values: Floats, closed: Booleans | None) -> Booleans:
    return np.isnan(values) if closed is None else np.isnan(values) & ~closed


def _long_gaps(values: Floats, closed: Booleans | None) -> tuple[Integers, Integers]:
    """Return the rows of the values before and after each long gap; `closed` rows do not lengthen one."""
    known = np.flatnonzero(~np.isnan(values))
    long = np.flatnonzero(np.diff(np.cumsum(_gaps(values, closed))[known]) > _SHORT)
    return known[long], known[long + 1]


def without_empty_days(values: Floats, cycle: int) -> Floats:
    """Return values [T] in which gaps of `cycle` rows, a day, or more repeat the last value of each hour.

    The columns of `data.regression.direct` bridge shorter gaps themselves.
    """
    known = np.flatnonzero(~np.isnan(values))
    long = np.flatnonzero(np.diff(known) > cycle)
    result, before = values.copy(), seasonal_mean(values, cycle, 1) if long.size else values
    for first, stop in zip(known[long] + 1, known[long + 1], strict=True):
        result[first:stop] = before[first:stop]
    return result


def _best_guesses(values: Floats, frequency: Frequency) -> Floats:
    """Return the best of the `_guesses` of each row; where it has none, the next best."""
    # Guesses are ranked by their absolute errors, relative to those of the last value on the same rows.
    guesses = np.array(list(_guesses(values, frequency)))
    missed = np.abs(guesses - values)
    tried = ~np.isnan(missed)
    errors = np.where(tried, missed, 0.0).sum(axis=1)
    naive = np.where(tried, missed[0], 0.0).sum(axis=1)  # the guesses begin at different rows
    best = np.full(len(values), np.nan)
    for guess in guesses[np.argsort(np.where(naive > 0, errors, 1.0) / np.where(naive > 0, naive, 1.0))]:
        best = np.where(np.isnan(best), guess, best)
    return best


def _guesses(values: Floats, frequency: Frequency) -> Iterator[Floats]:
    """Yield forecasts of each row from the values before it, float64 [T] each; first the last value."""
    cycles = [c for c in frequency.cycles or (round(frequency.year),) if 1 < c < len(values) // 2]
    for usual in (np.zeros(len(values)), *(seasonal_mean(values, cycle, _SEASONS) for cycle in cycles)):
        for recent in _RECENT:
            yield usual + seasonal_mean(values - usual, 1, recent)


def seasonal_mean(values: Floats, cycle: int, most: int) -> Floats:
    """Return the mean of the last `most` values a multiple of `cycle` rows before each; NaN if none is."""
    # Sorted by their place in the cycle, those values are neighbours, and cumulative sums give their means.
    by_phase = np.argsort(np.arange(len(values)) % cycle, kind="stable")
    ordered, phase = values[by_phase], by_phase % cycle
    present = ~np.isnan(ordered)
    stop = np.cumsum(present) - present
    start = np.maximum(stop - most, stop[np.searchsorted(phase, phase)])
    centre = ordered[present][:1].sum()  # sums of small numbers keep more digits
    sums = np.concatenate([[0.0], np.cumsum(ordered[present] - centre)])
    means = np.empty(len(values))
    means[by_phase] = centre + (sums[stop] - sums[start]) / np.where(stop > start, stop - start, np.nan)
    return means


def missing_rows(panel: Panel, basis: Basis) -> Integers:
    """Return the rows without a value, int64, among those that the next forecast uses as lags."""
    stop = int(np.flatnonzero(~np.isnan(panel.target))[-1]) + 1
    first = max(0, stop - max(basis.lags, default=basis.reach))
    return first + np.flatnonzero(np.isnan(panel.target[first:stop]))


def bridged(panel: Panel, basis: Basis) -> Panel:
    """Return the panel with its `missing_rows` filled in, for forecasting only: nobody trains on them."""
    rows, target = missing_rows(panel, basis), panel.target.copy()
    if rows.size:
        stand_ins = filled(panel.target, panel.frequency, still_closed(panel))[rows]
        target[rows] = np.where(np.isnan(stand_ins), np.nanmean(panel.target), stand_ins)
    return replace(panel, target=target)


def last_season(panel: Panel, first: int, steps: int) -> Floats:
    """Return the naive forecast of `steps` rows from `first` on, the last season again; float64 [steps]."""
    lag = panel.frequency.season
    return np.array([_last_value_in_phase(panel, row, lag) for row in range(first, first + steps)])


def _last_value_in_phase(panel: Panel, row: int, lag: int) -> float:
    """Return the newest value a multiple of `lag` rows before `row`, or the mean if there is none."""
    earlier = panel.target[row % lag : row : lag]
    known = earlier[~np.isnan(earlier)]
    return float(known[-1]) if known.size else float(np.nanmean(panel.target))
