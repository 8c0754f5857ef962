"""Newton's step from a point, and the measures of its length by which a fit is steered and ended."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from ledgerfed.consensus.totals.statistics.linear import (
    ONE,
    Matrix,
    Vector,
    applied,
    inner,
    over,
    root,
    times,
)
from ledgerfed.protocol.statistics.analysis_plan import Term


@dataclass(frozen=True, slots=True)
class Point:
    """Coefficients `theta` in scaled units, with the gradient and the `inverse` information there.

    The inverse `is_exact` if it is that of a matrix at `theta`, in which no mean was held.
    """

    theta: Vector
    gradient: Vector
    inverse: Matrix
    is_exact: bool = True


@dataclass(frozen=True, slots=True)
class Step:
    """A `change` of the coefficients, with its `decrement`, the squared length in standard errors.

    `move` is its largest change of a term, in that term's unit, and `term` the first with that change.
    `stride` is the move without what cancels between correlated terms, such as a year and its square.
    """

    change: Vector
    decrement: int
    move: int
    stride: int
    term: int

    @property
    def reach(self) -> int:
        """The most by which it changes the linear predictor of any row within the ranges."""
        return sum(map(abs, self.change))

    @property
    def is_negligible(self) -> bool:
        """Whether the matrix at its start stands for the one at its end."""
        is_proved = self.reach < ONE >> 6 and self.decrement * self.reach**2 < ONE**3 >> 14
        is_short = self.move < ONE >> 8 and self.decrement < ONE >> 11
        return is_proved or is_short or (self.stride < ONE >> 8 and self.decrement < ONE >> 16)

    @property
    def is_nearly_last(self) -> bool:
        """Whether the step after it will probably be negligible."""
        is_short = self.move < ONE >> 7 and self.decrement < ONE >> 9
        return self.reach < ONE >> 5 or is_short or self.decrement < ONE >> 14

    @property
    def is_small(self) -> bool:
        """Whether its end is worth showing, with a warning, if no sum is left."""
        is_short = self.move < ONE >> 3 and self.decrement < ONE
        return is_short or (self.stride < ONE >> 3 and self.decrement < ONE >> 6)

    def creeps(self, before: Step) -> bool:
        """Return whether it gains next to nothing, and not much less than the step before."""
        return self.decrement < ONE >> 8 and before.decrement < 8 * self.decrement

    def runs_off(self, before: Step) -> bool:
        """Return whether both are long and gain little, as steps towards an infinite coefficient do.

        Near a maximum the gain would fall much faster.
        """
        are_long = min(self.move, before.move) >= ONE >> 1
        return are_long and max(self.decrement, before.decrement) < min(ONE >> 2, 8 * self.decrement)


@dataclass(frozen=True, slots=True)
class Units:
    """What a change of 1 in each coefficient does to the linear predictor.

    `usual` is 1 for an indicator, and else the term's standard deviation. `partial` is less by as much as
    the term's variance inflation factor exceeds 4. `weight` is the information of all rows at the start.
    """

    usual: Vector
    partial: Vector
    weight: int

    @classmethod
    def of(cls, slopes: Sequence[Term], variances: Vector, first: Point, weight: int) -> Units:
        """Return the units of terms with these `variances`; an intercept, before the `slopes`, has 0."""
        intercepts = len(variances) - len(slopes)
        pairs = zip(slopes, variances[intercepts:], strict=True)
        usual = [0] * intercepts + [ONE if term.is_indicator else root(variance) for term, variance in pairs]
        inflations = (variances[j] * weight * row[j] // ONE**2 for j, row in enumerate(first.inverse))
        partial = [
            over(2 * unit, max(2 * ONE, root(inflation)))
            for unit, inflation in zip(usual, inflations, strict=True)
        ]
        return cls(usual, partial, weight)

    def step_from(self, point: Point) -> Step:
        """Return Newton's step."""
        change = applied(point.inverse, point.gradient)
        decrement, lengths = inner(point.gradient, change), [*map(abs, change)]
        moves = [*map(times, lengths, self.usual)]
        joint = root(over(decrement, 4 * self.weight))
        stride = min(max(moves), max(joint, *map(times, lengths, self.partial)))
        return Step(change, decrement, move=max(moves), stride=stride, term=moves.index(max(moves)))
