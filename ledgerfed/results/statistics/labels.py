"""Readable labels for a regression's terms, from the plan's codebook of columns, labels and units.

Terms have the names that statsmodels gives them. A term is one *factor*, or several that are joined by colons
in an interaction. Each factor is labelled by its form:

    age                 the column's label and unit: "age at entry (years)"
    np.log(age)         "log of age at entry (years)"
    rcs(age)[1]         "age at entry, spline 1"
    C(arm)[T.drug]      a contrast of one level with the reference level: "treatment: drug against placebo"
    I(age ** 2)         no label, since an expression can be anything
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Final

from ledgerfed.protocol.statistics.analysis_plan import Variable

_BETWEEN_FACTORS: Final = re.compile(r":(?![^\[]*\])(?![^(]*\))")
"""A colon outside brackets and parentheses; one inside is part of a level or a column's name."""
_CONTRAST: Final = re.compile(r"(?P<factor>.+?)\[T\.(?P<level>.*)\]")
_CALL: Final = re.compile(r"(?:np\.)?(?P<function>\w+)\((?P<inner>.*)\)")
_SPLINE_PIECE: Final = re.compile(r"rcs\((?P<column>.*)\)\[(?P<piece>\d)\]")


def column_label(variable: Variable) -> str:
    """Return a column's label, or else its name, with its unit."""
    return (variable.label or variable.name) + _unit_suffix(variable)


def _unit_suffix(variable: Variable) -> str:
    return f" ({variable.measured_in})" if variable.measured_in else ""


def term_labels(
    terms: Sequence[str],
    codebook: Sequence[Variable],
    *,
    short: bool = False,
    references: Mapping[str, str] | None = None,
) -> dict[str, str]:
    """Return the label of each term whose factors all have one; no labels at all if two would be equal.

    Args:
        terms: the names of all terms of one regression.
        codebook: the plan's columns.
        short: whether contrasts lack the reference level, as in a plot.
        references: the reference level by column. For a column that is not in it, the reference is the only
            level that has no term.
    """
    factors_by_term = {term: _BETWEEN_FACTORS.split(term) for term in terms}
    all_factors = {factor for factors in factors_by_term.values() for factor in factors}
    labels = {}
    for term, factors in factors_by_term.items():
        factor_labels = [
            _label_factor(factor, all_factors, codebook, references or {}, short=short) for factor in factors
        ]
        if all(factor_labels):
            labels[term] = " \N{MULTIPLICATION SIGN} ".join(factor_labels)
    are_distinct = len(set(labels.values())) == len(labels)
    return labels if are_distinct else {}


def _label_factor(
    factor: str,
    all_factors: set[str],
    codebook: Sequence[Variable],
    references: Mapping[str, str],
    *,
    short: bool,
) -> str:
    """Return the label of one of a regression's factors; empty if it has none."""
    contrast = _CONTRAST.fullmatch(factor)
    expression = contrast["factor"] if contrast else factor
    variable = _find_column(expression, codebook)
    if variable is None:
        return ""
    name = variable.label or variable.name

    if contrast and short:
        return f"{name}: {contrast['level']}"
    if contrast and (reference := references.get(variable.name)) is not None:
        if reference == contrast["level"]:
            return f"{name}: {reference}, the reference"
        return f"{name}: {contrast['level']} against {reference}"
    if piece := _SPLINE_PIECE.fullmatch(expression):
        return f"{name}, spline {piece['piece']}"
    if contrast:
        without_term = [level for level in variable.levels if f"{expression}[T.{level}]" not in all_factors]
        return f"{name}: {contrast['level']} against {without_term[0]}" if len(without_term) == 1 else ""

    # `Q("…")` only quotes a column's name, and a name can itself look like a call.
    call = _CALL.fullmatch(expression)
    if call is None or call["function"] == "Q" or expression == variable.name:
        return column_label(variable)
    if call["function"] == "I":
        return ""
    return f"{call['function']} of {name}" + _unit_suffix(variable)


def _find_column(expression: str, codebook: Sequence[Variable]) -> Variable | None:
    """Return the column whose name is the expression, or else the longest name that stands in it."""
    # The name must stand as a whole argument or operand: "age" is in "np.log(age)", but not in "stage".
    candidates = [
        variable
        for variable in codebook
        if re.search(rf"(?:^|[(\"']){re.escape(variable.name)}(?:$|[),\"'* ])", expression)
    ]
    if not candidates:
        return None
    return max(candidates, key=lambda variable: (variable.name == expression, len(variable.name)))
