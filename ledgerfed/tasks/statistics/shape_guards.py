"""The rows that keep a flexible curve from passing through the outcomes of a few patients.

A model singles rows out if a sum of multiples of its terms is 0 in all other rows. Rules:
- a spline with k knots needs rows around each knot, up to halfway to its neighbours. By the theorem of
  Schoenberg and Whitney, such a sum is not 0 at a row of each of these k spans, so it takes in a whole span;
- p other terms of one column are 0 at no more than p values, so they need rows off the p commonest. Cross
  counts see to that for one or two terms without an interaction;
- in an interaction, that holds within each level of its categories, and each span of its splines.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import pairwise
from math import inf
from typing import Final

from ledgerfed.tasks.statistics.formula import Factor
from ledgerfed.tasks.statistics.guards import Guard, level_cells
from ledgerfed.tasks.statistics.terms import DesignColumn
from ledgerfed.tasks.statistics.variables import Codebook

_COVERED_BY_CROSS_COUNTS: Final = 2


def shape_guards(columns: Sequence[DesignColumn], codebook: Codebook) -> dict[Guard, list[DesignColumn]]:
    """Return each guard, with the columns that a release redacts if it has few rows."""
    effects = defaultdict[tuple[frozenset[str], frozenset[str]], list[Factor]](list)
    for column in columns:
        if column.numbers:
            effects[_numbers_in(column), _categories_in(column)] += column.numbers
    contrasts = {level for column in columns for level in column.levels}
    guarded = defaultdict[Guard, list[DesignColumn]](list)
    for (numbers, categories), factors in effects.items():
        lower_terms = [
            column
            for column in columns
            if (column.numbers or column.levels)
            and _numbers_in(column) <= numbers
            and _categories_in(column) <= categories
        ]
        for cell in level_cells([codebook[name] for name in sorted(categories)]):
            of_cell = [column for column in lower_terms if cell.levels & contrasts <= {*column.levels}]
            for guard in _guards_within(cell, factors):
                guarded[guard] += of_cell
    return guarded


def _guards_within(cell: Guard, factors: Sequence[Factor]) -> Iterator[Guard]:
    splines = {factor.column: factor.knots for factor in factors if factor.knots}
    cells = [cell]
    for column, knots in splines.items():
        cells = [span for wider in cells for span in _around_knots(wider, column, knots)]
    others = sorted({factor.column for factor in factors} - splines.keys())
    if not others:
        yield from cells
    for column in others:
        terms = len({factor for factor in factors if factor.column == column})
        if splines or cell.levels or terms > _COVERED_BY_CROSS_COUNTS:
            values = "commonest value" if terms == 1 else f"{terms} commonest values"
            for wider in cells:
                name = _extend_name(wider, f"{column} off their site's {values}")
                yield replace(wider, name=name, uncommon=(column, terms))


def _around_knots(cell: Guard, column: str, knots: Sequence[str]) -> Iterator[Guard]:
    middles = [(float(low) + float(high)) / 2 for low, high in pairwise(knots)]
    for knot, (start, end) in zip(knots, pairwise([-inf, *middles, inf]), strict=True):
        name = _extend_name(cell, f"{column} nearest to the knot {knot}")
        yield replace(cell, name=name, spans=(*cell.spans, (column, start, end)))


def _extend_name(cell: Guard, condition: str) -> str:
    return f"{cell.name} and {condition}" if cell.levels or cell.spans else f"rows with {condition}"


def _numbers_in(column: DesignColumn) -> frozenset[str]:
    return frozenset(factor.column for factor in column.numbers)


def _categories_in(column: DesignColumn) -> frozenset[str]:
    return frozenset(name for name, _ in column.levels)
