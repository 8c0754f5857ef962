"""Kaplan-Meier curves and the log-rank test of a plan with flags; `survival` has those of later plans.

Rules:
- the plan's bins are first merged, for each group by itself (`cells`). The log-rank test uses the common
  bins, which each group's refine, and a group's rows `beyond` its last bin leave the test. The last bins run
  to the end if the plan also counts the events elsewhere;
- a row that is censored in the first half of a bin is not at risk of that bin's events; any other is;
- a curve ends before the first bin in which the order of events and censoring could move it by more than
  1/32, or in which nobody is at risk;
- survival and Greenwood's sum are exact fractions.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import compress, islice, pairwise, zip_longest
from typing import Final

from ledgerfed.consensus.totals.statistics.cells import common_cuts, own_cuts, windows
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
from ledgerfed.protocol.statistics.analysis_plan import MILLION, AnalysisPlan, Curves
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

    @property
    def censored(self) -> int:
        return self.early + self.late + self.at_end


@dataclass(frozen=True, slots=True)
class _Compared:
    """One group in one common bin; without rows after the group's last."""

    exposed: int = 0
    events: int = 0


def curve_steps(plan: AnalysisPlan, analysis: Curves, index: int) -> Steps:
    """Ask for `windows` and `life`, and return the table."""
    groups, bins = plan.groups(analysis.by), len(analysis.edges) - 1
    candidates = windows(bins)
    reply = yield Ask(index, "windows", (Quantity(FLAG, groups * len(candidates), plan.min_cell),))
    passing = [[*compress(candidates, flags)] for flags in pieces(reply.values[0], len(candidates))]
    if not all(passing):
        return table_of(analysis, TOO_FEW, about=plan.group_name(analysis.by, passing.index([])))
    has_twin = any(other.event == analysis.event for other in plan.curves if other.name != analysis.name)
    common = common_cuts(passing, bins, to_the_end=has_twin or _is_counted_elsewhere(plan, analysis))
    found = [common if has_twin else own_cuts(own, common) for own in passing]

    sizes = [FATES * (len(own) - 1) for own in found]
    shared = [common.index(own[-1]) for own in found]
    quantities = tuple(Quantity(COUNT, size) for size in (sum(sizes), sum(shared), groups, 1))
    numbers = tuple(str(number) for own in (common, *found) for number in (len(own), *own))
    reply = yield Ask(index, "life", quantities, numbers)
    counts, early, beyond, (left_out,) = reply.values
    outlives_the_range = any(rows and own[-1] == bins for rows, own in zip(beyond, found, strict=True))
    if min(*counts, *early, *beyond, left_out) < 0 or outlives_the_range:
        return table_of(analysis, INCONSISTENT)
    lives = [*map(_life, _runs(counts, sizes), beyond)]
    compared = [
        _on_common_bins(life, [own.index(cut) for cut in common if cut in own], censored)
        for life, own, censored in zip(lives, found, _runs(early, shared), strict=True)
    ]
    if None in compared:
        return table_of(analysis, INCONSISTENT)
    estimates = [*map(_estimate, lives)]
    return table_of(analysis, DONE, rows=sum(counts) + sum(beyond), left_out=left_out) | {
        "common": [figure(analysis.edges[cut], MILLION) for cut in common],
        "edges": [[figure(analysis.edges[cut], MILLION) for cut in own] for own in found],
        "at_risk": [[one.at_risk for one in life] for life in lives],
        "events": [[one.events for one in life] for life in lives],
        "censored": [[one.censored for one in life] for life in lives],
        "beyond": [*beyond],
        "survival": [survival for survival, _ in estimates],
        "greenwood": [greenwood for _, greenwood in estimates],
        "chi2": _log_rank([*filter(None, compared)]),
    }


def _is_counted_elsewhere(plan: AnalysisPlan, curves: Curves) -> bool:
    """Return whether a Table 1 or a model of the plan opens how many rows have the event."""
    counted = {name for table in plan.describe for name in (*table.columns, table.by)}
    counted |= {fit.event for fit in plan.regressions}
    spellings = (curves.event, f'Q("{curves.event}")', f"Q('{curves.event}')")
    return curves.event in counted or any(fit.outcome.name in spellings for fit in plan.regressions)


def _runs(values: Sequence[int], sizes: Sequence[int]) -> list[list[int]]:
    rest = iter(values)
    return [[*islice(rest, size)] for size in sizes]


def _life(counts: Sequence[int], beyond: int) -> list[_Bin]:
    starts = range(0, len(counts), FATES)
    return [_Bin(sum(counts[at:]) + beyond, *counts[at : at + FATES]) for at in starts]


def _on_common_bins(
    life: Sequence[_Bin], places: Sequence[int], early: Sequence[int]
) -> list[_Compared] | None:
    """Return a group's bins merged between `places`; None if more are censored `early` than at all."""
    merged = []
    for (start, end), censored in zip(pairwise(places), early, strict=True):
        if censored > sum(one.censored for one in life[start:end]):
            return None
        merged.append(_Compared(life[start].at_risk - censored, sum(one.events for one in life[start:end])))
    return merged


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


def _log_rank(lives: Sequence[Sequence[_Compared]]) -> str | None:
    """Return the chi-square statistic; None for one group, or if the groups cannot all be compared."""
    compared = range(len(lives) - 1)
    excess = [0 for _ in compared]
    variance = [[0 for _ in compared] for _ in compared]
    for groups in zip_longest(*lives, fillvalue=_Compared()):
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
