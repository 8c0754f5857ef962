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
from typing import Final

import numpy as np

from ledgerfed.errors import InvalidValueError
from ledgerfed.exchange import Basis, design
from ledgerfed.exchange.design import forecast_in_unit
from ledgerfed.exchange.imputation import bridged, last_season, missing_rows
from ledgerfed.forecasting.cold_start import FEWEST_VALUES, Outlook, outlook
from ledgerfed.forecasting.diagnostics import rows_late
from ledgerfed.forecasting.ensemble import Ensemble, Model, add
from ledgerfed.forecasting.forecaster import Forecaster, trained
from ledgerfed.forecasting.intervals import as_if_unseen, half_widths
from ledgerfed.forecasting.narrowing import narrowed
from ledgerfed.forecasting.result import Forecast, in_words
from ledgerfed.forecasting.zero_shot import pretrained_forecast
from ledgerfed.models.chronos import Chronos
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.series import Panel, align
from ledgerfed.series.arrays import Floats, Times
from ledgerfed.series.closed_days import closed_days
from ledgerfed.training.local import until

ALWAYS_THE_SAME: Final = "it has always had the same value, so that is its forecast"
FEWEST_ERRORS: Final = 20
"""The fewest past errors that a band is measured from; horizons with fewer use the last measured width."""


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

    The time is by default that of the panel's last value. Where columns that are known ahead lack a value,
    their median stands in.
    Raises:
        InvalidValueError: the panel does not fit the basis, is too short, has ended, or never has values on
            the requested days.
    """
    late = 0 if after is None else rows_late(panel, after)
    if late > max(basis.reach, 1):
        last = in_words(panel.times[~np.isnan(panel.target)][-1])
        raise InvalidValueError(f"{panel.name!r} has no value since {last}, and others have; has it ended?")
    steps += late
    asked = until(panel, steps)
    known = len(asked) - steps
    closed = closed_days(panel)
    shut = closed.rows(asked)[known + late :]
    rows = late + np.flatnonzero(~shut)
    if not rows.size:
        raise InvalidValueError(f"{panel.name!r} never has values on {closed}; ask for more rows")
    if not np.nanstd(panel.target) and (~np.isnan(panel.target)).sum() >= FEWEST_VALUES:
        return _the_same(panel, asked.times[known + late - 1], asked.times[known + rows], levels)
    try:
        found = _by_own_model(trained(asked, basis, steps, model), asked, steps)
    except InvalidValueError:
        found = outlook(asked, *narrowed(asked, basis, model, steps), steps)
    if np.isnan(found.mean).any():
        raise InvalidValueError(
            f"{panel.name!r} lacks readings of a column that the shared model needs, in its newest rows"
        )
    missed = _often_enough(found.missed[:, :known])
    in_unit = partial(forecast_in_unit, basis=basis, scale=found.scale)
    ends = {
        level: (found.mean - half, found.mean + half)
        for level in levels
        for half in [_padded(half_widths(missed, level / 100), steps)]
    }
    combined, rests = Ensemble(found.mean, found.alone, ends), found.rests
    if pretrained is not None:
        zero_shot = pretrained_forecast(
            pretrained, asked, basis, found.scale, steps, ends.keys(), found.effect
        )
        combined = add(combined, Model.PRETRAINED, zero_shot)
        rests += "; half of it is the pretrained model's" * bool(rests)
    return Forecast(
        panel.name,
        asked.times[known + late - 1],
        asked.times[known + rows],
        in_unit(combined.mean[rows]),
        in_unit(combined.alone[rows]),
        last_season(asked, known, steps)[rows],
        {level: (in_unit(low[rows]), in_unit(high[rows])) for level, (low, high) in combined.bands.items()},
        max(1, len(missed) - late),
        rests,
        asked.times[known + late :][shut],
    )


def _the_same(panel: Panel, after: np.datetime64, times: Times, levels: Iterable[float]) -> Forecast:
    """Return the forecast of a series that has always had one value: no model can be fitted to it."""
    value = np.full(len(times), float(np.nanmax(panel.target)))
    bands = dict.fromkeys(levels, (value, value))
    return Forecast(panel.name, after, times, value, value, value, bands, len(times), ALWAYS_THE_SAME)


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
    """Return the errors of the first horizons, up to the last that has FEWEST_ERRORS of them."""
    enough = (~np.isnan(missed)).sum(axis=1) >= FEWEST_ERRORS
    return missed[: max(1, int(enough.sum()))]


def _padded(widths: Floats, steps: int) -> Floats:
    return np.pad(widths, (0, steps - len(widths)), mode="edge")


def _without_gaps(member: Forecaster, panel: Panel) -> Forecaster:
    """Return the member's models with the missing newest values filled in, so that they can forecast."""
    basis, prepared, lags = member.prepared.whole.basis, member.prepared, member.lagged.basis
    if not missing_rows(panel, lags).size:
        return member
    aligned = align(bridged(panel, lags))
    whole, lagged = (design(aligned, columns, prepared.scale) for columns in (basis, lags))
    return replace(member, prepared=replace(prepared, whole=whole), lagged=lagged)
