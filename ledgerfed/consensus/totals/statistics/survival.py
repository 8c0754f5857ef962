"""Kaplan-Meier curves and log-rank tests, from a life table whose cells are finer than the plan's bins.

Rules:
- a cell has two blocks: its inside, and its end. Rows at the end, and within a tied cell, count as in
  Kaplan and Meier's estimate: who is censored is still at risk. Within any other cell, half of them are;
- the pooled test adds up the blocks. The one that is stratified by member is a sum on exact times;
- the table has the plan's bins, which depend on no patient. Only its `steps` have the finer times.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise

from ledgerfed.consensus.totals.statistics.adjusted_curves import block_steps
from ledgerfed.consensus.totals.statistics.figures import DONE, INCONSISTENT, Table, figure, table_of
from ledgerfed.consensus.totals.statistics.fits import propensity_steps
from ledgerfed.consensus.totals.statistics.life_tables import Cell, Counting, at_risk, first_spans
from ledgerfed.consensus.totals.statistics.linear import (
    ONE,
    Matrix,
    Vector,
    score_test,
    symmetric,
    triangle_size,
    widened,
)
from ledgerfed.consensus.totals.statistics.standardising import overlap_steps, shares_differ
from ledgerfed.consensus.totals.steps import Steps
from ledgerfed.protocol.statistics.analysis_plan import MILLION, AnalysisPlan, Curves
from ledgerfed.protocol.totals import COUNT, REAL, Quantity


@dataclass(frozen=True, slots=True)
class _Block:
    """Times from `start` to `end`, with each group's rows at risk, events, and rows censored among these."""

    start: int
    end: int
    is_tied: bool
    at_risk: Vector
    events: Vector
    censored: Vector


