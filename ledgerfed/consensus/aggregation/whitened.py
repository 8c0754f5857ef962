"""A robust centre of updates in their own whitened metric.

Rules:
- the start is the medoid: of all single solutions, the one with the smallest lower-median distance to the
  updates, so fewer than half of them cannot move it far (Rousseeuw 1984, least median of squares);
- then a fixed number of reweighted steps: weight (4 m / D)^2 beyond four times the median distance m, where m
  below 1.0 counts as 1.0, which the true model has. So an update's effect falls with its distance
  (redescending: Hampel 1974, Yohai 1987); under a constant effect (Huber 1964) two of eight updates that
  agreed on another model moved the centre so far that they were no outliers;
- medians and sums are weighted by the influence of each update's author;
- claimed information is capped, because precision is self-reported;
- ties go to the first in the given order: the caller orders by keccak(seed, node), never by position.
"""

from __future__ import annotations

from collections.abc import Sequence

from ledgerfed.consensus.aggregation.space import COEFFICIENTS, Contribution, Space
from ledgerfed.protocol.fixedpoint import FixedVector
from ledgerfed.protocol.score import ONE, weighted_median

STEPS = 8
KNEE = 4


def robust_centre(
    updates: Sequence[Contribution],
    caps: Sequence[int],
    influences: Sequence[int],
    prior: int,
    theta_scale: int,
    space: Space = COEFFICIENTS,
) -> FixedVector:
    """Return the robust centre of at least one update.

    Args:
        updates: the information, in tie-break order.
        caps: Q16 factors that cap the claimed information.
        influences: Q16 weights above 0.
        prior: precision of the zero model, at scale 2^-96.
        theta_scale: binary scale of the coefficients.
        space: where the updates are summed and compared.
    """
    weighted_caps = [cap * influence >> 16 for cap, influence in zip(caps, influences, strict=True)]
    theta = _medoid(updates, caps, influences, prior, theta_scale, space)
    for _ in range(STEPS):
        weights = dampings(updates, influences, theta, space)
        factors = [cap * weight >> 16 for cap, weight in zip(weighted_caps, weights, strict=True)]
        pooled = space.pool(zip(updates, factors, strict=True), prior, updates[0].width)
        theta = space.solve(pooled, theta_scale)
    return theta


def damping(distance: int, median: int) -> int:
    """Return the factor that reduces the weight of a far update; both distances and the factor are Q16."""
    knee = KNEE * median
    return ONE if distance <= knee else (knee << 16) ** 2 // (distance * distance) >> 16


def dampings(
    updates: Sequence[Contribution],
    influences: Sequence[int],
    theta: FixedVector,
    space: Space = COEFFICIENTS,
) -> tuple[int, ...]:
    """Return the Q16 factor on each update's weight for its distance from a centre."""
    distances = [space.distance(update, theta) for update in updates]
    median = max(ONE, weighted_median(distances, influences))
    return tuple(damping(distance, median) for distance in distances)


def _medoid(
    updates: Sequence[Contribution],
    caps: Sequence[int],
    influences: Sequence[int],
    prior: int,
    theta_scale: int,
    space: Space = COEFFICIENTS,
) -> FixedVector:
    candidates = [
        space.alone(update, cap, prior, theta_scale) for update, cap in zip(updates, caps, strict=True)
    ]
    least = zip(*(bound.tolist() for bound in space.least_distances(updates, candidates)), strict=True)
    bounds = sorted((weighted_median(column, influences), place) for place, column in enumerate(least))
    best: tuple[int, int] | None = None
    for bound, place in bounds:
        if best is not None and bound > best[0]:
            break
        distances = [space.distance(update, candidates[place]) for update in updates]
        found = weighted_median(distances, influences), place
        best = found if best is None else min(best, found)
    return candidates[best[1] if best else 0]
