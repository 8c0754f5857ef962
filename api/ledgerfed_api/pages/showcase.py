"""The demo's title and forecasts on its overview, and the links between its federations."""

from __future__ import annotations

from pathlib import Path
from typing import Any, Final

import numpy as np
from starlette.types import Scope

from ledgerfed.display.numbers import readable
from ledgerfed.node.runtime.storage.showcase import ShownForecast, demo_workspaces, read_showcase
from ledgerfed.store.chain_place import OWN_CHAIN
from ledgerfed_api.access import STUDY_PREFIX
from ledgerfed_api.demo_federations import TOP
from ledgerfed_api.pages.figures import Axis, Band, Curve, figure

_LABELS: Final = {"forecast": "Forecasting", "risk": "Risk prediction", "statistics": "Statistics"}


def demo_bar(scope: Scope, directory: Path) -> dict[str, Any] | None:
    """Return what stands above each page of the demo: its federations' `labels`, by their paths' base."""
    top = scope.get(TOP, directory)
    if not (workspaces := demo_workspaces(top)):
        return None
    labels = {
        "" if place == top else STUDY_PREFIX + task: _LABELS[task] for task, place in workspaces.items()
    }
    has_own_clock = workspaces.get("forecast") == directory and (directory / OWN_CHAIN).exists()
    return {"labels": labels, "has_own_clock": has_own_clock}


def showcase_of(directory: Path, *, with_forecasts: bool) -> dict[str, Any]:
    """Return the values that a demo's workspace adds to a page; its title replaces the federation's name."""
    showcase = read_showcase(directory)
    if showcase is None:
        return {"about": "", "shown_forecasts": []}
    forecasts = showcase.forecasts if with_forecasts else ()
    shown = [_shown(index, forecast) for index, forecast in enumerate(forecasts)]
    return {"federation": showcase.title, "about": showcase.about, "shown_forecasts": shown}


def _shown(index: int, forecast: ShownForecast) -> dict[str, Any]:
    times = np.array(forecast.times, "datetime64[s]")
    dates = [str(time).removesuffix("T00:00:00").replace("T", " ") for time in times]
    past = [None] * len(forecast.observed)
    curves = [
        Curve("observed", "past", [*forecast.observed, *[None] * len(forecast.federated)]),
        Curve("local", "alone", [*past, *forecast.local]),
        Curve("federated", "together", [*past, *forecast.federated]),
    ]
    interval = Band("80 % prediction interval", [*past, *forecast.low], [*past, *forecast.high])
    title = f"{forecast.member}: forecasts up to horizon {len(forecast.federated)}"
    return {
        "member": forecast.member,
        "time": dates[len(past)],
        "first": [readable(values[0]) for values in (forecast.federated, forecast.low, forecast.high)],
        "chart": figure(f"forecast-{index}", title, Axis(forecast.times, dates), curves, [interval]),
    }
