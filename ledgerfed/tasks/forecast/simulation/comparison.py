"""Compares the federation's forecasts of known rows with the best that each member could make alone.

At several cutoffs in the newest rows, all models forecast from what was known then: members fit theirs again,
and the shared model was trained without any of these rows. A sentence names a gain or a loss only where its
confidence interval excludes zero (`data.gain`).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import Executor
from dataclasses import dataclass, field
from functools import partial
from typing import Final

import numpy as np

from ledgerfed.data.gain import Gain, Losses, gain_over_time
from ledgerfed.data.series import Panel
from ledgerfed.data.series.arrays import Floats, Integers, Times
from ledgerfed.limits import some_of
from ledgerfed.tasks.forecast.families.chronos import MEDIAN
from ledgerfed.tasks.forecast.model.parallel import each
from ledgerfed.tasks.forecast.model.plugins import added_models
from ledgerfed.tasks.forecast.model.result import Forecast
from ledgerfed.tasks.forecast.simulation.backtest import forecasts_at, truth
from ledgerfed.tasks.forecast.simulation.baselines import by_best_own, known_rows, own_models, pooled
from ledgerfed.tasks.forecast.simulation.played import Played

NO_DIFFERENCE: Final = 2.0
"""Differences below this, in per cent of the error, are not worth acting on."""
CLEAR: Final = 5.0
"""By how many per cent of its errors the others must help a series to be named."""
NAIVE, OWN, ALONE, TOGETHER, POOLED = "naive", "best own", "alone", "together", "pooled"
PRETRAINED: Final = "pretrained"
MODEL_NAMES: Final = {
    NAIVE: "naive",
    OWN: "best local",
    ALONE: "local",
    TOGETHER: "federated",
    POOLED: "centralized",
    PRETRAINED: "pretrained",
}
"""The field's term for each method; the keys are released as columns and JSON keys."""


@dataclass(frozen=True, slots=True)
class Worth:
    """The errors of different forecasts of one series: root mean squared errors by method, in its unit.

    `naive` repeats the last season; `best own` is the model named `own`, which was best on earlier rows;
    `alone` is ledgerfed without the other members, `together` with them; `pooled` is one LightGBM on all
    rows; `pretrained` is the pretrained model by itself, if it is installed. `losses` are the squared errors
    by time, of forecasts up to `h` rows ahead; without them a gain has no confidence interval.
    """

    series: str
    own: str
    errors: Mapping[str, float]
    losses: Losses | None = field(default=None, compare=False, repr=False)
    h: int = 1

    def ratio(self, way: str = TOGETHER, to: str = OWN) -> float:
        """Return the error of one method divided by another's; 1 if both are zero."""
        return self.errors[way] / self.errors[to] if self.errors[to] else 1.0


def against_rivals(
    panels: Sequence[Panel],
    played: Played,
    cutoffs: Sequence[int],
    on_progress: Callable[[str], None],
    *,
    baselines: bool = True,
    executor: Executor | None = None,
) -> tuple[Worth, ...]:
    """Return for each series the errors of all methods up to the horizon from each cutoff (`forecasts_at`).

    The rounds must be `played` on no row after the first cutoff. `on_progress` is called for each
    series at each cutoff. Without `baselines`, the two methods that need the extra `compare` are left out,
    `best own` and `pooled`, and `own` is empty. A series without a value in the tested rows is left out.
    Raises:
        ConfigurationError: the extra `compare` is not installed.
        InvalidValueError: no series can be forecast.
    """
    if baselines:
        own_models()  # before any work, say what is not installed
    horizon = played.training.horizon
    pretrained = added_models().pretrained
    by_name = {panel.name: panel for panel in panels}
    best: dict[str, str] = {}
    missed: dict[str, dict[str, list[Floats]]] = {}
    times: dict[str, list[Times]] = {}
    for forecasts in forecasts_at(panels, played, cutoffs, horizon, executor=executor):
        places_of = {f.series: _rows_ahead(by_name[f.series], f) for f in forecasts.found}
        steps = max(
            horizon, *(int(ahead[-1]) + 1 for ahead in places_of.values())
        )  # a clock may skip an hour
        known = {f.series: known_rows(by_name[f.series], f.after, steps) for f in forecasts.found}
        everybody = dict(zip(known, pooled([*known.values()], steps), strict=True)) if baselines else {}
        asked = [(rows, best.get(name)) for name, rows in known.items() if baselines]
        own = each(partial(by_best_own, horizon=steps), asked, executor)
        for forecast, chosen in zip(forecasts.found, own if baselines else [None] * len(known), strict=True):
            name = forecast.series
            rows = known[forecast.series]
            ahead = places_of[forecast.series]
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
            times.setdefault(name, []).append(forecast.times)
            for way, found in ways.items():
                missed.setdefault(name, {}).setdefault(way, []).append(came - found)
            on_progress(f"comparing forecasts of {name} from {forecast.label(forecast.after)}")
    losses = {
        name: Losses.of_errors(np.concatenate(times[name]), {w: np.concatenate(e) for w, e in ways.items()})
        for name, ways in missed.items()
    }
    tested = {name: own for name, own in losses.items() if own.keys.size}
    return tuple(Worth(name, best[name], own.errors(), own, horizon) for name, own in tested.items())


