"""Forecasts rows whose values are known, by models that were not trained on them."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Executor
from functools import partial
from typing import Any, Final

import numpy as np

from ledgerfed.exchange import Basis
from ledgerfed.exchange.design import back
from ledgerfed.forecasting.forecaster import Forecaster, trained
from ledgerfed.forecasting.frame import forecast_columns
from ledgerfed.forecasting.parallel import each
from ledgerfed.forecasting.plugins import added_models
from ledgerfed.forecasting.predict import affordable, forecast_all, newest
from ledgerfed.forecasting.result import Forecast, Forecasts
from ledgerfed.membership.settings import FEWEST_MEMBERS
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.series import Panel
from ledgerfed.series.arrays import Floats
from ledgerfed.simulation.rounds import Played
from ledgerfed.tables.dataframe import Columns

LEAST_TESTED: Final = 60
MODELS: Final = ("naive", "alone", "together")


def most_tested(panels: Sequence[Panel], h: int) -> int:
    """Return how many of the newest known rows to test on: four horizons or 60, at most a quarter of all.

    Members with too few rows for a test of four horizons are ignored, unless most have as few.
    """
    lengths = sorted((int((~np.isnan(panel.target)).sum()) for panel in panels), reverse=True)
    most = max(FEWEST_MEMBERS, len(lengths) // 2 + 1)
    counting = [length for length in lengths if length >= 16 * h] if len(lengths) > most else lengths
    shortest = (counting if len(counting) >= most else lengths)[-1]
    return max(h, min(shortest // 4, max(4 * h, LEAST_TESTED)))


def backtest(members: Sequence[Forecaster], h: int, rows: int) -> dict[str, dict[str, float]]:
    """Return the errors by model of members that were trained without their newest `rows` values.

    They are root mean squares over the tested rows and all horizons up to `h`, in the target's unit. A
    forecast counts if it was made from the last row that was trained on or a later one, and every model made
    one. Where a member trained on less than a season, the naive forecast repeats the last value instead. One
    without any forecast that counts is left out.
    """
    found = {}
    for member in members:
        lag, known = member.prepared.whole.basis.frequency.season, member.trained + rows
        together, alone = map(member.in_unit, member.standard_paths(h))
        naive = _last_season(member.values, lag if lag < member.trained else 1, h)
        forecasts = {"naive": naive, "alone": alone, "together": together}
        missed = {model: (member.values - paths)[:, :known] for model, paths in forecasts.items()}
        made = np.arange(known) - np.arange(1, h + 1)[:, None]
        counts = (made >= member.trained - 1) & ~np.isnan(sum(missed.values()))
        if counts.any():
            found[member.name] = {m: float(np.sqrt(np.mean(miss[counts] ** 2))) for m, miss in missed.items()}
    return found


def backtest_all(
    panels: Sequence[Panel],
    played: Played,
    h: int,
    rows: int,
    executor: Executor | None,
    on_progress: Callable[[str], None],
) -> dict[str, dict[str, float]]:
    """Return `backtest` of each series, also of one too short to train the shared model, if it has models."""
    work = partial(_errors, basis=played.basis, ahead=played.ahead, model=played.model, h=h, rows=rows)
    found: dict[str, dict[str, float]] = {}
    for panel, errors in zip(panels, each(work, panels, executor), strict=True):
        found |= errors
        on_progress(f"testing {panel.name}")
    return found


def _errors(
    panel: Panel, basis: Basis, ahead: int, model: GlobalModel, h: int, rows: int
) -> dict[str, dict[str, float]]:
    try:
        return backtest([trained(affordable(panel, basis, h, ahead), basis, ahead, model)], h, rows)
    except Exception:  # noqa: BLE001  the others are still compared, and the summary names this one
        return {}


def _last_season(values: Floats, lag: int, steps: int) -> Floats:
    """Return the value a season or more earlier, known 1 to `steps` rows before, float64 [steps, T]."""
    return np.array([back(values, lag * -(-step // lag)) for step in range(1, steps + 1)])


def forecasts_at(
    panels: Sequence[Panel],
    basis: Basis,
    model: GlobalModel,
    cutoffs: Sequence[int],
    h: int,
    levels: Sequence[float] = (),
    *,
    executor: Executor | None = None,
    on_progress: Callable[[str], None] = lambda _: None,
) -> Iterator[Forecasts]:
    """Yield the members' forecasts of `h` rows from each cutoff, as rows before the newest value of all.

    Each member's own model is fitted again at each cutoff; the shared `model` stays the same. Series that
    begin later are left out. `executor` and `on_progress` are those of `forecast_all`.
    """
    last, added = newest(panels), added_models()
    for cutoff in cutoffs:
        first = panels[0]
        after = first.instants(first.grid(first.rows_at([last]) - cutoff))[0]
        stops = [int(np.clip(panel.rows_at([after])[0] + 1, 0, len(panel))) for panel in panels]
        earlier = [panel.head(stop) for panel, stop in zip(panels, stops, strict=True) if stop]
        yield forecast_all(
            earlier, basis, model, h, levels, after, added, executor=executor, on_progress=on_progress
        )


def windows(
    panels: Sequence[Panel],
    basis: Basis,
    model: GlobalModel,
    cutoffs: Sequence[int],
    h: int,
    levels: Sequence[float],
    names: Columns,
    warn: Callable[[str], None],
    *,
    executor: Executor | None = None,
    on_progress: Callable[[str], None] = lambda _: None,
) -> dict[str, list[Any]]:
    """Return a table of forecasts of `h` rows from each cutoff, with the true values and the naive forecasts.

    `warn` is called with a message for each series that cannot be forecast; `forecasts_at` has the rest.
    """
    found: list[tuple[Panel, Forecast]] = []
    by_name = {panel.name: panel for panel in panels}
    for forecasts in forecasts_at(
        panels, basis, model, cutoffs, h, levels, executor=executor, on_progress=on_progress
    ):
        found += [(by_name[forecast.series], forecast) for forecast in forecasts.found]
        for note in forecasts.notes:
            warn(note)
    found.sort(key=lambda item: (item[1].series, item[1].after))
    columns = forecast_columns([forecast for _, forecast in found], names.series, names.time)
    first = {name: columns.pop(name) for name in (names.series, names.time)}
    return {
        **first,
        "cutoff": [cell for _, f in found for cell in f.dated(np.array([f.after])) * len(f.times)],
        names.target: np.concatenate([truth(*item) for item in found]).tolist(),
        **columns,
        "alone": np.concatenate([forecast.alone for _, forecast in found]).tolist(),
        "naive": np.concatenate([forecast.naive for _, forecast in found]).tolist(),
    }


def truth(panel: Panel, forecast: Forecast) -> Floats:
    """Return the true values for a forecast's times, float64 [h]; NaN where they are missing."""
    rows = panel.rows_at(forecast.times)
    known = np.full(max(len(panel), int(rows[-1]) + 1), np.nan)
    known[: len(panel)] = panel.target
    return np.asarray(known[rows])
