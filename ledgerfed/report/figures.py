"""Draws the figures of a task's results as SVG: curves with their intervals, calibration and forest plots.

A figure arrives as data only. This module chooses its axes and colours, and a `Plot` collects the shapes.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from itertools import cycle
from math import ceil, floor, inf, log10
from typing import Final

from markupsafe import Markup

from ledgerfed.display.numbers import ratio_text
from ledgerfed.report.plot import (
    INK,
    MAIN,
    OTHER,
    Axis,
    Plot,
    Point,
    linear_axis,
    log_axis,
    plot_with_rows,
)
from ledgerfed.results.statistics.text import INTERVAL, with_interval
from ledgerfed.results.value import (
    CalibrationPlot,
    Curve,
    Estimate,
    Figure,
    ForestPlot,
    LineChart,
    MeansChart,
)

_COLOURS: Final = (MAIN, OTHER, "#1a9e77", "#c4569f", "#8673d9", "#d6453d", "#8f8a00", "#808080")
_DASHES: Final = ("", "7 3", "2 2", "10 3 2 3", "2 6", "16 4", "8 2 2 2 2 2", "5 7")
LINES: Final = tuple(zip(_COLOURS, _DASHES, strict=True))
"""Each colour has dashes of its own, so that lines differ in black and white too."""
_WIDTH: Final = 460
"""The pixels of a plot that is still legible on a phone."""
_FOREST: Final = {"label_room": 280, "axis_length": 280}
_NARROW_FOREST: Final = {"label_room": 130, "axis_length": 160}
"""The pixels of a forest plot's labels and axis; two narrow ones fit side by side on paper."""
_PHONE_FOREST: Final = {"label_room": 140, "axis_length": 180}
"""The same on a phone, where only the table beside the plot has the numbers."""
_SQUARE: Final = 420
"""The height at which both axes are about as long."""
_TICKS: Final = (
    (0.9, 0.95, 1, 1.05, 1.1),
    (0.5, 0.6, 0.8, 1, 1.2, 1.5, 2),
    (0.2, 0.3, 0.5, 1, 2, 3, 5),
    (0.1, 0.2, 0.5, 1, 2, 5, 10),
    (0.03, 0.1, 0.3, 1, 3, 10, 30),
)
"""The ticks of an axis of ratios, the finer first; beyond all, it has powers of ten."""
_MOST_DECADES: Final = 6
_DIAMOND: Final = ((-7, 0), (0, -6), (7, 0), (0, 6))
_LEFT_ARROW, _RIGHT_ARROW = ((7, -4), (0, 0), (7, 4)), ((-7, -4), (0, 0), (-7, 4))


def svg_of(figure: Figure, *, is_narrow: bool = False) -> Markup:
    """Return a figure as SVG, with all text escaped; a forest plot that `is_narrow` fits half a page."""
    if isinstance(figure, CalibrationPlot):
        return _draw_calibration(figure)
    if isinstance(figure, MeansChart):
        return _draw_means(figure)
    if isinstance(figure, LineChart):
        return _draw_lines(figure)
    return draw_forest(figure, is_narrow=is_narrow)


def phone_svg_of(figure: Figure) -> Markup:
    """Return what a phone shows in place of a forest plot; nothing for any other figure, since that fits."""
    return (
        _plot_forest(figure, _PHONE_FOREST).svg("plot phone") if isinstance(figure, ForestPlot) else Markup()
    )


def _draw_lines(chart: LineChart) -> Markup:
    xs = [x for curve in chart.curves for x in curve.x] or [0.0]
    ys = [y for curve in chart.curves for y in (*curve.y, *curve.lower, *curve.upper)] or [0.0]
    make_axis = _share_axis if chart.of_shares else linear_axis
    y = make_axis(chart.y_title, min(ys), max(ys))
    plot = Plot(chart.title, linear_axis(chart.x_title, min(xs), max(xs)), y, _WIDTH)
    for curve, colour in zip(chart.curves, cycle(_COLOURS)):
        if curve.lower:
            plot.band(_points(curve, curve.lower), _points(curve, curve.upper), colour)
    for curve, (colour, dashes) in zip(chart.curves, cycle(LINES)):
        plot.curve(_points(curve, curve.y), curve.label, colour, dashes)
    return plot.svg()


def _draw_means(chart: MeansChart) -> Markup:
    first, last = chart.ticks[0][0], chart.ticks[-1][0]
    margin = (last - first) / 12 or 1
    x = Axis(chart.x_title, first - margin, last + margin, chart.ticks)
    ends = [end for curve in chart.curves for end in (*curve.lower, *curve.upper)]
    plot = Plot(chart.title, x, linear_axis(chart.y_title, min(ends), max(ends)), _WIDTH)
    for curve, offset, (colour, dashes) in zip(chart.curves, chart.offsets(), LINES, strict=False):
        places = [place + offset for place in curve.x]
        plot.curve([*zip(places, curve.y, strict=True)], curve.label, colour, dashes)
        for place, mean, lower, upper in zip(places, curve.y, curve.lower, curve.upper, strict=True):
            plot.line([(place, lower), (place, upper)], colour)
            plot.dot((place, mean), colour)
    return plot.svg()


