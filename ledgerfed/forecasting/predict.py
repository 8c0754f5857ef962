"""Forecasts a member's next rows with prediction intervals, with and without the global model.

Rules:
- the forecasts of one table are for the same rows: they begin after its newest value, whichever series has
  it. A series that reports late is forecast from its older values;
- a series that cannot be forecast (`forecasting.one_series`) gets a note;
- Chronos-2 and a model of the member's own take part if there are any (`forecasting.ensemble`);
- where the member's own model fails, the forecast is made without it, and a note says why.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

import numpy as np

from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.exchange import Basis
from ledgerfed.forecasting.diagnostics import reservations
from ledgerfed.forecasting.ensemble import with_own_model
from ledgerfed.forecasting.one_series import ALWAYS_THE_SAME as ALWAYS_THE_SAME
from ledgerfed.forecasting.one_series import forecast as forecast
from ledgerfed.forecasting.plugins import NONE, AddedModels
from ledgerfed.forecasting.result import Forecast, Forecasts
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.series import Panel


def forecast_all(
    panels: Sequence[Panel],
    basis: Basis,
    model: GlobalModel,
    steps: int,
    levels: Iterable[float] = (),
    after: np.datetime64 | None = None,
    added: AddedModels = NONE,
) -> Forecasts:
    """Forecast the next rows of each panel; if one cannot be forecast, the others still are.

    The rows begin after the time `after`, by default the newest value of all panels. The `added` models take
    part in each forecast.
    InvalidValueError: a level is not between 1 and 100, `steps` is below 1, or no panel can be forecast.
    """
    if steps < 1:
        raise InvalidValueError(f"the number of rows to forecast is 1 or more, got {steps}")
    levels = checked_levels(levels)
    found: list[Forecast] = []
    notes: dict[str, list[str]] = {}
    failed: list[str] = []
    after = newest(panels) if after is None else after
    for panel in panels:
        try:
            found.append(forecast(panel, basis, model, steps, levels, after, added.pretrained))
        except (InvalidValueError, NotFoundError) as error:
            failed.append(f"no forecast: {error}")
            continue
        for note in reservations(panel, basis, found[-1], steps):
            notes.setdefault(note, []).append(panel.name)
        try:
            found[-1] = with_own_model(found[-1], panel, added)
        except InvalidValueError as error:
            notes.setdefault(f"forecast without your own model, which failed: {error}", []).append(panel.name)
    if not found:
        raise InvalidValueError(failed[0])
    every = len(found)
    said = [n if len(who) == every else f"{', '.join(who)}: {n}" for n, who in notes.items()]
    return Forecasts(tuple(found), (*failed, *said))


def newest(panels: Iterable[Panel]) -> np.datetime64:
    """Return the instant of the newest value of all panels; InvalidValueError: there is none."""
    known = [panel.instants(panel.times[~np.isnan(panel.target)][-1:]) for panel in panels]
    if not any(times.size for times in known):
        raise InvalidValueError("there is no value to forecast from")
    return np.datetime64(np.concatenate(known).max(), "s")


def checked_levels(levels: Iterable[float]) -> tuple[float, ...]:
    """Return the levels ascending, without repeats; InvalidValueError: one is not between 1 and 100."""
    found = tuple(sorted(set(levels)))
    for level in found:
        if not 1 <= level < 100:  # 0.8 is meant to be 80 %
            raise InvalidValueError(f"a level is a percentage between 1 and 100, such as 80, got {level:g}")
    return found
