"""A regression as its formula and the codebook define it, and its design matrix on a site's rows.

Rules:
- a row is complete if it has a value in every column of the model, the outcome and the event included;
- a term that is no indicator is scaled from its range to [-1, 1], and so is a gaussian outcome.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Booleans, Floats
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.statistics.analysis_plan import (
    BINOMIAL,
    COX,
    GAUSSIAN,
    MILLION,
    POISSON,
    Describe,
    Term,
)
from ledgerfed.protocol.versions import plan_rules
from ledgerfed.results.statistics.splines import piece_of
from ledgerfed.tasks.statistics.guards import Guard, cross_table_of, guards_of
from ledgerfed.tasks.statistics.levels import no_and_yes, numbers_of
from ledgerfed.tasks.statistics.plans.formula import CATEGORY, Factor, Formula, parse
from ledgerfed.tasks.statistics.plans.terms import DesignColumn, design_columns, indicator, numeric_term
from ledgerfed.tasks.statistics.plans.variables import Codebook, find, range_from_zero, require_binary
from ledgerfed.tasks.statistics.rows import PATIENT, Rows
from ledgerfed.tasks.statistics.shape_guards import shape_guards

_TRANSFORMS: Final[Mapping[str, Callable[[Floats], Floats]]] = {
    "": np.positive,
    "log": np.log,
    "log1p": np.log1p,
    "sqrt": np.sqrt,
    "square": np.square,
    "cube": lambda values: values**3,
}


@dataclass(frozen=True, slots=True)
class Model:
    """A regression's columns and guards. `response` is the `outcome`, but in a Cox model the event.

    `uses` names the columns of the table that a complete row has. `shapes` has the last of the guards, each
    with the columns that rest on it.
    """

    family: str
    outcome: DesignColumn
    response: DesignColumn
    columns: tuple[DesignColumn, ...]
    guards: tuple[Guard, ...]
    cross_table: tuple[Guard, ...]
    uses: tuple[str, ...]
    shapes: Mapping[Guard, Sequence[DesignColumn]]


@dataclass(frozen=True, slots=True, eq=False)
class Design:
    """A site's n complete rows: the scaled matrix `z` [n, d], the response `y` [n], and the `outcome` [n].

    The outcome is in the user's units. `guarded` counts the patients of each guard, and of the cross table.
    `response` is scaled like a term, and has no offset. Each slope is the product of the slopes `factors`.
    """

    z: Floats
    y: Floats
    outcome: Floats
    guarded: tuple[int, ...]
    left_out: int
    response: Floats
    factors: tuple[tuple[int, ...], ...]


def model_of(
    text: str,
    family: str,
    event: str | None,
    *,
    codebook: Codebook,
    described: Sequence[Describe] | None,
    rules: int | None,
) -> Model:
    """Return the model of a formula; only a plan with flags gives what it has `described`.

    Raises:
        InvalidValueError: it is none, or does not fit the codebook.
    """
    formula = parse(text)
    outcome = _outcome(formula, family, codebook)
    if event in formula.columns:
        raise InvalidValueError(
            f"the event {event!r} also stands in the formula; write the time before the ~, and only "
            "covariates after it"
        )
    response = outcome if event is None else event_column(event, codebook, "an event")
    columns = design_columns(formula, codebook, intercept=family != COX)
    guards = guards_of(family, formula, response, columns, codebook=codebook, described=described or ())
    cells = cross_table_of(family, formula, response, codebook) if described is None else ()
    uses = (*formula.columns, *filter(None, [event]))
    shapes = shape_guards(columns, codebook) if plan_rules(rules).guards_shapes else {}
    return Model(family, outcome, response, columns, (*guards, *shapes), cells, uses, shapes)


def event_column(name: str, codebook: Codebook, role: str) -> DesignColumn:
    """Return the column that is 1 for an event; InvalidValueError: the variable cannot say that."""
    variable = find(codebook, name)
    require_binary(variable, role)
    if variable.levels:
        return DesignColumn(indicator(name), levels=((name, 1),))
    return DesignColumn(indicator(name), numbers=(Factor(name, name),))


def design_of(model: Model, rows: Rows, codebook: Codebook) -> Design:
    """Return a model's design on those of a site's rows that are complete."""
    complete = _Complete(rows.complete(model.uses), codebook)
    y = complete.column(model.response)
    z = np.empty((len(y), len(model.columns)), order="F")
    for at, column in enumerate(model.columns):
        z[:, at] = scaled(complete.column(column), column.term)
    return Design(
        z=z,
        y=scaled(y, model.response.term) if model.family == GAUSSIAN else y,
        outcome=y if model.outcome == model.response else complete.column(model.outcome),
        guarded=tuple(map(complete.count, (*model.guards, *model.cross_table))),
        left_out=len(rows) - len(z),
        response=scaled(y, model.response.term),
        factors=_factors(model.columns),
    )


def _factors(columns: Sequence[DesignColumn]) -> tuple[tuple[int, ...], ...]:
    slopes = [parts for column in columns if (parts := (*column.numbers, *column.levels))]
    return tuple(tuple(slopes.index((part,)) for part in parts) for parts in slopes)


def _outcome(formula: Formula, family: str, codebook: Codebook) -> DesignColumn:
    factor = formula.outcome
    variable = find(codebook, factor.column)
    if factor.transform == CATEGORY or (factor.transform and family != GAUSSIAN):
        raise InvalidValueError(
            f"the outcome of a {family} model cannot be {factor.name}; write the column's name before the ~"
        )
    if family == BINOMIAL:
        return _named(event_column(factor.column, codebook, "a binomial outcome"), factor.name)
    is_answer = not variable.is_numeric and no_and_yes(variable.levels) and not factor.transform
    if is_answer and family != COX:  # risk differences and risk ratios
        column = event_column(factor.column, codebook, "an outcome with levels")
        return replace(column, term=Term(factor.name, 0, MILLION, is_indicator=False))
    if family == GAUSSIAN:
        return DesignColumn(numeric_term(factor.name, (factor,), codebook), (factor,))
    _, high = range_from_zero(variable, "a Poisson outcome" if family == POISSON else "a time")
    return DesignColumn(Term(factor.name, 0, high, is_indicator=False), (factor,))


def _named(column: DesignColumn, name: str) -> DesignColumn:
    return replace(column, term=replace(column.term, name=name))


def factor_values(factor: Factor, values: Mapping[str, Floats], codebook: Codebook) -> Floats:
    """Return a numeric factor in each row."""
    numbers = numbers_of(values[factor.column], codebook[factor.column])
    if factor.knots:
        piece: Floats = piece_of(numbers, [*map(float, factor.knots)], factor.piece)
        return piece
    return _TRANSFORMS[factor.transform](numbers)


def scaled(values: Floats, term: Term) -> Floats:
    """Return a term's values with its range as [-1, 1]; an indicator stays as it is."""
    if term.is_indicator:
        return values
    return (values - (term.low + term.high) / (2 * MILLION)) / ((term.high - term.low) / (2 * MILLION))


