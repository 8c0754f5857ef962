"""One step of heavy-ball descent (Polyak 1964) on a sum of clipped, noisy gradients.

The intercepts are seen through *cells*: one for each knot of the baseline hazard, or a single one, and one
for each interval of the horizon if these have their own intercepts. Rules:
- a member sends the features' gradient, and for each cell its observed less its expected events and its
  information. Then come its whole information before and after clipping, and in the last sum its events;
- a member's *spread* is the sampling error of one number of its gradient, as the last sum's mean weight of a
  case predicts it. Its radii follow from its *reach*: the spread, or more for a large member of a narrow
  model, whose gradient is mostly signal. No claim of cases makes either larger than the usual member's, nor
  a member count for more than two usual ones;
- the features take the step and momentum that are best between the ridge and the voted curvature. The
  intercepts take half a Newton step on the cells' information, with the same momentum;
- the ridge is the founder's, shrunk as the gradients were by clipping, or else RIDGE for each feature;
- with a whitening, gradients are sent and steps taken in the whitened columns. RIDGE is then multiplied by
  the variance of each column that the others leave unexplained.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from math import isqrt
from typing import Final

from ledgerfed.consensus.aggregation.bounded_step import LARGEST_COEFFICIENT
from ledgerfed.consensus.aggregation.cholesky import SCALE, UNIT, Exact, clamped, diagonal_matrix, exact, root
from ledgerfed.consensus.newton.sums import chosen_ridge
from ledgerfed.consensus.newton.whitening import WHOLE, Whitening
from ledgerfed.protocol.entry import Block
from ledgerfed.protocol.risk.basis import AUTO, RiskBasis
from ledgerfed.protocol.risk.descent import WEIGHT_BITS, Descent
from ledgerfed.protocol.score import ONE

BITS: Final = 8
"""The binary places of a gradient, a residual and an information as they are sent."""
LEAST_WEIGHT: Final = 1 << WEIGHT_BITS - 16
MOST_CASES: Final = 1 << 19
MOST_INFORMATION: Final = ONE << 22
"""No member is bounded as one with more cases or information, so that every radius can be proved."""
MOST_EVENTS: Final = 1 << 30
RADIUS: Final = 7 * ONE // 10
"""The root mean square of a member's gradient with its noise, in reaches."""
RESIDUAL: Final = 3
GROWTH: Final = 3 * ONE // 2
"""A member's information is at most so many times what the last sum predicts."""
RIDGE: Final = 3 * ONE // 10
BEND: Final = 8
"""An unexplained variance u counts as u + BEND u², up to 1: from 0.3 on, a column keeps its whole penalty."""
HEADROOM: Final = 5 * ONE // 4
FLATTEST: Final = 3 * ONE // 2
LEAST_CONDITION: Final = 4 * ONE
MOST_CONDITION: Final = 400 * ONE
"""Step and momentum are made for curvatures from FLATTEST ridges to HEADROOM times the voted one. Their ratio
is at most ten times the vote's square, within these two: uncorrelated features need little momentum."""
RARE_CONDITION: Final = 144 * ONE
"""The least ratio with a flag that may be rare, since such a column has next to no curvature."""
COMMON: Final = ("0.3", "0.4", "0.5", "0.6", "0.7")
"""The centres of flags that are not rare."""
FARTHEST: Final = 2
"""A Newton step moves no cell by more log odds."""


