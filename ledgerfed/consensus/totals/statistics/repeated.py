"""A mixed model for repeated measures: the covariance between a patient's visits, by REML.

1. The fit starts at least squares, whose residual variance is the unit of all variances here.
2. The sum `visits` counts the patients of each visit and pair. A visit without any is left out.
3. Each sum `repeated` is at one covariance. It has the products of terms and residuals, weighted by the
   inverse covariance, and their derivatives. These give the exact coefficients there, and REML's gradient.
4. Far from the maximum a step is Fisher's scoring. Near it, a step has the observed information.
5. No step takes a variance below 0, or the covariance below an eighth of what it was.

A step is measured in `Covariance.directions`, which scale with the covariance. So the sums keep their digits
however much the visits' variances differ, and however closely visits correlate.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import lru_cache
from math import isqrt
from typing import Final

from ledgerfed.consensus.totals.statistics.figures import (
    DONE,
    INCONSISTENT,
    NO_CONVERGENCE,
    TOO_FEW,
    Table,
    figure,
    pieces,
)
from ledgerfed.consensus.totals.statistics.linear import (
    FIXED_FLOOR,
    ONE,
    Matrix,
    PivotFloor,
    Vector,
    applied,
    inner,
    inverse_without,
    symmetric,
    times,
    triangle_size,
    widened,
)
from ledgerfed.consensus.totals.statistics.newton import Found, Search, is_plausible
from ledgerfed.consensus.totals.statistics.user_units import UserUnits
from ledgerfed.consensus.totals.statistics.visit_covariance import Covariance, count_directions
from ledgerfed.consensus.totals.steps import Reply
from ledgerfed.protocol.statistics.analysis_plan import Regression
from ledgerfed.protocol.statistics.fit_methods import RANDOM, UNSTRUCTURED, Visits
from ledgerfed.protocol.totals import COUNT, REAL, Ask, Quantity

MOST_STEPS: Final = 30
PIECE: Final = 8_000
"""The most real numbers of one sum; a longer answer takes several."""
MOST_NUMBERS: Final = 5 * PIECE
RESIDUAL_BITS: Final = 8
"""Members divide residuals by 2 to this power, which leaves a small member room for an outlier."""
_NEAR: Final = 4 * ONE
"""Below this decrement the covariance is within two of its standard errors from the maximum."""
_CONVERGED: Final = ONE >> 16
"""Below this one it is within 1/256 of them, and a coefficient far nearer still."""


def answer_size(fit: Regression, visits: int) -> int:
    """Return how many real numbers the answer at one covariance has, if so many visits have patients."""
    size = count_directions(fit, visits)
    return (1 + size) * triangle_size(len(fit.terms) + 1) + size + 2 * triangle_size(size)


def piece_quantities(size: int) -> tuple[Quantity, Quantity]:
    """Return the quantities of so many numbers of an answer, and the count of those who exceed the bound."""
    return Quantity(REAL, size, 16 * (isqrt(size) + 1)), Quantity(COUNT, 1)


@dataclass(frozen=True, slots=True)
class _Point:
    """What the sums at one covariance give, in d terms and k directions.

    Attributes:
        theta: the coefficients of generalised least squares [d].
        inverse: their covariance [d, d].
        moves: for each direction, `inverse` times the derivative of the terms' products [k, d, d].
        gradient: that of the restricted likelihood [k].
        expected: the information [k, k] that the covariance would have at known coefficients.
        observed: the negated second derivatives [k, k], but for a part that vanishes as d / patients.
    """

    theta: Vector
    inverse: Matrix
    moves: Sequence[Matrix]
    gradient: Vector
    expected: Matrix
    observed: Matrix


@dataclass(frozen=True, slots=True)
class Repeated:
    """A fit that has ended; unless it stands, it has only its `found` and some `keys` of the table."""

    found: Found
    keys: Table
    covariance: Covariance | None = None


def fit_repeated(search: Search, visits: Visits, start: Found, rows: int) -> Generator[Ask, Reply, Repeated]:
    """Count the visits' patients, and climb from the `start` of least squares on so many rows."""
    names = visits.cell_names
    (counts,) = (yield from search.ask("visits", Quantity(COUNT, len(names), isqrt(len(names)) + 1))).values
    if min(counts) < 0:
        return Repeated(Found(INCONSISTENT), {})
    keys: Table = {"visits": [*counts]}
    seen = [visit for visit in range(len(visits.levels)) if counts[visit]]
    if not counts[-1] or len(seen) < 2:
        return Repeated(Found(TOO_FEW), keys | {"about": names[-1]})
    for (first, second), name, patients in zip(visits.cells, names, counts, strict=False):
        if not patients and first in seen and second in seen:
            return Repeated(Found(TOO_FEW), keys | {"about": name})

    covariance = Covariance.at_start(
        seen,
        is_unstructured=visits.covariance == UNSTRUCTURED,
        has_sites=search.analysis.methods.site_effects == RANDOM,
        unit=start.dispersion,
        rows=rows,
    )
    theta = tuple(start.theta)
    for _ in range(MOST_STEPS):
        totals = (yield from _ask_totals(search, covariance, theta)) if is_plausible(theta) else None
        if totals is None:
            break
        sums = _Sums(search.analysis, covariance, theta, totals, frozenset(search.dropped), search.floor())
        after = _advance(sums)
        if after is None:
            break
        if isinstance(after, Repeated):
            return replace(after, keys=keys | after.keys)
        theta, covariance = after
    return Repeated(Found(NO_CONVERGENCE), keys)


