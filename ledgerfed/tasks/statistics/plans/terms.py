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
from math import ceil, floor, nan, prod
from typing import Final

from ledgerfed.data.tables.conditions.levels import level_of, number_of, read_yes_no
from ledgerfed.data.tables.values.labels import listed
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.statistics.analysis_plan import INTERCEPT, LARGEST, MAX_TERMS, MILLION, Term
from ledgerfed.results.statistics.splines import piece_of
from ledgerfed.tasks.statistics.plans.formula import CATEGORY, Factor, Formula, Interaction
from ledgerfed.tasks.statistics.plans.variables import (
    Codebook,
    find_variable,
    format_millionths,
    range_of,
    require_levels,
)

_DIGITS: Final = 60
"""The precision of logarithms and roots. The ranges of a plan's terms depend on it."""
_DOMAINS: Final = {"log": (1, "above 0"), "log1p": (1 - MILLION, "above -1"), "sqrt": (0, "from 0 on")}
"""For each function, the least argument in millionths, and how a message says that."""
_Interval = tuple[Fraction, Fraction]


@dataclass(frozen=True, slots=True)
class DesignColumn:
    """A column of a design matrix: a product of numbers in the rows with some levels, and 0 in the others.

    Attributes:
        term: its name and its range.
        numbers: the numeric factors; without any, the product is 1.
        levels: each level that a row must have, as the name of a column and the level's index.
    """

    term: Term
    numbers: tuple[Factor, ...] = ()
    levels: tuple[tuple[str, int], ...] = ()

    @property
    def is_intercept(self) -> bool:
        """Whether it is 1 in every row."""
        return not self.numbers and not self.levels


def design_columns(formula: Formula, codebook: Codebook, *, intercept: bool) -> tuple[DesignColumn, ...]:
    """Return the columns; InvalidValueError: a factor does not fit its variable, or they are too many."""
    categories = [factor.column for factor in formula.factors if is_category(factor, codebook)]
    for name in categories:
        if categories.count(name) > 1:
            raise InvalidValueError(f"the formula spells the category {name!r} in two ways; keep one of them")
    terms = _order_terms(formula, codebook)
    contrasts_by_term = [[_list_contrasts(factor, codebook) for factor in term] for term in terms]
    columns = [DesignColumn(indicator(INTERCEPT))] if intercept else []

    # The columns are counted before they are made, since an interaction of categories can have millions.
    count = len(columns) + sum(prod(map(len, contrasts)) for contrasts in contrasts_by_term)
    if count > MAX_TERMS:
        raise InvalidValueError(
            f"the formula makes {count:,} terms, and the limit is {MAX_TERMS}; use fewer columns, levels or "
            "interactions"
        )
    for term, contrasts in zip(terms, contrasts_by_term, strict=True):
        # `product` changes its last argument fastest, and statsmodels the first factor.
        combinations = [backwards[::-1] for backwards in product(*reversed(contrasts))]
        columns += [_make_column(term, levels, codebook) for levels in combinations]
    return tuple(columns)


def is_category(factor: Factor, codebook: Codebook) -> bool:
    """Return whether a factor stands for levels: it has `C()`, or is a bare column without a range."""
    variable = find_variable(codebook, factor.column)
    if factor.transform:
        return factor.transform == CATEGORY
    return not variable.is_numeric


def indicator(name: str) -> Term:
    """Return a term that is 0 or 1."""
    return Term(name, 0, MILLION, is_indicator=True)


