"""Compares the federation's forecasts of known rows with the best that each member could make alone.

At several cutoffs in the newest rows, all models forecast from what was known then: members fit theirs again,
and the shared model was trained without any of these rows.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import Executor
from dataclasses import dataclass
from functools import partial
from typing import Final

import numpy as np

from ledgerfed.exchange import Basis
from ledgerfed.forecasting.parallel import each
from ledgerfed.forecasting.plugins import added_models
from ledgerfed.forecasting.result import Forecast
from ledgerfed.limits import some_of
from ledgerfed.models.chronos import MEDIAN
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.series import Panel, align
from ledgerfed.series.arrays import Floats, Integers
from ledgerfed.simulation.backtest import forecasts_at, truth
from ledgerfed.simulation.baselines import AGAIN, Rows, choose, own_models, pooled
from ledgerfed.tables.dataframe import KNOWN
from ledgerfed.tables.public_holidays import CALENDAR

NO_DIFFERENCE: Final = 2.0
"""Differences below this, in per cent of the error, count as chance."""
CLEAR: Final = 5.0
"""By how many per cent of its errors the others must help a series to be named."""
MOST_WINDOWS: Final = 6
NAIVE, OWN, ALONE, TOGETHER, POOLED = "naive", "best own", "alone", "together", "pooled"
PRETRAINED: Final = "pretrained"


@dataclass(frozen=True, slots=True)
class Worth:
    """The errors of different forecasts of one series: root mean squared errors by method, in its unit.

    `naive` repeats the last season; `best own` is the model named `own`, which was best on earlier rows;
    `alone` is ledgerfed without the other members, `together` with them; `pooled` is one LightGBM on all
    rows; `pretrained` is the pretrained model by itself, if it is installed.
    """

    series: str
    own: str
    errors: Mapping[str, float]

    def ratio(self, way: str = TOGETHER, to: str = OWN) -> float:
        """Return the error of one method divided by another's; 1 if both are zero."""
        return self.errors[way] / self.errors[to] if self.errors[to] else 1.0


