"""Forecasts a member's next rows with prediction intervals, with and without the global model.

Rules:
- the forecasts of one table are for the same rows: they begin after its newest value, whichever series has
  it. A series that reports late is forecast from its older values;
- a series that cannot be forecast (`forecast.model.one_series`) gets a note, whatever it fails of;
- a long series is forecast far ahead from its newest rows only, so that memory stays bounded;
- Chronos-2 and a model of the member's own take part if there are any (`forecast.model.ensemble`);
- where the member's own model fails, the forecast is made without it, and a note says why.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from concurrent.futures import Executor
from dataclasses import replace
from functools import partial

import numpy as np

from ledgerfed.data.regression import Basis
from ledgerfed.data.series import Panel
from ledgerfed.data.series.arrays import Integers
from ledgerfed.display.notes import Note, Weight, decisive
from ledgerfed.errors import InvalidValueError, LedgerFedError
from ledgerfed.limits import checked_horizon
from ledgerfed.tasks.forecast.model.diagnostics import diagnose_forecast
from ledgerfed.tasks.forecast.model.ensemble import with_own_model
from ledgerfed.tasks.forecast.model.network import Shared
from ledgerfed.tasks.forecast.model.notes import about_series
from ledgerfed.tasks.forecast.model.one_series import forecast
from ledgerfed.tasks.forecast.model.parallel import each, require_executor
from ledgerfed.tasks.forecast.model.past_errors import ErrorRequest
from ledgerfed.tasks.forecast.model.plugins import NONE, AddedModels
from ledgerfed.tasks.forecast.model.result import Forecast, Forecasts
from ledgerfed.tasks.forecast.model.selection import AUTO
from ledgerfed.tasks.forecast.model.views import affordable


def forecast_all(
    panels: Sequence[Panel],
    basis: Basis,
    model: Shared,
    steps: int,
    levels: Iterable[float] = (),
    after: np.datetime64 | None = None,
    added: AddedModels = NONE,
    *,
    family: str | Mapping[str, str] = AUTO,
    executor: Executor | None = None,
    on_progress: Callable[[str], None] = lambda _: None,
    errors: ErrorRequest | None = None,
) -> Forecasts:
    """Forecast the next rows of each panel; if one cannot be forecast, the others still are.

    The rows begin after the time `after`, by default the newest value of all panels. The `added` models take
    part in each forecast. The panels are spread over the `executor`, and `on_progress` is called for each.
    `family` names the members' own model, for all series or by series; one that it lacks has AUTO.
    `errors` receives each forecast with its past errors, which are not kept.
    InvalidValueError: a level is not between 1 and 100, `steps` is beyond the limits, or no panel can be
    forecast.
    """
    steps, levels = checked_horizon(steps, len(panels)), checked_levels(levels)
    require_executor(executor)
    found: list[Forecast] = []
    notes: dict[str, list[str]] = {}
    failed: dict[str, list[str]] = {}
    after = newest(panels) if after is None else after
    work = partial(
        _with_notes,
        basis=basis,
        model=model,
        steps=steps,
        levels=levels,
        after=after,
        added=added,
        origins=None if errors is None else errors.origins,
    )
    named = [family if isinstance(family, str) else family.get(panel.name, AUTO) for panel in panels]
    results = each(work, [*zip(panels, named, strict=True)], executor, large=added != NONE)
    for panel, (made, said) in zip(panels, results, strict=True):
        if errors is not None and made is not None and made.past is not None:
            errors.receive(without_past := replace(made, past=None), made.past)
            found.append(without_past)
        elif made is not None:
            found.append(made)
        for note in said:
            (failed if made is None else notes).setdefault(note, []).append(panel.name)
        on_progress(f"forecasting {panel.name}")
    if not found:
        raise InvalidValueError(next(iter(failed), "there is no value to forecast from"))
    return Forecasts(tuple(found), (*about_series(failed, None), *about_series(notes, len(found))))


def _with_notes(
    asked: tuple[Panel, str],
    basis: Basis,
    model: Shared,
    steps: int,
    levels: Sequence[float],
    after: np.datetime64,
    added: AddedModels,
    origins: Integers | None,
) -> tuple[Forecast | None, list[str]]:
    """Return the forecast of a panel and its family with the notes on it, or None with the reason."""
    panel, family = asked
    try:
        recent = affordable(panel, basis, steps, len(panel) - _known(panel))
        found = forecast(
            recent, basis, model, steps, levels, after, added.pretrained, family, added.network, origins
        )
        notes = [*found.notes, *diagnose_forecast(panel, basis, found, steps)]
    except LedgerFedError as error:
        return None, [Note(f"no forecast: {error}", "no forecast", Weight.DECISIVE, panel.name)]
    except Exception as error:  # noqa: BLE001  the other series must still be forecast
        return None, [
            Note(f"no forecast: {failure(panel, error)}", "no forecast", Weight.DECISIVE, panel.name)
        ]
    if recent is not panel:
        notes.append(
            Note(
                f"so far ahead, only the newest {_known(recent):,} rows are used; a shorter horizon uses "
                "more",
                "newest rows only",
            )
        )
    try:
        return with_own_model(found, panel, added), notes
    except InvalidValueError as error:
        return found, [
            *notes,
            decisive(f"forecast without your own model, which failed: {error}", "own model failed"),
        ]


def failure(panel: Panel, error: Exception) -> str:
    """Return words for an unforeseen error in the work on one series."""
    return f"{panel.name!r} failed with {type(error).__name__}: {error}; check its values and times"


def _known(panel: Panel) -> int:
    """Return the number of rows up to the newest value."""
    return 1 + int(np.flatnonzero(~np.isnan(panel.target)).max(initial=-1))


def newest(panels: Iterable[Panel]) -> np.datetime64:
    """Return the instant of the newest value of all panels; InvalidValueError: there is none."""
    known = [panel.instants(panel.times[~np.isnan(panel.target)][-1:]) for panel in panels]
    if not any(times.size for times in known):
        raise InvalidValueError("there is no value to forecast from")
    return np.datetime64(np.concatenate(known).max(), "s")


def checked_levels(levels: Iterable[float]) -> tuple[float, ...]:
    """Return the levels ascending, without repeats; InvalidValueError: one is not between 1 and 100."""
    try:
        found = tuple(sorted(set(levels)))
        wrong = [level for level in found if not 1 <= level < 100]  # 0.8 is meant to be 80 %
    except TypeError as error:
        raise InvalidValueError(
            f"level is a list of percentages, such as [80, 95], got {levels!r}"
        ) from error
    if wrong:
        raise InvalidValueError(f"a level is a percentage between 1 and 100, such as 80, got {wrong[0]:g}")
    return found
