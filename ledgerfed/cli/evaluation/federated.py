"""ledgerfed's errors on a table, by the calls that a user makes and with their defaults.

Rules:
- `simulate` gets the rows up to the first cutoff, and `forecasts` the rows up to each: no later row is read,
  not even to find unusual values;
- every published value is scored, also one that ledgerfed would leave out as unusual.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

import numpy as np

from ledgerfed.data.gain import Losses
from ledgerfed.data.series import Panel
from ledgerfed.data.series.arrays import Floats
from ledgerfed.display.notes import subject_of
from ledgerfed.tasks.forecast.families.chronos import MEDIAN
from ledgerfed.tasks.forecast.model.plugins import added_models
from ledgerfed.tasks.forecast.model.result import Forecast
from ledgerfed.tasks.forecast.simulation.baselines import known_rows
from ledgerfed.tasks.forecast.simulation.comparison import ALONE, NAIVE, PRETRAINED, TOGETHER

if TYPE_CHECKING:
    import pandas as pd


def known_at(panels: Sequence[Panel], cutoff: int) -> pd.DataFrame:
    """Return the long table of panels that end together, without their last `cutoff` rows."""
    import pandas as pd

    rows = ({"unique_id": p.name, "ds": p.times[:-cutoff], "y": p.target[:-cutoff]} for p in panels)
    return pd.concat(map(pd.DataFrame, rows), ignore_index=True)


def forecast_errors(
    panels: Sequence[Panel],
    cutoffs: Sequence[int],
    h: int,
    on_left_out: Callable[[str], None],
    privacy: str | None = None,
) -> dict[str, dict[str, float]]:
    """Return by series and method the RMSE of forecasts of `h` rows from each cutoff, the oldest first.

    A series with a value that was not forecast is left out, and `on_left_out` is told why. `privacy` is as in
    `simulate`.
    """
    from ledgerfed.sdk.simulate import simulate

    federation = simulate(known_at(panels, cutoffs[0]), h, privacy=privacy)
    made = [federation.forecasts(df=known_at(panels, cutoff)) for cutoff in cutoffs]
    found = {}
    for panel in panels:
        own = [
            forecast for forecasts in made for forecast in forecasts.found if forecast.series == panel.name
        ]
        tested = np.concatenate([len(panel) - cutoff + np.arange(h) for cutoff in cutoffs])
        losses = Losses.of_errors(tested, {way: e[tested] for way, e in _missed(panel, own).items()})
        if losses.counts.sum() == (~np.isnan(panel.target[tested])).sum():
            found[panel.name] = losses.errors()
        else:
            why = (note for forecasts in made for note in forecasts.notes if subject_of(note) == panel.name)
            on_left_out(f"{panel.name!r} is left out: {next(why, 'not all its values were forecast')}")
    return found


def _missed(panel: Panel, forecasts: Sequence[Forecast]) -> dict[str, Floats]:
    """Return each method's errors on the panel's rows, float64 [T]; NaN where it made no forecast."""
    pretrained = added_models().pretrained
    ways = (NAIVE, ALONE, TOGETHER, *(() if pretrained is None else (PRETRAINED,)))
    missed = np.full((len(ways), len(panel)), np.nan)
    for forecast in forecasts:
        rows, made = panel.rows_at(forecast.times), [forecast.naive, forecast.alone, forecast.mean]
        if pretrained is not None:
            ahead = rows - panel.rows_at([forecast.after]) - 1
            known = known_rows(panel, forecast.after, steps := int(ahead[-1]) + 1)
            made.append(pretrained.forecast(known.values, steps, known.known.T)[MEDIAN][ahead])
        missed[:, rows] = panel.target[rows] - np.array(made)
    return dict(zip(ways, missed, strict=True))
