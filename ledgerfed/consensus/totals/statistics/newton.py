"""The maximum of a likelihood by Newton and BFGS steps, in a few sums of a plan.

A matrix shows more about single rows than a gradient does, so an easy fit opens only a first and a last one.

Rules:
- a sum has the matrix only if the fit is about to end, or is too far from its end for the sums that remain;
- no stride is longer than 2 (`step_sizes`). A step that lands where the likelihood falls faster than it
  rose at the start is taken back, and tried again shorter;
- a fit is `done` only at a matrix, and only if the step from there is too short to change that matrix;
- from rules 9 on, a term that is empty or aliased is dropped: its coefficient stays 0. Under separation, the
  fit goes on until the other coefficients stand still.
"""

from __future__ import annotations

from collections.abc import Generator
from dataclasses import dataclass, field
from math import isqrt
from typing import Final, TypeVar

from ledgerfed.consensus.totals.quantities import scale_of
from ledgerfed.consensus.totals.statistics.figures import DONE, NO_CONVERGENCE, ROUGH, SEPARATION
from ledgerfed.consensus.totals.statistics.linear import (
    FIXED_FLOOR,
    ONE,
    PLACES,
    Matrix,
    PivotFloor,
    Vector,
    as_numbers,
    inner,
    inverse_without,
    over,
    symmetric,
    times,
    triangle_size,
    updated_inverse,
    widened,
)
from ledgerfed.consensus.totals.statistics.step_sizes import Point, Step, Units
from ledgerfed.consensus.totals.steps import Reply
from ledgerfed.protocol.statistics.analysis_plan import BINOMIAL, COX, GAUSSIAN, POISSON, Regression
from ledgerfed.protocol.statistics.fit_methods import COMMON
from ledgerfed.protocol.totals import COUNT, FLAG, REAL, Ask, Quantity
from ledgerfed.protocol.versions import Rules

STEPS: Final = 19
"""The most sums from the first matrix to the maximum."""
STEPS_WITH_FLAGS: Final = 7
HELD_AT: Final = 16
"""Members hold a Poisson mean at so many times the largest outcome, and say so."""
EMPTY, REFERENCE, ALIASED, SEPARATED = "empty", "reference", "aliased", "separated"
"""Why a term has no estimate."""
_LONGEST_STRIDE: Final = 2 * ONE
_LARGEST: Final = ONE << 32
"""No honest coefficient comes near it."""
_Result = TypeVar("_Result")


@dataclass(frozen=True, slots=True)
class Found:
    """How a fit ended; `term` is the one to which a failure is due.

    If it stands, the covariance of `theta` is `dispersion` times `inverse`. Under separation, that has grown
    from the `earlier` one.
    """

    status: str
    term: int | None = None
    theta: Vector = ()
    inverse: Matrix = ()
    dispersion: int = ONE
    events: int | None = None
    earlier: Matrix = ()


