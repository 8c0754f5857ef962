"""The sets of rows whose sizes a regression shows. None may be empty, nor small if the model is released.

In their order:
1. the events and the rows without one; of a numeric outcome, the rows off each end of its range;
2. each level of each category, and each cell of an interaction of categories;
3. for each numeric term, the rows above its low and those below its high, since a term may have two values;
4. in a plan with flags, each cell of a cross table that it describes, if both columns are in the model;
5. the rows that fix a spline, a polynomial or the slope of one level (`shape_guards`).

These follow from the codebook. The cells of numbers with two values follow from the rows (`cross_answers`).
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from itertools import product

from ledgerfed.protocol.statistics.analysis_plan import (
    BINOMIAL,
    COX,
    GAUSSIAN,
    MILLION,
    Describe,
    Term,
    Variable,
)
from ledgerfed.tasks.statistics.plans.formula import Factor, Formula
from ledgerfed.tasks.statistics.plans.terms import DesignColumn, is_category
from ledgerfed.tasks.statistics.plans.variables import Codebook, format_millionths


@dataclass(frozen=True, slots=True)
class Guard:
    """The complete rows that meet all of some conditions.

    Attributes:
        name: what a message says after "too few". Guards that differ only in their names are equal.
        levels: each level that a row has, as the name of a column and the level's index.
        above: a column that is above the low end of its range.
        below: a column that is below the high end of its range.
        spans: each a column's name, a start and an end, with start <= value < end.
        uncommon: a column's name and a number n. The value is none of the n commonest among the site's rows
            that meet all other conditions.
    """

    name: str = field(compare=False)
    levels: frozenset[tuple[str, int]] = frozenset()
    above: DesignColumn | None = None
    below: DesignColumn | None = None
    spans: tuple[tuple[str, float, float], ...] = ()
    uncommon: tuple[str, int] | None = None


def guards_of(
    family: str,
    formula: Formula,
    response: DesignColumn,
    columns: Sequence[DesignColumn],
    *,
    codebook: Codebook,
    described: Sequence[Describe],
) -> tuple[Guard, ...]:
    """Return a model's guards, each once; the `response` is its outcome, or a Cox model's event."""
    # 1. The response.
    guards = [*_make_response_guards(family, response)]

    # 2. The levels of categories, and then the cells of their interactions.
    for term in sorted(formula.terms, key=len):
        if all(is_category(factor, codebook) for factor in term):
            guards += level_cells([codebook[factor.column] for factor in term])

    # 3. The numeric terms.
    for column in columns:
        if column.numbers:
            guards += _make_end_guards(column)

    # 4. The cross tables of each Table 1. A Cox model's event is in the model, but not in its formula.
    in_model = {*formula.columns}
    in_model |= {name for name, _ in response.levels}
    in_model |= {factor.column for factor in response.numbers}
    for table in described:
        if table.by is None or table.by not in in_model:
            continue
        for name in table.columns:
            if name != table.by and name in in_model:
                guards += _make_described_cells(codebook[name], codebook[table.by])
    return tuple(dict.fromkeys(guards))


def cross_table_of(
    family: str, formula: Formula, response: DesignColumn, codebook: Codebook
) -> tuple[Guard, ...]:
    """Return the cells that follow from the coefficients of categories alone on a binary outcome."""
    has_numbers = not all(is_category(factor, codebook) for term in formula.terms for factor in term)
    if family == COX or has_numbers or not _is_binary(family, response):
        return ()
    cells: list[Guard] = []
    for term in sorted(formula.terms, key=len):
        for cell in level_cells([codebook[factor.column] for factor in term]):
            for outcome in _make_response_guards(family, response):
                name = f"{outcome.name} among the {cell.name}"
                cells.append(Guard(name, levels=cell.levels, above=outcome.above, below=outcome.below))
    return tuple(cells)


def _is_binary(family: str, response: DesignColumn) -> bool:
    return family in (BINOMIAL, COX) or (response.term.low, response.term.high) == (0, MILLION)


def _make_response_guards(family: str, response: DesignColumn) -> Iterator[Guard]:
    """Yield the first guards of a model; `Regression.outcome_guards` must give their number."""
    if _is_binary(family, response):
        yield Guard("events", above=response)
        if family != COX:
            yield Guard("rows without an event", below=response)
    else:
        above_low, below_high = _make_end_guards(response)
        yield above_low
        if family == GAUSSIAN:
            yield below_high


def level_cells(variables: Sequence[Variable]) -> Iterator[Guard]:
    """Yield a guard for each combination of the variables' levels; without variables, one of all rows."""
    for indices in product(*(range(len(variable.levels)) for variable in variables)):
        pairs = list(zip(variables, indices, strict=True))
        name = " and ".join(f"{variable.name} = {variable.levels[index]}" for variable, index in pairs)
        levels = frozenset((variable.name, index) for variable, index in pairs)
        yield Guard(f"rows with {name}", levels=levels)


def _make_end_guards(column: DesignColumn) -> tuple[Guard, Guard]:
    term = column.term
    return (
        Guard(f"rows with {term.name} above {format_millionths(term.low)}", above=column),
        Guard(f"rows with {term.name} below {format_millionths(term.high)}", below=column),
    )


def _make_described_cells(variable: Variable, by: Variable) -> Iterator[Guard]:
    """Yield the cells of a described column in each group; numbers from 0 to 1 may be two levels."""
    if variable.levels:
        yield from level_cells([variable, by])
    elif (variable.low, variable.high) == (0, MILLION):
        term = Term(variable.name, 0, MILLION, is_indicator=False)
        ends = _make_end_guards(DesignColumn(term, (Factor(variable.name, variable.name),)))
        for end, group in product(ends, level_cells([by])):
            name = f"{end.name} and {group.name.removeprefix('rows with ')}"
            yield Guard(name, levels=group.levels, above=end.above, below=end.below)
