"""A regression from its first sum to its table: linear, logistic, Poisson, or Cox stratified by member.

Rules:
- the first sum has a matrix, and counts the rows of each guard. The fit ends there if a guard has none, or
  if the complete rows are too few for the terms;
- a linear model is solved from the sum of products; the others start there, or at 0, and climb (`newton`);
- members work in units that scale each range to [-1, 1]; the table is in the user's units. Its `influence`
  lets each member compute its own pull;
- a plan with flags spends a sum on flags before the first matrix, and one on the members' pulls at the end.
"""

from __future__ import annotations

from collections.abc import Generator
from dataclasses import replace
from math import isqrt

from ledgerfed.consensus.aggregation.logarithm import LOG_PLACES, natural_log
from ledgerfed.consensus.totals.quantities import UNIT_BITS
from ledgerfed.consensus.totals.statistics.figures import (
    COLLINEAR,
    DONE,
    INCONSISTENT,
    NO_CONVERGENCE,
    TOO_FEW,
    TOO_MANY_COLUMNS,
    Table,
    figure,
    table_of,
)
from ledgerfed.consensus.totals.statistics.linear import (
    ONE,
    PLACES,
    Matrix,
    Vector,
    applied,
    as_numbers,
    inner,
    inverse_of,
    least_pivot,
    over,
    symmetric,
    times,
    triangle_size,
    widened,
)
from ledgerfed.consensus.totals.statistics.newton import Found, Search, derivatives_of, is_plausible
from ledgerfed.consensus.totals.statistics.step_sizes import Point, Step, Units
from ledgerfed.consensus.totals.statistics.user_units import in_user_units
from ledgerfed.consensus.totals.steps import Reply, Steps
from ledgerfed.protocol.analysis_plan import BINOMIAL, COX, GAUSSIAN, POISSON, AnalysisPlan, Regression
from ledgerfed.protocol.hashing import MAX_NUMBER
from ledgerfed.protocol.totals import COUNT, FLAG, PULL, REAL, Ask, Quantity

_Finding = Generator[Ask, Reply, Found]


def fit_steps(plan: AnalysisPlan, analysis: Regression, index: int) -> Steps:
    """Ask for the sums of a regression, and return its table."""
    search, width = Search(analysis, index, plan.has_flags), len(analysis.terms)
    step, first, at = _first_matrix(analysis)
    if plan.has_flags:
        flags = [Quantity(FLAG, len(analysis.guards), max(1, plan.min_cell))] if analysis.guards else []
        reply = yield from search.ask("guards", *flags, Quantity(COUNT, 2))
        cells, (rows, left_out) = [*reply.values[0]] if flags else [], reply.values[-1]
    else:
        size = len(analysis.guards) + len(analysis.cross_table) + 2
        counts = Quantity(COUNT, size, isqrt(size) + 1)
        reply = yield from search.ask("first", *first, counts, at=at, has_matrix=True)
        *cells, rows, left_out = reply.values[-1]
    if min(*cells, rows, left_out) < 0:
        return _table(search, INCONSISTENT)
    counted: Table = {"rows": rows, "left_out": left_out} | ({} if plan.has_flags else {"cells": cells})
    if not all(cells[: len(analysis.guards)]):
        return _table(search, TOO_FEW, analysis.guards[cells.index(0)]) | counted
    if rows < max(plan.rows_per_column * width, width + 1):
        return _table(search, TOO_MANY_COLUMNS) | counted

    if plan.has_flags:
        reply = yield from search.ask(step, *first, at=at, has_matrix=True)
    found = yield from (_cox(search, reply) if analysis.family == COX else _glm(search, reply, rows))
    about = "" if found.term is None else (*analysis.terms, analysis.outcome)[found.term].name
    closed = (yield from _closed(search, found)) if found.theta else {}
    return _table(search, found.status, about) | counted | closed


def _first_matrix(analysis: Regression) -> tuple[str, tuple[Quantity, ...], Vector]:
    """Return the step that gives a fit's first matrix, its quantities, and the coefficients there."""
    width = len(analysis.terms)
    if analysis.family == COX:
        return "matrix", derivatives_of(analysis), [0] * width
    return "products", (Quantity(REAL, triangle_size(width + 1), width + 1),), ()


def _table(search: Search, status: str, about: str = "") -> Table:
    return table_of(search.analysis, status, about=about) | {
        "family": search.analysis.family,
        "terms": [term.name for term in search.analysis.terms],
        "sums": search.sums,
        "matrices": search.matrices,
    }


