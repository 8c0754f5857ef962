"""The rows that keep a flexible curve from passing through the outcomes of a few patients.

A model singles rows out if a sum of multiples of its terms is 0 in all other rows. Rules:
- a spline with k knots needs rows around each knot, up to halfway to its neighbours. By the theorem of
  Schoenberg and Whitney, such a sum is not 0 at a row of each of these k spans, so it takes in a whole span;
- p other terms of one column are 0 at no more than p values, so they need rows off the p commonest. Cross
  counts see to that for one or two terms without an interaction;
- in an interaction, that holds within each level of its categories and of its numbers from 0 to 1. A level
  often has few rows near an outer knot, so a spline needs only what the theorem demands there: any r
  neighbouring B-splines cover rows off their r - 1 commonest values.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import combinations_with_replacement, pairwise, product
from math import inf, nextafter
from typing import Final

from ledgerfed.protocol.statistics.analysis_plan import MILLION
from ledgerfed.tasks.statistics.guards import Guard, level_cells
from ledgerfed.tasks.statistics.plans.formula import Factor
from ledgerfed.tasks.statistics.plans.terms import DesignColumn
from ledgerfed.tasks.statistics.plans.variables import Codebook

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
            for guard in _guards_within(cell, factors, codebook):
                guarded[guard] += of_cell
    return guarded


def _guards_within(level: Guard, factors: Sequence[Factor], codebook: Codebook) -> Iterator[Guard]:
    terms = Counter(factor.column for factor in dict.fromkeys(factors))
    splines = {factor.column: factor.knots for factor in factors if factor.knots}
    cells, curves = [level], []
    for column, count in terms.items():
        if count == 1 and (codebook[column].low, codebook[column].high) == (0, MILLION):
            cells = [_between(cell, column, *ends) for cell in cells for ends in (("0", None), (None, "1"))]
        else:
            curves.append(column)
    for cell, column in product(cells, curves):
        is_subgroup = bool(cell.levels or cell.spans)
        if column in splines:
            yield from (_under_b_splines if is_subgroup else _around_knots)(cell, column, splines[column])
        elif is_subgroup or terms[column] > _COVERED_BY_CROSS_COUNTS:
            yield _off_commonest(cell, column, terms[column])


def _around_knots(cell: Guard, column: str, knots: Sequence[str]) -> Iterator[Guard]:
    middles = [(float(low) + float(high)) / 2 for low, high in pairwise(knots)]
    for knot, (start, end) in zip(knots, pairwise([-inf, *middles, inf]), strict=True):
        name = _extend_name(cell, f"{column} nearest to the knot {knot}")
        yield replace(cell, name=name, spans=((column, start, end),))


def _under_b_splines(cell: Guard, column: str, knots: Sequence[str]) -> Iterator[Guard]:
    """Yield the guards of each run of natural B-splines; each of these reaches two knots beyond its own."""
    ends, zeros = [None, None, *knots, None, None], Counter[tuple[str | None, str | None]]()
    for first, last in combinations_with_replacement(range(len(knots)), 2):
        span = ends[first], ends[last + 4]
        zeros[span] = max(zeros[span], last - first)
    for (start, end), values in zeros.items():
        yield _off_commonest(_between(cell, column, start, end), column, values)


def _between(cell: Guard, column: str, start: str | None, end: str | None) -> Guard:
    if start is not None:
        span = column, nextafter(float(start), inf), inf
        cell = replace(cell, name=_extend_name(cell, f"{column} > {start}"), spans=(*cell.spans, span))
    if end is not None:
        span = column, -inf, float(end)
        cell = replace(cell, name=_extend_name(cell, f"{column} < {end}"), spans=(*cell.spans, span))
    return cell


def _off_commonest(cell: Guard, column: str, values: int) -> Guard:
    if not values:
        return cell
    commonest = "commonest value" if values == 1 else f"{values} commonest values"
    return replace(
        cell, name=_extend_name(cell, f"{column} off their site's {commonest}"), uncommon=(column, values)
    )


def _extend_name(cell: Guard, condition: str) -> str:
    return f"{cell.name} and {condition}" if cell.levels or cell.spans else f"rows with {condition}"


def _numbers_in(column: DesignColumn) -> frozenset[str]:
    return frozenset(factor.column for factor in column.numbers)


def _categories_in(column: DesignColumn) -> frozenset[str]:
    return frozenset(name for name, _ in column.levels)