def survival_steps(plan: AnalysisPlan, analysis: Curves, index: int) -> Steps:
    """Ask for a propensity, for `life`, each `split` and the `fates`, as far as needed; return the table."""
    groups, spans = plan.groups(analysis.by), first_spans(analysis.edges)
    keys: Table = {}
    context: tuple[str, ...] = ()
    if analysis.propensity is not None:
        keys["propensity"], context = yield from propensity_steps(plan, analysis.propensity, index)
        if not context:
            return table_of(analysis, keys["propensity"]["status"]) | keys
    counting, names = (
        Counting(index, groups),
        ("left_out", "members", "patients") if plan.rule_set.counts_sites else ("left_out",),
    )
    by_member: list[Quantity] = []
    if analysis.has_tests:
        by_member += Quantity(REAL, groups, 2), Quantity(REAL, triangle_size(groups))
    if analysis.site_effects:
        by_member.append(Quantity(REAL, groups))
    reply = yield counting.ask("life", spans, Quantity(COUNT, len(names), (len(names) + 1) // 2), *by_member)
    _, counts, *within = reply.values
    cells = None if min(counts) < 0 else (yield from counting.refined(counting.cells_in(reply, spans)))
    if cells is None:
        return table_of(analysis, INCONSISTENT) | keys
    blocks = [*_blocks(cells)]
    if analysis.has_tests:
        excess = widened(within[0])
        keys |= _test(*_log_rank(blocks))
        keys["stratified"] = _test(excess, symmetric(widened(within[1]), groups))
        if plan.rule_set.compares_within_sites:
            keys["stratified"]["most_events"] = excess.index(max(excess))
    sizes = blocks[0].at_risk
    if analysis.site_effects and shares_differ(sizes, counts[names.index("members")], widened(within[-1])):
        of_overlap, filled = yield from overlap_steps(index, sizes)
        keys |= of_overlap
        if filled:
            analysis, context = analysis.standardised(), context + filled
    if analysis.is_adjusted:
        further = yield from block_steps(analysis, cells, index, context)
        if further is None:
            return table_of(analysis, INCONSISTENT) | keys
        keys |= further
    curves = [_curve(blocks, group, analysis.edges) for group in range(groups)]
    edges = [figure(edge, MILLION) for edge in analysis.edges]
    return (
        table_of(analysis, DONE, rows=sum(blocks[0].at_risk))
        | dict(zip(names, counts, strict=True))
        | {"common": edges, "edges": [edges] * groups, "beyond": [0] * groups}
        | {key: [curve[key] for curve in curves] for key in curves[0]}
        | keys
    )


def _blocks(cells: Sequence[Cell]) -> Iterator[_Block]:
    risk_sets = zip(*(at_risk(cells, group) for group in range(len(cells[0].groups))), strict=True)
    for cell, rows in zip(cells, risk_sets, strict=True):
        events, censored, last_events, last_censored, *_ = zip(*cell.groups, strict=True)
        yield _Block(cell.start, cell.end, cell.is_tied, rows, events, censored)
        left = [n - died - lost for n, died, lost in zip(rows, events, censored, strict=True)]
        yield _Block(cell.end, cell.end, True, left, last_events, last_censored)


def _curve(blocks: Sequence[_Block], group: int, edges: Vector) -> Table:
    """Return one group's lists of the table; the sum of Greenwood is None where survival is 0."""
    survival, greenwood, steps, estimates = ONE, 0, [], {}
    for block in blocks:
        if events := block.events[group]:
            twice = 2 * block.at_risk[group] - (0 if block.is_tied else block.censored[group])
            spared = twice - 2 * events
            survival = survival * spared // twice
            greenwood += 4 * ONE * events // (twice * spared) if spared else 0
            times = figure(max(0, block.start), MILLION), figure(block.end, MILLION)
            steps.append([*times, 1 if block.is_tied else events, *_figures(survival, greenwood)])
        estimates[block.end] = survival, greenwood
    bins = [[one for one in blocks if start < one.end <= end] for start, end in pairwise((-1, *edges[1:]))]
    figures = [_figures(*estimates[own[-1].end]) for own in bins if own[0].at_risk[group]]
    return {
        "at_risk": [own[0].at_risk[group] for own in bins],
        "at_end": [own[-1].at_risk[group] for own in bins],
        "events": [sum(block.events[group] for block in own) for own in bins],
        "censored": [sum(block.censored[group] for block in own) for own in bins],
        "survival": [share for share, _ in figures],
        "greenwood": [spread for _, spread in figures],
        "steps": steps,
    }


def _figures(survival: int, greenwood: int) -> tuple[str, str | None]:
    return figure(survival, ONE), figure(greenwood, ONE) if survival else None


def _log_rank(blocks: Sequence[_Block]) -> tuple[Vector, Matrix]:
    """Return each group's observed less expected events, and their covariance."""
    groups = range(len(blocks[0].events))
    excess, variance = [0 for _ in groups], [[0 for _ in groups] for _ in groups]
    for block in blocks:
        events, rows = sum(block.events), sum(block.at_risk)
        if not events or rows <= 1:
            continue
        exposed, spared, others = block.at_risk, rows - events, rows - 1
        if not block.is_tied:  # 2 * events times those at risk of an average event
            counts = zip(block.at_risk, block.events, block.censored, strict=True)
            exposed, spared, others = [events * (2 * n - c - d) + d for n, d, c in counts], 1, 1
        whole = sum(exposed)
        for i in groups:
            excess[i] += ONE * block.events[i] - ONE * events * exposed[i] // whole
            for j in groups:
                shares = exposed[i] * (whole * (i == j) - exposed[j])
                variance[i][j] += ONE * events * spared * shares // (others * whole * whole)
    return excess, variance


def _test(excess: Vector, variance: Matrix) -> Table:
    """Return the statistic and its degrees of freedom; groups that are never at risk together have none."""
    last = max((j for j, row in enumerate(variance) if row[j] > 0), default=0)  # it follows from the others
    statistic, df = score_test(excess[:last], [row[:last] for row in variance[:last]])
    return {"chi2": figure(statistic, ONE) if df else None, "df": df}
