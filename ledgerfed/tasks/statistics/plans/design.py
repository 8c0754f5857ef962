"""A regression as its formula and the codebook define it, and its design matrix on a site's rows.

Rules:
- a row is complete if it has a value in every column of the model, the outcome and the event included;
- a term that is no indicator is scaled from its range to [-1, 1], and so is a gaussian outcome.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from math import inf
from typing import Final

import numpy as np

from ledgerfed.data.modalities.patients.patient_counts import count_patients
from ledgerfed.data.series.arrays import Booleans, Floats
from ledgerfed.data.tables.conditions.levels import no_and_yes, numbers_of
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
from ledgerfed.tasks.statistics.commonest_values import off_commonest
from ledgerfed.tasks.statistics.guards import Guard, cross_table_of, guards_of
from ledgerfed.tasks.statistics.plans.formula import CATEGORY, Factor, Formula, parse
from ledgerfed.tasks.statistics.plans.terms import DesignColumn, design_columns, indicator, numeric_term
from ledgerfed.tasks.statistics.plans.variables import (
    Codebook,
    find_variable,
    range_from_zero,
    require_binary,
)
from ledgerfed.tasks.statistics.rows import PATIENT, Rows
from ledgerfed.tasks.statistics.shape_guards import interaction_cells, shape_guards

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
    """A regression's columns and guards.

    Attributes:
        family: that of a GLM, or `COX`.
        outcome: what stands before the formula's ~; in a Cox model the time.
        response: the outcome, but in a Cox model the event.
        columns: those of the design matrix; a GLM's begin with the intercept.
        guards: all guards, with those of `shapes` last.
        cross_table: the further cells that the coefficients give away (`cross_table_of`).
        uses: the columns of the table in which a complete row has a value.
        shapes: each guard of `shape_guards`, with the columns that rest on it.
        interaction_cells: those that are only screened.
    """

    family: str
    outcome: DesignColumn
    response: DesignColumn
    columns: tuple[DesignColumn, ...]
    guards: tuple[Guard, ...]
    cross_table: tuple[Guard, ...]
    uses: tuple[str, ...]
    shapes: Mapping[Guard, Sequence[DesignColumn]]
    interaction_cells: tuple[Guard, ...]


@dataclass(frozen=True, slots=True, eq=False)
class Design:
    """A model on a site's n complete rows.

    Attributes:
        z: the scaled design matrix [n, d].
        y: the response [n], scaled only in a gaussian model.
        outcome: the outcome [n] in the user's units.
        guarded: the number of patients in each guard, and then in each cell of the cross table.
        in_interactions: the number of patients in each of the `interaction_cells`.
        left_out: the number of rows that are not complete.
        response: the response [n], scaled like a term in every family, and without an offset.
        factors: for each slope, the positions among the slopes of those whose product it is.
    """

    z: Floats
    y: Floats
    outcome: Floats
    guarded: tuple[int, ...]
    in_interactions: tuple[int, ...]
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
    outcome = _make_outcome(formula, family, codebook)
    if event in formula.columns:
        raise InvalidValueError(
            f"the event {event!r} also stands in the formula; write the time before the ~, and only "
            "covariates after it"
        )
    response = outcome if event is None else event_column(event, codebook, "an event")
    columns = design_columns(formula, codebook, intercept=family != COX)
    used_names = (*formula.columns, event) if event else formula.columns

    guards = guards_of(family, formula, response, columns, codebook=codebook, described=described or ())
    has_flags = described is not None
    cross_table = () if has_flags else cross_table_of(family, formula, response, codebook)
    shapes = shape_guards(columns, codebook) if plan_rules(rules).guards_shapes else {}
    return Model(
        family=family,
        outcome=outcome,
        response=response,
        columns=columns,
        guards=(*guards, *shapes),
        cross_table=cross_table,
        uses=used_names,
        shapes=shapes,
        interaction_cells=interaction_cells(columns, codebook) if plan_rules(rules).screens_cells else (),
    )


def event_column(name: str, codebook: Codebook, role: str) -> DesignColumn:
    """Return the column that is 1 for an event; InvalidValueError: the variable cannot say that."""
    variable = find_variable(codebook, name)
    require_binary(variable, role)
    if variable.levels:
        return DesignColumn(indicator(name), levels=((name, 1),))
    return DesignColumn(indicator(name), numbers=(Factor(name, name),))


def design_of(model: Model, rows: Rows, codebook: Codebook) -> Design:
    """Return a model's design on those of a site's rows that are complete."""
    complete = _CompleteRows(rows.complete(model.uses), codebook)
    response = complete.compute_column(model.response)
    z = np.empty((len(response), len(model.columns)), order="F")
    for position, column in enumerate(model.columns):
        z[:, position] = scaled(complete.compute_column(column), column.term)
    return Design(
        z=z,
        y=scaled(response, model.response.term) if model.family == GAUSSIAN else response,
        outcome=response if model.outcome == model.response else complete.compute_column(model.outcome),
        guarded=tuple(map(complete.count_patients, (*model.guards, *model.cross_table))),
        in_interactions=tuple(map(complete.count_in_interaction, model.interaction_cells)),
        left_out=len(rows) - len(z),
        response=scaled(response, model.response.term),
        factors=_locate_factors(model.columns),
    )


def _locate_factors(columns: Sequence[DesignColumn]) -> tuple[tuple[int, ...], ...]:
    """Return `Design.factors`. Each factor is a slope too, since an interaction needs its lower terms."""
    slopes = [(*column.numbers, *column.levels) for column in columns if not column.is_intercept]
    return tuple(tuple(slopes.index((factor,)) for factor in slope) for slope in slopes)


def _make_outcome(formula: Formula, family: str, codebook: Codebook) -> DesignColumn:
    factor = formula.outcome
    variable = find_variable(codebook, factor.column)
    if factor.transform == CATEGORY or (factor.transform and family != GAUSSIAN):
        raise InvalidValueError(
            f"the outcome of a {family} model cannot be {factor.name}; write the column's name before the ~"
        )
    if family == BINOMIAL:
        column = event_column(factor.column, codebook, "a binomial outcome")
        return replace(column, term=replace(column.term, name=factor.name))
    # A gaussian model of no and yes gives risk differences, and a Poisson model risk ratios.
    is_no_or_yes = not variable.is_numeric and no_and_yes(variable.levels) and not factor.transform
    if is_no_or_yes and family != COX:
        column = event_column(factor.column, codebook, "an outcome with levels")
        return replace(column, term=Term(factor.name, 0, MILLION, is_indicator=False))
    if family == GAUSSIAN:
        return DesignColumn(numeric_term(factor.name, (factor,), codebook), (factor,))
    _, high = range_from_zero(variable, "a Poisson outcome" if family == POISSON else "a time")
    return DesignColumn(Term(factor.name, 0, high, is_indicator=False), (factor,))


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
    middle = (term.low + term.high) / (2 * MILLION)
    half_length = (term.high - term.low) / (2 * MILLION)
    return (values - middle) / half_length


@dataclass(frozen=True, slots=True, eq=False)
class _CompleteRows:
    """The `values` of the complete rows, by the table's columns."""

    values: Mapping[str, Floats]
    codebook: Codebook

    def compute_column(self, column: DesignColumn) -> Floats:
        """Return a column of the design in each row, not yet scaled."""
        product = self._select_levels(column.levels).astype(np.float64)
        for factor in column.numbers:
            product *= factor_values(factor, self.values, self.codebook)
        return product

    def count_patients(self, guard: Guard) -> int:
        """Return how many patients have a row that meets all conditions of a guard."""
        selected = self._select_levels(tuple(guard.levels))
        if guard.above is not None:
            low = guard.above.term.low + _find_slack(guard.above)
            selected &= self.compute_column(guard.above) > low / MILLION
        if guard.below is not None:
            high = guard.below.term.high - _find_slack(guard.below)
            selected &= self.compute_column(guard.below) < high / MILLION
        for name, start, end in guard.spans:
            numbers = numbers_of(self.values[name], self.codebook[name])
            selected &= (start <= numbers) & (numbers < end)
        patients = self.values[PATIENT].astype(np.intp) if PATIENT in self.values else None
        # This comes last, since the commonest values are those among the rows that meet all else.
        if guard.uncommon is not None:
            name, how_many = guard.uncommon
            rows = np.flatnonzero(selected)
            selected[rows] = off_commonest(
                self.values[name][rows], rows if patients is None else patients[rows], how_many
            )

        # Where a patient's rows stay apart, many rows of one patient must not pass for many patients.
        if patients is not None:
            return count_patients(patients, selected)
        return int(selected.sum())

    def count_in_interaction(self, cell: Guard) -> int:
        """Return a cell's patients; a number's only two values stand for the ends of its range."""
        spans: list[tuple[str, float, float]] = []
        for name, start, end in cell.spans:
            numbers = numbers_of(self.values[name], self.codebook[name])
            lowest, highest = numbers.min(initial=inf), numbers.max(initial=-inf)
            if lowest < highest and np.isin(numbers, (lowest, highest)).all():
                spans.append((name, highest, inf) if end == inf else (name, -inf, highest))
            else:
                spans.append((name, start, end))
        return self.count_patients(replace(cell, spans=tuple(spans)))

    def _select_levels(self, levels: Sequence[tuple[str, int]]) -> Booleans:
        any_column = next(iter(self.values.values()))
        selected = np.ones(len(any_column), np.bool_)
        for name, level in levels:
            selected &= self.values[name] == level
        return selected


def _find_slack(column: DesignColumn) -> int:
    """Return within how many millionths of an end of its range a column's value counts as at that end."""
    # The range of a product or a transform is rounded outwards, so its true end can lie a millionth inside.
    is_computed = len(column.numbers) > 1 or any(factor.transform for factor in column.numbers)
    return 1 if is_computed else 0