def places(rows: int, h: int) -> list[int]:
    """Return the cutoffs for tests of `h` rows, as rows before the newest value, oldest first.

    They lie within the newest `rows`, one row more than `h` apart, so that they begin at different times of a
    day or week.
    """
    windows = min(MOST_WINDOWS, 1 + max(0, rows - h) // (h + 1))
    return [h + (h + 1) * window for window in reversed(range(windows))]


def against_rivals(
    panels: Sequence[Panel],
    basis: Basis,
    model: GlobalModel,
    cutoffs: Sequence[int],
    h: int,
    on_progress: Callable[[str], None],
    *,
    baselines: bool = True,
    executor: Executor | None = None,
) -> tuple[Worth, ...]:
    """Return for each series the errors of all methods on `h` rows from each cutoff (`forecasts_at`).

    The shared `model` must be trained on no row after the first cutoff. `on_progress` is called for each
    series at each cutoff. Without `baselines`, the two methods that need the extra `compare` are left out,
    `best own` and `pooled`, and `own` is empty. A series without a value in the tested rows is left out.
    Raises:
        ConfigurationError: the extra `compare` is not installed.
        InvalidValueError: no series can be forecast.
    """
    if baselines:
        own_models()  # before any work, say what is not installed
    pretrained = added_models().pretrained
    by_name = {panel.name: panel for panel in panels}
    best: dict[str, str] = {}
    missed: dict[str, dict[str, list[Floats]]] = {}
    for forecasts in forecasts_at(panels, basis, model, cutoffs, h, executor=executor):
        places_of = {f.series: _rows_ahead(by_name[f.series], f) for f in forecasts.found}
        steps = max(h, *(int(ahead[-1]) + 1 for ahead in places_of.values()))  # a clock may skip an hour
        known = {f.series: _rows(by_name[f.series], f, steps) for f in forecasts.found}
        everybody = dict(zip(known, pooled([*known.values()], steps), strict=True)) if baselines else {}
        asked = [(rows, best.get(name)) for name, rows in known.items() if baselines]
        own = each(partial(_by_best_own, h=steps), asked, executor)
        for forecast, chosen in zip(forecasts.found, own if baselines else [None] * len(known), strict=True):
            name, rows, ahead = forecast.series, known[forecast.series], places_of[forecast.series]
            best[name] = chosen[0] if chosen else ""
            ways = {
                NAIVE: forecast.naive,
                **({OWN: chosen[1][ahead]} if chosen else {}),
                ALONE: forecast.alone,
                TOGETHER: forecast.mean,
                **({POOLED: everybody[name][ahead]} if baselines else {}),
            }
            if pretrained is not None:
                ways[PRETRAINED] = pretrained.forecast(rows.values, steps, rows.known.T)[MEDIAN][ahead]
            came = truth(by_name[name], forecast)
            for way, found in ways.items():
                missed.setdefault(name, {}).setdefault(way, []).append(came - found)
            on_progress(f"comparing forecasts of {name} from {forecast.label(forecast.after)}")
    return tuple(
        Worth(name, best[name], {way: _size(errors) for way, errors in ways.items()})
        for name, ways in missed.items()
        if not np.isnan(np.concatenate(ways[TOGETHER])).all()
    )


def _by_best_own(asked: tuple[Rows, str | None], h: int) -> tuple[str, Floats]:
    """Return the name of a series' best own model, which is chosen now unless it is given, and its forecast.

    Where the model cannot be fitted, the last season stands in.
    """
    (rows, name), models = asked, own_models()
    name = name or choose(models, rows, h)
    found = models[name](rows, h)
    return name, found if np.isfinite(found).all() else models[AGAIN](rows, h)


def average(found: Sequence[Worth], way: str = TOGETHER, to: str = OWN) -> float:
    """Return the geometric mean, over the series, of one method's error divided by another's."""
    ratios = np.maximum([worth.ratio(way, to) for worth in found], np.finfo(float).tiny)
    return float(np.exp(np.log(ratios).mean()))


def verdict(found: Sequence[Worth]) -> str:
    """Return in one sentence whether joining pays."""
    name, times = Counter(worth.own for worth in found).most_common(1)[0]
    own = f"your own {name}" if times == len(found) else "the best of your own models"
    gain, by_others = (100 * (1 - average(found, to=other)) for other in (OWN, ALONE))
    if gain <= -NO_DIFFERENCE:
        return f"do not join: {own} makes {100 - 100 / average(found):.0f} % smaller errors"
    if gain < NO_DIFFERENCE:
        return f"no gain: {own} is as good"
    if by_others < NO_DIFFERENCE:
        return (
            f"no need to join: ledgerfed makes {gain:.0f} % smaller errors than {own}, and it is as good "
            "without the others"
        )
    return (
        f"join: {gain:.0f} % smaller errors than {own}, and {by_others:.0f} % smaller than ledgerfed makes "
        "without the others"
    )


def verdict_alone(found: Sequence[Worth]) -> str:
    """Return in one sentence what ledgerfed gives a member that has nobody to join with."""
    gain = 100 * (1 - average(found, ALONE))
    size = (
        "as large as"
        if abs(gain) < NO_DIFFERENCE
        else f"{abs(gain):.0f} % {'smaller' if gain > 0 else 'larger'} than"
    )
    return (
        "whether joining pays cannot be said: a federation needs four members that can train. Alone, "
        f"ledgerfed's errors are {size} those of your own best model"
    )


def details(found: Sequence[Worth]) -> Iterator[str]:
    """Yield sentences with the worst series, and a comparison with a trusted server."""
    worst = max(found, key=Worth.ratio)
    better = sum(worth.ratio() <= 1 for worth in found)
    yield (
        f"together is at least as good as the best own model for {better} of {len(found)} series; at worst, "
        f"for {worst.series}, its errors are {abs(100 * worst.ratio() - 100):.0f} % "
        f"{'larger' if worst.ratio() > 1 else 'smaller'}"
    )
    helped = [w for w in found if w.ratio() <= 1 and 100 * (1 - w.ratio(to=ALONE)) >= CLEAR]
    if helped:
        gains = some_of([f"{w.series} ({100 * (1 - w.ratio(to=ALONE)):.0f} %)" for w in helped])
        yield f"the others help {gains}: so much smaller are errors than by ledgerfed alone"
    pool = 100 * (average(found, POOLED, TOGETHER) - 1)
    yield (
        "one LightGBM on everybody's rows, for which somebody would have to be trusted with them, makes "
        f"{abs(pool):.0f} % {'larger' if pool > 0 else 'smaller'} errors than together"
    )


def _rows_ahead(panel: Panel, forecast: Forecast) -> Integers:
    """Return which of the next rows, from 0, a forecast is for; closed ones are forecast by nobody."""
    return np.asarray(panel.rows_at(forecast.times) - panel.rows_at([forecast.after]) - 1)


def _rows(panel: Panel, forecast: Forecast, h: int) -> Rows:
    """Return the part of a series that was known when it was forecast."""
    known = int(panel.rows_at([forecast.after])[0]) + 1
    first = int(np.flatnonzero(~np.isnan(panel.target))[0])
    beyond = (0, max(0, known + h - len(panel)))  # a series that reports late ends sooner
    columns = [m.values for m in align(panel).modalities if m.name in (KNOWN, CALENDAR)]
    channels = np.pad(np.nan_to_num(np.hstack([np.empty((len(panel), 0)), *columns])), (beyond, (0, 0)))
    target = np.pad(panel.target, beyond, constant_values=np.nan)
    values, times = (
        _without_gaps(target[first:known], panel.frequency.season),
        panel.grid(range(first, known + h)),
    )
    return Rows(values, times, channels[first : known + h], panel.period, panel.rule)


def _without_gaps(values: Floats, cycle: int) -> Floats:
    """Fill each gap with the value one season earlier; in the first season, with the row before."""
    filled = values.copy()
    for row in np.flatnonzero(np.isnan(filled)):
        filled[row] = filled[row - cycle if row >= cycle else row - 1]
    return filled


def _size(errors: Sequence[Floats]) -> float:
    return float(np.sqrt(np.nanmean(np.concatenate(errors) ** 2)))