@dataclass(frozen=True, slots=True)
class Allowance:
    """A member counts as so many `cases`. Its `spread` and its `most` information are Q16.

    So is the information that is `expected` of its cases, up to the usual size.
    """

    cases: int
    spread: int
    most: int
    expected: int

    @classmethod
    def of(cls, descent: Descent, cases: int) -> Allowance:
        """Return the allowance of a member that has declared so many cases."""
        size, counted = min(cases, descent.usual), descent.counts_as(cases)
        most = min(MOST_INFORMATION, counted * descent.weight * GROWTH >> WEIGHT_BITS)
        expected = min(MOST_INFORMATION, size * descent.weight * ONE >> WEIGHT_BITS)
        return cls(cases=counted, spread=isqrt(size * descent.weight), most=most, expected=expected)

    def reach(self, features: int) -> int:
        """Return the unit of the member's clip and radii, Q16; its noise stays in spreads."""
        return max(self.spread, isqrt(self.expected**2 // (4 * features)))

    @property
    def middle(self) -> int:
        """Half of the most information as it is sent; it is subtracted, so that none is negative."""
        return (self.most << BITS) // (2 * ONE) + 1

    def blocks(self, basis: RiskBasis) -> tuple[Block, ...]:
        """Return the bounds of gradient, residuals, the cells' information, two whole ones, and events."""
        features, cells = len(basis.columns), len(cell_levels(basis))
        reach = self.reach(features)
        gradient = isqrt(features * (reach * RADIUS << BITS) ** 2) // ONE**2 + 1
        residuals = (RESIDUAL * reach + ONE << BITS) // ONE
        whole = Block(1, self.middle)
        by_cell = Block(cells, 2 * self.middle)
        return (
            Block(features, gradient),
            Block(cells, residuals),
            by_cell,
            whole,
            whole,
            Block(1, MOST_EVENTS),
        )


@dataclass(frozen=True, slots=True, eq=False)
class Gradients:
    """An opened sum, Q16: the `features`' gradient, and the cells' `residuals` and `information`.

    The `whole` information is that of so many `cases`; `counted` is what clipping has left of it.
    """

    features: Exact
    residuals: Exact
    information: Exact
    whole: int
    counted: int
    cases: int
    events: int

    @classmethod
    def of(cls, basis: RiskBasis, total: Sequence[int], senders: Sequence[Allowance]) -> Gradients:
        """Return what the total of these members' updates stands for."""
        features, cells = len(basis.columns), len(cell_levels(basis))
        values = exact(total[:-1]) * ONE >> BITS
        middles = sum(one.middle for one in senders) * ONE >> BITS
        whole = max(1, values[-2] + middles)
        return cls(
            features=values[:features],
            residuals=values[features : features + cells],
            information=exact([max(0, value) for value in values[features + cells : -2]]),
            whole=whole,
            counted=min(whole, max(1, values[-1] + middles)),
            cases=sum(one.cases for one in senders),
            events=total[-1],
        )


def cell_levels(basis: RiskBasis) -> Exact:
    """Return how the cells' log odds follow from the intercepts, [cells, intercepts]; knots come first."""
    knots = max(1, len(basis.knots))
    later = basis.intervals - knots
    of_knots = [[0] * later + [1] * k + [0] * (knots - 1 - k) + [1] for k in range(knots)]
    of_intervals = [[int(j == k - 1) for j in range(basis.intervals)] for k in range(later + 1)]
    return exact(of_knots + of_intervals if later else of_knots)


def ridge_of(basis: RiskBasis) -> int:
    """Return the penalty of each feature, Q16."""
    return RIDGE * len(basis.columns) if basis.ridge == AUTO else chosen_ridge(basis)


def weight_within(basis: RiskBasis, weight: int) -> int:
    """Return a mean weight of a case, Q32, within what cases can have."""
    return min(max(weight, LEAST_WEIGHT), basis.parts << WEIGHT_BITS - 2)


def penalties_of(basis: RiskBasis, descent: Descent) -> Exact:
    """Return each feature's penalty in a fit, Q16."""
    if basis.ridge == AUTO and descent.unexplained:
        shares = (max(left, min(WHOLE, left + BEND * left**2 // WHOLE)) for left in descent.unexplained)
        return exact([ridge_of(basis) * (share or WHOLE) // WHOLE for share in shares])
    return exact([ridge_of(basis)] * len(basis.columns))


def next_move(
    basis: RiskBasis, descent: Descent, found: Gradients, members: int, scale: int
) -> tuple[Exact, Exact]:
    """Return the step from `descent.theta`, at that `scale`, and the features' penalised gradient, Q16.

    No coefficient goes beyond the largest.
    """
    features, theta = len(basis.columns), exact(descent.theta)
    whitening, penalties = Whitening.of(basis, descent), penalties_of(basis, descent)
    if basis.ridge != AUTO:
        penalties = penalties * found.counted // found.whole
    high, low = _curvatures(basis, descent, found, penalties * whitening.weights**2 // ONE**2)
    pull = (found.features << scale) - whitening.transposed_times(penalties * theta[:features])
    of_features = whitening.times(4 * ONE * pull // (high + low) ** 2)
    of_intercepts = _newton_step(basis, theta[features:], found, members, scale) // 2
    kept = exact(descent.move) * (high - low) ** 2 // (high + low) ** 2
    moved = theta + kept + exact([*of_features, *of_intercepts])
    return exact(clamped(moved, LARGEST_COEFFICIENT << scale) - theta), exact(pull >> scale)


def _curvatures(basis: RiskBasis, descent: Descent, found: Gradients, ridges: Exact) -> tuple[int, int]:
    """Return the roots of the largest and the least curvature that step and momentum are made for, Q16."""
    steepest = HEADROOM * descent.curvature * found.whole // ONE**2 + max(ridges) + 1
    high = isqrt(steepest * ONE)
    condition = min(MOST_CONDITION, max(LEAST_CONDITION, 10 * descent.curvature**2 // ONE))
    if any(column.flag and column.centre not in COMMON for column in basis.columns):
        condition = max(condition, RARE_CONDITION)
    return high, min(high, isqrt(max(FLATTEST * min(ridges), steepest * ONE**2 // condition)))


def _newton_step(basis: RiskBasis, intercepts: Exact, found: Gradients, members: int, scale: int) -> Exact:
    """Return the intercepts' step. A weak prior holds them together where a cell has no cases."""
    levels = cell_levels(basis)
    kinds = 1 + (len(levels) > max(1, len(basis.knots)))  # each case is in the cells of knots and intervals
    by_cell = found.information if len(levels) > 1 else exact([found.whole])
    prior = exact([members * UNIT // 32] * (basis.intervals - 1) + [0])
    information = levels.T * (kinds * by_cell * UNIT // ONE) @ levels + diagonal_matrix(prior)
    information[-1, -1] += UNIT // 16
    gradient = levels.T @ found.residuals * UNIT // ONE - (prior * intercepts >> scale)
    step = root(information).divide(gradient)
    farthest = max(FARTHEST * UNIT, *map(abs, levels @ step))
    return exact((step * FARTHEST * UNIT // farthest << scale) >> SCALE)
