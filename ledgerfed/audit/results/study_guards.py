"""Why a model must not be released. The reason names a rare level, so it is for members only.

A model, like its propensity model, needs `min_cell` rows:
- in each guard and each cell of the cross table that its plan names;
- in whatever its binary terms single out together (`small_cells`), and at both values of a binary outcome;
- if all terms are binary, among the events of each such cell, and for a binary outcome among the others too.

A rough fit is withheld, since an empty cell of a numeric term can end so.
A plan of rules 8 has no cross counts. Its model is withheld where it is known to need them.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import numpy as np

from ledgerfed.audit.results.small_cells import Numbers, short_combination
from ledgerfed.audit.results.study_words import ROUGH, Table
from ledgerfed.consensus.totals.statistics.linear import symmetric
from ledgerfed.protocol.analysis_plan import BINOMIAL, MILLION, AnalysisPlan, Regression, Term
from ledgerfed.protocol.fit_methods import NONROBUST, RANDOM
from ledgerfed.protocol.payload import row_start

_NAMED: Final = 4


def why_withheld(fit: Regression, table: Table, plan: AnalysisPlan) -> str | None:
    """Return the reason and the remedy for a fit that stands; None if it may be released."""
    if plan.has_flags or plan.min_cell <= 1:
        return None
    models = [(fit, table), *([] if fit.propensity is None else [(fit.propensity, table["propensity"])])]
    for model, own in models:
        for cell in _small_cells(model, own, plan.min_cell):
            return f"there are fewer {cell} than min_cell = {plan.min_cell}; merge levels, or drop the term"
    if table["status"] == ROUGH:
        return f"a cell without events can be why {table['about']} has not converged; drop that term"
    if plan.rules is None and _lacks_counts(fit, table, plan.min_cell):
        return (
            "its plan has rules 8, which did not count the cells of two-valued numbers; run it as a new study"
        )
    return None


def cells_by_arm(propensity: Table) -> dict[int, list[int]]:
    """Return the two-by-two table of the treatment with each binary slope that has cross counts."""
    if (cross := propensity.get("cross")) is None:
        return {}
    (everybody, *rows), (treated, *events) = cross["rows"], cross["events"]
    return {
        term: [both, having - both, treated - both, everybody - treated - having + both]
        for term, having, both in zip(cross["terms"], rows, events, strict=False)
    }


def _small_cells(fit: Regression, table: Table, least: int) -> Iterator[str]:
    named = zip((*fit.guards, *fit.cross_table), table["cells"], strict=True)
    yield from (name for name, rows in named if rows < least)
    if "cross" in table:
        yield from _small_by_values(fit, table["cross"], least)


def _small_by_values(fit: Regression, cross: Table, least: int) -> Iterator[str]:
    names = [fit.slopes[term].name for term in cross["terms"]]
    rows = np.array(symmetric(cross["rows"], len(names) + 1), np.float64)

    def cell_of(columns: list[int]) -> str:
        own = [names[at - 1] for at in columns if at]
        return f" in a cell of {', '.join(own[:_NAMED])}{', …' * (len(own) > _NAMED)}" if own else ""

    def is_cell(vector: Numbers) -> bool:
        """Whole numbers add up to the sum of their squares only if each is 0 or 1."""
        return bool(vector @ rows @ vector == vector @ rows[0])

    if found := short_combination(rows, least):
        yield f"rows{cell_of(found)}"
    if not cross["events"]:
        return
    if len(names) < len(fit.slopes):  # no cross table follows from the coefficients
        rows = rows[:1, :1]
    events = np.array(symmetric(cross["events"], len(rows)), np.float64)
    for fate, counts in [
        ("events", events),
        *[("rows without an event", rows - events)] * cross["is_binary"],
    ]:
        if found := short_combination(counts, least, is_cell):
            yield f"{fate}{cell_of(found)}"


def _lacks_counts(fit: Regression, table: Table, least: int) -> bool:
    """Return whether numbers that are all at their range's ends form cells which no guard has counted."""
    guarded = dict(zip(fit.guards, table["cells"], strict=False))

    def is_at_ends(term: Term) -> bool:
        sides = f"rows with {term.name} above ", f"rows with {term.name} below "
        return bool(sum(rows for name, rows in guarded.items() if name.startswith(sides)) == table["rows"])

    indicators = {term.name for term in fit.slopes if term.is_indicator}
    numbers = {term.name for term in fit.slopes if not term.is_indicator and is_at_ends(term)}
    binary = indicators | numbers
    products = {f"{one}:{other}" for one in binary for other in binary} - indicators
    has_product = any(term.name in products for term in fit.slopes)
    is_table = "rows without an event" in guarded and len(binary) == len(fit.slopes)
    return bool(numbers) and (has_product or is_table) and not _errors_show_large_cells(fit, table, least)


def _errors_show_large_cells(fit: Regression, table: Table, least: int) -> bool:
    """Return whether they do: a log odds ratio has at least the variance 1 / rows of any of its cells."""
    methods, width = fit.methods, len(fit.terms)
    if (
        fit.family != BINOMIAL
        or fit.is_weighted
        or methods.cov_type != NONROBUST
        or methods.site_effects == RANDOM
    ):
        return False
    return all(
        float(table["covariance"][row_start(at, width)]) * ((term.high - term.low) / MILLION) ** 2
        < 1 / (least - 1)
        for at, term in enumerate(fit.slopes, fit.has_intercept)
    )
