"""What members get, beside what they could have otherwise, on the shipped panels.

`evaluation.evaluate` measures the errors of each series; here they become tables and a picture.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

import numpy as np
from matplotlib.figure import Figure

from ledgerfed.data.gain import Gain, gain_over_trials
from ledgerfed.tasks.forecast.simulation.comparison import ALONE, NAIVE, OWN, POOLED, PRETRAINED, TOGETHER

WITH_OPEN: Final = "open"
"""The method that is the same federation with open updates; `together` is the default, which hides them."""
RIVALS: Final = {
    OWN: "best local model",
    ALONE: "local ensemble",
    POOLED: "centralized LightGBM",
    NAIVE: "seasonal naive",
    WITH_OPEN: "open updates",
    PRETRAINED: "Chronos-2",
}
"""What the federation's errors are divided by, and its name in tables; the last where the machine has it."""
NO_WORSE: Final = 1.01
"""A series is no worse off if its error is at most one per cent larger."""


@dataclass(frozen=True, slots=True)
class Beside:
    """The federation's errors over those of a rival, for all series of a line.

    `ratio` is the geometric mean, `low` and `high` its 95 % confidence interval, by Student's t over the
    trials: series of one trial share their days and are no evidence of their own. One trial has no interval.
    `no_worse` is the share of series whose error is at most 1 % larger, and `worst` the largest ratio.
    """

    ratio: float
    low: float | None
    high: float | None
    no_worse: float
    worst: float


def beside(series: Sequence[Mapping[str, Any]], rival: str) -> Beside:
    """Return how the federation did beside a rival."""
    ratios = np.array([one[TOGETHER] / one[rival] for one in series])
    gain = over_trials(series, rival)
    low, high = gain.ratios() or (None, None)
    return Beside(gain.ratio, low, high, float(np.mean(ratios <= NO_WORSE)), float(ratios.max()))


def over_trials(series: Sequence[Mapping[str, Any]], rival: str) -> Gain:
    """Return the federation's gain over a rival; each trial counts once."""
    logs = np.log([one[TOGETHER] / one[rival] for one in series])
    places = np.array([one["trial"] for one in series])
    return gain_over_trials(
        np.array([logs[places == trial].mean() for trial in dict.fromkeys(places.tolist())])
    )


def by_line(series: Sequence[Mapping[str, Any]]) -> dict[str, list[Mapping[str, Any]]]:
    """Return the series by the line of the results that they count for."""
    found: dict[str, list[Mapping[str, Any]]] = {}
    for one in series:
        found.setdefault(one["line"], []).append(one)
    return found


def beside_all(series: Sequence[Mapping[str, Any]]) -> dict[str, dict[str, Beside]]:
    """Return for each line of the results how the federation did beside each rival that was measured."""
    rivals = [rival for rival in RIVALS if all(rival in one for one in series)]
    return {line: {rival: beside(s, rival) for rival in rivals} for line, s in by_line(series).items()}


def tables(series: Sequence[Mapping[str, Any]]) -> Iterator[str]:
    """Yield two tables in Markdown: errors beside each rival's, and who gains and who loses."""
    lines = beside_all(series)
    yield from markdown(
        ["federated RMSE relative to", *(RIVALS[rival] for rival in next(iter(lines.values())))],
        [
            [line, *(ratio_cell(f.ratio, f.low, f.high) for f in found.values())]
            for line, found in lines.items()
        ],
    )
    yield ""
    fair = (OWN, POOLED) if OWN in series[0] else (ALONE,)
    yield from markdown(
        ["series", *(cell for rival in fair for cell in (f"no worse than {RIVALS[rival]}", "worst"))],
        [
            [f"{len(by_line(series)[line])} {line}"]
            + [cell for rival in fair for cell in _fairness(found[rival])]
            for line, found in lines.items()
        ],
    )


def ratio_cell(ratio: float, low: float | None, high: float | None) -> str:
    """Return a ratio with its confidence interval in Markdown, bold if that excludes 1."""
    if low is None or high is None:
        return f"{ratio:.2f}"
    bold = "**" if high < 1 or low > 1 else ""
    return f"{bold}{ratio:.2f}{bold} ({low:.2f} to {high:.2f})"


def _fairness(found: Beside) -> tuple[str, str]:
    return f"{found.no_worse:.0%}", f"{found.worst:.2f}"


def markdown(head: Sequence[str], rows: Sequence[Sequence[str]]) -> Iterator[str]:
    """Yield a table's lines, with columns of equal width."""
    widths = [max(map(len, column)) for column in zip(head, *rows, strict=True)]
    for cells in (head, ["-" * width for width in widths], *rows):
        yield "| " + " | ".join(cell.ljust(width) for cell, width in zip(cells, widths, strict=True)) + " |"


def draw(series: Sequence[Mapping[str, Any]]) -> Figure:
    """Return a chart for each rival, with a row for each line of the results.

    A pale dot is a series, the large one the line's mean with its 95 % confidence interval.
    """
    lines, means = by_line(series), beside_all(series)
    rivals = list(next(iter(means.values())))
    figure = Figure(figsize=(13, 0.5 * len(lines) + 1.4), layout="constrained")
    charts = figure.subplots(1, len(rivals), sharey=True)
    rows = np.arange(len(lines))
    for chart, rival in zip(charts, rivals, strict=True):
        for row, (line, of_line) in zip(rows, lines.items(), strict=True):
            ratios = [one[TOGETHER] / one[rival] for one in of_line]
            chart.plot(ratios, [row] * len(ratios), "o", color="C0", alpha=0.2, markersize=4)
            mean = means[line][rival]
            chart.plot([mean.low or mean.ratio, mean.high or mean.ratio], [row, row], color="C3")
            chart.plot(mean.ratio, row, "o", color="C3", markersize=7)
        chart.axvline(1, color="0.3", linewidth=1)
        chart.set_xscale("log")
        chart.set_xticks([0.25, 0.5, 1, 2, 4], ["¼", "½", "1", "2", "4"])
        chart.set_xticks([], minor=True)
        chart.set_xlim(0.12, 8.5)
        chart.set_title(f"RMSE relative to\n{RIVALS[rival]}", fontsize=9)
        chart.spines[["top", "right"]].set_visible(False)
    charts[0].set_yticks(rows, lines, fontsize=8)
    charts[0].invert_yaxis()
    figure.supxlabel("further left is better", fontsize=9)
    return figure
