"""Draws survival curves and forest plots with matplotlib. Names are drawn as written, never as mathtext."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from pathlib import Path
from textwrap import fill
from typing import IO, Any, Final, cast

import numpy as np
from matplotlib import rcParams
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.ticker import FuncFormatter, LogLocator, NullFormatter

from ledgerfed.audit.results.study import Shown
from ledgerfed.audit.results.study_fits import RATIOS
from ledgerfed.audit.results.study_survival import AT_TIMES
from ledgerfed.audit.results.study_text import basis_of, by_group, count_text, grid_of, marking_of
from ledgerfed.display.fonts import fonts_for
from ledgerfed.display.numbers import readable
from ledgerfed.display.text import without_middle
from ledgerfed.protocol.analysis_plan import INTERCEPT, Curves, Regression

_LONGEST, _LONGEST_TITLE = 42, 90
_TIMES: Final = 12
"""At so many times at most the numbers at risk are given."""


def saved(figure: Figure, path: str | Path | IO[bytes] | None) -> Figure:
    """Return the figure, after writing it to `path` if there is one."""
    if path is not None:
        figure.savefig(path, dpi=150)
    return figure


def curves_figure(shown: Shown) -> Figure:
    """Return the curves above the numbers at risk. Lines join the bins' ends, where the estimate is known."""
    groups = by_group(shown)
    time = cast("Curves", shown.analysis).time
    label, style = _lettering([shown.title, *groups])
    figure = Figure(figsize=(8, 4.8 + 0.25 * len(groups)), layout="constrained")
    chart, below = figure.subplots(2, sharex=True, height_ratios=[4, 0.25 * len(groups)])
    groups = {group: [row for row in rows if row["at_risk"]] or rows for group, rows in groups.items()}
    last, at_times = max(rows[-1]["time"] for rows in groups.values()), shown.part(AT_TIMES)
    for k, (group, rows) in enumerate(groups.items()):
        times = [0.0, *(row["time"] for row in rows)]
        survival, low, high = (
            np.array([1.0, *(row[name] for row in rows)], float) for name in ("survival", "lower", "upper")
        )
        chart.plot(times, survival, color=f"C{k}", marker="." * (at_times is None), markersize=4)
        chart.fill_between(times, low, high, color=f"C{k}", alpha=0.18, linewidth=0)
        counts = {start: row["at_risk"] for start, row in zip(times, rows, strict=False)}
        if at_times is not None:
            later = (row for row in at_times.records() if row["group"] == group and row["time"] <= last)
            counts = {0.0: rows[0]["at_risk"]} | {row["time"]: row["at_risk"] for row in later}
        for at in _spread([*counts], last):
            below.text(at, k, count_text(counts[at]), ha="center", va="center", color=f"C{k}")
    for text in chart.legend(chart.lines, [*map(label, groups)], frameon=False).get_texts():
        text.set(**style)
    chart.set_title(label(shown.title, _LONGEST_TITLE), loc="left", **style)
    chart.set_xlabel(label(time), **style)
    chart.set_ylabel("survival, with 95 % interval")
    chart.tick_params(labelbottom=True)
    if at_times is not None:
        chart.set_xticks(_spread([row["time"] for row in at_times.records() if row["time"] <= last], last))
    below.set_title("at risk", loc="left", fontsize=10)
    _name_rows(below, [*map(label, groups)], style)
    below.tick_params(bottom=False, labelbottom=False, pad=14)
    below.spines[:].set_visible(False)
    figure.supxlabel(f"{fill(basis_of(shown), _LONGEST_TITLE + 20)}\n{marking_of(shown)}", fontsize=9)
    return figure


def forest_figure(shown: Shown) -> Figure:
    """Return a row for each term but the intercept: ratios on a logarithmic axis, or else coefficients."""
    ratio = RATIOS.get(cast("Regression", shown.analysis).family)
    names = ("ratio", "ratio_lower", "ratio_upper") if ratio else ("coef", "lower", "upper")
    pairs = zip(shown.records(), grid_of(shown).rows, strict=True)
    rows, texts = zip(*((row, cells[1]) for row, cells in pairs if row["term"] != INTERCEPT), strict=True)
    value, low, high = (np.array([row[name] for row in rows], float) for name in names)
    label, style = _lettering([shown.title, *(row["term"] for row in rows)])
    figure = Figure(figsize=(9, 1.5 + 0.32 * len(rows)), layout="constrained")
    chart = figure.subplots()
    chart.axvline(1 if ratio else 0, color="0.5", linestyle="--", linewidth=1)
    chart.hlines(range(len(rows)), low, high, color="C0")
    chart.plot(value, range(len(rows)), "s", color="C0")
    if ratio:
        _as_ratios(chart)
    _name_rows(chart, [label(row["term"]) for row in rows], style)
    _name_rows(chart.twinx(), texts, style)
    chart.set_xlabel(f"{ratio or 'coefficient'}, with 95 % interval. {basis_of(shown)}")
    figure.supxlabel(marking_of(shown), fontsize=9)
    figure.suptitle(fill(label(shown.title, 3 * _LONGEST_TITLE), _LONGEST_TITLE), **style)
    return figure


def _lettering(texts: Iterable[str]) -> tuple[Callable[..., str], dict[str, Any]]:
    """Return what makes a label of one of these texts, and the properties of such a label."""
    fonts = fonts_for(texts)

    def label(text: str, longest: int = _LONGEST) -> str:
        return without_middle(fonts.drawn(text), longest)

    families = [*rcParams["font.family"], *fonts.families]
    return label, {"fontfamily": families, "parse_math": False, "usetex": False}


def _name_rows(chart: Axes, labels: Iterable[str], style: dict[str, Any]) -> None:
    names = [*labels]
    chart.set_yticks(range(len(names)), names, **style)
    chart.set_ylim(len(names) - 0.5, -0.5)
    chart.tick_params(axis="y", length=0)


def _as_ratios(chart: Axes) -> None:
    chart.set_xscale("log")
    low, high = chart.get_xlim()
    steps = (
        (1.0,) if high > 1000 * low else (1.0, 2.0, 5.0) if high > 6 * low else (1.0, 1.5, 2.0, 3.0, 5.0, 7.0)
    )
    chart.xaxis.set_major_locator(LogLocator(subs=steps))
    chart.xaxis.set_major_formatter(FuncFormatter(lambda value, _: readable(value)))
    chart.xaxis.set_minor_formatter(NullFormatter())


def _spread(times: list[float], last: float) -> list[float]:
    """Return the times, 0 among them, that are far enough apart for a number each."""
    chosen = [0.0]
    for time in times:
        if time - chosen[-1] >= last / _TIMES:
            chosen.append(time)
    return chosen