def numeric_term(name: str, factors: Interaction, codebook: Codebook, *, or_zero: bool = False) -> Term:
    """Return the term that is the product of numeric factors; with `or_zero`, it is 0 in some rows."""
    # The least and the largest product of two intervals are among the four products of their ends.
    ends = [Fraction(1)]
    for factor in factors:
        factor_ends = _bound_factor(factor, codebook)
        ends = [end * factor_end for end in (min(ends), max(ends)) for factor_end in factor_ends]
    if or_zero:
        ends.append(Fraction(0))
    low, high = floor(min(ends) * MILLION), ceil(max(ends) * MILLION)
    if max(-low, high) > LARGEST:
        raise InvalidValueError(
            f"the term {name!r} could exceed 1e30; give its columns narrower ranges or larger units"
        )
    return Term(name, low, high, is_indicator=False)


def _order_terms(formula: Formula, codebook: Codebook) -> list[Interaction]:
    groups: dict[frozenset[Factor], list[Interaction]] = {frozenset(): []}
    for term in formula.terms:
        numbers = frozenset(factor for factor in term if not is_category(factor, codebook))
        groups.setdefault(numbers, []).append(term)
    return [term for group in groups.values() for term in sorted(group, key=len)]


def _list_contrasts(factor: Factor, codebook: Codebook) -> list[int | None]:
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
    index = level_of(chosen, levels, number=number_of(chosen), answer=read_yes_no([chosen]).get(chosen, nan))
    if index is None:
        raise InvalidValueError(
            f"{factor.column!r} has no level {chosen!r}; choose the reference among {listed(levels)}"
        )
    return index


def _make_column(term: Interaction, indices: tuple[int | None, ...], codebook: Codebook) -> DesignColumn:
    """Return a term's column, given the index of a level for each category and None for each number."""
    names: list[str] = []
    numbers: list[Factor] = []
    levels: list[tuple[str, int]] = []
    for factor, index in zip(term, indices, strict=True):
        if index is None:
            names.append(factor.name)
            numbers.append(factor)
        else:
            names.append(f"{factor.name}[T.{codebook[factor.column].levels[index]}]")
            levels.append((factor.column, index))
    name = ":".join(names)
    if not numbers:
        return DesignColumn(indicator(name), levels=tuple(levels))
    product_term = numeric_term(name, tuple(numbers), codebook, or_zero=bool(levels))
    return DesignColumn(product_term, numbers=tuple(numbers), levels=tuple(levels))


def _bound_factor(factor: Factor, codebook: Codebook) -> _Interval:
    """Return a numeric factor's least and largest value; InvalidValueError: its range does not suit it."""
    low, high = range_of(find_variable(codebook, factor.column), factor.name)
    start, end = Fraction(low, MILLION), Fraction(high, MILLION)
    match factor.transform:
        case "":
            return start, end
        case "rcs":
            knots = [*map(Fraction, factor.knots)]
            if knots[0] < start or knots[-1] > end:
                raise InvalidValueError(
                    f"the knots of {factor.column!r} run from {factor.knots[0]} to {factor.knots[-1]}, and "
                    f"its range from {format_millionths(low)} to {format_millionths(high)}; "
                    "put them within it"
                )
            return Fraction(0), piece_of(end, knots, factor.piece)
        case "cube":
            return start**3, end**3
        case "square":
            least_square = Fraction(0) if start < 0 < end else min(start**2, end**2)
            return least_square, max(start**2, end**2)
    least, domain = _DOMAINS[factor.transform]
    if low < least:
        other = ", or use np.log1p" if factor.transform == "log" and low == 0 else ""
        raise InvalidValueError(
            f"{factor.name} needs values {domain}, and the range of {factor.column!r} begins at "
            f"{format_millionths(low)}; raise that{other}"
        )
    return _compute_log_or_root(factor.transform, low), _compute_log_or_root(factor.transform, high)


def _compute_log_or_root(transform: str, millionths: int) -> Fraction:
    """Return a logarithm or root; those of `decimal` are correctly rounded, and so equal everywhere."""
    if transform == "log1p":
        millionths += MILLION
    value = Decimal(f"{millionths}e-6")
    context = Context(prec=_DIGITS)
    return Fraction(context.sqrt(value) if transform == "sqrt" else context.ln(value))
