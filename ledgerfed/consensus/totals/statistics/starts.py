"""From a regression's first matrix to its maximum: where each kind of model starts to climb.

Rules:
- a linear model is solved from the sum of products, and any other with a common intercept starts there;
- a model without one starts at 0: members solve their own intercepts or baselines, or share bins of one.
"""

from __future__ import annotations

from collections.abc import Generator
from dataclasses import replace
from math import isqrt

from ledgerfed.consensus.aggregation.logarithm import LOG_PLACES, natural_log
from ledgerfed.consensus.totals.statistics.figures import COLLINEAR, DONE, INCONSISTENT, NO_CONVERGENCE
from ledgerfed.consensus.totals.statistics.linear import (
    ONE,
    PLACES,
    Matrix,
    PivotFloor,
    Vector,
    applied,
    inner,
    symmetric,
    times,
    triangle_size,
)
from ledgerfed.consensus.totals.statistics.mixed import MixedSearch
from ledgerfed.consensus.totals.statistics.newton import Found, Search, is_plausible
from ledgerfed.consensus.totals.statistics.step_sizes import Point, Step, Units
from ledgerfed.consensus.totals.steps import Reply
from ledgerfed.protocol.hashing import MAX_NUMBER
from ledgerfed.protocol.statistics.analysis_plan import BINOMIAL, GAUSSIAN, MILLION, POISSON
from ledgerfed.protocol.totals import REAL, Ask, Quantity

Finding = Generator[Ask, Reply, Found]


def from_zero(search: Search, reply: Reply, weight: int) -> Finding:
    """Climb from the matrix at 0, in which the rows have the information `weight` on an intercept."""
    if weight < 1:
        return Found(INCONSISTENT)
    matrix = search.matrix_in(reply)
    if (explained := search.drop_aliased(matrix)) is not None:
        return Found(COLLINEAR, explained)
    point = search.point_in(reply, [0] * len(matrix))
    assert isinstance(point, Point)
    variances = [row[j] * ONE // weight for j, row in enumerate(matrix)]
    return (yield from search.climb(point, Units.of(search.analysis.terms, variances, point, weight)))


def from_products(search: Search, reply: Reply, rows: int) -> Finding:
    """Solve or climb from the sums of products of so many rows, less one for each member's own intercept."""
    analysis, width = search.analysis, len(search.analysis.terms)
    *of_terms, (*with_outcome, squares) = symmetric(search.totals(reply, 0), width + 1)
    products = [row[:width] for row in of_terms]
    if (explained := search.drop_aliased(products)) is not None:
        return Found(COLLINEAR, explained)
    inverse = search.first_inverse
    if analysis.family == GAUSSIAN:
        found = _least_squares(inverse, with_outcome, squares, rows - search.rank, search.floor())
        if not (isinstance(search, MixedSearch) and found.theta):
            return found
        search.weight, still = rows * ONE, [0] * (width + 2)
        theta = [*found.theta, found.dispersion, found.dispersion // 4]
        return (yield from _climb_from(search, theta, Units(still, still, search.weight)))

    if analysis.family == POISSON:
        with_outcome = [value * analysis.outcome.ceiling for value in with_outcome]
    events, most = (
        (with_outcome[0] + ONE // 2) // ONE,
        rows - 1 if analysis.family == BINOMIAL else MAX_NUMBER,
    )
    events = min(max(1, events), most) if analysis.is_weighted else events
    if not 1 <= events <= most:
        return Found(INCONSISTENT)
    return replace(
        (yield from _from_the_mean(search, products, with_outcome, inverse, rows, events)), events=events
    )


def _from_the_mean(
    search: Search, products: Matrix, with_outcome: Vector, inverse: Matrix, rows: int, events: int
) -> Finding:
    analysis = search.analysis
    others = rows - events if analysis.family == BINOMIAL else rows
    point = Point(
        theta=[_log(events) - _log(others)] + [0] * (len(products) - 1),
        gradient=[both - one * events // rows for both, one in zip(with_outcome, products[0], strict=True)],
        inverse=[[value * rows * rows // (events * others) for value in row] for row in inverse],
    )
    units = Units.of(analysis.slopes, _variances(products, rows), point, ONE * events * others // rows)
    step, theta = units.step_from(point), point.theta
    if analysis.offset is not None or (analysis.family == POISSON and _is_steep(step, rows)):
        start = yield from _start_at_the_outcomes(search, ONE * events // (10 * rows))
        if isinstance(start, int):
            return Found(NO_CONVERGENCE, start)
        theta = start
    elif not isinstance(search, MixedSearch):
        return (yield from search.climb(point, units))
    if isinstance(search, MixedSearch):
        search.weight = units.weight
        theta, units = [*theta, ONE // 4], Units([*units.usual, 0], [*units.partial, 0], units.weight)
    return (yield from _climb_from(search, theta, units))


def _climb_from(search: Search, theta: Vector, units: Units) -> Finding:
    if not is_plausible(theta):
        return Found(NO_CONVERGENCE, 0)
    point = search.point_in((yield from search.derivatives(theta, has_matrix=True)), theta)
    return Found(NO_CONVERGENCE, point) if isinstance(point, int) else (yield from search.climb(point, units))


def _least_squares(
    inverse: Matrix, with_outcome: Vector, squares: int, freedom: int, floor: PivotFloor
) -> Found:
    theta = applied(inverse, with_outcome)
    residual = squares - inner(theta, with_outcome)
    if residual <= floor.of(squares):
        return Found(COLLINEAR, len(theta))  # the terms explain the outcome itself
    return Found(DONE, theta=theta, inverse=inverse, dispersion=residual // freedom)


def _variances(products: Matrix, rows: int) -> list[int]:
    means = [total // rows for total in products[0]]
    return [products[j][j] // rows - times(mean, mean) for j, mean in enumerate(means)]


def _is_steep(step: Step, rows: int) -> bool:
    """Return whether effects are strong, or moderate and larger than the noise of a single count."""
    return step.stride > ONE >> 1 or (step.stride > ONE >> 3 and step.decrement > rows * ONE)


def _start_at_the_outcomes(search: Search, added: int) -> Generator[Ask, Reply, Vector | int]:
    """Return the coefficients after one step of IRLS from means near the outcomes, or a term that fails.

    From the common mean, Newton's step overshoots large counts by far, and comes back by only 1 a sum.
    """
    analysis, width, offset = search.analysis, len(search.analysis.terms), search.analysis.offset
    largest = analysis.outcome.ceiling if analysis.family == POISSON else 1
    reach = largest.bit_length() + 2
    reach += 0 if offset is None else max(abs(offset.low), abs(offset.high)) // MILLION + 1
    right = Quantity(REAL, width, min(2 * largest * reach * (isqrt(width) + 1), 1 << 52))
    left = Quantity(REAL, triangle_size(width), 2 * largest * width)
    reply = yield from search.ask("start", right, left, at=[min(added, largest * ONE)], has_matrix=True)
    inverse = search.inverted(search.matrix_in(reply))
    return inverse if isinstance(inverse, int) else applied(inverse, search.totals(reply, 0))


def _log(count: int) -> int:
    return natural_log(count << LOG_PLACES) << (PLACES - LOG_PLACES)