@dataclass(slots=True)
class Search:
    """Asks the questions of one regression, and counts its `sums` and the `matrices` among them.

    The numbers of each ask begin with the `context`, and its step with the `prefix`. `first` counts the sums
    up to the first matrix. The coefficients begin with `nuisance` bins of a baseline. `scale` takes weighted
    totals to a mean weight of 1. One that `may_drop` terms notes why it has `dropped` each, by position.
    Each of the `members` has rounded its part of the newest matrix to a multiple of `resolution`.
    """

    analysis: Regression
    index: int
    rules: Rules
    sums: int = 0
    matrices: int = 0
    first: int = 0
    prefix: str = ""
    context: tuple[str, ...] = ()
    nuisance: int = 0
    scale: int = ONE
    members: int = 1
    resolution: int = 0
    first_inverse: Matrix = ()
    dropped: dict[int, str] = field(default_factory=dict)

    @property
    def may_drop(self) -> bool:
        """Whether the fit goes on without a term that is not estimable."""
        return self.rules.drops_terms

    def floor(self, factor: int = ONE) -> PivotFloor:
        """Return the floor of the newest matrix, at a mean weight of 1 and times a further `factor`."""
        if not self.rules.scales_pivot_floor:
            return FIXED_FLOOR
        rounding = self.resolution * max(1, isqrt(self.members))
        return PivotFloor.above(times(times(self.scale, factor), rounding))

    @property
    def rank(self) -> int:
        """The number of terms that are fitted."""
        return len(self.analysis.terms) - len(self.dropped)

    def inverted(self, matrix: Matrix) -> Matrix | int:
        """Return the inverse without the dropped terms, or a coefficient that the others explain."""
        return inverse_without(matrix, [self.nuisance + term for term in self.dropped], self.floor())

    def drop_aliased(self, matrix: Matrix) -> int | None:
        """Drop the slopes that the first matrix cannot fit; return a coefficient that ends the fit.

        The inverse without them stays as `first_inverse`.
        """
        slopes = range(self.analysis.has_intercept, len(self.analysis.terms))
        for term in slopes if self.may_drop else ():
            if matrix[self.nuisance + term][self.nuisance + term] <= self.floor().least:
                self.dropped.setdefault(term, EMPTY)
        while isinstance(explained := self.inverted(matrix), int):
            if not self.may_drop or explained - self.nuisance not in slopes:
                return explained
            self.dropped[explained - self.nuisance] = ALIASED
        self.first_inverse = explained
        return self.nuisance + slopes[0] if slopes and len(self.dropped) == len(slopes) else None

    @property
    def taken(self) -> int:
        """The sums since the first matrix."""
        return self.sums - self.first

    @property
    def left(self) -> int:
        """The sums that it may still ask for."""
        return (STEPS if self.rules.allows_long_fits else STEPS_WITH_FLAGS) - self.taken

    def ask(
        self, step: str, *quantities: Quantity, at: Vector = (), has_matrix: bool = False
    ) -> Generator[Ask, Reply, Reply]:
        """Return the reply to one more sum."""
        self.sums += 1
        self.matrices += has_matrix
        reply = yield Ask(self.index, self.prefix + step, quantities, self.context + as_numbers(at))
        if has_matrix:
            reals = [quantity for quantity in quantities if quantity.kind == REAL]
            self.resolution = 1 << (PLACES - min(scale_of(quantity, reply.largest) for quantity in reals))
        return reply

    def counted(self, steps: Generator[Ask, Reply, _Result]) -> Generator[Ask, Reply, _Result]:
        """Return the result of other steps, whose sums count as the fit's."""
        try:
            ask = next(steps)
            while True:
                self.sums += 1
                ask = steps.send((yield ask))
        except StopIteration as end:
            result: _Result = end.value
            return result

    def scaled(self, values: Vector) -> list[int]:
        """Return weighted values as they are at a mean weight of 1."""
        return [times(self.scale, value) for value in values]

    def totals(self, reply: Reply, place: int) -> list[int]:
        """Return the weighted totals of one quantity."""
        return self.scaled(widened(reply.values[place]))

    def derivatives(self, theta: Vector, *, has_matrix: bool) -> Generator[Ask, Reply, Reply]:
        """Return the gradient at `theta`, and with it the matrix and the family's further number."""
        quantities = derivatives_of(self.analysis, self.nuisance)
        if has_matrix:
            return (yield from self.ask("matrix", *quantities, at=theta, has_matrix=True))
        return (yield from self.ask("gradient", quantities[0], at=theta))

    def matrix_in(self, reply: Reply) -> Matrix:
        """Return the matrix of a reply that has one."""
        return symmetric(self.totals(reply, 1), self.nuisance + len(self.analysis.terms))

    def gradient_in(self, reply: Reply, theta: Vector) -> Vector:
        """Return the gradient of the reply at `theta`."""
        del theta
        return self.totals(reply, 0)

    def point_in(self, reply: Reply, theta: Vector) -> Point | int:
        """Return the point of a reply with a matrix, or a term that the others explain there."""
        inverse = self.inverted(self.matrix_in(reply))
        if isinstance(inverse, int):
            return inverse
        was_held = can_be_held(self.analysis) and bool(reply.values[2][0])
        return Point(theta, self.totals(reply, 0), inverse, is_exact=not was_held)

    def is_done(self, step: Step) -> bool:
        """Return whether the fit ends with this step from a matrix."""
        return step.is_negligible

    def climb(self, point: Point, units: Units) -> Generator[Ask, Reply, Found]:
        """Step from a first point until the fit ends."""
        exact_before: Step | None = None
        earlier: Matrix = ()
        has_turned = False
        while True:
            step = units.step_from(point)
            is_exact = point.is_exact and self.taken > 0
            if is_exact and self.is_done(step):
                return Found(DONE, theta=_moved(point.theta, step.change), inverse=point.inverse)
            if is_exact and exact_before is not None and self.may_drop:
                if step.creeps(exact_before) and self._has_grown(point.inverse, earlier):
                    theta = _moved(point.theta, step.change)
                    return Found(SEPARATION, step.term, theta, point.inverse, earlier=earlier)
            elif is_exact and exact_before is not None and step.runs_off(exact_before):
                if not self.prefix:
                    return Found(SEPARATION, step.term)
                if step.decrement < ONE >> 8:  # a propensity's weights have a limit all the same
                    return Found(SEPARATION, step.term, _moved(point.theta, step.change), point.inverse)
            if not self.left:
                return self._last(point, step, has_turned=has_turned)
            exact_before, earlier = step if is_exact else None, point.inverse
            after = yield from self._advance(point, step)
            if isinstance(after, int):
                return Found(NO_CONVERGENCE, after)
            point, has_turned = after, inner(after.gradient, step.change) < 0

    def _last(self, point: Point, step: Step, *, has_turned: bool) -> Found:
        """Return how a fit ends whose sums have run out; it `has_turned` if its last step went too far."""
        if point.is_exact and step.is_small and not self.rules.needs_convergence:
            return Found(ROUGH, step.term, _moved(point.theta, step.change), point.inverse)
        keeps_growing = step.move >= ONE >> 1 and not has_turned
        return Found(SEPARATION if keeps_growing else NO_CONVERGENCE, step.term)

    def _has_grown(self, inverse: Matrix, earlier: Matrix) -> bool:
        terms = range(self.nuisance, self.nuisance + len(self.analysis.terms))
        return self.analysis.family != GAUSSIAN and any(
            has_grown(inverse[j][j], earlier[j][j]) for j in terms
        )

    def _advance(self, point: Point, step: Step) -> Generator[Ask, Reply, Point | int]:
        """Return the next point, or the term for which there is none."""
        change, has_matrix = self.shortened(point, step), self.needs_matrix(step)
        while True:
            theta = _moved(point.theta, change)
            if not is_plausible(theta):
                return step.term
            reply = yield from self.derivatives(theta, has_matrix=has_matrix)
            gradient = self.gradient_in(reply, theta)
            rise, fall = inner(point.gradient, change), -inner(gradient, change)
            if not 0 < rise < fall or self.left <= 1:
                break
            share = max(ONE >> 2, over(rise, rise + fall))
            change = [times(share, value) for value in change]
            has_matrix = has_matrix or self.left <= 2
        if has_matrix:
            return self.point_in(reply, theta)
        fallen = [old - new for old, new in zip(point.gradient, gradient, strict=True)]
        return Point(theta, gradient, updated_inverse(point.inverse, change, fallen), is_exact=False)

    def shortened(self, point: Point, step: Step) -> list[int]:
        """Return the change of the coefficients that is tried first."""
        del point
        if not self.analysis.has_intercept and not self.taken:
            # At 0 the matrix has not yet met the far tail of a skewed covariate, and the step is too long.
            return [over(value, ONE + step.stride) for value in step.change]
        return [value * _LONGEST_STRIDE // max(step.stride, _LONGEST_STRIDE) for value in step.change]

    def needs_matrix(self, step: Step) -> bool:
        """Return whether the next sum has the matrix."""
        is_far = self.taken > 0 and step.stride > 2 * ONE >> self.taken
        is_late = self.left <= 2 or (self.left == 3 and step.decrement > ONE >> 2)
        return step.is_nearly_last or is_far or is_late


def has_grown(variance: int, earlier: int) -> bool:
    """Return whether a variance grows as that of an infinite coefficient does: by the factor e in a step."""
    return 2 * variance > 3 * earlier


def is_plausible(theta: Vector) -> bool:
    """Return whether members may be asked at these coefficients."""
    return max(map(abs, theta)) < _LARGEST


def _moved(theta: Vector, change: Vector) -> list[int]:
    return [old + value for old, value in zip(theta, change, strict=True)]


def can_be_held(analysis: Regression) -> bool:
    """Return whether a `matrix` ends with a number that says whether a member has held a mean."""
    return (analysis.family == POISSON and analysis.has_intercept) or analysis.methods.baseline == COMMON


def derivatives_of(analysis: Regression, nuisance: int = 0) -> tuple[Quantity, ...]:
    """Return the quantities of a `matrix`; a row of d scaled terms is at most isqrt(d) + 1 long."""
    width = len(analysis.terms)
    length, triangle = isqrt(width) + 1, triangle_size(width)
    if analysis.methods.baseline == COMMON:
        size, bound = nuisance + width, HELD_AT**2 * (width + 1)
        return Quantity(REAL, size, bound), Quantity(REAL, triangle_size(size), bound), Quantity(COUNT, 1)
    if analysis.family != COX and not analysis.has_intercept:
        largest = analysis.outcome.ceiling if analysis.family == POISSON else 1
        return Quantity(REAL, width, 2 * largest * length), Quantity(REAL, triangle, largest * width)
    if analysis.family == BINOMIAL:
        return Quantity(REAL, width, length), Quantity(REAL, triangle, width)
    if analysis.family == COX:
        return Quantity(REAL, width, 2 * length), Quantity(REAL, triangle, width), Quantity(COUNT, 1)
    largest = analysis.outcome.ceiling
    gradient = Quantity(REAL, width, (HELD_AT + 1) * largest * length)
    return gradient, Quantity(REAL, triangle, HELD_AT * largest * width), Quantity(FLAG, 1)
