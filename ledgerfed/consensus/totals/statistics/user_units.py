"""Coefficients and their covariance in the user's units, as exact fractions of those in scaled units.

A term x is scaled to z = (2x - low - high) / (high - low), and so is the outcome of a linear model.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from math import isqrt

from ledgerfed.consensus.totals.statistics.figures import figure
from ledgerfed.consensus.totals.statistics.linear import ONE, Matrix, Vector, over
from ledgerfed.consensus.totals.statistics.newton import Found
from ledgerfed.protocol.fixedpoint import dot
from ledgerfed.protocol.statistics.analysis_plan import GAUSSIAN, MILLION, Regression, Term


@dataclass(frozen=True, slots=True)
class _Combination:
    """A coefficient in the user's units: `weights` times the scaled ones, over `divisor`."""

    weights: Sequence[int]
    divisor: int


class UserUnits:
    """Converts the figures of a fit with `size` coefficients, whose terms come after `nuisance` others."""

    def __init__(self, analysis: Regression, size: int, nuisance: int = 0) -> None:
        self._span, ends = _scaling(analysis.outcome) if analysis.family == GAUSSIAN else (2 * MILLION, 0)
        self._outcome_ends, self._nuisance = ends, nuisance
        self._ends = ends * analysis.has_intercept
        after = [0] * (size - nuisance - len(analysis.terms))
        self._rows = [
            _Combination(
                [*[0] * nuisance, *(self._span * weight for weight in one.weights), *after],
                2 * MILLION * one.divisor,
            )
            for one in _combinations(analysis)
        ]

    def params(self, theta: Vector) -> list[str]:
        """Return the coefficients of the terms."""
        centres = [self._ends * ONE * self._rows[0].divisor // (2 * MILLION), *[0] * len(self._rows)]
        pairs = zip(self._rows, centres, strict=False)
        return [figure(dot(one.weights, theta) + centre, one.divisor * ONE) for one, centre in pairs]

    def covariance(self, inverse: Matrix, dispersion: int) -> list[str]:
        """Return the upper triangle of the terms' covariance, by rows."""
        found: list[str] = []
        for i, one in enumerate(self._rows):
            row = [dispersion * dot(one.weights, column) for column in inverse]
            found += (
                figure(dot(other.weights, row), one.divisor * other.divisor * ONE * ONE)
                for other in self._rows[i:]
            )
        return found

    def variances(self, inverse: Matrix) -> list[int]:
        """Return the terms' variances, each times a factor of its own."""
        return [dot(one.weights, [dot(one.weights, column) for column in inverse]) for one in self._rows]

    def slope(self, term: int, value: int) -> str:
        """Return a value of a slope's coefficient."""
        one = self._rows[term]
        return figure(value * one.weights[self._nuisance + term], one.divisor * ONE)

    def variance(self, term: int, value: int) -> str:
        """Return a variance of a slope's coefficient."""
        one = self._rows[term]
        return figure(value * one.weights[self._nuisance + term] ** 2, one.divisor**2 * ONE)

    def of_outcome(self, variance: int) -> str:
        """Return a variance on the scale of the linear predictor."""
        return self.square(max(0, variance))

    def square(self, value: int) -> str:
        """Return a product of two differences of the linear predictor."""
        return figure(value * self._span**2, (2 * MILLION) ** 2 * ONE)

    def level(self, value: int) -> str:
        """Return a value of the linear predictor."""
        return figure(value * self._span + self._outcome_ends * ONE, 2 * MILLION * ONE)

    def with_level(self, term: int, value: int) -> str:
        """Return a covariance of a slope's coefficient with a value of the linear predictor."""
        one = self._rows[term]
        return figure(
            value * one.weights[self._nuisance + term] * self._span, 2 * MILLION * one.divisor * ONE
        )

    def whitening(self, found: Found) -> list[list[int]]:
        """Return for each term the row that turns a score into a move of it, in its standard errors."""
        return [[over(value, error) for value in row] for row, error in self._moves(found)]

    def robust_covariance(self, found: Found, meat: Vector) -> list[str]:
        """Return the triangle of the covariance, from that of the sum of the products of such moves."""
        scales = [
            (error, one.divisor) for (_, error), one in zip(self._moves(found), self._rows, strict=True)
        ]
        pairs = ((a * b, c * d) for i, (a, c) in enumerate(scales) for b, d in scales[i:])
        return [
            figure(value * above, below * ONE**3) for value, (above, below) in zip(meat, pairs, strict=True)
        ]

    def _moves(self, found: Found) -> list[tuple[list[int], int]]:
        rows = [[dot(one.weights, column) for column in found.inverse] for one in self._rows]
        variances = (
            found.dispersion * dot(one.weights, row) for one, row in zip(self._rows, rows, strict=True)
        )
        return [(row, isqrt(max(1, variance))) for row, variance in zip(rows, variances, strict=True)]


def _combinations(analysis: Regression) -> list[_Combination]:
    scalings = [*map(_scaling, analysis.terms)]
    found = [
        _Combination([2 * MILLION * (i == j) for i in range(len(scalings))], span)
        for j, (span, _) in enumerate(scalings)
    ]
    if analysis.has_intercept:
        # Rounding each centre keeps the fractions short, whatever the number of terms.
        found[0] = _Combination([ONE, *(-(ONE * ends // span) for span, ends in scalings[1:])], ONE)
    return found


def _scaling(term: Term) -> tuple[int, int]:
    """Return high - low and high + low, in millionths; an indicator is left as a range of ±1 would be."""
    return (2 * MILLION, 0) if term.is_indicator else (term.high - term.low, term.high + term.low)
