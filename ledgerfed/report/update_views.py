"""Fits the table of updates on paper: as a grid of verdicts, a chart of reputation, and an excerpt.

That table has a row for each member (`node`) in each certified round, with the verdict on its update and its
reputation before and after, in units of 1/ONE. The row of an aborted round has no member.

Rules:
- marks and dashes tell everything apart that colours do;
- however long the history is, no rejection vanishes from the grid: a column of several rounds counts them.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import count
from statistics import median
from typing import Final

from markupsafe import Markup

from ledgerfed.protocol.replay.words import Names
from ledgerfed.protocol.score import ONE
from ledgerfed.report.figures import LINES
from ledgerfed.report.plot import Axis, Plot, Point, linear_axis
from ledgerfed.results.updates import RowVerdict, UpdateRow

MOST_COLUMNS = 20
"""The most columns of rounds in the grid."""
MOST_CURVES = 4
"""So many lines are named in a chart that has a band for the others."""
MOST_ROWS = 200
"""A longer table is only excerpted."""
_MARKS: Final[dict[RowVerdict, str]] = {"rejected": "✕", "missing": "○", "admitted": "✓"}
"""The dashboard's marks, the gravest first."""
_GREY: Final = "#808080"
_MOST_LABELLED: Final = 3
"""So many of the members that share a line are named in its legend."""


@dataclass(frozen=True, slots=True)
class VerdictGrid:
    """The verdicts, with a row for each member and a column for one or several rounds.

    Attributes:
        span: how many rounds a column holds.
        rounds: the first round of each column.
        cells: each member's row, by its index. A cell is its gravest verdict, or "" for none, and a mark.
    """

    span: int
    rounds: range
    cells: dict[int, list[tuple[str, str]]]


def verdict_grid(rows: Sequence[UpdateRow]) -> VerdictGrid:
    """Return the grid of a table that has rows."""
    last = rows[-1].round
    span = _choose_step(last, MOST_COLUMNS)
    rounds = range(1, last + 1, span)
    tallies: dict[int, list[Counter[str]]] = defaultdict(lambda: [Counter() for _ in rounds])
    for row in rows:
        if row.node is not None:
            tallies[row.node][(row.round - 1) // span][row.verdict] += 1
    cells = {node: [_mark_cell(tally, span) for tally in columns] for node, columns in tallies.items()}
    return VerdictGrid(span, rounds, cells)


def reputation_chart(rows: Sequence[UpdateRow], name: Names) -> Markup:
    """Return the members' reputations by round as SVG; members with the same values share a line.

    Of many lines, those of the members with most rejections are drawn, then the lowest. A band has the rest.
    """
    courses = _trace_reputations(rows)
    rejected = Counter(row.node for row in rows if row.verdict == "rejected")
    sharing: dict[tuple[Point, ...], list[int]] = defaultdict(list)
    for node in sorted(courses, key=lambda node: (-rejected[node], courses[node][-1][1])):
        sharing[tuple(courses[node])].append(node)
    lines, last = [*sharing.items()], rows[-1].round
    drawn = len(lines) if len(lines) <= MOST_CURVES + 1 else MOST_CURVES  # no band for a single line
    x = Axis(
        "round", 0, last, [(number, str(number)) for number in range(0, last + 1, _choose_step(last, 10))]
    )
    plot = Plot("Reputation by round", x, linear_axis("reputation", 0, 1, ".1f"), 720, 250)
    if others := [courses[node] for _, nodes in lines[drawn:] for node in nodes]:
        _draw_band(plot, others)
    looks = LINES[1:] if others else LINES  # colours and dashes; the band's median is the solid line
    for (course, nodes), look in zip(lines[:drawn], looks, strict=False):
        plot.curve(course, f"{_label_line(nodes, name, len(courses))}: {course[-1][1]:.2f} at the end", *look)
    return plot.svg()


def excerpt(rows: Sequence[UpdateRow]) -> list[UpdateRow]:
    """Return all rows if they are few; else the last certified round's, and the newest earlier rejections."""
    if len(rows) <= MOST_ROWS:
        return [*rows]
    last = max((row.round for row in rows if row.node is not None), default=0)
    earlier = [row for row in rows if row.round < last and row.verdict == "rejected"]
    return [*earlier[-MOST_ROWS // 2 :], *(row for row in rows if row.round == last)]


def _choose_step(last: int, most: int) -> int:
    """Return the least of 1, 2, 5, 10, 20, … of which `most` reach the `last` round."""
    steps: Iterator[int] = (digit * 10**power for power in count() for digit in (1, 2, 5))
    return next(step for step in steps if step * most >= last)


def _mark_cell(tally: Counter[str], span: int) -> tuple[str, str]:
    """Return a cell's gravest verdict and its mark, with a count if it spans rounds and is no admission."""
    for verdict, mark in _MARKS.items():
        if tally[verdict]:
            is_counted = span > 1 and verdict != "admitted"
            return verdict, f"{mark}{tally[verdict]}" if is_counted else mark
    return "", "–"


def _trace_reputations(rows: Sequence[UpdateRow]) -> dict[int, list[Point]]:
    """Return each member's reputation before and after each certified round."""
    courses: dict[int, dict[float, float]] = defaultdict(dict)
    for row in rows:
        for number, value in ((row.round - 1, row.reputation_before), (row.round, row.reputation_after)):
            if row.node is not None and value is not None:
                courses[row.node][number] = value / ONE
    return {node: [*course.items()] for node, course in courses.items()}


def _draw_band(plot: Plot, courses: Sequence[Sequence[Point]]) -> None:
    """Shade the range of these members' reputations in each round, and draw their median."""
    values: dict[float, list[float]] = defaultdict(list)
    for number, value in sorted(point for course in courses for point in course):
        values[number].append(value)
    plot.band([(x, ys[0]) for x, ys in values.items()], [(x, ys[-1]) for x, ys in values.items()], _GREY)
    label = f"median of the {len(courses)} members that are not named; their range is shaded"
    plot.curve([(x, median(ys)) for x, ys in values.items()], label, _GREY)


def _label_line(nodes: Sequence[int], name: Names, members: int) -> str:
    if len(nodes) == members:
        return f"all {members} members"
    more = len(nodes) - _MOST_LABELLED
    names = ", ".join(map(name, nodes[:_MOST_LABELLED]))
    return f"{names} and {more} more" if more > 0 else names
