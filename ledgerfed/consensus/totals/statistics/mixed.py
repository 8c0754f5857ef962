"""The steps of a model with a random intercept for each member, which `newton` climbs like any other.

The coefficients end with variances: the residual one of a linear model, and then that between members.

Rules:
- members measure each coordinate in a public scale, so that the sums keep their digits at any variance;
- far from the maximum, and where the variance between members is 0, a step is Fisher's scoring, with the
  expected information of the variances. Near it, a step has the whole matrix;
- no step takes a variance below 0;
- a linear model maximises the restricted likelihood (REML).
"""

from __future__ import annotations

from collections.abc import Generator
from dataclasses import dataclass
from typing import Final

from ledgerfed.consensus.totals.statistics.linear import (
    ONE,
    Matrix,
    Vector,
    applied,
    inner,
    inverse_of,
    over,
    root,
    symmetric,
    times,
    triangle_size,
    widened,
)
from ledgerfed.consensus.totals.statistics.newton import HELD_AT, Search
from ledgerfed.consensus.totals.statistics.step_sizes import Point, Step
from ledgerfed.consensus.totals.steps import Reply
from ledgerfed.protocol.statistics.analysis_plan import GAUSSIAN, POISSON, Regression
from ledgerfed.protocol.statistics.fit_methods import RANDOM
from ledgerfed.protocol.totals import COUNT, REAL, Ask, Quantity

_LEAST_SCALE: Final = ONE >> 56


@dataclass(slots=True)
class MixedSearch(Search):
    """`weight` is the information of all rows on a common intercept, at a residual variance of 1."""

    weight: int = ONE

    def derivatives(self, theta: Vector, *, has_matrix: bool) -> Generator[Ask, Reply, Reply]:
        """Return the reply at `theta`, which always has the matrices."""
        del has_matrix
        at = [*theta, *self._scales(theta)]
        return (yield from self.ask("mixed", *mixed_quantities(self.analysis), at=at, has_matrix=True))

    def gradient_in(self, reply: Reply, theta: Vector) -> Vector:
        point = self.point_in(reply, theta)
        return [0] * len(theta) if isinstance(point, int) else point.gradient

    def point_in(self, reply: Reply, theta: Vector) -> Point | int:
        width, scales = len(self.analysis.terms), self._scales(theta)
        gradient, observed = widened(reply.values[0]), symmetric(widened(reply.values[1]), len(theta))
        of_terms = self.inverted([row[:width] for row in observed[:width]])
        of_variances = inverse_of(symmetric(widened(reply.values[2]), len(theta) - width))
        if isinstance(of_terms, int):
            return of_terms
        if isinstance(of_variances, int):
            return len(theta) - 1
        between = over(max(0, theta[-1]), scales[-1])
        if self.analysis.family == GAUSSIAN:
            trace = sum(map(inner, of_terms, symmetric(widened(reply.values[3]), width)))
            gradient[-2] += (self.rank * ONE - times(trace, between)) // 2
            gradient[-1] += trace // 2
        inverse = _side_by_side(of_terms, of_variances)
        if between > ONE >> 32 and inner(gradient[width:], applied(of_variances, gradient[width:])) < ONE:
            whole = self.inverted(observed)
            if not isinstance(whole, int) and between + inner(whole[-1], gradient) > 0:
                inverse = whole
        if (lacking := -between - inner(inverse[-1], gradient)) > 0:  # its Lagrange multiplier
            gradient[-1] += over(lacking, inverse[-1][-1])
        return Point(
            theta,
            [*map(over, gradient, scales)],
            [
                [a * b * v // ONE**2 for b, v in zip(scales, row, strict=True)]
                for a, row in zip(scales, inverse, strict=True)
            ],
            is_exact=not reply.values[-1][0],
        )

    def is_done(self, step: Step) -> bool:
        """Return whether the step is also too short to change the standard errors through a variance."""
        return step.is_negligible and step.decrement < ONE >> 16

    def needs_matrix(self, step: Step) -> bool:
        del step
        return True

    def shortened(self, point: Point, step: Step) -> list[int]:
        """Return the change, after which a residual variance keeps a sixteenth at least."""
        change = Search.shortened(self, point, step)
        if self.analysis.family != GAUSSIAN or -16 * change[-2] <= 15 * point.theta[-2] or change[-2] >= 0:
            return change
        return [value * 15 * point.theta[-2] // (-16 * change[-2]) for value in change]

    def _scales(self, theta: Vector) -> list[int]:
        width, is_linear = len(self.analysis.terms), self.analysis.family == GAUSSIAN
        residual = max(_LEAST_SCALE, theta[-2]) if is_linear else ONE
        between = max(0, theta[-1]) + max(_LEAST_SCALE, over(residual, self.weight))
        scales = [root(residual)] * width
        if is_linear:
            scales.append(residual)
        return [*scales, between]


def is_mixed_by_site(analysis: Regression) -> bool:
    """Return whether a model is fitted so; one for repeated measures has its own steps (`repeated`)."""
    return analysis.methods.site_effects == RANDOM and analysis.visits is None


def mixed_quantities(analysis: Regression) -> tuple[Quantity, ...]:
    """Return the gradient, the observed and the expected information, REML's matrix, and who was held."""
    width, is_linear = len(analysis.terms), analysis.family == GAUSSIAN
    size = width + 1 + is_linear
    bound = size * (1024 + HELD_AT * analysis.outcome.ceiling * (analysis.family == POISSON))
    lengths = [size, triangle_size(size), triangle_size(size - width)]
    if is_linear:
        lengths.append(triangle_size(width))
    return (*(Quantity(REAL, length, bound) for length in lengths), Quantity(COUNT, 1))


def _side_by_side(first: Matrix, second: Matrix) -> Matrix:
    return [*([*row, *[0] * len(second)] for row in first), *([*[0] * len(first), *row] for row in second)]
