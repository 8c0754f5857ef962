"""Draws the figures of analyses with matplotlib. Names are drawn as written, never as mathtext."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from pathlib import Path
from textwrap import fill
from typing import IO, Any, Final, cast

import numpy as np
from matplotlib import rcParams
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.ticker import FuncFormatter, LogLocator, NullFormatter, PercentFormatter

from ledgerfed.display.fonts import fonts_for
from ledgerfed.display.numbers import readable
from ledgerfed.display.text import without_middle
from ledgerfed.protocol.statistics.analysis_plan import Curves, Regression
from ledgerfed.protocol.statistics.validation import Validation
from ledgerfed.report.picture_file import write_picture
from ledgerfed.results.statistics.fits import ratio_name
from ledgerfed.results.statistics.incidence import estimate_name
from ledgerfed.results.statistics.kinds.curves import by_group, curve_of
from ledgerfed.results.statistics.kinds.regression import forest_terms, spline_charts
from ledgerfed.results.statistics.kinds.table import labels_of
from ledgerfed.results.statistics.result import AnalysisResult
from ledgerfed.results.statistics.site_plots import site_forests
from ledgerfed.results.statistics.survival import AT_TIMES
from ledgerfed.results.statistics.tables import basis_of, grid_of
from ledgerfed.results.statistics.text import count_text, label_of, marking_of, with_interval
from ledgerfed.results.statistics.validation.charts import validation_charts
from ledgerfed.results.statistics.validation.headline import headline
from ledgerfed.results.value import CalibrationPlot, Curve, MeansChart

# In characters. A longer label or term loses its middle, and a longer title is wrapped.
_LONGEST_LABEL: Final = 42
_LONGEST_TERM: Final = 56
_LONGEST_TITLE: Final = 90
_TIMES: Final = 12
"""At so many times at most the numbers at risk are given."""


def save_figure(figure: Figure, path: str | Path | IO[bytes] | None) -> Figure:
    """Return the figure, after writing it to `path` if there is one."""
    if isinstance(path, str | Path):
        write_picture(Path(path), figure, dpi=150)
    elif path is not None:
        figure.savefig(path, dpi=150)
    return figure


def curves_figure(result: AnalysisResult) -> Figure:
    """Return the curves above the numbers at risk."""
    groups = by_group(result)
    analysis = cast("Curves", result.analysis)
    time = label_of(result, analysis.time)
    name = estimate_name(analysis)
    legend_title = None
    if analysis.by is not None and result.sites is not None:
        legend_title = label_of(result, analysis.by)
    label, style = _choose_lettering([result.title, time, legend_title or "", *groups])
    figure = Figure(figsize=(8, 4.8 + 0.25 * len(groups)), layout="constrained")
    chart, below = figure.subplots(2, sharex=True, height_ratios=[4, 0.25 * len(groups)])

    # A curve ends with its last bin that has rows at risk, unless it has no such bin.
    groups = {group: [row for row in rows if row["at_risk"]] or rows for group, rows in groups.items()}
    last = max(rows[-1]["time"] for rows in groups.values())
    at_times = result.part(AT_TIMES)
    marker = "." if at_times is None else ""
    for place, (group, rows) in enumerate(groups.items()):
        colour = f"C{place}"
        curve = curve_of(group, rows, name, has_steps=result.sites is not None)
        chart.plot(curve.x, curve.y, color=colour, marker=marker, markersize=4)
        chart.fill_between(curve.x, curve.lower, curve.upper, color=colour, alpha=0.18, linewidth=0)
        if at_times is None:  # a bin's `time` is its end, and its `at_risk` is at its start
            starts = [0.0, *(row["time"] for row in rows)]
            at_risk = {start: row["at_risk"] for start, row in zip(starts, rows, strict=False)}
        else:
            later = (row for row in at_times.records() if row["group"] == group and row["time"] <= last)
            at_risk = {0.0: rows[0]["at_risk"]} | {row["time"]: row["at_risk"] for row in later}
        for moment in _thin_times([*at_risk], last):
            below.text(moment, place, count_text(at_risk[moment]), ha="center", va="center", color=colour)

    legend = chart.legend(
        chart.lines, [*map(label, groups)], frameon=False, title=legend_title and label(legend_title)
    )
    for text in (*legend.get_texts(), legend.get_title()):
        text.set(**style)
    chart.set_title(fill(label(result.title, 2 * _LONGEST_TITLE), _LONGEST_TITLE - 10), loc="left", **style)
    chart.set_xlabel(label(time), **style)
    quantity = name if name == "survival" else f"cumulative {name}"
    chart.set_ylabel(f"{quantity}, with 95 % interval")
    chart.set_ylim(0, 1.02 if name == "survival" else None)
    chart.tick_params(labelbottom=True)
    if at_times is not None:
        chart.set_xticks(
            _thin_times([row["time"] for row in at_times.records() if row["time"] <= last], last)
        )
    below.set_title("at risk", loc="left", fontsize=10)
    _name_rows(below, [*map(label, groups)], style)
    below.tick_params(bottom=False, labelbottom=False, pad=14)
    below.spines[:].set_visible(False)
    figure.supxlabel(f"{fill(basis_of(result), _LONGEST_TITLE + 20)}\n{marking_of(result)}", fontsize=9)
    return figure


def forest_figure(result: AnalysisResult) -> Figure:
    """Return a row for each of the `forest_terms`: ratios on a logarithmic axis, or else coefficients."""
    fit = cast("Regression", result.analysis)
    ratio = ratio_name(fit)
    labels = labels_of(result) if result.sites else {}
    names = ("ratio", "ratio_lower", "ratio_upper") if ratio else ("coef", "lower", "upper")
    records = result.records()
    cells = grid_of(result).rows
    positions = forest_terms(fit)
    rows = [records[position] for position in positions]
    texts = [cells[position][1] for position in positions]
    value, low, high = (np.array([row[name] for row in rows], float) for name in names)
    terms = [labels.get(row["term"], row["term"]) for row in rows]
    label, style = _choose_lettering([result.title, *terms])
    figure = Figure(figsize=(9, 1.7 + 0.32 * len(rows)), layout="constrained")
    chart = figure.subplots()
    chart.axvline(1 if ratio else 0, color="0.5", linestyle="--", linewidth=1)
    chart.hlines(range(len(rows)), low, high, color="C0")
    chart.plot(value, range(len(rows)), "s", color="C0")
    if ratio:
        _use_ratio_axis(chart)
    _name_rows(chart, [label(term, _LONGEST_TERM) for term in terms], style)
    _name_rows(chart.twinx(), texts, style)
    chart.set_xlabel(f"{ratio or 'coefficient'}, with 95 % interval")
    figure.supxlabel(f"{basis_of(result)}\n{marking_of(result)}", fontsize=9)
    figure.suptitle(fill(label(result.title, 3 * _LONGEST_TITLE), _LONGEST_TITLE), **style)
    return figure


def sites_figure(result: AnalysisResult) -> Figure:
    """Return the forest plots of the named sites, one above the other."""
    forests = [*site_forests(result)]
    names = [row.label for forest in forests for row in forest.estimates]
    label, style = _choose_lettering([result.title, *(forest.title for forest in forests), *names])
    heights = [0.3 * len(forest.estimates) for forest in forests]
    figure = Figure(figsize=(9, 1 + 0.8 * len(forests) + sum(heights)), layout="constrained")
    charts = figure.subplots(len(forests), squeeze=False, height_ratios=heights)[:, 0]
    for chart, forest in zip(charts, forests, strict=True):
        rows = [(row.value, row.lower, row.upper) for row in forest.estimates]
        chart.axvline(forest.line_at, color="0.5", linestyle="--", linewidth=1)
        for place, (value, low, high) in enumerate(np.array(rows, float)):
            is_site = place < len(rows) - forest.summaries
            marker, colour = ("s", "C0") if is_site else ("D", "C1")
            chart.hlines(place, low, high, color=colour)
            chart.plot(value, place, marker, color=colour)
        if forest.of_ratios:
            _use_ratio_axis(chart)
        _name_rows(chart, [label(row.label) for row in forest.estimates], style)
        _name_rows(chart.twinx(), [with_interval(*row, is_ratio=forest.of_ratios) for row in rows], style)
        chart.set_title(label(forest.title, _LONGEST_TITLE), loc="left", fontsize=10, **style)
        chart.set_xlabel(f"{forest.x_title}, with 95 % interval")
    figure.supxlabel(f"{basis_of(result)}\n{marking_of(result)}", fontsize=9)
    figure.suptitle(fill(label(result.title, 3 * _LONGEST_TITLE), _LONGEST_TITLE), **style)
    return figure


def splines_figure(result: AnalysisResult) -> Figure:
    """Return the curve of each spline, one above the other."""
    fit = cast("Regression", result.analysis)
    panels = list(spline_charts(result, fit))
    label, style = _choose_lettering([result.title, *(panel.x_title for panel in panels)])
    figure = Figure(figsize=(8, 1 + 3.5 * len(panels)), layout="constrained")
    for chart, panel in zip(figure.subplots(len(panels), squeeze=False)[:, 0], panels, strict=True):
        (curve,) = panel.curves
        chart.axhline(1 if ratio_name(fit) else 0, color="0.5", linestyle="--", linewidth=1)
        chart.plot(curve.x, curve.y, color="C0")
        chart.fill_between(curve.x, curve.lower, curve.upper, color="C0", alpha=0.18, linewidth=0)
        chart.set_xlabel(label(panel.x_title), **style)
        chart.set_ylabel(f"{panel.y_title}, with 95 % interval")
    figure.supxlabel(f"{basis_of(result)}\n{marking_of(result)}", fontsize=9)
    figure.suptitle(fill(label(result.title, 3 * _LONGEST_TITLE), _LONGEST_TITLE - 10), **style)
    return figure


def means_figure(result: AnalysisResult, panel: MeansChart) -> Figure:
    """Return the adjusted means of each group over the visits."""
    levels, groups = [name for _, name in panel.ticks], [curve.label for curve in panel.curves]
    label, style = _choose_lettering([result.title, panel.x_title, panel.y_title, *levels, *groups])
    figure = Figure(figsize=(8, 5.2), layout="constrained")
    chart, lines = figure.subplots(), []
    for curve, offset in zip(panel.curves, panel.offsets(), strict=True):
        places = np.add(curve.x, offset)
        lines += chart.plot(places, curve.y, marker="o")
        chart.vlines(places, curve.lower, curve.upper, color=lines[-1].get_color())
    for text in chart.legend(lines, [*map(label, groups)], frameon=False).get_texts():
        text.set(**style)
    chart.set_xticks([place for place, _ in panel.ticks], [*map(label, levels)], **style)
    chart.set_xlabel(label(panel.x_title), **style)
    chart.set_ylabel(f"{label(panel.y_title, _LONGEST_TERM)}, with 95 % interval", **style)
    figure.supxlabel(f"{basis_of(result)}\n{marking_of(result)}", fontsize=9)
    figure.suptitle(fill(label(result.title, 3 * _LONGEST_TITLE), _LONGEST_TITLE - 10), **style)
    return figure


def validation_figure(result: AnalysisResult) -> Figure:
    """Return the calibration plot beside the decision curve."""
    panels = [*validation_charts(result, cast("Validation", result.analysis))]
    label, style = _choose_lettering([result.title])
    figure = Figure(figsize=(10, 5.6), layout="constrained")
    for chart, panel in zip(figure.subplots(1, len(panels), squeeze=False)[0], panels, strict=True):
        chart.set(xlabel=panel.x_title, ylabel=panel.y_title, box_aspect=1)
        chart.set_title(panel.title, fontsize=10)
        if isinstance(panel, CalibrationPlot):
            _draw_calibration(chart, panel.curves[0])
            continue
        for curve, dashes in zip(panel.curves, ("-", "--", "-.", ":"), strict=False):
            chart.plot(curve.x, curve.y, linestyle=dashes, label=label(curve.label))
        for text in chart.legend(frameon=False).get_texts():
            text.set(**style)
    figure.supxlabel(f"{headline(result)[0]}\n{marking_of(result)}", fontsize=9)
    figure.suptitle(fill(label(result.title, 2 * _LONGEST_TITLE), _LONGEST_TITLE), **style)
    return figure


def _draw_calibration(chart: Axes, groups: Curve) -> None:
    end = min(1.0, 1.05 * max(*groups.x, *groups.upper))
    chart.plot([0, end], [0, end], color="0.5", linestyle="--", linewidth=1)
    chart.vlines(groups.x, groups.lower, groups.upper, color="C0")
    chart.plot(groups.x, groups.y, "o", color="C0", clip_on=False)
    chart.set(xlim=(0, end), ylim=(0, end), ylabel="observed share, with 95 % interval")
    for axis in (chart.xaxis, chart.yaxis):
        axis.set_major_formatter(PercentFormatter(1))


def _choose_lettering(texts: Iterable[str]) -> tuple[Callable[..., str], dict[str, Any]]:
    """Return what makes a label of one of these texts, and the properties of such a label."""
    fonts = fonts_for(texts)

    def label(text: str, longest: int = _LONGEST_LABEL) -> str:
        return without_middle(fonts.drawn(text), longest)

    families = [*rcParams["font.family"], *fonts.families]
    return label, {"fontfamily": families, "parse_math": False, "usetex": False}


def _name_rows(chart: Axes, labels: Iterable[str], style: dict[str, Any]) -> None:
    names = [*labels]
    chart.set_yticks(range(len(names)), names, **style)
    chart.set_ylim(len(names) - 0.5, -0.5)
    chart.tick_params(axis="y", length=0)


def _use_ratio_axis(chart: Axes) -> None:
    chart.set_xscale("log")
    low, high = chart.get_xlim()
    # The wider the axis, the fewer ticks each power of ten has room for.
    steps: tuple[float, ...]
    if high > 1000 * low:
        steps = (1.0,)
    elif high > 6 * low:
        steps = (1.0, 2.0, 5.0)
    else:
        steps = (1.0, 1.5, 2.0, 3.0, 5.0, 7.0)
    chart.xaxis.set_major_locator(LogLocator(subs=steps))
    chart.xaxis.set_major_formatter(FuncFormatter(lambda value, _: readable(value)))
    chart.xaxis.set_minor_formatter(NullFormatter())


def _thin_times(times: list[float], last: float) -> list[float]:
    """Return the times, 0 among them, that are far enough apart for a number each."""
    chosen = [0.0]
    for time in times:
        if time - chosen[-1] >= last / _TIMES:
            chosen.append(time)
    return chosen
