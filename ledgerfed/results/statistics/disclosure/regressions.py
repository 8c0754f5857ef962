"""Decides which terms of a regression a release redacts, and whether it withholds the whole model.

Coefficients can give counts back: a logistic model of one binary term is its two-by-two table. So a fit also
counts patients, and a count below the plan's `min_cell` is a *small cell*. The certified table has:
- `cells`: the rows of each guard (`statistics.estimable`). The cells of the plan's `cross_table` follow;
- `cross`, from version 9 of the protocol on: the `rows`, and the `events`, in each pair of the binary
  `terms`, whose positions count among the slopes. Each is the upper triangle of a matrix whose first column
  stands for all rows;
- `of_one_patient`: the terms that rest on a patient with a leverage near 1.

A model, like any propensity model that weights its rows, needs `min_cell` patients:
1. in each guard and each cell of the cross table that its plan names;
2. in whatever its binary terms single out together (`small_cells`), and at both values of a binary outcome;
3. if all terms are binary, among the events of each such cell, and for a binary outcome among the others too;
4. in each guard that fixes the *shape* of a spline, a polynomial or a level's slope. Version 9 has no such
   guards, and so releases no spline.

Besides:
5. terms that rest on one patient are redacted;
6. a *rough* fit, which has not fully converged, is withheld: an empty cell of a numeric term can end so;
7. a plan of version 8 has no cross counts. Its model is withheld where it is known to need them.

From version 9 on, a small cell redacts the terms that single it out, and a model is withheld only if no slope
is left, or if its outcome or treatment has a small cell. In version 8, any small cell withholds it. A still
older plan tested its guards before the fit. The reasons that are returned here can name a rare level, so they
are for members only.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from ledgerfed.consensus.totals.statistics.linear import symmetric
from ledgerfed.consensus.totals.statistics.newton import SEPARATED
from ledgerfed.display.wording import compose
from ledgerfed.protocol.payload import row_start
from ledgerfed.protocol.statistics.analysis_plan import BINOMIAL, MILLION, AnalysisPlan, Regression, Term
from ledgerfed.protocol.statistics.fit_methods import NONROBUST, RANDOM, Shape
from ledgerfed.results.statistics.disclosure.small_cells import Numbers, in_short_combinations
from ledgerfed.results.statistics.estimable import reasons, reference_in
from ledgerfed.results.statistics.repeated_patients import patients_of, repeats_patients
from ledgerfed.results.statistics.words import ROUGH, Table, min_cell_words

UNGUARDED_SPLINE: Final = "rules 9 did not count the rows between a spline's knots; run it as a new study"
"""Messages call the protocol's version 9 "rules 9"."""
_ALL_ROWS: Final = -1
"""Stands for the first column of the cross counts, which is no term."""


def why_withheld(fit: Regression, table: Table, plan: AnalysisPlan) -> str | None:
    """Return why a fit that has a result is withheld, with the remedy; None if it may be released."""
    if not plan.rule_set.rounds_releases or plan.min_cell <= 1:
        return None
    min_cell = min_cell_words(plan.min_cell)
    has_cross_counts = plan.rule_set.counts_cross_cells

    cell = _find_withholding_cell(fit, table, plan)
    if cell is None and fit.propensity is not None:
        cell = _find_withholding_cell(fit.propensity, table["propensity"], plan)
    if cell is not None:
        return compose("there are fewer {} than {}; merge levels, or drop the term", cell, min_cell)

    # The fit has tested this for its rows.
    if repeats_patients(table) and patients_of(table) < plan.rows_per_column * len(fit.terms):
        return f"it has fewer than {plan.rows_per_column} patients for each term; use fewer terms"
    if has_cross_counts and fit.slopes and len(redacted_terms(fit, table, plan)) == len(fit.terms):
        of_cells = compose("each term has a cell with fewer rows or events than {}; merge levels", min_cell)
        return why_curve_is_redacted(fit, table, plan) or of_cells
    if table["status"] == ROUGH:  # rule 6
        return f"a cell without events can be why {table['about']} has not converged; drop that term"
    if not has_cross_counts and _needs_cross_counts(fit, table, plan.min_cell):  # rule 7
        return (
            "its plan has rules 8, which did not count the cells of two-valued numbers; run it as a new study"
        )
    return None


