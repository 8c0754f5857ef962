"""The rows that keep a flexible curve from passing through the outcomes of a few patients.

A model singles rows out if a sum of multiples of its terms is 0 in all other rows. Rules:
- a spline with k knots needs rows around each knot, up to halfway to its neighbours. By the theorem of
  Schoenberg and Whitney, such a sum is not 0 at a row of each of these k spans, so it takes in a whole span;
- p other terms of one column are 0 at no more than p values, so they need rows off the p commonest. Cross
  counts see to that for one or two terms without an interaction;
- in an interaction, that holds within each level of its categories and of its numbers from 0 to 1. A level
  often has few rows near an outer knot, so a spline needs only what the theorem demands there: any r
  neighbouring B-splines cover rows off their r - 1 commonest values.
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
from ledgerfed.tasks.statistics.plans.variables import Codebook, format_millionths

_COVERED_BY_CROSS_COUNTS: Final = 2
"""Cross counts already have the rows off a column's two commonest values (`cross_answers`)."""
_REACH: Final = 2
"""A cubic B-spline is above 0 up to so many knots before and after its own."""


def shape_guards(columns: Sequence[DesignColumn], codebook: Codebook) -> dict[Guard, list[DesignColumn]]:
    """Return each guard, with the columns that a release redacts if it has few rows."""
    # Terms of the same numbers and the same categories make one curve, such as a spline in each arm.
    factors_by_curve = defaultdict[tuple[frozenset[str], frozenset[str]], list[Factor]](list)
    for column in columns:
        if column.numbers:
            factors_by_curve[_list_numbers(column), _list_categories(column)] += column.numbers

    levels_with_terms = {level for column in columns for level in column.levels}
    columns_by_guard = defaultdict[Guard, list[DesignColumn]](list)
    for (numbers, categories), factors in factors_by_curve.items():
        with_lower_terms = [
            column
            for column in columns
            if not column.is_intercept
            and _list_numbers(column) <= numbers
            and _list_categories(column) <= categories
        ]
        for cell in level_cells([codebook[name] for name in sorted(categories)]):
            # A reference level has no term of its own: all terms are contrasts with it, and rest on its rows.
            contrasts = cell.levels & levels_with_terms
            resting_columns = [column for column in with_lower_terms if contrasts <= {*column.levels}]
            for guard in _guard_curve(cell, factors, codebook):
                columns_by_guard[guard] += resting_columns
    return columns_by_guard


def interaction_cells(columns: Sequence[DesignColumn], codebook: Codebook) -> tuple[Guard, ...]:
    """Return the cells that interactions with numbers have, if these have only two values."""
    cells: list[Guard] = []
    interactions = ((_list_numbers(column), _list_categories(column)) for column in columns)
    for numbers, categories in dict.fromkeys(interactions):
        if not numbers or len(numbers | categories) < 2:
            continue
        own = [*level_cells([codebook[name] for name in sorted(categories)])]
        for name in sorted(numbers):
            variable = codebook[name]
            if variable.low is None or variable.high is None:
                continue
            sides = (format_millionths(variable.low), None), (None, format_millionths(variable.high))
            own = [_restrict_to_span(cell, name, start, end) for cell in own for start, end in sides]
        cells += own
    return tuple(cells)


def _guard_curve(level_cell: Guard, factors: Sequence[Factor], codebook: Codebook) -> Iterator[Guard]:
    """Yield the guards of the curve that these factors make, within one combination of levels."""
    term_counts = Counter(factor.column for factor in dict.fromkeys(factors))
    knots_by_column = {factor.column: factor.knots for factor in factors if factor.knots}

    # A number from 0 to 1 may be an indicator, so it splits each cell as a category would.
    cells = [level_cell]
    curved_columns = []
    for column, term_count in term_counts.items():
        variable = codebook[column]
        if term_count == 1 and (variable.low, variable.high) == (0, MILLION):
            halves = []
            for cell in cells:
                halves.append(_restrict_to_span(cell, column, start="0", end=None))
                halves.append(_restrict_to_span(cell, column, start=None, end="1"))
            cells = halves
        else:
            curved_columns.append(column)

    for cell, column in product(cells, curved_columns):
        is_spline = column in knots_by_column
        if is_spline and _is_subgroup(cell):
            yield from _guard_b_splines(cell, column, knots_by_column[column])
        elif is_spline:
            yield from _guard_knots(cell, column, knots_by_column[column])
        elif _is_subgroup(cell) or term_counts[column] > _COVERED_BY_CROSS_COUNTS:
            yield _exclude_commonest(cell, column, term_counts[column])


def _guard_knots(cell: Guard, column: str, knots: Sequence[str]) -> Iterator[Guard]:
    middles = [(float(low) + float(high)) / 2 for low, high in pairwise(knots)]
    for knot, (start, end) in zip(knots, pairwise([-inf, *middles, inf]), strict=True):
        name = _extend_name(cell, f"{column} nearest to the knot {knot}")
        yield replace(cell, name=name, spans=((column, start, end),))


def _guard_b_splines(cell: Guard, column: str, knots: Sequence[str]) -> Iterator[Guard]:
    """Yield the guards of each run of neighbouring natural B-splines, of which each knot has one."""
    zeros_by_span = Counter[tuple[str | None, str | None]]()
    for first, last in combinations_with_replacement(range(len(knots)), 2):
        start = knots[first - _REACH] if first >= _REACH else None
        end = knots[last + _REACH] if last + _REACH < len(knots) else None
        # A sum of r B-splines can be 0 at r - 1 values. Of runs with the same span, the longest decides.
        zeros_by_span[start, end] = max(zeros_by_span[start, end], last - first)
    for (start, end), zeros in zeros_by_span.items():
        yield _exclude_commonest(_restrict_to_span(cell, column, start, end), column, zeros)


def _restrict_to_span(cell: Guard, column: str, start: str | None, end: str | None) -> Guard:
    """Return a cell's rows with start < value < end; None leaves that side open."""
    if start is not None:
        span = column, nextafter(float(start), inf), inf  # the span of a `Guard` includes its start
        cell = replace(cell, name=_extend_name(cell, f"{column} > {start}"), spans=(*cell.spans, span))
    if end is not None:
        span = column, -inf, float(end)
        cell = replace(cell, name=_extend_name(cell, f"{column} < {end}"), spans=(*cell.spans, span))
    return cell


def _exclude_commonest(cell: Guard, column: str, how_many: int) -> Guard:
    if not how_many:
        return cell
    commonest = "commonest value" if how_many == 1 else f"{how_many} commonest values"
    name = _extend_name(cell, f"{column} off their site's {commonest}")
    return replace(cell, name=name, uncommon=(column, how_many))


def _is_subgroup(cell: Guard) -> bool:
    return bool(cell.levels or cell.spans)


def _extend_name(cell: Guard, condition: str) -> str:
    return f"{cell.name} and {condition}" if _is_subgroup(cell) else f"rows with {condition}"


def _list_numbers(column: DesignColumn) -> frozenset[str]:
    return frozenset(factor.column for factor in column.numbers)


def _list_categories(column: DesignColumn) -> frozenset[str]:
    return frozenset(name for name, _ in column.levels)
