"""Draws charts of forecasts, and of the errors with and without joining."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

import numpy as np
from matplotlib import rcParams
from matplotlib.axes import Axes
from matplotlib.figure import Figure

from ledgerfed.forecasting.result import Forecast
from ledgerfed.series import Panel
from ledgerfed.simulation.comparison import ALONE, OWN, POOLED, TOGETHER, Worth


def saved_as(path: Path) -> Path:
    """Return the file that matplotlib writes for a path: it adds an ending where there is none."""
    return path if path.suffix else Path(f"{str(path).rstrip('.')}.{rcParams['savefig.format']}")


def draw(panels: Sequence[Panel], forecasts: Sequence[Forecast], *, together: bool = True) -> Figure:
    """Return a figure with a small chart for each series: past values, forecasts and bands.

    `together`: the series belong to a federation, so the forecast without it stands beside.
    """
    beside = min(2, len(forecasts))
    rows = -(-len(forecasts) // beside)
    figure = Figure(figsize=(11, 2.2 * rows + 0.6), layout="constrained")
    charts = figure.subplots(rows, beside, squeeze=False).ravel()
    by_name = {panel.name: panel for panel in panels}
    for chart, forecast in zip(charts, forecasts, strict=False):
        _draw_series(chart, by_name[forecast.series], forecast, together=together)
    for chart in charts[len(forecasts) :]:
        chart.set_axis_off()
    handles, labels = charts[0].get_legend_handles_labels()
    figure.legend(handles, labels, loc="outside upper center", ncols=len(labels), frameon=False)
    return figure


def _draw_series(chart: Axes, panel: Panel, forecast: Forecast, *, together: bool) -> None:
    now, mean = int(np.searchsorted(panel.times, forecast.times[0])), forecast.mean
    past = slice(max(0, now - max(6 * len(mean), 30)), now)
    chart.plot(panel.times[past], panel.target[past], color="0.45", linewidth=1, label="so far")
    for lower, upper in forecast.bands.values():
        chart.fill_between(forecast.times, lower, upper, color="C0", alpha=0.2, linewidth=0)
    label = "together, with band" if together else "forecast, with band"
    chart.plot(forecast.times, mean, color="C0", linewidth=1.8, label=label)
    if together:
        chart.plot(forecast.times, forecast.alone, color="C1", linewidth=1.2, linestyle="--", label="alone")
    chart.set_title(panel.name, fontsize=10, loc="left")
    chart.tick_params(labelsize=7)
    chart.spines[["top", "right"]].set_visible(False)


def draw_worth(found: Sequence[Worth], title: str) -> Figure:
    """Return a chart with a line for each series: its errors relative to its best own model's."""
    ordered = sorted(found, key=Worth.ratio, reverse=True)
    figure = Figure(figsize=(9, 0.3 * len(ordered) + 1.6), layout="constrained")
    chart, rows = figure.subplots(), np.arange(len(ordered))
    for way, colour, mark in ((POOLED, "0.6", "s"), (ALONE, "C1", "D"), (TOGETHER, "C0", "o")):
        percent = [100 * (worth.ratio(way) - 1) for worth in ordered]
        chart.plot(percent, rows, mark, color=colour, label=way, markersize=7 if way == TOGETHER else 5)
    chart.axvline(0, color="0.3", linewidth=1)
    chart.set_yticks(rows, [f"{worth.series} ({worth.own})" for worth in ordered], fontsize=8)
    chart.set_xlabel(f"error beside that of the {OWN} model, in per cent; further left is better")
    chart.set_title(title, fontsize=10, loc="left", wrap=True)
    chart.spines[["top", "right"]].set_visible(False)
    chart.grid(axis="x", linewidth=0.4)
    figure.legend(loc="outside lower center", ncols=3, frameon=False)
    return figure
