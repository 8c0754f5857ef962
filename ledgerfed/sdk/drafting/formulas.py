"""Predictors and interactions that are chosen from lists as the right side of a formula, and back."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from itertools import pairwise, product
from typing import Final

from ledgerfed.sdk.drafting.answers import number_text, read_number
from ledgerfed.sdk.drafting.choices import Column, Term
from ledgerfed.sdk.drafting.columns import Columns, find_column, require_level
from ledgerfed.sdk.drafting.conditions import find_level, quote_level
from ledgerfed.sdk.drafts import FieldError
from ledgerfed.tasks.statistics.plans.formula import (
    CATEGORY,
    FEWEST_KNOTS,
    MOST_KNOTS,
    SPLINE,
    Factor,
    Formula,
    spelled_column,
)
from ledgerfed.tasks.statistics.plans.variables import Codebook

TRANSFORMS: Final = {
    "": "As it is",
    "log": "Logarithm",
    "log1p": "Logarithm of 1 plus it",
    "sqrt": "Square root",
}
SHAPES: Final = TRANSFORMS | {
    "": "Linear",
    "square": "Quadratic",
    "cube": "Cubic",
    SPLINE: "Restricted cubic spline",
}
_POWERS: Final = {"square": (2,), "cube": (2, 3)}


def shapes_of(column: Column) -> dict[str, str]:
    """Return the shapes in which a number can enter a model, with their words."""
    return SHAPES | {CATEGORY: "By its levels"} if column.levels else SHAPES


def is_category(term: Term, column: Column) -> bool:
    """Return whether a predictor has a coefficient for each level."""
    return not column.is_number or term.shape == CATEGORY


def write_transform(column: str, transform: str) -> str:
    """Return a column under one of the TRANSFORMS."""
    name = spelled_column(column)
    return f"np.{transform}({name})" if transform else name


def write_factors(term: Term, columns: Columns, *place: str) -> list[str]:
    """Return the factors of a predictor, such as a number and its square; FieldError: it has a mistake."""
    column = find_column(columns, term.column, *place, "column")
    name = spelled_column(column.name)
    if is_category(term, column):
        if len(column.levels) < 2:
            raise FieldError(f"“{column.title}” needs two levels to be a predictor.", *place, "column")
        if term.reference in ("", column.levels[0]):
            return [f"C({name})"]
        require_level(column, term.reference, *place, "reference")
        return [f"C({name}, Treatment({quote_level(term.reference)}))"]
    if term.shape == SPLINE:
        knots = [read_number(knot, *place, "knots", str(index)) for index, knot in enumerate(term.knots)]
        do_ascend = all(lower < upper for lower, upper in pairwise(knots))
        if not do_ascend or not FEWEST_KNOTS <= len(knots) <= MOST_KNOTS:
            raise FieldError(f"Give {FEWEST_KNOTS} to {MOST_KNOTS} ascending knots.", *place, "knots")
        return [f"rcs({name}, [{', '.join(map(number_text, knots))}])"]
    if term.shape in _POWERS:
        return [name, *(f"I({name}**{power})" for power in _POWERS[term.shape])]
    if term.shape not in TRANSFORMS:
        raise FieldError("Choose a shape from the list.", *place, "shape")
    return [write_transform(column.name, term.shape)]


def write_interaction(chosen: Sequence[str], factors: Mapping[str, Sequence[str]], *place: str) -> list[str]:
    """Return an interaction's products, given each predictor's `factors`; FieldError: it has a mistake."""
    if len({*chosen}) < max(len(chosen), 2):
        raise FieldError("Choose at least two different predictors.", *place)
    if not {*chosen} <= factors.keys():
        raise FieldError("An interaction is of this model's predictors. Choose among them.", *place)
    return [" * ".join(parts) for parts in product(*(factors[name] for name in chosen))]


def read_terms(formula: Formula, columns: Columns, narrower: Codebook) -> tuple[Term, ...]:
    """Return a formula's predictors, given the levels that its filters leave in the `narrower` codebook.

    Of a column in several shapes only the last counts, so the caller must compare the models.
    """
    terms = {}
    for factor in formula.factors:
        if factor.transform or factor.column not in terms:
            terms[factor.column] = _read_term(factor, columns[factor.column], narrower)
    return tuple(terms.values())


def read_interactions(formula: Formula) -> tuple[tuple[str, ...], ...]:
    """Return the columns of each interaction that is not part of a larger one."""
    by_set: dict[frozenset[str], tuple[str, ...]] = {}
    for term in formula.terms:
        names = tuple(dict.fromkeys(factor.column for factor in term))
        if len(names) > 1:
            by_set.setdefault(frozenset(names), names)
    return tuple(names for own, names in by_set.items() if not any(own < other for other in by_set))


def _read_term(factor: Factor, column: Column, narrower: Codebook) -> Term:
    if factor.transform != CATEGORY and column.is_number:
        return Term(column.name, factor.transform, knots=factor.knots)
    first = narrower[column.name].levels[0]
    reference = first if factor.reference is None else find_level(column, factor.reference)
    return Term(column.name, CATEGORY if column.is_number else "", reference or "")
