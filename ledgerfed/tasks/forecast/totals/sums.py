"""Adds up forecasts and their past errors, over the rows of periods and over series.

Rules:
- a total is the sum of its forecasts. So are the local and the seasonal naive total;
- a closed row adds nothing, and a total of closed rows only is closed;
- errors are added in the target's unit, origin by origin. So their sums hold all correlations between rows
  and between series;
- the sum of two series has the periods that are whole in both.
"""

from __future__ import annotations

from dataclasses import dataclass, fields, replace
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats, Integers, Times
from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.forecast.model.result import Forecast, PastErrors
from ledgerfed.tasks.forecast.totals.whole_periods import WholePeriods

_LEAST_WEIGHT: Final = 1e-300
"""That of a series whose errors are all 0."""


@dataclass(frozen=True, slots=True, eq=False)
class Summands:
    """What adds up, for p totals and n earlier origins.

    Attributes:
        rows: how many forecasts each total has, float64 [p].
        mean, alone, naive: the sums of these fields of a `Forecast`, float64 [p] each.
        lowest, highest: the sums of the series' limits, float64 [p] each.
        errors: the sums of the past errors that are known, float64 [n, p].
        weight: the sum of the forecasts' weights, float64 [p]. A forecast weighs as much as its series' mean
            absolute error; NaN if there is none.
        known_weight: the part of `weight` whose errors are known, float64 [n, p].
    """

    rows: Floats
    mean: Floats
    alone: Floats
    naive: Floats
    lowest: Floats
    highest: Floats
    errors: Floats
    weight: Floats
    known_weight: Floats


@dataclass(frozen=True, slots=True, eq=False)
class Sums:
    """The totals of one series or more; `first` is the forecast of the first one.

    `numbers`, `dates`, `lengths` and `reaches` are those of `WholePeriods`.
    """

    first: Forecast
    numbers: Integers
    dates: Times
    lengths: Integers
    reaches: Integers
    summands: Summands


def sum_rows(forecast: Forecast, past: PastErrors, periods: WholePeriods) -> Sums:
    """Return the totals of one series."""

    def by_period(values: Floats) -> Floats:
        return np.stack([values[..., rows].sum(axis=-1) for rows in periods.has_row], axis=-1)

    is_known = ~np.isnan(past.errors)
    weight = np.nan
    if is_known.any():
        weight = max(float(np.abs(past.errors[is_known]).mean()), _LEAST_WEIGHT)
    ones = np.ones(len(forecast.times))
    lowest, highest = past.limits
    summands = Summands(
        rows=by_period(ones),
        mean=by_period(forecast.mean),
        alone=by_period(forecast.alone),
        naive=by_period(forecast.naive),
        lowest=by_period(lowest * ones),
        highest=by_period(highest * ones),
        errors=by_period(np.where(is_known, past.errors, 0.0)),
        weight=by_period(weight * ones),
        known_weight=by_period(weight * is_known),
    )
    return Sums(forecast, periods.numbers, periods.dates, periods.lengths, periods.reaches, summands)


def add_series(left: Sums, right: Sums) -> Sums:
    """Return the totals of the series of both; InvalidValueError: they have no time in common."""
    numbers, of_left, of_right = np.intersect1d(left.numbers, right.numbers, return_indices=True)
    if not numbers.size:
        raise InvalidValueError(
            f"the forecasts of {left.first.series!r} and {right.first.series!r} have no time in common, so "
            "they have no total; add a period such as D or W, or ask for a longer horizon"
        )
    added = {
        field.name: getattr(left.summands, field.name)[..., of_left]
        + getattr(right.summands, field.name)[..., of_right]
        for field in fields(Summands)
    }
    return replace(
        left,
        numbers=numbers,
        dates=left.dates[of_left],
        lengths=left.lengths[of_left],
        reaches=left.reaches[of_left],
        summands=Summands(**added),
    )