def _ask_totals(
    search: Search, covariance: Covariance, theta: Vector
) -> Generator[Ask, Reply, tuple[int, ...] | None]:
    """Return the totals at a covariance; None if a member exceeds its bounds."""
    totals: list[int] = []
    size = answer_size(search.analysis, len(covariance.visits))
    while len(totals) < size:
        quantities = piece_quantities(min(PIECE, size - len(totals)))
        at = [*covariance.numbers(), *theta, len(totals) * ONE]
        piece, (exceeding,) = (yield from search.ask("repeated", *quantities, at=at, has_matrix=True)).values
        if exceeding:
            return None
        totals += widened(piece)
    return tuple(totals)


@dataclass(frozen=True, slots=True)
class _Sums:
    """The `totals` of a `fit` at a `covariance` and at `theta`, with its `dropped` terms and its `floor`."""

    fit: Regression
    covariance: Covariance
    theta: tuple[int, ...]
    totals: tuple[int, ...]
    dropped: frozenset[int]
    floor: PivotFloor


@lru_cache(maxsize=4 * MOST_STEPS)  # every round replays all earlier steps
def _advance(sums: _Sums) -> Repeated | tuple[tuple[int, ...], Covariance] | None:
    """Return the fit if it has converged, or else the next coefficients and covariance; None without any."""
    covariance, point = sums.covariance, _read_point(sums)
    step = None if point is None else _step_from(point.expected, point.gradient, covariance, {})
    if point is None or step is None:
        return None
    if step.decrement < _NEAR:
        step = _step_from(point.observed, point.gradient, covariance, step.held) or step
    if step.decrement < _CONVERGED:
        found = Found(DONE, theta=point.theta, inverse=point.inverse, dispersion=covariance.unit)
        return Repeated(found, _describe(sums.fit, covariance, point, step.inverse), covariance)
    moved = covariance.moved(step.change)
    return None if moved is None else (tuple(point.theta), moved)


