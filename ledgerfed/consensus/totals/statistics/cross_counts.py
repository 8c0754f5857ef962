"""The cross counts of a model's two-valued terms, by which a release finds small cells in any spelling.

No member knows which values the others have. So from rules 9 on:
1. the first sum has the total of each numeric column, and its rows off each member's two commonest values;
2. a column is *binary* if it is an indicator, or if these rows are fewer than `min_cell`. It then counts as 1
   above its pooled mean, and else as 0;
3. a fit that stands ends with the sum `cross`: the rows, and the events, in each pair of binary terms.
   Where patients have several rows, the sum is `patients`, and also counts those with a row without event.
"""

from __future__ import annotations

from collections.abc import Generator, Sequence
from math import isqrt

from ledgerfed.consensus.totals.statistics.figures import Table
from ledgerfed.consensus.totals.statistics.linear import ONE, Vector, triangle_size, widened
from ledgerfed.consensus.totals.statistics.newton import Search
from ledgerfed.consensus.totals.steps import Reply
from ledgerfed.protocol.statistics.analysis_plan import COX, GAUSSIAN, POISSON, AnalysisPlan, Regression
from ledgerfed.protocol.totals import COUNT, REAL, Ask, Quantity


def numeric_columns(fit: Regression) -> list[int]:
    """Return the places of the numbers among a model's columns: its slopes and then its response."""
    are_numbers = [*(not term.is_indicator for term in fit.slopes), fit.family in (GAUSSIAN, POISSON)]
    return [at for at, is_number in enumerate(are_numbers) if is_number]


def value_quantities(plan: AnalysisPlan, fit: Regression) -> tuple[Quantity, ...]:
    """Return the last quantities of `first`, if the plan has them."""
    size = len(numeric_columns(fit)) if _has_cross_counts(plan) else 0
    return tuple(Quantity(kind, size, isqrt(size) + 1) for kind in (COUNT, REAL) if size)


def cross_counts(
    plan: AnalysisPlan, search: Search, values: Sequence[Vector], rows: int
) -> Generator[Ask, Reply, Table]:
    """Return the table's key `cross`, unless its guards suffice; `values` answer `value_quantities`."""
    if not _has_cross_counts(plan):
        return {}
    fit, response = search.analysis, len(search.analysis.slopes)
    numeric, (others, totals) = numeric_columns(fit), values or ((), ())
    means = {
        at: total // rows
        for at, off, total in zip(numeric, others, widened(totals), strict=True)
        if off < plan.min_cell
    }
    terms = [at for at in range(response) if at in means or at not in numeric]
    has_events = fit.family != GAUSSIAN or response in means
    is_table = has_events and len(terms) == response
    if not means and len(terms) + is_table < 2:
        return {}
    pairs = triangle_size(len(terms) + 1)
    size = pairs + (pairs if is_table else (len(terms) + 1) * has_events)
    cuts = [means.get(at, -ONE * (at in numeric)) for at in range(response + 1)]
    numbers = [*cuts, *(at * ONE for at in terms)]
    step, sizes = "cross", [size]
    if plan.cluster_col is not None and plan.rule_set.counts_patients_by_outcome:
        step, sizes = "patients", [size, size - pairs]
        numbers.append(plan.min_cell * ONE)
    quantities = (Quantity(COUNT, count, isqrt(count) + 1) for count in sizes if count)
    counts, *without_event = (yield from search.ask(step, *quantities, at=numbers)).values
    is_binary = fit.family != COX and (response in means or response not in numeric)
    cross = {"terms": terms, "rows": [*counts[:pairs]], "events": [*counts[pairs:]], "is_binary": is_binary}
    if without_event:
        cross["others"] = [*without_event[0]]
    return {"cross": cross}


def _has_cross_counts(plan: AnalysisPlan) -> bool:
    return plan.rule_set.counts_cross_cells and plan.min_cell > 1
