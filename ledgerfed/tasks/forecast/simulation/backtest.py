"""Forecasts rows whose values are known, by models that were not trained on them.

Rules:
- a series' models are fitted once, without the tested rows, and forecast from each of those;
- a forecast that takes another way, as with a pretrained model, a model of the member's own, or too few rows
  for its models, is made as the member gets it, from a few cutoffs (`places`);
- a series that could not have been forecast before the tested rows is left out; so is one that fails, with
  the cause.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import Executor
from dataclasses import dataclass, field, replace
from typing import Any, Final

import numpy as np

from ledgerfed.data.gain import Losses
from ledgerfed.data.regression import Basis
from ledgerfed.data.series import Panel
from ledgerfed.data.series.arrays import Floats, Integers, Times
from ledgerfed.data.tables.frame_columns import Columns
from ledgerfed.display.notes import decisive
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.quorum import FEWEST_TOLERANT
from ledgerfed.tasks.forecast.model.cold_start import FEWEST_VALUES, fewest_values
from ledgerfed.tasks.forecast.model.forecaster import Forecaster, trained
from ledgerfed.tasks.forecast.model.frame import forecast_columns
from ledgerfed.tasks.forecast.model.last_season import earlier_seasons
from ledgerfed.tasks.forecast.model.network import Shared
from ledgerfed.tasks.forecast.model.parallel import each
from ledgerfed.tasks.forecast.model.plugins import NONE, AddedModels, added_models
from ledgerfed.tasks.forecast.model.predict import failure, forecast_all, newest
from ledgerfed.tasks.forecast.model.result import Forecast, Forecasts
from ledgerfed.tasks.forecast.model.views import affordable
from ledgerfed.tasks.forecast.simulation.played import Played

LEAST_TESTED: Final = 60
MOST_WINDOWS: Final = 6
MODELS: Final = ("naive", "alone", "together")


@dataclass(frozen=True, slots=True)
class Backtest:
    """The squared errors of MODELS by series, up to the `horizon`, and a sentence for each that `failed`."""

    horizon: int
    losses: Mapping[str, Losses] = field(default_factory=dict)
    failed: Mapping[str, str] = field(default_factory=dict)
    short: frozenset[str] = frozenset()
    """The series with at most a season before the tested rows, whose naive forecast is the last value."""


def most_tested(panels: Sequence[Panel], horizon: int) -> int:
    """Return how many of the newest known rows to test on: four horizons or 60, at most a quarter of all.

    Members with too few rows for a test of four horizons are ignored, unless most have as few.
    """
    lengths = sorted((int((~np.isnan(panel.target)).sum()) for panel in panels), reverse=True)
    most = max(FEWEST_TOLERANT, len(lengths) // 2 + 1)
    counting = [length for length in lengths if length >= 16 * horizon] if len(lengths) > most else lengths
    shortest = (counting if len(counting) >= most else lengths)[-1]
    return max(horizon, min(shortest // 4, max(4 * horizon, LEAST_TESTED)))


def places(rows: int, horizon: int) -> list[int]:
    """Return the cutoffs for tests up to the horizon, as rows before the newest value, oldest first.

    They lie within the newest `rows`, one row more than the horizon apart, so that they begin at different
    times of a day or week.
    """
    windows = min(MOST_WINDOWS, 1 + max(0, rows - horizon) // (horizon + 1))
    return [horizon + (horizon + 1) * window for window in reversed(range(windows))]


def backtest(members: Sequence[Forecaster], horizon: int, rows: int) -> dict[str, dict[str, float]]:
    """Return the errors by model of members that were trained without their newest `rows` values.

    They are root mean squares over the tested rows and all steps of the horizon, in the target's unit. A
    forecast counts if it was made from the last row that was trained on or a later one, and every model made
    one. Where a member trained on less than a season, the naive forecast repeats the last value instead. One
    without any forecast that counts is left out.
    """
    tested = {m.name: _from_every_row(m, np.arange(len(m.values)), horizon, rows) for m in members}
    return {name: losses.errors() for name, losses in tested.items() if losses.keys.size}


def backtested(
    panels: Sequence[Panel],
    played: Played,
    rows: int,
    executor: Executor | None,
    on_progress: Callable[[str], None],
) -> Backtest:
    """Return the errors of each series on the newest `rows`, which the rounds were `played` without."""
    added = added_models()
    test = _Test(
        basis=played.basis,
        model=played.shared,
        ahead=played.ahead,
        horizon=played.training.horizon,
        rows=rows,
        last=newest(panels),
        added=added,
    )
    asked = [(panel, played.training.family_of(panel.name)) for panel in panels]
    losses: dict[str, Losses] = {}
    failed: dict[str, str] = {}
    for panel, found in zip(panels, each(test, asked, executor, large=added != NONE), strict=True):
        if isinstance(found, str):
            failed[panel.name] = found
        elif found is not None and found.keys.size:
            losses[panel.name] = found
        on_progress(f"testing {panel.name}")
    short = frozenset(panel.name for panel in panels if test.is_short(panel))
    return Backtest(test.horizon, losses, failed, short)


@dataclass(frozen=True, slots=True, eq=False)
class _Test:
    """The test of a series with its family; `last` is the instant of the newest value of all series."""

    basis: Basis
    model: Shared
    ahead: int
    horizon: int
    rows: int
    last: np.datetime64
    added: AddedModels

    def __call__(self, asked: tuple[Panel, str]) -> Losses | str | None:
        """Return the series' losses, or why it has none; None if it is too young."""
        panel, family = asked
        known = (~np.isnan(panel.target[: max(0, len(panel) - self.ahead)])).sum()
        fewest = fewest_values(panel.frequency)  # for a cold start; own models may need fewer
        if known < min(FEWEST_VALUES, fewest):
            return None
        try:
            return self._fitted_once(panel, family) or self._from_cutoffs(panel, family)
        except InvalidValueError as error:
            return None if known < fewest else f"{panel.name!r} was not compared: {error}"
        except Exception as error:  # noqa: BLE001  the others are still compared
            return decisive(f"not compared: {failure(panel, error)}", "not compared")

    def is_short(self, panel: Panel) -> bool:
        """Return whether the series has at most a season of rows before the tested ones."""
        return len(panel) - self.ahead <= panel.frequency.season

    def _fitted_once(self, panel: Panel, family: str) -> Losses | None:
        if self.added != NONE:
            return None
        recent = affordable(panel, self.basis, self.horizon, self.ahead)
        try:
            member = trained(recent, self.basis, self.ahead, self.model, family)
        except InvalidValueError:  # its forecast takes the cold start then, or says why not
            return None
        return _from_every_row(member, recent.instants(member.own.panel.times), self.horizon, self.rows)

    def _from_cutoffs(self, panel: Panel, family: str) -> Losses:
        made: list[Forecast] = []
        for cutoff in places(self.rows, self.horizon):
            earlier, after = _before([panel], self.last, cutoff)
            found = forecast_all(
                earlier,
                self.basis,
                self.model,
                steps=self.horizon,
                after=after,
                added=self.added,
                family=family,
            )
            if found.found and self.is_short(panel):
                known = earlier[0].target[~np.isnan(earlier[0].target)]
                made += [replace(one, naive=np.full_like(one.naive, known[-1])) for one in found.found]
            else:
                made += found.found
        true = np.concatenate([truth(panel, forecast) for forecast in made])
        naive, alone, together = np.hstack([[f.naive, f.alone, f.mean] for f in made])
        missed = {"naive": true - naive, "alone": true - alone, "together": true - together}
        return Losses.of_errors(np.concatenate([forecast.times for forecast in made]), missed)


