"""Restricted cubic splines in a regression: Harrell's basis, a joint Wald test, and the curve of contrasts.

A spline with k knots has k - 1 terms, its *pieces*: the column itself, and k - 2 cubic functions of it. No
piece means anything alone. So a result tests them together, and shows the effect of each value of the column
against a reference value. Each of the two is a further table beside that of the coefficients.

A `Spline` has its `column`, its `knots` as decimal texts, the positions of its `terms` among those of the
regression, and whether it `interacts` with another term. The regression's certified table has the
coefficients, `params`, and their covariance.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from math import exp, sqrt
from typing import Any, Final

import numpy as np

from ledgerfed.display.numbers import readable
from ledgerfed.protocol.statistics.analysis_plan import Regression
from ledgerfed.protocol.statistics.fit_methods import Spline
from ledgerfed.results.statistics.curves import chi_square_tail
from ledgerfed.results.statistics.fits import RATIOS, covariance_of
from ledgerfed.results.statistics.parts import Part
from ledgerfed.results.statistics.words import Z_95, Row, Table

SPLINE_TESTS: Final = "spline_tests"
SPLINE_CURVES: Final = "spline_curves"
_CURVE_HEADER: Final = (
    "column",
    "value",
    "coef",
    "se",
    "lower",
    "upper",
    "ratio",
    "ratio_lower",
    "ratio_upper",
)
_POINTS_ON_EACH_SIDE: Final = 10
"""A curve has so many points on each side of its reference."""
_LARGEST_EXPONENT: Final = 700
"""`exp` overflows a float a little above 709."""
_LEAST_VARIANCE: Final = 1e-300
"""Avoids a division by a standard error of 0."""


def piece_of(values: Any, knots: Sequence[Any], piece: int) -> Any:
    """Return a cubic piece of the spline at the `values`, which may be an array or a fraction.

    Piece 1 starts to rise at the first knot, piece 2 at the second, and so on. None ever falls, and each is
    linear beyond the last knot.
    """

    def truncated_cube(knot: Any) -> Any:
        # (x + |x|) / 2 is max(x, 0), for arrays and fractions alike.
        return ((values - knot + abs(values - knot)) / 2) ** 3

    own_knot = knots[piece - 1]
    second_last, last = knots[-2:]
    # This cancels the cubic and the quadratic part beyond the last knot.
    tail = (
        truncated_cube(second_last) * (last - own_knot) - truncated_cube(last) * (second_last - own_knot)
    ) / (last - second_last)
    # Harrell's divisor gives the piece the unit of the column.
    return (truncated_cube(own_knot) - tail) / (last - knots[0]) ** 2


def reference_of(spline: Spline) -> float:
    """Return the value with which a curve compares the others: the median of the knots."""
    return float(np.median([float(knot) for knot in spline.knots]))


def parts(fit: Regression, table: Table, blank_terms: Collection[int]) -> Iterator[Part]:
    """Yield the table of the splines' tests and that of their curves, if any spline has them.

    A spline has neither if it is in an interaction, or has one of the `blank_terms`: the positions of the
    terms whose estimates are missing or redacted.
    """
    splines = [spline for spline in fit.splines if _has_curve(spline, blank_terms)]
    if not splines:
        return
    params = np.array([float(coefficient) for coefficient in table["params"]])
    covariance = covariance_of(table)

    tests: list[Row] = []
    for spline in splines:
        # The first piece is the column itself, so the others are what is not linear.
        for name, terms in (("any effect", list(spline.terms)), ("not linear", list(spline.terms[1:]))):
            test = _run_wald_test(params[terms], covariance[np.ix_(terms, terms)])
            tests.append((spline.column, name, *test))
    header = ("column", "test", "statistic", "df", "p")
    yield Part(SPLINE_TESTS, "Wald tests of splines", header, tuple(tests))

    references = ", ".join(f"{spline.column} = {readable(reference_of(spline))}" for spline in splines)
    rows: list[Row] = []
    for spline in splines:
        rows.extend(_make_curve_rows(fit, spline, params, covariance))
    yield Part(SPLINE_CURVES, f"Splines, against {references}", _CURVE_HEADER, tuple(rows))


def notes(fit: Regression, blank_terms: Collection[int]) -> Iterator[str]:
    """Yield why a spline has neither test nor curve, for each that `parts` leaves out."""
    for spline in fit.splines:
        if not _has_curve(spline, blank_terms):
            why = "it is part of an interaction" if spline.interacts else "a term of it has no estimate"
            yield f"the spline of {spline.column} has no test and no curve, since {why}"


def _has_curve(spline: Spline, blank_terms: Collection[int]) -> bool:
    return not spline.interacts and set(spline.terms).isdisjoint(blank_terms)


def _run_wald_test(params: Any, covariance: Any) -> Row:
    """Return the statistic, the degrees of freedom and the p-value of the test that all `params` are 0."""
    # In standard units, the system is as well conditioned whatever the scales of the pieces are.
    errors = np.sqrt(np.maximum(np.diag(covariance), _LEAST_VARIANCE))
    z_scores = params / errors
    correlation = covariance / np.outer(errors, errors)
    statistic = max(0.0, float(z_scores @ np.linalg.lstsq(correlation, z_scores)[0]))
    return statistic, len(params), chi_square_tail(statistic, len(params))


def _make_curve_rows(fit: Regression, spline: Spline, params: Any, covariance: Any) -> Iterator[Row]:
    """Yield the effect of values between the outer knots against the reference, under the _CURVE_HEADER."""
    knots = [float(knot) for knot in spline.knots]
    terms = list(spline.terms)
    reference = reference_of(spline)
    up_to_reference = np.linspace(knots[0], reference, _POINTS_ON_EACH_SIDE + 1)
    above_reference = np.linspace(reference, knots[-1], _POINTS_ON_EACH_SIDE + 1)[1:]
    values = np.append(up_to_reference, above_reference)

    basis = np.column_stack([values, *(piece_of(values, knots, piece) for piece in range(1, len(terms)))])
    contrasts = basis - basis[_POINTS_ON_EACH_SIDE]  # that row is the reference's
    for value, contrast in zip(values.tolist(), contrasts, strict=True):
        effect = float(contrast @ params[terms])
        error = sqrt(max(0.0, contrast @ covariance[np.ix_(terms, terms)] @ contrast))
        interval = effect - Z_95 * error, effect + Z_95 * error
        ratios: Row = (None, None, None)
        if fit.family in RATIOS:  # the exponential is an odds, rate or hazard ratio
            ratios = tuple(exp(min(figure, _LARGEST_EXPONENT)) for figure in (effect, *interval))
        # Twelve digits drop the rounding noise of `linspace`, as in 0.30000000000000004.
        yield spline.column, float(f"{value:.12g}"), effect, error, *interval, *ratios