def average(found: Sequence[Worth], way: str = TOGETHER, to: str = OWN) -> float:
    """Return the geometric mean, over the series, of one method's error divided by another's."""
    ratios = np.maximum([worth.ratio(way, to) for worth in found], np.finfo(float).tiny)
    return float(np.exp(np.log(ratios).mean()))


def gain_of(found: Sequence[Worth], way: str = TOGETHER, to: str = OWN) -> Gain:
    """Return the `average` as a gain with its confidence interval."""
    losses = [worth.losses for worth in found if worth.losses is not None]
    if len(losses) < len(found):
        return Gain(float(np.log(average(found, way, to))))
    return gain_over_time(losses, way, to, found[0].h)


def verdict(found: Sequence[Worth]) -> str:
    """Return in one sentence whether joining pays."""
    name, times = Counter(worth.own for worth in found).most_common(1)[0]
    own = f"your own {name}" if times == len(found) else "the best of your own models"
    gain = gain_of(found)
    by_others = gain_of(found, to=ALONE)
    beside_own = _beside(gain, own)
    beside_alone = _beside(by_others, "ledgerfed's local forecast")
    if _matters(gain) < 0 or _matters(by_others) < 0:
        advice = "do not join"
    elif _matters(gain) > 0:
        advice = "join" if _matters(by_others) else "no need to join"
    else:
        advice = "no gain is shown"
    return f"{advice}: {beside_own}; {beside_alone}"


def verdict_alone(found: Sequence[Worth]) -> str:
    """Return in one sentence what ledgerfed gives a member that has nobody to join with."""
    return (
        "whether joining pays cannot be said: a federation needs more members that can train. The local "
        f"forecast makes {_beside(gain_of(found, ALONE), 'your own best model')}"
    )


def details(found: Sequence[Worth]) -> Iterator[str]:
    """Yield sentences with the worst series, those that the others help, and a trusted server's errors."""
    worst = max(found, key=Worth.ratio)
    better = sum(worth.ratio() <= 1 for worth in found)
    yield (
        f"on the tested rows, the federated forecast was at least as good as the best local model for "
        f"{better} of {len(found)} series; at worst, for {worst.series}, it made "
        f"{_beside(gain_of([worst]), 'that model', among=len(found))}"
    )
    gains = {worth.series: gain_of([worth], to=ALONE) for worth in found if worth.ratio() <= 1}
    helped = {name: g.percent for name, g in gains.items() if g.shown(len(found)) > 0 and g.percent >= CLEAR}
    if helped:
        named = some_of([f"{name} ({percent:.0f} %)" for name, percent in helped.items()])
        yield f"the others help {named}: so much smaller are federated errors than local ones"
    yield (
        "a centralized LightGBM, for which somebody would have to be trusted with all rows, makes "
        f"{_beside(gain_of(found, POOLED, TOGETHER), 'the federated forecast')}"
    )


def _matters(gain: Gain) -> int:
    """Return 1 for a gain and -1 for a loss that is shown and worth acting on, and otherwise 0."""
    return gain.shown() * (abs(gain.percent) >= NO_DIFFERENCE)


def _beside(gain: Gain, other: str, among: int = 1) -> str:
    """Return in words how errors differ from those of the `other`."""
    if gain.shown(among):
        return f"{gain.size()} errors than {other} ({gain.interval(among)})"
    return f"errors not shown to differ from those of {other} ({gain.interval(among)})"


def _rows_ahead(panel: Panel, forecast: Forecast) -> Integers:
    """Return which of the next rows, from 0, a forecast is for; closed ones are forecast by nobody."""
    return np.asarray(panel.rows_at(forecast.times) - panel.rows_at([forecast.after]) - 1)
