"""The rules of a secure sum in the scheme `information`: a least squares step on each new batch.

Rules:
- an update has the two blocks of `aggregation.bounded_step`: a member's mean gradient and information a row,
  in units of the base model's squared error on its batch. All members weigh the same;
- the metric is the base model's information a row. The first sum begins at the configuration's public start;
- the gradient of the k-th sum is bounded by 5/(4k), and by 1/2 at least;
- the k-th sum gets the share 2/(k + 1) of the new metric and of the step. From the MEMORY-th on the share
  stays the same, so old batches are forgotten geometrically;
- the model's precision is that of its contributors with `rows_claimed` rows each, as
  `forecast.model.personalisation` expects, and its roots are contracted as in an open round.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import lru_cache
from typing import Final

from ledgerfed.consensus.aggregation.bounded_step import (
    LARGEST_COEFFICIENT,
    Bounds,
    Slopes,
    stepped,
    symmetric,
)
from ledgerfed.consensus.aggregation.cholesky import UNIT, clamped, diagonal_matrix, exact
from ledgerfed.consensus.information.stability import stabilise
from ledgerfed.consensus.secure.rules import BatchResult, BatchStart, OpenedTotal, SumRules
from ledgerfed.protocol.fixedpoint import FixedVector
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.score import ONE
from ledgerfed.released import keep_released

FIRST_GRADIENT: Final = 5 * ONE // 4
LEAST_GRADIENT: Final = ONE // 2
INFORMATION: Final = 4 * ONE
"""The radii of the whitened blocks, Q16."""
FLOOR: Final = ONE // 2
"""A sum counts as having at least this share of the metric in every direction."""
MEMORY: Final = 8
CLAIMED_PER_COLUMN: Final = 8
"""Members differ, so further rows of one tell little about all (`data.regression.random_effects`)."""
START_SCALE: Final = 16


@dataclass(frozen=True, slots=True, eq=False)
class Plan:
    """The next sum has its gradients at the coefficients of `base`, within the `bounds`."""

    base: GlobalModel
    bounds: Bounds

    def slopes(self, total: tuple[int, ...], members: int) -> Slopes:
        """Return the sum of the gradients and of the information behind the total of so many updates."""
        return self.bounds.opened(total, members * ONE, FLOOR)


def rows_claimed(before: BatchStart) -> int:
    """Return how many rows a contributor stands for in the model's precision."""
    return min(before.privacy.rows, CLAIMED_PER_COLUMN * before.base.width)


@lru_cache(maxsize=2)
def plan_of(before: BatchStart) -> Plan:
    """Return the terms of the next sum; without a start of the model's width, the first has the identity."""
    base, start = before.base, before.privacy.start
    d = base.width
    if base.contributors:
        precision = symmetric(base.precision.values, base.precision.scale)
        metric = precision // (base.contributors * rows_claimed(before))
    elif len(start) == d * (d + 3) // 2:
        scale = base.theta.scale
        theta = clamped(
            (exact(start[:d]) << scale) >> START_SCALE, min(LARGEST_COEFFICIENT << scale, 1 << 62)
        )
        base = replace(base, theta=FixedVector(tuple(theta.tolist()), scale))
        metric = symmetric(start[d:], START_SCALE)
    else:
        metric = diagonal_matrix([UNIT] * d)
    gradient = max(LEAST_GRADIENT, FIRST_GRADIENT // (before.sums.opened + 1))
    return Plan(base, Bounds(metric, gradient, INFORMATION))


def advance(before: BatchStart, opened: OpenedTotal) -> BatchResult:
    """Return the model after one more batch."""
    config = before.config
    plan = plan_of(before)
    rows = rows_claimed(before)
    slopes = plan.slopes(opened.total, opened.members)
    k = min(before.sums.opened + 1, MEMORY)
    information = (k - 1) * opened.members * plan.bounds.metric + 2 * slopes.information
    precision = information * rows // (k + 1)
    gradient = 2 * slopes.gradient * rows // (k + 1)
    model = stepped(plan.base, precision, gradient, opened.members)
    theta, _ = stabilise(model.theta, config.lags, config.gates.model_root_bound)
    return BatchResult(replace(model, theta=theta))


LEAST_SQUARES: Final = SumRules(lambda before: plan_of(before).bounds.blocks, advance)


keep_released(__name__)