def _find_withholding_cell(fit: Regression, table: Table, plan: AnalysisPlan) -> str | None:
    """Return the name of the first small cell that withholds a whole model; None if there is none."""
    cells = list(zip((*fit.guards, *fit.cross_table), table["cells"], strict=True))
    if plan.rule_set.counts_cross_cells:  # only the first guards, of the outcome; the others redact terms
        cells = cells[: fit.outcome_guards]
    for name, rows in cells:
        if rows < plan.min_cell:
            return name
    cross = table.get("cross")
    if cross is None or not cross["events"]:
        return None
    if cross["events"][0] < plan.min_cell:
        return "events"
    if cross["is_binary"] and _count_without_event(cross)[0] < plan.min_cell:
        return "rows without an event"
    return None


def redacted_terms(fit: Regression, table: Table, plan: AnalysisPlan) -> set[int]:
    """Return the positions of the terms that a release leaves blank, with those that have no estimate.

    In a plan that redacts terms, the intercept is blank as soon as any term is.
    """
    blank = set(reasons(table))  # the terms without an estimate
    if not plan.rule_set.counts_cross_cells or plan.min_cell <= 1:
        return blank

    # Rule 1: the guards of numeric terms, and those of each category's levels.
    small_guards = {
        name for name, rows in zip(fit.guards, table["cells"], strict=False) if rows < plan.min_cell
    }
    for position, term in enumerate(fit.terms):
        if any(_is_guard_of(term, guard) for guard in small_guards):
            blank.add(position)
    for category in fit.categories:
        for guard, terms in zip(category.guards[1:], category.terms, strict=True):
            if fit.guards[guard] in small_guards:
                blank.update(terms)
        # Every other level is compared with the reference, so a small one redacts them all.
        reference_guard = category.guards[reference_in(category, table)]
        if fit.guards[reference_guard] in small_guards:
            if any(len(terms) > 1 for terms in category.terms):  # it is in an interaction
                blank.update(range(len(fit.terms)))
            else:
                blank.update(terms[0] for terms in category.terms)

    if "cross" in table:  # rules 2 and 3
        blank |= _find_terms_in_small_cells(fit, table, plan.min_cell)
    for shape in _find_small_shapes(fit, table, plan.min_cell):  # rule 4
        blank.update(shape.terms)
    blank.update(table.get("of_one_patient", ()))  # rule 5

    for spline in fit.splines:
        if not blank.isdisjoint(spline.terms):  # the other pieces would pass for the curve
            blank.update(spline.terms)
    if lacks_spline_guards(fit, plan):
        blank |= fit.spline_terms
    if blank and fit.has_intercept:
        blank.add(0)
    return blank


def why_curve_is_redacted(fit: Regression, table: Table, plan: AnalysisPlan) -> str | None:
    """Return why rule 4 or 5 redacts terms, with the remedy; None if neither does."""
    if lacks_spline_guards(fit, plan):
        return UNGUARDED_SPLINE
    if shapes := _find_small_shapes(fit, table, plan.min_cell):
        guard, remedy = fit.guards[shapes[0].guard], "use fewer or other knots, or fewer terms"
        return compose("there are fewer {} than {}; {}", guard, min_cell_words(plan.min_cell), remedy)
    if table.get("of_one_patient"):
        return "the fit gives one patient's outcome back; cap an extreme value, or use fewer terms"
    return None


def lacks_spline_guards(fit: Regression, plan: AnalysisPlan) -> bool:
    """Return whether a fit has a spline whose rows its version of the protocol did not count."""
    return bool(fit.splines) and plan.min_cell > 1 and not plan.rule_set.guards_shapes


def cells_by_arm(propensity: Table) -> dict[int, list[int]]:
    """Return the two-by-two table of the treatment with each binary slope of a propensity model.

    The slope's position maps to four counts: the treated and the controls that have it, and those that lack
    it. It is empty if the model has no cross counts.
    """
    cross = propensity.get("cross")
    if cross is None:
        return {}
    treated, *treated_by_term = cross["events"]
    controls, *controls_by_term = _count_without_event(cross)
    return {
        term: [with_treated, with_controls, treated - with_treated, controls - with_controls]
        for term, with_treated, with_controls in zip(
            cross["terms"], treated_by_term, controls_by_term, strict=False
        )
    }


