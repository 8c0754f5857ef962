"""Coefficients and their covariance in the user's units, as exact fractions of those in scaled units.

A term x is scaled to z = (2x - low - high) / (high - low), and so is the outcome of a linear model.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from ledgerfed.consensus.totals.statistics.figures import figure
from ledgerfed.consensus.totals.statistics.linear import ONE
from ledgerfed.consensus.totals.statistics.newton import Found
from ledgerfed.protocol.analysis_plan import GAUSSIAN, MILLION, Regression, Term
from ledgerfed.protocol.fixedpoint import dot


@dataclass(frozen=True, slots=True)
class _Combination:
    """A coefficient in the user's units: `weights` times the scaled ones, over `divisor`."""

    weights: Sequence[int]
    divisor: int


def in_user_units(analysis: Regression, found: Found) -> tuple[list[str], list[str]]:
    """Return the coefficients, and the upper triangle of their covariance by rows."""
    span, ends = _scaling(analysis.outcome) if analysis.family == GAUSSIAN else (2 * MILLION, 0)
    combinations = [
        _Combination([span * weight for weight in one.weights], 2 * MILLION * one.divisor)
        for one in _combinations(analysis)
    ]
    params: list[str] = []
    covariance: list[str] = []
    for i, one in enumerate(combinations):
        centre = ends * ONE * one.divisor // (2 * MILLION) if i == 0 else 0
        params.append(figure(dot(one.weights, found.theta) + centre, one.divisor * ONE))
        row = [found.dispersion * dot(one.weights, column) for column in found.inverse]
        covariance += (
            figure(dot(other.weights, row), one.divisor * other.divisor * ONE * ONE)
            for other in combinations[i:]
        )
    return params, covariance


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
