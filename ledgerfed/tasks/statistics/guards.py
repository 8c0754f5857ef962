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
from ledgerfed.tasks.statistics.plans.variables import Codebook, written


@dataclass(frozen=True, slots=True)
class Guard:
    """The complete rows that have all `levels`, and in which a column is `above` its low or `below` its high.

    `name` reads after "too few". Each column of `spans` lies from a first value up to below a second. The
    column of `uncommon` has none of so many commonest values among the site's rows that pass all else.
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
    guards = [*_of_response(family, response)]
    for term in sorted(formula.terms, key=len):
        if all(is_category(factor, codebook) for factor in term):
            guards += level_cells([codebook[factor.column] for factor in term])
    guards += [guard for column in columns if column.numbers for guard in _off_ends(column)]
    used = {*formula.columns, *(name for name, _ in response.levels), *(f.column for f in response.numbers)}
    for table in described:
        for name in table.columns:
            if table.by is not None and table.by != name and {table.by, name} <= used:
                guards += _cross_table(codebook[name], codebook[table.by])
    return tuple(dict.fromkeys(guards))


def cross_table_of(
    family: str, formula: Formula, response: DesignColumn, codebook: Codebook
) -> tuple[Guard, ...]:
    """Return the cells that follow from the coefficients of categories alone on a binary outcome."""
    has_numbers = not all(is_category(factor, codebook) for term in formula.terms for factor in term)
    if family == COX or has_numbers or not _is_binary(family, response):
        return ()
    return tuple(
        Guard(f"{fate.name} among the {cell.name}", cell.levels, fate.above, fate.below)
        for term in sorted(formula.terms, key=len)
        for cell in level_cells([codebook[factor.column] for factor in term])
        for fate in _of_response(family, response)
    )


def _is_binary(family: str, response: DesignColumn) -> bool:
    return family in (BINOMIAL, COX) or (response.term.low, response.term.high) == (0, MILLION)


def _of_response(family: str, response: DesignColumn) -> Iterator[Guard]:
    if not _is_binary(family, response):
        above, below = _off_ends(response)
        yield from (above, below) if family == GAUSSIAN else (above,)
        return
    yield Guard("events", above=response)
    if family != COX:
        yield Guard("rows without an event", below=response)


def level_cells(variables: Sequence[Variable]) -> Iterator[Guard]:
    for chosen in product(*(range(len(variable.levels)) for variable in variables)):
        pairs = list(zip(variables, chosen, strict=True))
        name = " and ".join(f"{variable.name} = {variable.levels[level]}" for variable, level in pairs)
        yield Guard(f"rows with {name}", frozenset((variable.name, level) for variable, level in pairs))


def _off_ends(column: DesignColumn) -> tuple[Guard, Guard]:
    term = column.term
    return (
        Guard(f"rows with {term.name} above {written(term.low)}", above=column),
        Guard(f"rows with {term.name} below {written(term.high)}", below=column),
    )


def _cross_table(variable: Variable, by: Variable) -> Iterator[Guard]:
    """Yield the cells of a described column in each group; numbers from 0 to 1 may be two levels."""
    if variable.levels:
        yield from level_cells([variable, by])
    elif (variable.low, variable.high) == (0, MILLION):
        term = Term(variable.name, 0, MILLION, is_indicator=False)
        ends = _off_ends(DesignColumn(term, (Factor(variable.name, variable.name),)))
        for end, group in product(ends, level_cells([by])):
            name = f"{end.name} and {group.name.removeprefix('rows with ')}"
            yield Guard(name, group.levels, end.above, end.below)
