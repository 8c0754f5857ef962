"""Draws charts of forecasts, and of the errors with and without joining.

Times are those of the member's local clock. Names are drawn as written (`display.fonts`), never as mathtext.
"""

from __future__ import annotations

from collections.abc import Sequence
from datetime import UTC
from pathlib import Path
from textwrap import fill
from typing import Any, Final

import numpy as np
from matplotlib import rcParams
from matplotlib.axes import Axes
from matplotlib.dates import AutoDateLocator, ConciseDateFormatter
from matplotlib.figure import Figure
from matplotlib.ticker import MaxNLocator
from numpy.typing import NDArray

from ledgerfed.data.series import Panel
from ledgerfed.data.series.arrays import Booleans, Floats, Times
from ledgerfed.data.series.frequency import Rule
from ledgerfed.display.fonts import Fonts, fonts_for
from ledgerfed.display.text import without_middle
from ledgerfed.tasks.forecast.model.result import Forecast
from ledgerfed.tasks.forecast.simulation.comparison import ALONE, MODEL_NAMES, OWN, POOLED, TOGETHER, Worth

_LONGEST: Final = 54
"""The letters of a name that fit above a chart, or beside it."""
_MOST_NAMED: Final = 100
"""With more series, a chart of their errors has no room for their names."""


def saved_as(path: Path) -> Path:
    """Return the file that matplotlib writes for a path: it adds an ending where there is none."""
    return path if path.suffix else Path(f"{str(path).rstrip('.')}.{rcParams['savefig.format']}")


