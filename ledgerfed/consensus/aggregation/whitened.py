"""Finds the robust centre of a round's updates: coefficients that a minority of them cannot move far.

Gate V7 rejects an update that is too far from the centre, and the default aggregation damps the weight of one
that is fairly far. An update is a regression with its precision. Its distance from some coefficients is
*whitened*: the mean square per coefficient of their difference, in the update's own standard errors, which is
about 1 for the true model. Distances and factors are Q16 integers, in which ONE, 65536, stands for 1.

Rules:
1. The start is the medoid: of the updates' own solutions, the one with the smallest median distance to the
   updates, so fewer than half of them cannot move it far (Rousseeuw 1984, least median of squares).
2. STEPS reweighted steps follow. An update at a distance D beyond KNEE times the median distance m has the
   weight (KNEE m / D)^2, where m below 1 counts as 1. So its effect falls with its distance (redescending:
   Hampel 1974, Yohai 1987). Under a constant effect (Huber 1964), two of eight updates that agree on another
   model can move the centre so far that they are no outliers.
3. Medians and sums are weighted by the authors' influence (`consensus.reputation`).
4. Each update is multiplied by its cap (`consensus.weights`), because nobody can check the precision that it
   claims.
5. Ties go to the first in the given order: the caller orders by a hash, never by the members' positions.
"""

from __future__ import annotations

from collections.abc import Sequence

from ledgerfed.consensus.aggregation.space import COEFFICIENTS, Contribution, Space
from ledgerfed.protocol.fixedpoint import FixedVector
from ledgerfed.protocol.score import ONE, weighted_median

STEPS = 8
"""The number of reweighted steps; fixed, so that no update can make the search longer."""
KNEE = 4
"""Up to so many times the median distance, an update keeps its whole weight."""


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
        updates: the regressions, in the order that breaks ties.
        caps: Q16 factors that cap the claimed information.
        influences: Q16 weights above 0, from the authors' reputations.
        prior: the ridge penalty of each sum, with 96 fractional bits.
        theta_scale: the fractional bits of the coefficients.
        space: the functions for this kind of update: `pool` makes a weighted sum, `solve` gives its
            coefficients, `alone` those of one update, and `distance` is the whitened one.
    """
    weighted_caps = [cap * influence >> 16 for cap, influence in zip(caps, influences, strict=True)]
    theta = _find_medoid(updates, caps, influences, prior, theta_scale, space)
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


def _find_medoid(
    updates: Sequence[Contribution],
    caps: Sequence[int],
    influences: Sequence[int],
    prior: int,
    theta_scale: int,
    space: Space = COEFFICIENTS,
) -> FixedVector:
    """Return that of the updates' own solutions whose median distance to all updates is least (rule 1)."""
    solutions = [
        space.alone(update, cap, prior, theta_scale) for update, cap in zip(updates, caps, strict=True)
    ]

    # Exact distances are slow and lower bounds are quick. So the solutions are tried in the order of their
    # bounds, until a bound is worse than the best exact median.
    bounds_by_update = [bounds.tolist() for bounds in space.least_distances(updates, solutions)]
    bounds_by_solution = zip(*bounds_by_update, strict=True)
    ranking = sorted(
        (weighted_median(bounds, influences), position) for position, bounds in enumerate(bounds_by_solution)
    )
    best: tuple[int, int] | None = None  # its median distance and its position, which breaks a tie
    for bound, position in ranking:
        if best is not None and bound > best[0]:
            break
        distances = [space.distance(update, solutions[position]) for update in updates]
        contender = weighted_median(distances, influences), position
        best = contender if best is None else min(best, contender)
    return solutions[best[1] if best else 0]