@dataclass(frozen=True, slots=True, eq=False)
class _Complete:
    """The `values` of the complete rows, by the table's columns."""

    values: Mapping[str, Floats]
    codebook: Codebook

    def column(self, column: DesignColumn) -> Floats:
        found = self._having(column.levels).astype(np.float64)
        for factor in column.numbers:
            found *= factor_values(factor, self.values, self.codebook)
        return found

    def count(self, guard: Guard) -> int:
        chosen = self._having(tuple(guard.levels))
        # The range of a transform is rounded outwards, so a value within a millionth of an end is at it.
        if guard.above is not None:
            chosen &= self.column(guard.above) > (guard.above.term.low + _slack(guard.above)) / MILLION
        if guard.below is not None:
            chosen &= self.column(guard.below) < (guard.below.term.high - _slack(guard.below)) / MILLION
        for name, start, end in guard.spans:
            numbers = numbers_of(self.values[name], self.codebook[name])
            chosen &= (start <= numbers) & (numbers < end)
        if guard.uncommon is not None:
            name, commonest = guard.uncommon
            values, rows = np.unique(self.values[name][chosen], return_counts=True)
            chosen &= ~np.isin(self.values[name], values[np.argsort(rows, kind="stable")[-commonest:]])
        return len(np.unique(self.values[PATIENT][chosen])) if PATIENT in self.values else int(chosen.sum())

    def _having(self, levels: Sequence[tuple[str, int]]) -> Booleans:
        chosen = np.ones(len(next(iter(self.values.values()))), np.bool_)
        for name, level in levels:
            chosen &= self.values[name] == level
        return chosen


def _slack(column: DesignColumn) -> int:
    return len(column.numbers) > 1 or any(factor.transform for factor in column.numbers)