def _read_point(sums: _Sums) -> _Point | None:
    """Return what the totals give; None if the terms are dependent there."""
    covariance, theta, totals = sums.covariance, sums.theta, sums.totals
    width, directions = len(theta), covariance.directions
    end = (1 + directions) * triangle_size(width + 1)
    products, *derivatives = (
        symmetric(own, width + 1) for own in pieces(totals[:end], triangle_size(width + 1))
    )
    traces = totals[end : end + directions]
    expected, of_residuals = (
        symmetric(own, directions) for own in pieces(totals[end + directions :], triangle_size(directions))
    )
    inverse = inverse_without([row[:width] for row in products[:width]], sums.dropped, sums.floor)
    if isinstance(inverse, int):
        return None

    # Members have multiplied the terms by `covariance.scale`, and divided the residuals.
    shift = applied(inverse, products[width][:width])
    to_residuals = [*(-value for value in shift), ONE]
    moved = [applied(derivative, to_residuals) for derivative in derivatives]
    moves = [[applied(inverse, row[:width]) for row in derivative[:width]] for derivative in derivatives]
    gradient = []
    for own, move, trace in zip(moved, moves, traces, strict=True):
        squares = inner(own, to_residuals) << 2 * RESIDUAL_BITS
        gradient.append((squares - trace + sum(move[j][j] for j in range(width))) // 2)

    solved = [applied(inverse, own[:width]) for own in moved]
    observed = [[0] * directions for _ in range(directions)]
    for i, j in _pairs(directions):
        average = (of_residuals[i][j] - inner(moved[i][:width], solved[j])) << 2 * RESIDUAL_BITS
        observed[i][j] = observed[j][i] = average - expected[i][j] + _trace(moves[i], moves[j]) // 2

    factor = times(covariance.scale, covariance.root_of_unit) << RESIDUAL_BITS
    squared_scale = times(covariance.scale, covariance.scale)
    return _Point(
        theta=[old + times(factor, value) for old, value in zip(theta, shift, strict=True)],
        inverse=[[times(squared_scale, value) for value in row] for row in inverse],
        moves=moves,
        gradient=gradient,
        expected=expected,
        observed=observed,
    )


@dataclass(frozen=True, slots=True)
class _Step:
    """A `change` in each direction, its `decrement`, and the `inverse` information of those not `held`."""

    change: Vector
    decrement: int
    inverse: Matrix
    held: Mapping[int, int]


def _step_from(
    information: Matrix, gradient: Vector, covariance: Covariance, held: Mapping[int, int]
) -> _Step | None:
    """Return Newton's step, in which a variance that would fall below 0 falls to it; None without one."""
    least = covariance.least_changes()
    while True:
        inverse = inverse_without(information, held, FIXED_FLOOR)
        if isinstance(inverse, int):
            return None
        fixed = [held.get(at, 0) for at in range(len(gradient))]
        rest = [value - pulled for value, pulled in zip(gradient, applied(information, fixed), strict=True)]
        change = [own + free for own, free in zip(fixed, applied(inverse, rest), strict=True)]
        below = [at for at, limit in least.items() if change[at] < limit]
        if not below:
            return _Step(change, inner(change, applied(information, change)), inverse, held)
        held = {**held, below[0]: least[below[0]]}


def _describe(fit: Regression, covariance: Covariance, point: _Point, uncertainty: Matrix) -> Table:
    """Return the covariance, and what Satterthwaite's degrees of freedom need for any contrast."""
    units, width = UserUnits(fit, len(point.theta)), len(point.theta)
    visits = len(covariance.visits)
    derivatives = []
    for move in point.moves:
        columns = [*zip(*move, strict=True)]
        derivative = symmetric([inner(point.inverse[i], columns[j]) for i, j in _pairs(width)], width)
        derivatives.append(units.covariance(derivative, covariance.unit))
    keys: Table = {
        "visit_covariance": [
            units.square(times(covariance.unit, covariance.matrix[i][j])) for i, j in _pairs(visits)
        ],
        "derivatives": derivatives,
        "uncertainty": [figure(uncertainty[i][j], ONE) for i, j in _pairs(len(uncertainty))],
    }
    if covariance.has_sites:
        keys["variances"] = [units.square(times(covariance.unit, covariance.between_sites))]
    return keys


def _trace(left: Matrix, right: Matrix) -> int:
    return sum(map(inner, left, zip(*right, strict=True)))


def _pairs(size: int) -> Iterator[tuple[int, int]]:
    """Yield the places of an upper triangle, by rows."""
    return ((i, j) for i in range(size) for j in range(i, size))
