"""Why a model must not be released. The reason names a rare level, so it is for members only.

From rules 9 on, a small cell redacts the terms that single it out, and a model is withheld only if no slope
is left, or if its outcome or treatment has a small cell. Before, any small cell withheld it.

A model, like its propensity model, needs `min_cell` rows:
- in each guard and each cell of the cross table that its plan names;
- in whatever its binary terms single out together (`small_cells`), and at both values of a binary outcome;
- if all terms are binary, among the events of each such cell, and for a binary outcome among the others too;
- in each guard that fixes a spline, a polynomial or a level's slope. Rules 9 have none, and so no spline.

Terms that rest on a patient with a leverage near 1 are redacted too.
A rough fit is withheld, since an empty cell of a numeric term can end so.
A plan of rules 8 has no cross counts. Its model is withheld where it is known to need them.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import numpy as np

from ledgerfed.audit.results.small_cells import Numbers, in_short_combinations
from ledgerfed.audit.results.study_estimable import reasons, reference_in
from ledgerfed.audit.results.study_words import ROUGH, Table, min_cell_words
from ledgerfed.consensus.totals.statistics.linear import symmetric
from ledgerfed.consensus.totals.statistics.newton import SEPARATED
from ledgerfed.display.wording import compose
from ledgerfed.protocol.analysis_plan import BINOMIAL, MILLION, AnalysisPlan, Regression, Term
from ledgerfed.protocol.fit_methods import NONROBUST, RANDOM, Shape
from ledgerfed.protocol.payload import row_start

_SIMPLER: Final = "use fewer or other knots, or fewer terms"
UNGUARDED_SPLINE: Final = "rules 9 did not count the rows between a spline's knots; run it as a new study"


def why_withheld(fit: Regression, table: Table, plan: AnalysisPlan) -> str | None:
    """Return the reason and the remedy for a fit that stands; None if it may be released."""
    if plan.has_flags or plan.min_cell <= 1:
        return None
    least = min_cell_words(plan.min_cell)
    models = [(fit, table), *([] if fit.propensity is None else [(fit.propensity, table["propensity"])])]
    for model, own in models:
        for cell in _small_cells(model, own, plan):
            return compose("there are fewer {} than {}; merge levels, or drop the term", cell, least)
    if (
        plan.rule_set.counts_cross_cells
        and fit.slopes
        and len(redacted_terms(fit, table, plan)) == len(fit.terms)
    ):
        of_cells = compose("each term has a cell with fewer rows or events than {}; merge levels", least)
        return why_curve_is_redacted(fit, table, plan) or of_cells
    if table["status"] == ROUGH:
        return f"a cell without events can be why {table['about']} has not converged; drop that term"
    if not plan.rule_set.counts_cross_cells and _lacks_counts(fit, table, plan.min_cell):
        return (
            "its plan has rules 8, which did not count the cells of two-valued numbers; run it as a new study"
        )
    return None


def cells_by_arm(propensity: Table) -> dict[int, list[int]]:
    """Return the two-by-two table of the treatment with each binary slope that has cross counts."""
    if (cross := propensity.get("cross")) is None:
        return {}
    (treated, *events), (controls, *others) = cross["events"], _without_event(cross)
    return {
        term: [of_treated, of_controls, treated - of_treated, controls - of_controls]
        for term, of_treated, of_controls in zip(cross["terms"], events, others, strict=False)
    }


def why_curve_is_redacted(fit: Regression, table: Table, plan: AnalysisPlan) -> str | None:
    """Return why numeric terms are among the `redacted_terms`; None if only a small cell is the cause."""
    if lacks_spline_guards(fit, plan):
        return UNGUARDED_SPLINE
    for shape in _small_shapes(fit, table, plan.min_cell):
        least = min_cell_words(plan.min_cell)
        return compose("there are fewer {} than {}; {}", fit.guards[shape.guard], least, _SIMPLER)
    if table.get("of_one_patient"):
        return "the fit gives one patient's outcome back; cap an extreme value, or use fewer terms"
    return None


def lacks_spline_guards(fit: Regression, plan: AnalysisPlan) -> bool:
    """Return whether a fit has a spline whose rows its rules did not count."""
    return bool(fit.splines) and plan.min_cell > 1 and not plan.rule_set.guards_shapes


def redacted_terms(fit: Regression, table: Table, plan: AnalysisPlan) -> set[int]:
    """Return the terms that a release leaves blank; with any, the intercept too."""
    found = {*reasons(table)}
    if not plan.rule_set.counts_cross_cells or plan.min_cell <= 1:
        return found
    small = {name for name, rows in zip(fit.guards, table["cells"], strict=False) if rows < plan.min_cell}
    found |= {
        at
        for at, term in enumerate(fit.terms)
        if any(
            name.startswith((f"rows with {term.name} above ", f"rows with {term.name} below "))
            for name in small
        )
    }
    for one in fit.categories:
        found |= {
            term
            for guard, own in zip(one.guards[1:], one.terms, strict=True)
            if fit.guards[guard] in small
            for term in own
        }
        if fit.guards[one.guards[reference_in(one, table)]] in small:
            interacts = any(own[1:] for own in one.terms)
            found |= {*range(len(fit.terms))} if interacts else {own[0] for own in one.terms}
    if "cross" in table:
        found |= _in_small_cells(fit, table, plan.min_cell)
    found |= {term for shape in _small_shapes(fit, table, plan.min_cell) for term in shape.terms}
    found.update(table.get("of_one_patient", ()))
    for spline in fit.splines:
        if not found.isdisjoint(spline.terms):  # the other pieces would pass for the curve
            found.update(spline.terms)
    if lacks_spline_guards(fit, plan):
        found |= fit.spline_terms
    return found | {0} if found and fit.has_intercept else found


def _small_shapes(fit: Regression, table: Table, least: int) -> list[Shape]:
    """Return the shapes that rest on few rows, but not of two-valued terms, which cross counts guard."""
    crossed = {term + fit.has_intercept for term in table.get("cross", {}).get("terms", ())}
    return [shape for shape in fit.shapes if table["cells"][shape.guard] < least and {*shape.terms} - crossed]


def _without_event(cross: Table) -> list[int]:
    """Return the cross counts of the rows without an event, as far as there are those of events."""
    if "others" in cross:
        return [*cross["others"]]
    return [rows - events for rows, events in zip(cross["rows"], cross["events"], strict=False)]


def _small_cells(fit: Regression, table: Table, plan: AnalysisPlan) -> Iterator[str]:
    """Yield the small cells that withhold a whole model."""
    named = [*zip((*fit.guards, *fit.cross_table), table["cells"], strict=True)]
    if plan.rule_set.counts_cross_cells:
        named = named[: fit.outcome_guards]
    yield from (name for name, rows in named if rows < plan.min_cell)
    cross = table.get("cross", {"events": ()})
    if cross["events"] and cross["events"][0] < plan.min_cell:
        yield "events"
    if cross["events"] and cross["is_binary"] and _without_event(cross)[0] < plan.min_cell:
        yield "rows without an event"


def _in_small_cells(fit: Regression, table: Table, least: int) -> set[int]:
    """Return the binary terms that single out few rows; if all are binary, also few events or others."""
    cross = table["cross"]
    dropped = {term for term, reason in reasons(table).items() if reason != SEPARATED}
    terms = [-1, *(term + fit.has_intercept for term in cross["terms"])]
    rows = np.array(symmetric(cross["rows"], len(terms)), np.float64)
    tables: list[tuple[Numbers, Numbers | None]] = [(rows, None)]
    if cross["events"] and len(cross["terms"]) == len(fit.slopes):  # else no cross table follows
        outcomes = [cross["events"], _without_event(cross)] if cross["is_binary"] else [cross["events"]]
        tables += [(np.array(symmetric(counts, len(terms)), np.float64), rows) for counts in outcomes]
    kept = [at for at, term in enumerate(terms) if term not in dropped]
    return {terms[at] for counts, of in tables for at in in_short_combinations(counts, least, kept, of)} - {
        -1
    }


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