def _is_guard_of(term: Term, guard: str) -> bool:
    """Return whether a guard counts the rows that are off one end of a numeric term's range."""
    return guard.startswith((f"rows with {term.name} above ", f"rows with {term.name} below "))


def _list_binary_terms(fit: Regression, cross: Table) -> list[int]:
    """Return the positions among all terms of those that have cross counts."""
    first_slope = 1 if fit.has_intercept else 0
    return [first_slope + slope for slope in cross.get("terms", ())]


def _find_small_shapes(fit: Regression, table: Table, min_cell: int) -> list[Shape]:
    """Return the shapes that rest on few rows, but not those of binary terms, which cross counts guard."""
    binary_terms = set(_list_binary_terms(fit, table.get("cross", {})))
    return [
        shape
        for shape in fit.shapes
        if table["cells"][shape.guard] < min_cell and not binary_terms.issuperset(shape.terms)
    ]


def _count_without_event(cross: Table) -> list[int]:
    """Return the cross counts of the rows without an event, as far as there are those of events."""
    if "others" in cross:  # counted apart, where a patient can have rows with and without an event
        return list(cross["others"])
    return [rows - events for rows, events in zip(cross["rows"], cross["events"], strict=False)]


def _find_terms_in_small_cells(fit: Regression, table: Table, min_cell: int) -> set[int]:
    """Return the binary terms that single out few rows; if all are binary, also few events or others."""
    cross = table["cross"]
    terms = [_ALL_ROWS, *_list_binary_terms(fit, cross)]
    # A term that the fit has dropped is in no coefficient. One that separates the outcome stayed in the fit.
    dropped = {term for term, reason in reasons(table).items() if reason != SEPARATED}
    columns = [column for column, term in enumerate(terms) if term not in dropped]

    def to_matrix(triangle: list[int]) -> Numbers:
        return np.array(symmetric(triangle, len(terms)), np.float64)

    rows = to_matrix(cross["rows"])
    small_columns = in_short_combinations(rows, min_cell, columns)
    if cross["events"] and len(cross["terms"]) == len(fit.slopes):  # else no cross table follows
        small_columns |= in_short_combinations(to_matrix(cross["events"]), min_cell, columns, rows)
        if cross["is_binary"]:
            without_event = to_matrix(_count_without_event(cross))
            small_columns |= in_short_combinations(without_event, min_cell, columns, rows)
    return {terms[column] for column in small_columns} - {_ALL_ROWS}


def _needs_cross_counts(fit: Regression, table: Table, min_cell: int) -> bool:
    """Return whether two-valued numbers form cells that no guard has counted, and that may be small."""
    rows_by_guard = dict(zip(fit.guards, table["cells"], strict=False))
    indicators: set[str] = set()
    two_valued_numbers: set[str] = set()
    for term in fit.slopes:
        if term.is_indicator:
            indicators.add(term.name)
            continue
        # A row between the ends of the range is in both of the term's guards, and one at an end in one.
        guarded_rows = sum(rows for guard, rows in rows_by_guard.items() if _is_guard_of(term, guard))
        if guarded_rows == table["rows"]:
            two_valued_numbers.add(term.name)
    if not two_valued_numbers:
        return False

    binary = indicators | two_valued_numbers
    products = {f"{left}:{right}" for left in binary for right in binary} - indicators
    has_product = any(term.name in products for term in fit.slopes)
    is_cross_table = "rows without an event" in rows_by_guard and len(binary) == len(fit.slopes)
    return (has_product or is_cross_table) and not _errors_show_large_cells(fit, table, min_cell)


def _errors_show_large_cells(fit: Regression, table: Table, min_cell: int) -> bool:
    """Return whether the standard errors of a plain logistic model prove that no cell is small.

    A log odds ratio has at least the variance 1 / rows of any of its cells.
    """
    methods = fit.methods
    has_plain_errors = (
        not fit.is_weighted and methods.cov_type == NONROBUST and methods.site_effects != RANDOM
    )
    if fit.family != BINOMIAL or not has_plain_errors:
        return False
    for position, term in enumerate(fit.slopes, start=1 if fit.has_intercept else 0):
        variance_per_unit = float(table["covariance"][row_start(position, len(fit.terms))])
        range_width = (term.high - term.low) / MILLION
        if not variance_per_unit * range_width**2 < 1 / (min_cell - 1):
            return False
    return True
