"""The plots of a study: Kaplan-Meier curves with their intervals, and forest plots of fits.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from itertools import cycle
from math import ceil, floor, log10
from typing import Any, Final

from markupsafe import Markup

from ledgerfed.audit.plot import (
    INK,
    MAIN,
    OTHER,
    Axis,
    Plot,
    Point,
    fitted,
    linear_axis,
    log_axis,
    plot_with_rows,
)
from ledgerfed.display.text import visible
from ledgerfed.measures.study import Shown
from ledgerfed.measures.study_fits import RATIOS
from ledgerfed.measures.study_text import by_group
from ledgerfed.protocol.analysis_plan import Curves, Regression

_COLOURS: Final = (MAIN, OTHER, "#1a9e77", "#c4569f", "#8673d9", "#d6453d", "#8f8a00", "#808080")
_DASHES: Final = ("", "7 3", "2 2")
_WIDTH, _LONGEST, _TITLE = 460, 26, 380
"""A plot that is still legible on a phone, the letters of a row's label, and the room for an axis' title."""
_TICKS: Final = ((0.5, 0.67, 0.8, 1, 1.25, 1.5, 2), (0.1, 0.2, 0.5, 1, 2, 5, 10))
_MOST_DECADES: Final = 6


def survival_plot(shown: Shown) -> Markup:
    """Return each group's curve in its pointwise interval; it joins the estimates at the bins' ends.

    A step at a bin's end would overstate survival all through a long bin.
    """
    assert isinstance(shown.analysis, Curves)
    groups, by = by_group(shown), shown.analysis.by
    known = {group: [row for row in rows if row["survival"] is not None] for group, rows in groups.items()}
    lowest = min((_end(row, "lower") for rows in known.values() for row in rows), default=0.0)
    last = max(row["time"] for rows in groups.values() for row in rows)
    x = linear_axis(fitted(shown.analysis.time, _TITLE), 0, last)
    y = linear_axis("survival", 0.0 if lowest < 0.5 else min(lowest, 0.95), 1, ".0%")
    plot = Plot(shown.title, x, y, _WIDTH)
    for rows, colour in zip(known.values(), cycle(_COLOURS)):
        plot.band(_points(rows, "lower"), _points(rows, "upper"), colour)
    for (group, rows), colour, dashes in zip(known.items(), cycle(_COLOURS), cycle(_DASHES)):
        plot.curve(_points(rows, "survival"), group if by is None else f"{by} = {group}", colour, dashes)
    return plot.svg()


def forest_plot(shown: Shown) -> Markup:
    """Return the terms but the intercept with their intervals: ratios, or a linear model's coefficients."""
    fit = shown.analysis
    assert isinstance(fit, Regression)
    rows, ratio = shown.records()[fit.has_intercept :], RATIOS.get(fit.family)
    names = ("ratio", "ratio_lower", "ratio_upper") if ratio else ("coef", "lower", "upper")
    none = 1.0 if ratio else 0.0
    ends = [none, *(row[name] for row in rows for name in names if row[name] is not None)]
    x = _ratio_axis(ratio, ends) if ratio else linear_axis("coefficient", min(ends), max(ends))
    labels = [visible(row["term"]) for row in rows]
    plot = plot_with_rows(f"Forest plot of {shown.name}", x, labels, width=_WIDTH, longest=_LONGEST)
    plot.line([(none, plot.y.low), (none, plot.y.high)], INK, dashed=True)
    for place, row in enumerate(rows):
        value, low, high = (x.high if row[name] is None else row[name] for name in names)
        plot.line([(low, -place), (high, -place)])
        plot.dot((value, -place))
    return plot.svg()


def _end(row: Mapping[str, Any], name: str) -> float:
    """Return an end of a row's interval; at a survival of 0 or 1, which has none, that value."""
    return float(row["survival"] if row[name] is None else row[name])


def _points(rows: Sequence[Mapping[str, Any]], name: str) -> list[Point]:
    return [(0.0, 1.0), *((row["time"], _end(row, name)) for row in rows)]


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
