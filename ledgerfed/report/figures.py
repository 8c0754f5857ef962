"""Draws the figures of a task's results as SVG: curves with their intervals, calibration and forest plots.

A figure arrives as data only. This module chooses its axes and colours, and a `Plot` collects the shapes.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import cycle
from math import ceil, floor, log10
from typing import Final

from markupsafe import Markup

from ledgerfed.display.text import visible
from ledgerfed.report.plot import (
    INK,
    MAIN,
    OTHER,
    Axis,
    Plot,
    Point,
    fitted,
    linear_axis,
    log_axis,
    plot_with_captions,
    plot_with_rows,
)
from ledgerfed.results.value import CalibrationPlot, Curve, Figure, ForestPlot, LineChart

_COLOURS: Final = (MAIN, OTHER, "#1a9e77", "#c4569f", "#8673d9", "#d6453d", "#8f8a00", "#808080")
_DASHES: Final = ("", "7 3", "2 2", "10 3 2 3", "2 6", "16 4", "8 2 2 2 2 2", "5 7")
LINES: Final = tuple(zip(_COLOURS, _DASHES, strict=True))
"""Each colour has dashes of its own, so that lines differ in black and white too."""
_WIDTH: Final = 460
"""The pixels of a plot that is still legible on a phone."""
_LONGEST: Final = 26
"""The most letters of a row's label."""
_X_TITLE_ROOM, _Y_TITLE_ROOM = 380, 260
"""The pixels that the axes' titles may take."""
_SQUARE: Final = 420
"""The height at which both axes are about as long."""
_TICKS: Final = ((0.5, 0.67, 0.8, 1, 1.25, 1.5, 2), (0.1, 0.2, 0.5, 1, 2, 5, 10))
"""The ticks of an axis of ratios, the finer first; beyond both, it has powers of ten."""
_MOST_DECADES: Final = 6


def svg_of(figure: Figure, *, is_narrow: bool = False) -> Markup:
    """Return a figure as SVG, with all text escaped; a forest plot that `is_narrow` has labels above rows."""
    if isinstance(figure, CalibrationPlot):
        return _draw_calibration(figure)
    if isinstance(figure, LineChart):
        return _draw_lines(figure)
    return _draw_forest(figure, is_narrow=is_narrow)


def _draw_lines(chart: LineChart) -> Markup:
    xs = [x for curve in chart.curves for x in curve.x] or [0.0]
    ys = [y for curve in chart.curves for y in (*curve.y, *curve.lower, *curve.upper)] or [0.0]
    title = fitted(chart.y_title, _Y_TITLE_ROOM)
    make_axis = _share_axis if chart.of_shares else linear_axis
    y = make_axis(title, min(ys), max(ys))
    plot = Plot(chart.title, linear_axis(fitted(chart.x_title, _X_TITLE_ROOM), min(xs), max(xs)), y, _WIDTH)
    for curve, colour in zip(chart.curves, cycle(_COLOURS)):
        if curve.lower:
            plot.band(_points(curve, curve.lower), _points(curve, curve.upper), colour)
    for curve, (colour, dashes) in zip(chart.curves, cycle(LINES)):
        plot.curve(_points(curve, curve.y), curve.label, colour, dashes)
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


def _draw_forest(figure: ForestPlot, *, is_narrow: bool) -> Markup:
    """Draw a row for each estimate, row k at the height -k; a value that is None stands at the right end."""
    rows = [(estimate.value, estimate.lower, estimate.upper) for estimate in figure.estimates]
    reference = figure.line_at
    ends = [reference, *(end for row in rows for end in row if end is not None)]
    title = figure.x_title
    x = _ratio_axis(title, ends) if figure.of_ratios else linear_axis(title, min(ends), max(ends))
    labels = [visible(estimate.label) for estimate in figure.estimates]
    if is_narrow:
        plot = plot_with_captions(figure.title, x, labels or [""])
    else:
        plot = plot_with_rows(figure.title, x, labels or [""], width=_WIDTH, longest=_LONGEST)
    plot.line([(reference, plot.y.low), (reference, plot.y.high)], INK, dashed=True)
    for place, row in enumerate(rows):
        value, low, high = (x.high if end is None else end for end in row)
        is_summary = place >= len(rows) - figure.summaries  # those are the last rows
        colour = OTHER if is_summary else MAIN
        plot.line([(low, -place), (high, -place)], colour)
        plot.dot((value, -place), colour)
    return plot.svg()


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
