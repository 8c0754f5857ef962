"""What members get, beside what they could have otherwise, on the shipped panels.

Every table is given to `simulate` as a person would give it, and `Simulation.worth` compares: the forecasts
are those that members of a federation get, and the rivals those of `ledgerfed compare`.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

import numpy as np
from matplotlib.figure import Figure

from ledgerfed.evaluation.pieces import Piece
from ledgerfed.evaluation.tables import Case, find_cases
from ledgerfed.forecasting.zero_shot import place
from ledgerfed.simulation.comparison import ALONE, NAIVE, OWN, POOLED, PRETRAINED, TOGETHER

RIVALS: Final = {
    OWN: "best local model",
    ALONE: "local ensemble",
    POOLED: "centralized LightGBM",
    NAIVE: "seasonal naive",
    PRETRAINED: "Chronos-2",
}
"""What the federation's errors are divided by, and its name in tables; the last where the machine has it."""
NO_WORSE: Final = 1.01
"""A series is no worse off if its error is at most one per cent larger."""
FEW: Final = 4
"""How many series a quick trial has."""


def trials(cases: Sequence[Case], *, quick: bool, baselines: bool = True) -> tuple[Piece, ...]:
    """Return a piece of work for each table of these cases; a quick one is a few series of the first table.

    Where the machine's pretrained model makes half of the forecasts, the results have names of their own.
    Without `baselines`, the methods that need the extra `compare` are left out.
    """
    wanted: list[tuple[str, int, int | None]] = [(cases[0].name, 0, FEW)]
    if not quick:
        wanted = [(case.name, table, None) for case in cases for table, _ in enumerate(case.tables())]
    weights, found = place(), []
    for case, table, series in wanted:
        name = f"{case}-{table}" + (f"-of-{series}" if series else "")
        if weights is not None and weights.is_file():
            name += "-pretrained"
        trial = (name, case, table, series)
        found.append(Piece(name, trial, do) if baselines else Piece(f"{name}-plain", trial, do_plain))
    return tuple(found)


def do(trial: tuple[str, str, int, int | None], *, baselines: bool = True) -> dict[str, Any]:
    """Return what joining was worth to each series of a table, with the line that it counts for.

    A trial is its name, that of the case, the number of the table, and how many series it has at most.
    """
    import pandas as pd

    from ledgerfed.simulation.simulated import simulate

    name, known, number, most = trial
    (case,) = find_cases(known)
    table = list(case.tables())[number]
    lines = {panel.name: line for line, panels in table.items() for panel in panels[:most]}
    rows = [
        pd.DataFrame({"unique_id": panel.name, "ds": panel.times, "y": panel.target})
        for panels in table.values()
        for panel in panels[:most]
    ]
    table = pd.concat(rows, ignore_index=True)
    worth = simulate(table, case.h, keep_unusual=True).worth(baselines=baselines)  # all true values count
    return {
        "series": [
            {
                **{"line": lines[w.series], "trial": name, "series": w.series},
                **({"own": w.own} if baselines else {}),
                **{way: float(f"{error:.6g}") for way, error in w.errors.items()},
            }
            for w in worth
        ]
    }


def do_plain(trial: tuple[str, str, int, int | None]) -> dict[str, Any]:
    """Return what `do` returns, without the baselines that need the extra `compare`."""
    return do(trial, baselines=False)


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
    places = np.array([one["trial"] for one in series])
    means = np.array([np.log(ratios[places == trial]).mean() for trial in dict.fromkeys(places.tolist())])
    low, high = _interval(means)
    return Beside(
        float(np.exp(means.mean())), low, high, float(np.mean(ratios <= NO_WORSE)), float(ratios.max())
    )


def _interval(means: Any) -> tuple[float | None, float | None]:
    from scipy.special import stdtrit

    if len(means) < 2:
        return None, None
    off = stdtrit(len(means) - 1, 0.975) * means.std(ddof=1) / np.sqrt(len(means))
    return float(np.exp(means.mean() - off)), float(np.exp(means.mean() + off))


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
    yield from _markdown(
        ["federated RMSE relative to", *(RIVALS[rival] for rival in next(iter(lines.values())))],
        [[line, *map(_shown, found.values())] for line, found in lines.items()],
    )
    yield ""
    fair = (OWN, POOLED) if OWN in series[0] else (ALONE,)
    yield from _markdown(
        ["series", *(cell for rival in fair for cell in (f"no worse than {RIVALS[rival]}", "worst"))],
        [
            [f"{len(by_line(series)[line])} {line}"]
            + [cell for rival in fair for cell in _fairness(found[rival])]
            for line, found in lines.items()
        ],
    )


def _shown(found: Beside) -> str:
    if found.low is None or found.high is None:
        return f"{found.ratio:.2f}"
    sure = found.high < 1 or found.low > 1
    return (
        f"{'**' if sure else ''}{found.ratio:.2f}{'**' if sure else ''} ({found.low:.2f} to {found.high:.2f})"
    )


def _fairness(found: Beside) -> tuple[str, str]:
    return f"{found.no_worse:.0%}", f"{found.worst:.2f}"


def _markdown(head: Sequence[str], rows: Sequence[Sequence[str]]) -> Iterator[str]:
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
