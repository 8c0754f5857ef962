"""Restricted cubic splines: Harrell's basis, a joint Wald test, and the curve of contrasts.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from math import exp, sqrt
from typing import Any, Final

import numpy as np

from ledgerfed.audit.results.study_curves import chi_square_tail
from ledgerfed.audit.results.study_fits import RATIOS, covariance_of
from ledgerfed.audit.results.study_parts import Part
from ledgerfed.audit.results.study_words import Z_95, Row, Table
from ledgerfed.display.numbers import readable
from ledgerfed.protocol.analysis_plan import Regression
from ledgerfed.protocol.fit_methods import Spline

SPLINE_TESTS: Final = "spline_tests"
SPLINE_CURVES: Final = "spline_curves"
_CURVE: Final = ("column", "value", "coef", "se", "lower", "upper", "ratio", "ratio_lower", "ratio_upper")
_STEPS: Final = 10
"""A curve has so many on each side of its reference."""


def piece_of(values: Any, knots: Sequence[Any], piece: int) -> Any:
    """Return the basis function of the knot `piece` - 1, for arrays or fractions; it never falls."""

    def cube(knot: Any) -> Any:
        return ((values - knot + abs(values - knot)) / 2) ** 3

    own, (before, last) = knots[piece - 1], knots[-2:]
    tail = (cube(before) * (last - own) - cube(last) * (before - own)) / (last - before)
    return (cube(own) - tail) / (last - knots[0]) ** 2


def reference_of(spline: Spline) -> float:
    """Return the value with which a curve compares the others: the median of the knots."""
    return float(np.median([*map(float, spline.knots)]))


def parts(fit: Regression, table: Table, without: Collection[int]) -> Iterator[Part]:
    """Yield the tests and curves of the splines that have none of the terms `without` an estimate."""
    shown = [one for one in fit.splines if not one.interacts and {*one.terms}.isdisjoint(without)]
    if not shown:
        return
    params, covariance = np.array([*map(float, table["params"])]), covariance_of(fit, table)
    tests = (
        (one.column, name, *_wald(params[terms], covariance[np.ix_(terms, terms)]))
        for one in shown
        for name, terms in (("any effect", [*one.terms]), ("not linear", [*one.terms[1:]]))
    )
    yield Part(
        SPLINE_TESTS, "Wald tests of splines", ("column", "test", "statistic", "df", "p"), tuple(tests)
    )
    against = ", ".join(f"{one.column} = {readable(reference_of(one))}" for one in shown)
    rows = (row for one in shown for row in _curve(fit, one, params, covariance))
    yield Part(SPLINE_CURVES, f"Splines, against {against}", _CURVE, tuple(rows))


def notes(fit: Regression, without: Collection[int]) -> Iterator[str]:
    """Yield why a spline has neither test nor curve."""
    for one in fit.splines:
        if one.interacts or not {*one.terms}.isdisjoint(without):
            why = "it is part of an interaction" if one.interacts else "a term of it has no estimate"
            yield f"the spline of {one.column} has no test and no curve, since {why}"


def _wald(params: Any, covariance: Any) -> Row:
    errors = np.sqrt(np.maximum(np.diag(covariance), 1e-300))
    scaled = params / errors
    statistic = max(0.0, float(scaled @ np.linalg.lstsq(covariance / np.outer(errors, errors), scaled)[0]))
    return statistic, len(params), chi_square_tail(statistic, len(params))


def _curve(fit: Regression, spline: Spline, params: Any, covariance: Any) -> Iterator[Row]:
    """Yield the contrasts with the reference, between the outer knots."""
    knots, terms, middle = [*map(float, spline.knots)], [*spline.terms], reference_of(spline)
    values = np.append(
        np.linspace(knots[0], middle, _STEPS + 1), np.linspace(middle, knots[-1], _STEPS + 1)[1:]
    )
    basis = np.column_stack([values, *(piece_of(values, knots, piece) for piece in range(1, len(terms)))])
    for value, contrast in zip(values.tolist(), basis - basis[_STEPS], strict=True):
        effect = float(contrast @ params[terms])
        error = sqrt(max(0.0, contrast @ covariance[np.ix_(terms, terms)] @ contrast))
        ends = effect - Z_95 * error, effect + Z_95 * error
        ratios = (exp(min(one, 700)) if fit.family in RATIOS else None for one in (effect, *ends))
        yield spline.column, float(f"{value:.12g}"), effect, error, *ends, *ratios
