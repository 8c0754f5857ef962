"""The terms of a regression that have no estimate, and why; the rest of the model stands.

From version 9 of the protocol on, the certified table lists them under `not_estimable`, each with its
position and a reason:
- no complete row has its level;
- it is *aliased*: constant, or collinear with the terms before it;
- it *separates* the outcome, so that its coefficient would grow without end;
- its level has become the *reference*, because the first level has no row.

The table's `cells` has the number of rows in each *guard*, a set of rows that the plan names. Each level of a
categorical column has one. A `Category` has that column's `levels`, the positions of their `guards`, and for
each level but the first the positions of its `terms`.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from itertools import permutations, product
from typing import Any, Final

from ledgerfed.consensus.totals.statistics.newton import ALIASED, EMPTY, REFERENCE, SEPARATED
from ledgerfed.display.notes import Note, decisive
from ledgerfed.display.wording import column_name, compose, join
from ledgerfed.protocol.statistics.analysis_plan import BINOMIAL, Regression
from ledgerfed.protocol.statistics.fit_methods import Category
from ledgerfed.results.statistics.words import Table, explain_aliased_term

_KEYS_BY_TERM: Final = ("within", "heterogeneity")
"""The lists of a certified table whose entries name a `term`."""


def reasons(table: Table) -> dict[int, str]:
    """Return why each term is not estimable, by position."""
    return {entry["term"]: entry["reason"] for entry in table.get("not_estimable", ())}


def reference_in(category: Category, table: Table) -> int:
    """Return the position of the level with which the others are compared: the first that has rows."""
    return next((position for position, guard in enumerate(category.guards) if table["cells"][guard]), 0)


def references(fit: Regression, table: Table) -> dict[str, str]:
    """Return the reference level of each categorical column."""
    return {category.column: category.levels[reference_in(category, table)] for category in fit.categories}


def empty_cells(fit: Regression, table: Table) -> tuple[list[dict[str, str]], set[int]]:
    """Return the levels of each empty cell of two categories, and the terms that the fit dropped for them.

    Both are empty unless these cells account for all terms that are aliased.
    """
    rows_of = dict(zip(fit.guards, table["cells"], strict=False))
    filled = {category.column: filled_levels(category, table) for category in fit.categories}
    cells = [
        {first: level, second: other}
        for first, second in permutations(filled, 2)
        for level, other in product(filled[first], filled[second])
        if rows_of.get(f"rows with {first} = {level} and {second} = {other}") == 0
    ]
    dropped = {term for term, reason in reasons(table).items() if reason in (ALIASED, EMPTY)}
    for category in fit.categories:
        for level, terms in zip(category.levels[1:], category.terms, strict=True):
            if level not in filled[category.column]:
                dropped -= {*terms}
    return (cells, dropped) if len(cells) == len(dropped) else ([], set())


def filled_levels(category: Category, table: Table) -> list[str]:
    """Return the levels that have rows."""
    cells = table["cells"]
    return [level for level, guard in zip(category.levels, category.guards, strict=True) if cells[guard]]


def without_terms(table: Table, terms: Collection[int]) -> Table:
    """Return the table with these terms as its key `blank`, and without their further figures.

    Their coefficients stay in it: whoever makes rows of the table leaves out the `blank` ones.
    """
    narrowed: dict[str, Any] = {**table, "blank": frozenset(terms)}
    for key in _KEYS_BY_TERM:
        if key in table:
            narrowed[key] = [entry for entry in table[key] if entry["term"] not in terms]
    if "ph_test" in table:  # a test of proportional hazards without a degree of freedom is not shown
        narrowed["ph_test"] = [
            test | {"df": 0} if position in terms else test for position, test in enumerate(table["ph_test"])
        ]
    return narrowed


def notes(fit: Regression, table: Table) -> Iterator[str]:
    """Yield a note on each reference level that is replaced, and on the terms without an estimate."""
    # The terms that no note has named yet.
    pending = {term: reason for term, reason in reasons(table).items() if reason != REFERENCE}

    for category in fit.categories:
        column, levels = category.column, category.levels
        if reference := reference_in(category, table):
            yield decisive(
                f"no complete row has {column} = {levels[0]}, so the reference is {levels[reference]}",
                "reference levels",
            )
        for level, guard, terms in zip(levels[1:], category.guards[1:], category.terms, strict=True):
            if table["cells"][guard]:
                continue
            empty_terms = [term for term in terms if term in pending]
            for term in empty_terms:
                del pending[term]
            if empty_terms:
                template = "{} not estimable: no complete row has {} = {}"
                note = compose(template, _name_with_verb(fit, empty_terms), column_name(column), level)
                yield Note(note, "empty levels")

    separated = [term for term, reason in pending.items() if reason == SEPARATED]
    if separated:
        how = (
            "all have the same outcome" if fit.family == BINOMIAL else "have no event, or all the first ones"
        )
        template = (
            "{} not estimable (separation): the rows of a level, or beyond a value, {}. These rows "
            "inform no other coefficient; merge rare levels to keep them"
        )
        yield decisive(compose(template, _name_with_verb(fit, separated), how))

    cells, of_cells = empty_cells(fit, table)
    if any(pending.get(term) == ALIASED for term in of_cells):  # a cell at a reference level is empty
        named = (" and ".join(f"{column} = {level}" for column, level in cell.items()) for cell in cells)
        template = (
            "{} not estimable: no complete row has {}. Other terms of that interaction then compare other "
            "cells than their names say; read its contrasts, or choose another reference"
        )
        yield decisive(compose(template, _name_with_verb(fit, sorted(of_cells)), ", or ".join(named)))
        pending = {term: reason for term, reason in pending.items() if term not in of_cells}

    for term in pending:
        if term not in separated:
            note = compose("{} not estimable: it {}", _name_with_verb(fit, [term]), explain_aliased_term(fit))
            yield decisive(note, "aliased terms")


def _name_with_verb(fit: Regression, terms: Collection[int]) -> str:
    """Return "age is", or "age, weight are"."""
    names = join(", ", (column_name(fit.terms[term].name) for term in terms))
    return compose("{} {}", names, "is" if len(terms) == 1 else "are")
