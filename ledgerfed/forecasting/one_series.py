"""Forecasts the next rows of one series with prediction intervals, with and without the global model.

Rules:
- a series without a value as far back as the shared model looks has ended: it gets no forecast;
- days and hours at which a series never has a value are left out (`series.closed_days`);
- Chronos-2 takes part if it is installed (`forecasting.ensemble`).
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from functools import partial
from statistics import NormalDist
from typing import Final

import numpy as np

from ledgerfed.errors import InvalidValueError
from ledgerfed.exchange import Basis, design
from ledgerfed.exchange.design import forecast_in_unit, target_in_unit
from ledgerfed.exchange.imputation import bridged, last_season, missing_rows
from ledgerfed.forecasting.cold_start import FEWEST_VALUES, Outlook, fewest_values, outlook
from ledgerfed.forecasting.diagnostics import rows_late
from ledgerfed.forecasting.ensemble import Ensemble, Model, add
from ledgerfed.forecasting.forecaster import Forecaster, trained_on
from ledgerfed.forecasting.intervals import as_if_unseen, half_widths
from ledgerfed.forecasting.narrowing import narrowed
from ledgerfed.forecasting.result import Forecast
from ledgerfed.forecasting.yearly import adjusted
from ledgerfed.forecasting.zero_shot import pretrained_forecast
from ledgerfed.models.chronos import Chronos
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.series import Panel, align
from ledgerfed.series.arrays import Floats, Times
from ledgerfed.series.closed_days import closed_days
from ledgerfed.series.frequency import HOUR
from ledgerfed.training.local import until

ALWAYS_THE_SAME: Final = "it has always had the same value, so that is its forecast"
BY_OTHERS_YEARS: Final = "it has no earlier year of its own; the yearly season is the federation's"
FEWEST_ERRORS: Final = 20
"""The fewest past errors that a band is measured from; horizons with fewer use the last measured width."""
LEAST_ERRORS: Final = 5
"""A short series needs half as many errors as it has one row ahead, and at least so many."""


def forecast(
    panel: Panel,
    basis: Basis,
    model: GlobalModel,
    steps: int,
    levels: Iterable[float] = (),
    after: np.datetime64 | None = None,
    pretrained: Chronos | None = None,
) -> Forecast:
    """Forecast the `steps` rows after a time, with a band for each level in per cent.

    The time is an instant, by default that of the panel's last value. Where columns that are known ahead lack
    a value, their median stands in.
    Raises:
        InvalidValueError: the panel does not fit the basis, is too short, has ended, or never has values on
            the requested days.
    """
    late = 0 if after is None else rows_late(panel, after)
    known = len(until(panel, 0))
    if late > max(basis.reach, 1):
        last = panel.frequency.label(panel.times[known - 1])
        raise InvalidValueError(f"{panel.name!r} has no value since {last}, and others have; has it ended?")
    start, times = _next_times(panel, known + late - 1, steps, after)
    every = panel.rows_at(times) - known
    steps = int(max(every.max(), 0)) + 1
    asked, closed = until(panel, steps), closed_days(panel)
    shut = closed.rows(asked)[known + every]
    rows = np.maximum(every[~shut], 0)  # the next hour stands in for one that the clock repeats
    if not rows.size:
        raise InvalidValueError(f"{panel.name!r} never has values on {closed}; ask for more rows")
    made = partial(
        Forecast, panel.name, start, times[~shut], closed=times[shut], zone=panel.zone, rule=panel.rule
    )
    if not np.nanstd(panel.target) and (~np.isnan(panel.target)).sum() >= min(
        FEWEST_VALUES, fewest_values(panel.frequency)
    ):
        value = np.full(len(rows), float(np.nanmax(panel.target)))  # no model can be fitted to it
        return made(value, value, value, dict.fromkeys(levels, (value, value)), len(rows), ALWAYS_THE_SAME)
    narrow = narrowed(asked, basis, model, steps)
    together, alone = adjusted(asked, *narrow, steps)
    try:
        found = _by_own_model(trained_on(together, alone, steps), asked, steps)
    except InvalidValueError:
        found = outlook(asked, *narrow, steps)
    if np.isnan(found.mean).any():
        raise InvalidValueError(
            f"{panel.name!r} lacks readings of a column that the shared model needs, in its newest rows"
        )
    missed = _often_enough(found.missed[:, :known])
    in_unit = partial(forecast_in_unit, basis=basis, scale=found.scale)
    halves = {level: _half_widths(missed, together.doubt(steps), level / 100) for level in levels}
    ends = {level: (found.mean - half, found.mean + half) for level, half in halves.items()}
    combined, rests = (
        Ensemble(found.mean, found.alone, ends),
        found.rests or BY_OTHERS_YEARS * together.untested,
    )
    if pretrained is not None:
        zero_shot = pretrained_forecast(
            pretrained, asked, basis, found.scale, steps, ends.keys(), found.effect
        )
        combined = add(combined, Model.PRETRAINED, zero_shot)
        rests += "; half of it is the pretrained model's" * bool(rests)
    return made(
        in_unit(combined.mean[rows]),
        in_unit(combined.alone[rows]),
        last_season(asked, known, steps)[rows],
        {level: (in_unit(low[rows]), in_unit(high[rows])) for level, (low, high) in combined.bands.items()},
        max(1, len(missed) - late),
        rests,
    )


def _next_times(
    panel: Panel, row: int, steps: int, after: np.datetime64 | None
) -> tuple[np.datetime64, Times]:
    """Return the instant of a row, and the `steps` instants of the grid that follow it.

    A time that the clock skips is none of them. An hour that it repeats comes twice, if rows are no longer;
    `after` says in which of the two the row lies.
    """
    zone = panel.zone
    if zone is None:
        return panel.grid([row])[0], panel.grid(row + np.arange(1, steps + 1))
    walls = panel.grid(row + np.arange(steps + 2 + 2 * HOUR // panel.period))
    if panel.period > HOUR:
        instants = zone.instants(walls)
        return instants[0], instants[1 : steps + 1]
    shown = zone.occurrences(walls)
    start = zone.instants(walls[:1])[0]
    start = after if after is not None and after in shown and after < start else start
    return start, shown[shown > start][:steps]


def _by_own_model(fitted: Forecaster, panel: Panel, steps: int) -> Outlook:
    """Return the average forecast of the shared model and the member's own models.

    Its past errors are those on the training rows, enlarged to the size expected on new rows.
    """
    member, prepared = _without_gaps(fitted, panel), fitted.prepared
    together, alone = member.standard_paths(steps)
    known = together if member is fitted else fitted.standard_paths(steps)[0]
    missed = as_if_unseen(fitted.errors(known[: fitted.trained]), fitted.fitted)
    mean, own = member.after_training(together), member.after_training(alone)
    return Outlook(mean, own, missed, prepared.scale, effect=member.observed_effect(steps))


def _often_enough(missed: Floats) -> Floats:
    """Return the errors of the first horizons, up to the last that has enough of them."""
    counts = (~np.isnan(missed)).sum(axis=1)
    enough = counts >= np.clip(counts[0] // 2, LEAST_ERRORS, FEWEST_ERRORS)
    return missed[: max(1, int(enough.sum()))]


def _half_widths(missed: Floats, doubt: Floats, level: float) -> Floats:
    """Return a band's half widths [steps] from past errors and a normal error [steps] that they lack."""
    widths = np.pad(half_widths(missed, level), (0, len(doubt) - len(missed)), mode="edge")
    return np.hypot(widths, NormalDist().inv_cdf((1 + level) / 2) * doubt)


def _without_gaps(member: Forecaster, panel: Panel) -> Forecaster:
    """Return the member's models with the missing newest values filled in, so that they can forecast."""
    basis, prepared, lags = member.prepared.whole.basis, member.prepared, member.lagged.basis
    if not missing_rows(panel, lags).size:
        return member
    if member.by_itself is not None:
        member = replace(member, by_itself=_without_gaps(member.by_itself, panel))
    if np.any(member.profile):
        panel = replace(panel, target=target_in_unit(prepared.whole.y, basis, prepared.scale))
    aligned = align(bridged(panel, lags))
    whole, lagged = (design(aligned, columns, prepared.scale) for columns in (basis, lags))
    return replace(member, prepared=replace(prepared, whole=whole), lagged=lagged)