def _draw_calibration(chart: CalibrationPlot) -> Markup:
    """Draw each group's observed share of events, with its interval, against its predicted risk."""
    (groups,) = chart.curves
    x, y = (_share_axis(title, 0, max(*groups.x, *groups.upper)) for title in (chart.x_title, chart.y_title))
    plot = Plot(chart.title, x, y, _WIDTH, _SQUARE)
    plot.line([(0, 0), (x.high, y.high)], INK, dashed=True)
    for risk, share, lower, upper in zip(groups.x, groups.y, groups.lower, groups.upper, strict=True):
        plot.line([(risk, lower), (risk, upper)])
        plot.dot((risk, share))
    return plot.svg()


def _share_axis(title: str, lowest: float, highest: float) -> Axis:
    """Return an axis in per cent: from 0 to 100, or only the end where the curves of a rare outcome stay."""
    if 0 < highest < 0.5:
        low, high = 0.0, highest
    else:
        low, high = 0.0 if lowest < 0.5 else min(lowest, 0.999), 1.0
    axis = linear_axis(title, 100 * low, 100 * high)
    return Axis(title, axis.low / 100, axis.high / 100, [(at / 100, f"{label}%") for at, label in axis.ticks])


def draw_forest(figure: ForestPlot, *, is_narrow: bool = False, has_intervals: bool = True) -> Markup:
    """Return a forest plot with its numbers at the right; without `has_intervals`, only the values."""
    plot = _plot_forest(figure, _NARROW_FOREST if is_narrow else _FOREST)
    if has_intervals:
        level = "95 % " if "95 %" in figure.caption else ""  # a plug-in's intervals may have any level
        cells = [_format_estimate(estimate, is_ratio=figure.of_ratios) for estimate in figure.estimates]
        plot.add_column(f"Estimate ({level}interval)", cells)
    else:
        plot.add_column("Estimate", [_format_end(estimate.value) for estimate in figure.estimates])
    return plot.svg()


def _plot_forest(figure: ForestPlot, room: Mapping[str, int]) -> Plot:
    """Return labels and marks; row k is at the height -k, and a number that is None at the right end."""
    rows = [(estimate.value, estimate.lower, estimate.upper) for estimate in figure.estimates]
    reference = figure.line_at
    ends = [reference, *(end for row in rows for end in row if end is not None)]
    title = figure.x_title
    x = _ratio_axis(title, ends) if figure.of_ratios else linear_axis(title, min(ends), max(ends))
    labels = [estimate.label for estimate in figure.estimates]
    plot = plot_with_rows(figure.title, x, labels or [""], **room)
    plot.line([(reference, plot.y.low), (reference, plot.y.high)], INK, dashed=True)
    for place, row in enumerate(rows):
        value, low, high = (inf if end is None else end for end in row)
        is_summary = place >= len(rows) - figure.summaries  # those are the last rows
        colour = OTHER if is_summary else MAIN
        plot.line([(low, -place), (high, -place)], colour)
        if low < x.low:
            plot.mark((low, -place), colour, _LEFT_ARROW)
        if high > x.high:
            plot.mark((high, -place), colour, _RIGHT_ARROW)
        if is_summary:
            plot.mark((value, -place), colour, _DIAMOND)
        else:
            plot.dot((value, -place), colour)
    return plot


def _format_estimate(estimate: Estimate, *, is_ratio: bool) -> str:
    """Return a value and its interval in two decimals, or as a table has them if that tells too little."""
    numbers = estimate.value, estimate.lower, estimate.upper
    texts = [*map(_format_end, numbers)]
    if None in numbers or len({*texts}) == len(texts):
        return INTERVAL.format(*texts)
    return with_interval(*numbers, is_ratio=is_ratio)


def _format_end(number: float | None) -> str:
    if number is None:
        return "∞"
    return "-" + ratio_text(-number) if number < 0 else ratio_text(number)


def _points(curve: Curve, values: Sequence[float]) -> list[Point]:
    return [*zip(curve.x, values, strict=True)]


def _ratio_axis(title: str, ends: Sequence[float]) -> Axis:
    """Return a logarithmic axis with at most seven ticks; what lies beyond a million stands at its end."""
    for ticks in _TICKS:
        if ticks[0] < min(ends) and max(ends) < ticks[-1]:
            return log_axis(title, ends, ticks)
    limit = 10.0**_MOST_DECADES
    first, last = floor(log10(max(min(ends), 1 / limit))), ceil(log10(min(max(ends), limit)))
    step = ceil((last - first) / 5)
    powers = range(first // step * step, last + step, step)
    return log_axis(title, ends, [10.0**power for power in powers])
