"""Expands a formula into the columns of its design matrix, with statsmodels' names and in its order.

Rules:
- a category has treatment coding; its reference is the first level, unless the formula chooses another;
- terms without a number come first. The others follow in groups with the same numeric factors, each group
  where the formula first has it; within a group, lower terms come first;
- among the columns of an interaction, the levels of the first factor change fastest;
- a range follows from the codebook by interval arithmetic, rounded outwards. It is computed without floats,
  since every member derives it again and must get the founder's integers.
"""

from __future__ import annotations

from dataclasses import dataclass
from decimal import Context, Decimal
from fractions import Fraction
from itertools import product
from math import ceil, floor, prod
from typing import Final

from ledgerfed.data.modalities.labels import listed
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.statistics.analysis_plan import INTERCEPT, LARGEST, MAX_TERMS, MILLION, Term
from ledgerfed.results.statistics.splines import piece_of
from ledgerfed.tasks.statistics.levels import level_of, meanings, number_of
from ledgerfed.tasks.statistics.plans.formula import CATEGORY, Factor, Formula, Interaction
from ledgerfed.tasks.statistics.plans.variables import Codebook, find, range_of, require_levels, written

_DIGITS: Final = 60
_Interval = tuple[Fraction, Fraction]


@dataclass(frozen=True, slots=True)
class DesignColumn:
    """The product of `numbers`, in the rows that have all `levels` (column and index); 0 in the others."""

    term: Term
    numbers: tuple[Factor, ...] = ()
    levels: tuple[tuple[str, int], ...] = ()


def design_columns(formula: Formula, codebook: Codebook, *, intercept: bool) -> tuple[DesignColumn, ...]:
    """Return the columns; InvalidValueError: a factor does not fit its variable, or they are too many."""
    categories = [factor.column for factor in formula.factors if is_category(factor, codebook)]
    if twice := [column for column in categories if categories.count(column) > 1]:
        raise InvalidValueError(f"the formula spells the category {twice[0]!r} in two ways; keep one of them")
    terms = _ordered(formula, codebook)
    choices = [[_contrasts(factor, codebook) for factor in term] for term in terms]
    count = intercept + sum(prod(map(len, levels)) for levels in choices)
    if count > MAX_TERMS:
        raise InvalidValueError(
            f"the formula makes {count:,} terms, and the limit is {MAX_TERMS}; use fewer columns, levels or "
            "interactions"
        )
    columns = [
        _column(term, chosen[::-1], codebook)
        for term, levels in zip(terms, choices, strict=True)
        for chosen in product(*levels[::-1])
    ]
    if intercept:
        columns.insert(0, DesignColumn(indicator(INTERCEPT)))
    return tuple(columns)


def is_category(factor: Factor, codebook: Codebook) -> bool:
    """Return whether a factor stands for levels: it has `C()`, or is a bare column without a range."""
    variable = find(codebook, factor.column)
    return factor.transform == CATEGORY or not (factor.transform or variable.is_numeric)


def indicator(name: str) -> Term:
    """Return a term that is 0 or 1."""
    return Term(name, 0, MILLION, is_indicator=True)


def numeric_term(name: str, factors: Interaction, codebook: Codebook, *, or_zero: bool = False) -> Term:
    """Return the term that is the product of numeric factors; with `or_zero`, it is 0 in some rows."""
    ends = [Fraction(1)]
    for factor in factors:
        ends = [end * other for end in (min(ends), max(ends)) for other in _interval(factor, codebook)]
    if or_zero:
        ends.append(Fraction(0))
    low, high = floor(min(ends) * MILLION), ceil(max(ends) * MILLION)
    if max(-low, high) > LARGEST:
        raise InvalidValueError(
            f"the term {name!r} could exceed 1e30; give its columns narrower ranges or larger units"
        )
    return Term(name, low, high, is_indicator=False)


def _ordered(formula: Formula, codebook: Codebook) -> list[Interaction]:
    groups: dict[frozenset[Factor], list[Interaction]] = {frozenset(): []}
    for term in formula.terms:
        numbers = frozenset(factor for factor in term if not is_category(factor, codebook))
        groups.setdefault(numbers, []).append(term)
    return [term for group in groups.values() for term in sorted(group, key=len)]


def _contrasts(factor: Factor, codebook: Codebook) -> list[int | None]:
    """Return the indices of a category's levels but the reference; for a number, one None."""
    if not is_category(factor, codebook):
        return [None]
    variable = codebook[factor.column]
    require_levels(variable, factor.name)
    if len(variable.levels) < 2:
        raise InvalidValueError(
            f"{variable.name!r} has only the level {variable.levels[0]!r}; leave it out of the formula"
        )
    reference = reference_level(factor, variable.levels)
    return [level for level in range(len(variable.levels)) if level != reference]


def reference_level(factor: Factor, levels: tuple[str, ...]) -> int:
    """Return the index of a category's reference; InvalidValueError: it has no such level."""
    chosen = factor.reference
    if chosen is None:
        return 0
    found = level_of(chosen, levels, number_of(chosen), meanings([chosen]).get(chosen, float("nan")))
    if found is None:
        raise InvalidValueError(
            f"{factor.column!r} has no level {chosen!r}; choose the reference among {listed(levels)}"
        )
    return found


def _column(term: Interaction, chosen: tuple[int | None, ...], codebook: Codebook) -> DesignColumn:
    pairs = list(zip(term, chosen, strict=True))
    name = ":".join(
        factor.name if level is None else f"{factor.name}[T.{codebook[factor.column].levels[level]}]"
        for factor, level in pairs
    )
    numbers = tuple(factor for factor, level in pairs if level is None)
    levels = tuple((factor.column, level) for factor, level in pairs if level is not None)
    found = numeric_term(name, numbers, codebook, or_zero=bool(levels)) if numbers else indicator(name)
    return DesignColumn(found, numbers, levels)


def _interval(factor: Factor, codebook: Codebook) -> _Interval:
    low, high = range_of(find(codebook, factor.column), factor.name)
    start, end = Fraction(low, MILLION), Fraction(high, MILLION)
    match factor.transform:
        case "":
            return start, end
        case "rcs":
            knots = [*map(Fraction, factor.knots)]
            if knots[0] < start or knots[-1] > end:
                raise InvalidValueError(
                    f"the knots of {factor.column!r} run from {factor.knots[0]} to {factor.knots[-1]}, and "
                    f"its range from {written(low)} to {written(high)}; put them within it"
                )
            return Fraction(0), piece_of(end, knots, factor.piece)
        case "cube":
            return start**3, end**3
        case "square":
            return Fraction(0) if start < 0 < end else min(start**2, end**2), max(start**2, end**2)
    least, domain = {"log": (1, "above 0"), "log1p": (1 - MILLION, "above -1"), "sqrt": (0, "from 0 on")}[
        factor.transform
    ]
    if low < least:
        other = ", or use np.log1p" if factor.transform == "log" and low == 0 else ""
        raise InvalidValueError(
            f"{factor.name} needs values {domain}, and the range of {factor.column!r} begins at "
            f"{written(low)}; raise that{other}"
        )
    return _function(factor.transform, low), _function(factor.transform, high)


def _function(transform: str, millionths: int) -> Fraction:
    """Return a logarithm or root; those of `decimal` are correctly rounded, and so equal everywhere."""
    value = Decimal(f"{millionths + MILLION * (transform == 'log1p')}e-6")
    context = Context(prec=_DIGITS)
    return Fraction(context.sqrt(value) if transform == "sqrt" else context.ln(value))
