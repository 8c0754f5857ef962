"""Kaplan-Meier curves and the log-rank test in two sums: flags on windows of time, and then a life table.

Rules:
- a row that is censored in the first half of a bin is not at risk of that bin's events; any other is;
- a curve ends before the first bin in which the order of events and censoring could move it by more than
  1/32, or in which nobody is at risk;
- survival and Greenwood's sum are exact fractions. The log-rank test uses all bins.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from ledgerfed.consensus.totals.statistics.cells import cuts, passing_in_all, windows
from ledgerfed.consensus.totals.statistics.figures import (
    DONE,
    INCONSISTENT,
    TOO_FEW,
    figure,
    pieces,
    table_of,
)
from ledgerfed.consensus.totals.statistics.linear import ONE, applied, inner, inverse_of
from ledgerfed.consensus.totals.steps import Steps
from ledgerfed.protocol.analysis_plan import MILLION, AnalysisPlan, Curves
from ledgerfed.protocol.totals import COUNT, FLAG, Ask, Quantity

FATES: Final = 4
"""The counts of a bin: events, and rows censored up to its middle, later within it, and at its very end."""
_DOUBT: Final = 32


@dataclass(frozen=True, slots=True)
class _Bin:
    """One group in one bin, with the rows `at_risk` at its start."""

    at_risk: int
    events: int
    early: int
    late: int
    at_end: int

    @property
    def exposed(self) -> int:
        return self.at_risk - self.early


def curve_steps(plan: AnalysisPlan, analysis: Curves, index: int) -> Steps:
    """Ask for `windows` and `life`, and return the table."""
    groups, bins = plan.groups(analysis.by), len(analysis.edges) - 1
    candidates = windows(bins)
    reply = yield Ask(index, "windows", (Quantity(FLAG, groups * len(candidates), plan.min_cell),))
    found = cuts(candidates, passing_in_all(reply.values[0], groups), bins)
    if not found:
        group = [flags[-1] for flags in pieces(reply.values[0], len(candidates))].index(0)
        return table_of(analysis, TOO_FEW, about=plan.group_name(analysis.by, group))

    size = FATES * (len(found) - 1)
    reply = yield Ask(
        index, "life", (Quantity(COUNT, groups * size), Quantity(COUNT, 1)), (*map(str, found),)
    )
    counts, (left_out,) = reply.values
    if min(*counts, left_out) < 0:
        return table_of(analysis, INCONSISTENT)
    lives = [*map(_life, pieces(counts, size))]
    estimates = [*map(_estimate, lives)]
    return table_of(analysis, DONE, rows=sum(counts), left_out=left_out) | {
        "edges": [figure(analysis.edges[cut], MILLION) for cut in found],
        "at_risk": [[one.at_risk for one in life] for life in lives],
        "events": [[one.events for one in life] for life in lives],
        "censored": [[one.early + one.late + one.at_end for one in life] for life in lives],
        "survival": [survival for survival, _ in estimates],
        "greenwood": [greenwood for _, greenwood in estimates],
        "chi2": _log_rank(lives),
    }


def _life(counts: Sequence[int]) -> list[_Bin]:
    return [_Bin(sum(counts[at:]), *counts[at : at + FATES]) for at in range(0, len(counts), FATES)]


def _estimate(life: Sequence[_Bin]) -> tuple[list[str], list[str | None]]:
    """Return survival and Greenwood's sum at the end of each bin; the sum is None where survival is 0."""
    survival: list[str] = []
    greenwood: list[str | None] = []
    alive, born, above, below = 1, 1, 0, 1
    for one in life:
        fewest = max(1, one.exposed - one.late)
        is_doubtful = _DOUBT * alive * one.events * (one.at_risk - fewest) > born * fewest * one.at_risk
        if is_doubtful or not one.exposed:
            break
        spared = one.exposed - one.events
        alive, born = alive * spared, born * one.exposed
        above, below = above * one.exposed * spared + below * one.events, below * one.exposed * spared
        survival.append(figure(alive, born))
        greenwood.append(figure(above, below) if below else None)
    return survival, greenwood


def _log_rank(lives: Sequence[Sequence[_Bin]]) -> str | None:
    """Return the chi-square statistic; None for one group, or if the groups cannot all be compared."""
    compared = range(len(lives) - 1)
    excess = [0 for _ in compared]
    variance = [[0 for _ in compared] for _ in compared]
    for groups in zip(*lives, strict=True):
        exposed, events = sum(one.exposed for one in groups), sum(one.events for one in groups)
        if exposed <= 1:
            continue
        for i in compared:
            excess[i] += ONE * (groups[i].events * exposed - events * groups[i].exposed) // exposed
            spread = ONE * events * (exposed - events) * groups[i].exposed
            for j in compared:
                others = exposed * (i == j) - groups[j].exposed
                variance[i][j] += spread * others // (exposed * exposed * (exposed - 1))
    inverse = inverse_of(variance)
    if isinstance(inverse, int) or not compared:
        return None
    return figure(max(0, inner(excess, applied(inverse, excess))), ONE)
