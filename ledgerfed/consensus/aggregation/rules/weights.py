"""What the robust rules share: weights of updates, distances to their weighted mean, and ties.

A weight is an integer that is not negative, in which WEIGHT_ONE, 2^32, stands for 1. The total is positive
and need not be 1. Ties go to the lower *rank*. The caller derives the ranks from a hash, because a member can
choose its position in the registry, but not that hash.

The rules know only the matrix D of the squared distances between the updates x_i. That is enough for the
distance to a weighted mean z = sum_j w_j x_j / W, where W = sum_j w_j:

    ||x_i - z||^2 = (D w)_i / W - w'D w / (2 W^2)

Multiplied by 2 W^2 this is an exact integer, independent of any offset that all updates share.
"""

from __future__ import annotations

from collections.abc import Sequence
from math import isqrt

import numpy as np

from ledgerfed.consensus.aggregation.integers import Integers
from ledgerfed.consensus.aggregation.wide import Wide
from ledgerfed.protocol.fixedpoint import shift_half_even

WEIGHT_BITS = 32
WEIGHT_ONE = 1 << WEIGHT_BITS
TOTAL_BITS = 44
"""`bounded` keeps the total of the weights below 2^44."""

Weights = tuple[int, ...]


def bounded(weights: Sequence[int]) -> Weights:
    """Return the weights, shifted right together until their total is below 2^44, rounded half to even."""
    excess = max(0, (sum(weights) + len(weights)).bit_length() - TOTAL_BITS)
    return tuple(shift_half_even(weight, excess) for weight in weights)


def even(n: int, chosen: Sequence[int]) -> Weights:
    """Return weight one for the chosen rows of n and zero for the others."""
    weights = [0] * n
    for row in chosen:
        weights[row] = WEIGHT_ONE
    return tuple(weights)


def smallest(scores: Sequence[int], ranks: Sequence[int], count: int) -> list[int]:
    """Return the positions of the `count` smallest scores, the smallest first; ties go by rank."""
    return sorted(range(len(scores)), key=lambda i: (scores[i], ranks[i]))[:count]


def squared_radii(distances: Wide, weights: Sequence[int]) -> list[int]:
    """Return 2 W^2 ||x_i - z||^2 for every update, exact; `distances` is D, for products of any length."""
    products = distances.times(weights)
    total = sum(weights)
    spread = sum(weight * product for weight, product in zip(weights, products, strict=True))
    # Rounding of a coarsened Gram matrix may leave a distance of zero a little below it.
    return [max(0, 2 * total * product - spread) for product in products]


def root_ratio(numerator: int, denominator: int) -> int:
    """Return floor(2^32 sqrt(numerator / denominator)), at most 2^32."""
    return WEIGHT_ONE if numerator >= denominator else isqrt((numerator << 2 * WEIGHT_BITS) // denominator)


def medoid(distances: Integers, count: int, ranks: Sequence[int]) -> int:
    """Return the position of the update about which the smallest ball holds `count` updates.

    `distances` is D, int64 [n, n]. Ties go by rank.
    """
    radii = np.partition(distances, count - 1, axis=1)[:, count - 1]
    return smallest(radii.tolist(), ranks, 1)[0]


def ball(distances: Integers, count: int, ranks: Sequence[int]) -> list[int]:
    """Return the `count` updates nearest to the medoid, itself first; ties go by rank.

    They lie within the smallest radius that holds `count` updates around one of them. If so many updates are
    honest, that radius is at most the largest distance between two honest ones.
    """
    centre = medoid(distances, count, ranks)
    to_centre = [-1 if i == centre else distance for i, distance in enumerate(distances[centre].tolist())]
    return smallest(to_centre, ranks, count)