def _from_every_row(member: Forecaster, times: Times | Integers, horizon: int, rows: int) -> Losses:
    """Return the losses of a member's models on the `rows` after those that they were trained on."""
    lag = member.prepared.whole.basis.frequency.season
    tested = slice(member.trained, member.trained + rows)
    together, alone = map(member.in_unit, member.standard_paths(horizon))
    naive = earlier_seasons(member.values, lag if lag < member.trained else 1, horizon)
    unseen = np.arange(len(times[tested])) >= np.arange(horizon)[:, None]
    missed = {
        model: np.where(unseen, member.values[tested] - paths[:, tested], np.nan)
        for model, paths in zip(MODELS, (naive, alone, together), strict=True)
    }
    return Losses.of_errors(times[tested], missed)


def forecasts_at(
    panels: Sequence[Panel],
    played: Played,
    cutoffs: Sequence[int],
    horizon: int,
    *,
    levels: Sequence[float] = (),
    executor: Executor | None = None,
    on_progress: Callable[[str], None] = lambda _: None,
) -> Iterator[Forecasts]:
    """Yield the members' forecasts from each cutoff, which counts rows before the newest value of all.

    Each member's own model is fitted again at each cutoff; the shared model stays the same. Series that
    begin later are left out. `executor` and `on_progress` are those of `forecast_all`.
    """
    last = newest(panels)
    added = added_models()
    model = played.shared
    for cutoff in cutoffs:
        earlier, after = _before(panels, last, cutoff)
        yield forecast_all(
            earlier,
            played.basis,
            model,
            steps=horizon,
            levels=levels,
            after=after,
            added=added,
            family=played.training.families,
            executor=executor,
            on_progress=on_progress,
        )


def _before(panels: Sequence[Panel], last: np.datetime64, cutoff: int) -> tuple[list[Panel], np.datetime64]:
    """Return the panels that had begun `cutoff` rows before the instant `last`, up to then, and that time."""
    first = panels[0]
    after = first.instants(first.grid(first.rows_at([last]) - cutoff))[0]
    stops = [int(np.clip(panel.rows_at([after])[0] + 1, 0, len(panel))) for panel in panels]
    return [panel.head(stop) for panel, stop in zip(panels, stops, strict=True) if stop], after


def window_table(
    panels: Sequence[Panel], forecasts: Sequence[Forecast], names: Columns
) -> dict[str, list[Any]]:
    """Return a table of forecasts from several cutoffs, with the true values and the naive forecasts."""
    by_name = {panel.name: panel for panel in panels}
    found = [(by_name[forecast.series], forecast) for forecast in forecasts]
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
    """Return the true values for a forecast's times, float64 [horizon]; NaN where they are missing."""
    rows = panel.rows_at(forecast.times)
    known = np.full(max(len(panel), int(rows[-1]) + 1), np.nan)
    known[: len(panel)] = panel.target
    return np.asarray(known[rows])
