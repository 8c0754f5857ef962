"""What the dashboard shows of the demo's forecast federation: a title, a sentence, and a chart a member."""

from __future__ import annotations

from collections.abc import Sequence
from math import isfinite
from typing import Final

import numpy as np

from ledgerfed.cli.evaluation.demo import DemoScenario
from ledgerfed.data.series import Panel
from ledgerfed.node.runtime.storage.showcase import Showcase, ShownForecast
from ledgerfed.tasks.forecast.model.result import Forecast
from ledgerfed.tasks.forecast.simulation.nodes import Member

TITLES: Final = {
    "transit": "Ridership at Chicago railway stations",
    "health": "Heart rates in intensive care",
    "industry": "Agitator power of an industrial dryer",
}
OBSERVED: Final = 28
"""How many of the newest rows a chart shows before the forecasts."""


def showcase(scenario: DemoScenario, members: Sequence[Member], forecasts: Sequence[Forecast]) -> Showcase:
    """Return the scenario's title and its members' forecasts, which are in the same order."""
    byzantine = " and ".join(member.panel.name for member in members if member.attack)
    about = (
        f"{len(members)} members forecast {scenario.basis.measured}. "
        f"{byzantine} are Byzantine: they cheat on purpose."
    )
    charts = [
        _make_chart(member.panel, forecast) for member, forecast in zip(members, forecasts, strict=True)
    ]
    return Showcase(TITLES[scenario.name], about, charts)


def _make_chart(panel: Panel, forecast: Forecast) -> ShownForecast:
    """Return a series' newest values, its federated and local forecasts, and the 80 % prediction interval."""
    times = np.concatenate([panel.times[-OBSERVED:], forecast.times]).astype("datetime64[s]")
    low, high = forecast.bands[80]
    return ShownForecast(
        member=panel.name,
        times=times.astype(np.int64).tolist(),
        observed=[value if isfinite(value) else None for value in panel.target[-OBSERVED:].tolist()],
        federated=forecast.mean.tolist(),
        local=forecast.alone.tolist(),
        low=low.tolist(),
        high=high.tolist(),
    )