def _cox(search: Search, reply: Reply) -> _Finding:
    terms = search.analysis.terms
    zero = [0] * len(terms)
    (events,), matrix, point = reply.values[2], search.matrix_in(reply), search.point_in(reply, zero)
    if events < 1:
        return Found(INCONSISTENT)
    if isinstance(point, int):
        return Found(COLLINEAR, point)
    units = Units.of(terms, [row[j] // events for j, row in enumerate(matrix)], point, events * ONE)
    return replace((yield from search.climb(point, units)), events=events)


def _glm(search: Search, reply: Reply, rows: int) -> _Finding:
    analysis, width = search.analysis, len(search.analysis.terms)
    *of_terms, (*with_outcome, squares) = symmetric(widened(reply.values[0]), width + 1)
    products = [row[:width] for row in of_terms]
    inverse = inverse_of(products)
    if isinstance(inverse, int):
        return Found(COLLINEAR, inverse)
    if analysis.family == GAUSSIAN:
        return _least_squares(inverse, with_outcome, squares, rows)

    if analysis.family == POISSON:
        with_outcome = [value * analysis.outcome.ceiling for value in with_outcome]
    events = (with_outcome[0] + ONE // 2) // ONE
    if not 1 <= events <= (rows - 1 if analysis.family == BINOMIAL else MAX_NUMBER):
        return Found(INCONSISTENT)
    others = rows - events if analysis.family == BINOMIAL else rows
    point = Point(
        theta=[_log(events) - _log(others)] + [0] * (width - 1),
        gradient=[both - one * events // rows for both, one in zip(with_outcome, products[0], strict=True)],
        inverse=[[value * rows * rows // (events * others) for value in row] for row in inverse],
    )
    units = Units.of(analysis.slopes, _variances(products, rows), point, ONE * events * others // rows)
    is_steep = analysis.family == POISSON and _is_steep(units.step_from(point), rows)
    start = (yield from _start_at_the_counts(search, ONE * events // (10 * rows))) if is_steep else point
    if isinstance(start, int):
        return Found(NO_CONVERGENCE, start)
    return replace((yield from search.climb(start, units)), events=events)


def _least_squares(inverse: Matrix, with_outcome: Vector, squares: int, rows: int) -> Found:
    theta = applied(inverse, with_outcome)
    residual = squares - inner(theta, with_outcome)
    if residual <= least_pivot(squares):
        return Found(COLLINEAR, len(theta))  # the terms explain the outcome itself
    return Found(DONE, theta=theta, inverse=inverse, dispersion=residual // (rows - len(theta)))


def _variances(products: Matrix, rows: int) -> list[int]:
    means = [total // rows for total in products[0]]
    return [products[j][j] // rows - times(mean, mean) for j, mean in enumerate(means)]


def _is_steep(step: Step, rows: int) -> bool:
    """Return whether effects are strong, or moderate and larger than the noise of a single count."""
    return step.stride > ONE >> 1 or (step.stride > ONE >> 3 and step.decrement > rows * ONE)


def _start_at_the_counts(search: Search, added: int) -> Generator[Ask, Reply, Point | int]:
    """Return the point after one step of IRLS from the means y + `added`, or a term for which there is none.

    From the common mean, Newton's step overshoots large counts by far, and comes back by only 1 a sum.
    """
    width, largest = len(search.analysis.terms), search.analysis.outcome.ceiling
    right = Quantity(REAL, width, 2 * largest * (largest.bit_length() + 2) * (isqrt(width) + 1))
    left = Quantity(REAL, triangle_size(width), 2 * largest * width)
    reply = yield from search.ask("start", right, left, at=[min(added, largest * ONE)], has_matrix=True)
    inverse = inverse_of(search.matrix_in(reply))
    if isinstance(inverse, int):
        return inverse
    theta = applied(inverse, widened(reply.values[0]))
    if not is_plausible(theta):
        return 0
    return search.point_in((yield from search.derivatives(theta, has_matrix=True)), theta)


def _closed(search: Search, found: Found) -> Steps:
    """Return the keys of a fit that stands; a plan with flags asks for the pulls first."""
    slopes = len(search.analysis.slopes)
    whitening: list[int] = []
    for j, row in [*enumerate(found.inverse)][-slopes:]:
        error = max(1, isqrt(found.dispersion * row[j]))
        whitening += (over(value, error) for value in row)
    params, covariance = in_user_units(search.analysis, found)
    table: Table = {"params": params, "covariance": covariance, "events": found.events}
    if not search.has_flags:
        return table | {"influence": [*as_numbers([*found.theta, *whitening])]}
    reply = yield from search.ask("pull", Quantity(PULL, slopes), at=[*found.theta, *whitening])
    return table | {
        "pulls": [max(votes, default=0) for votes in reply.declared],
        "unexplained": figure(max(map(abs, reply.values[0])), 1 << UNIT_BITS),
    }


def _log(count: int) -> int:
    return natural_log(count << LOG_PLACES) << (PLACES - LOG_PLACES)
