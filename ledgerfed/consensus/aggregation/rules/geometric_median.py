"""Weighs updates by their geometric median: the point with the smallest sum of distances to them.

Of n updates x_i, f may be hostile; fewer than half cannot move that point arbitrarily far. It is found by
Weiszfeld's iteration (Tohoku Math. J. 43, 1937): the centre z is a weighted mean of the updates, and each
step sets the weights to w_i = 1 / ||x_i - z||. The distances follow from the updates' inner products alone.

Rules:
1. The start is the mean of the n - f updates nearest to the medoid, the most central update. So no far update
   sends the first step away.
2. A distance below 1, in the integers of the inner products, counts as 1: the centre may fall on an update.
3. Weights are scaled so that the largest is WEIGHT_ONE, 2^32, and rounded down.
4. The iteration ends when a step changes no weight, or after STEPS steps.
"""

from __future__ import annotations

from collections.abc import Sequence
from math import isqrt

from ledgerfed.consensus.aggregation.integers import Integers
from ledgerfed.consensus.aggregation.rules.distances import squared_distances
from ledgerfed.consensus.aggregation.rules.weights import (
    WEIGHT_BITS,
    WEIGHT_ONE,
    Weights,
    ball,
    even,
    squared_radii,
)
from ledgerfed.consensus.aggregation.wide import Wide

STEPS = 128
"""The most steps; it bounds a validator's time where the weights keep changing."""


def geometric_median(gram: Integers, hostile: int, ranks: Sequence[int]) -> Weights:
    """Return the weights whose mean is the geometric median of the updates.

    `gram` holds their inner products, int64 [n, n]. `hostile` is f, and `ranks` break ties.
    """
    n = len(gram)
    distances = squared_distances(gram)
    long_distances = Wide.of({0: distances})  # the same matrix, for products beyond int64
    weights = even(n, ball(distances, n - hostile, ranks))  # rule 1
    for _ in range(STEPS):
        # Each ||x_i - z||^2, times 2 W^2 for the total weight W.
        to_centre = squared_radii(long_distances, weights)
        nearest = max(min(to_centre), 2 * sum(weights) ** 2)  # rule 2
        scaled = nearest << 2 * WEIGHT_BITS
        next_weights = tuple(
            WEIGHT_ONE if square <= nearest else isqrt(scaled // square) for square in to_centre
        )
        if next_weights == weights:
            break
        weights = next_weights
    return weights