def draw(panels: Sequence[Panel], forecasts: Sequence[Forecast], *, together: bool = True) -> Figure:
    """Return a figure with a small chart for each series: past values, forecasts and intervals.

    `together`: the series belong to a federation, so the forecast without it stands beside. Warns of
    letters that no font has.
    """
    beside = min(2, len(forecasts))
    rows = -(-len(forecasts) // beside)
    figure = Figure(figsize=(11, 2.2 * rows + 0.6), layout="constrained")
    charts = figure.subplots(rows, beside, squeeze=False).ravel()
    by_name = {panel.name: panel for panel in panels}
    fonts = fonts_for(forecast.series for forecast in forecasts)
    for chart, forecast in zip(charts, forecasts, strict=False):
        _draw_series(chart, by_name[forecast.series], forecast, together=together)
        chart.set_title(_label(forecast.series, fonts), fontsize=10, loc="left", **_as_written(fonts))
    for chart in charts[len(forecasts) :]:
        chart.set_axis_off()
    handles, labels = charts[0].get_legend_handles_labels()
    figure.legend(handles, labels, loc="outside upper center", ncols=len(labels), frameon=False)
    return figure


def _label(name: str, fonts: Fonts) -> str:
    return without_middle(fonts.drawn(name), _LONGEST)


def _as_written(fonts: Fonts) -> dict[str, Any]:
    """Return the properties of a text that holds a name."""
    return {"fontfamily": [*rcParams["font.family"], *fonts.families], "parse_math": False, "usetex": False}


def _draw_series(chart: Axes, panel: Panel, forecast: Forecast, *, together: bool) -> None:
    times = np.concatenate([forecast.times, forecast.closed])
    order = np.argsort(times)
    ahead = _places(panel, times[order] if panel.zone is None else panel.zone.walls(times[order]))

    def with_gaps(values: Floats) -> Floats:
        return np.asarray(np.concatenate([values, np.full(len(forecast.closed), np.nan)])[order])

    now = max(0, int(panel.rows_at(forecast.times[:1])[0]))
    mean = with_gaps(forecast.mean)
    past = slice(max(0, min(now, len(panel)) - max(6 * len(forecast.mean), 30)), now)
    _line(chart, _places(panel, panel.times[past]), panel.target[past], "observed", color="0.45", linewidth=1)
    single = _isolated(mean)
    for level, ends in forecast.bands.items():
        lower, upper = map(with_gaps, ends)
        label = f"{level:g} % prediction interval"
        chart.fill_between(ahead, lower, upper, color="C0", alpha=0.2, linewidth=0, label=label)
        if single.any():  # an area needs two times
            chart.vlines(ahead[single], lower[single], upper[single], color="C0", alpha=0.3, linewidth=7)
    _line(chart, ahead, mean, "federated" if together else "local", color="C0", linewidth=1.8)
    if together:
        _line(chart, ahead, with_gaps(forecast.alone), "local", color="C1", linewidth=1.2, linestyle="--")
    _mark_times(chart, panel)
    chart.tick_params(labelsize=7)
    for axis in (chart.xaxis, chart.yaxis):
        axis.get_offset_text().set_fontsize(7)
    chart.spines[["top", "right"]].set_visible(False)


def _places(panel: Panel, walls: Times) -> NDArray[Any]:
    """Return where times lie on the horizontal axis: counted rows at their numbers."""
    return walls.astype(np.int64) if panel.rule is Rule.STEPS else walls


def _mark_times(chart: Axes, panel: Panel) -> None:
    if panel.rule is Rule.STEPS:
        chart.xaxis.set_major_locator(MaxNLocator("auto", integer=True))
        return
    # In UTC, wall times are drawn as they are. matplotlib's dates have no annotations.
    locator = AutoDateLocator(tz=UTC, minticks=3, maxticks=9)  # type: ignore[no-untyped-call]
    chart.xaxis.set_major_locator(locator)
    chart.xaxis.set_major_formatter(ConciseDateFormatter(locator, tz=UTC))  # type: ignore[no-untyped-call]


def _line(chart: Axes, places: NDArray[Any], values: Floats, label: str, **look: Any) -> None:
    """Draw a line with gaps where values are missing, and a point for a value between two gaps."""
    single = _isolated(values)
    points = {"marker": "o", "markersize": 3 * look["linewidth"], "markevery": single} if single.any() else {}
    chart.plot(places, values, label=label, **look, **points)


def _isolated(values: Floats) -> Booleans:
    known = np.pad(np.isfinite(values), 1)
    return np.asarray(known[1:-1] & ~known[:-2] & ~known[2:])


def draw_worth(found: Sequence[Worth], title: str) -> Figure:
    """Return a chart with a line for each series: its errors relative to its best local model's."""
    ordered = sorted(found, key=Worth.ratio, reverse=True)
    figure = Figure(figsize=(9, 0.3 * min(len(ordered), _MOST_NAMED) + 1.6), layout="constrained")
    chart = figure.subplots()
    rows = np.arange(len(ordered))
    for way, colour, mark in ((POOLED, "0.6", "s"), (ALONE, "C1", "D"), (TOGETHER, "C0", "o")):
        percent = [100 * (worth.ratio(way) - 1) for worth in ordered]
        size = 7 if way == TOGETHER else 5
        chart.plot(percent, rows, mark, color=colour, label=MODEL_NAMES[way], markersize=size)
    chart.axvline(0, color="0.3", linewidth=1)
    named = ordered if len(ordered) <= _MOST_NAMED else []
    fonts = fonts_for([title, *(worth.series for worth in named)])
    labels = [f"{_label(worth.series, fonts)} ({worth.own})" for worth in named]
    chart.set_yticks(rows[: len(named)], labels, fontsize=8, **_as_written(fonts))
    chart.set_xlabel(
        f"error relative to the {MODEL_NAMES[OWN]} model, in per cent; further left is better", loc="right"
    )
    figure.suptitle(fill(fonts.drawn(title), 110), fontsize=10, x=0.01, ha="left", **_as_written(fonts))
    chart.spines[["top", "right"]].set_visible(False)
    chart.grid(axis="x", linewidth=0.4)
    figure.legend(loc="outside lower center", ncols=3, frameon=False)
    return figure
