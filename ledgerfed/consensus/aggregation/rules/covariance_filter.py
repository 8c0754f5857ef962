"""Weighs updates by CAF, the covariance-bound agnostic filter (Allouah, Guerraoui, Stephan, ICML 2025).

Of n updates x_i, f may be hostile, fewer than half. All start with the weight c_i = 1. While the total
exceeds n - 2f, a pass finds the direction of the largest weighted variance, and lowers each weight:
c_i <- c_i (1 - tau_i / tau_max), where tau_i is the squared deviation from the weighted mean in that
direction. The result is the weighting that had the smallest such variance on the way.

Rules:
1. tau_max is taken over the updates that still have weight, so each pass removes one, and at most 2f are
   needed. (The library byzfl includes the removed ones, whose deviation then keeps all others from being told
   apart.) With f = 0 the result is the mean.
2. Only the updates' Gram matrix is known. So a direction is kept as a *mixture* q: v = sum_j q_j (x_j - x_m),
   where m is the medoid, the most central update.
3. It is found by STEPS steps of power iteration. They start from values that follow from the `ranks`, the
   order that breaks ties; if that start has no variance at all, from the update furthest from the medoid.
4. Weights are integers in which WEIGHT_ONE, 2^32, stands for 1, rounded half to even. Variances are compared
   as exact fractions.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from ledgerfed.consensus.aggregation.integers import Integers
from ledgerfed.consensus.aggregation.rules.distances import WeightedProduct, squared_distances
from ledgerfed.consensus.aggregation.rules.weights import WEIGHT_BITS, WEIGHT_ONE, Weights, even, medoid
from ledgerfed.protocol.fixedpoint import divide_half_even

STEPS = 16
"""The steps of power iteration; a fixed number, so that all validators stop at the same direction."""
DEVIATION_BITS = 30
"""Deviations are cut to so many bits, so that their products with weights of 32 bits fit int64."""
SCALE_SPAN = 128
"""A product's scale may be negative, but is above minus this. Both sides of a fraction are shifted by it."""


@dataclass(frozen=True, slots=True)
class Direction:
    """What a pass has found in the direction of the largest variance.

    Attributes:
        deviations: each update's deviation from the weighted mean, times a common factor.
        variance: the weighted variance, as numerator and denominator, in the units of the Gram matrix.
    """

    deviations: list[int]
    variance: tuple[int, int]


def covariance_filter(gram: Integers, hostile: int, ranks: Sequence[int]) -> Weights:
    """Return the filter's weights, from the updates' inner products `gram`, int64 [n, n]; `hostile` is f."""
    n = len(gram)
    weights = best_weights = even(n, range(n))  # 1 for all
    central = medoid(squared_distances(gram), n - hostile, ranks)
    product = WeightedProduct(_move_origin(gram, central))  # turns a mixture into the deviations along it
    least_variance: tuple[int, int] | None = None
    while sum(weights) > (n - 2 * hostile) * WEIGHT_ONE:
        direction = _find_direction(product, weights, ranks)
        numerator, denominator = direction.variance
        if least_variance is None or numerator * least_variance[1] < least_variance[0] * denominator:
            best_weights, least_variance = weights, direction.variance

        pairs = list(zip(direction.deviations, weights, strict=True))
        furthest = max(abs(deviation) for deviation, weight in pairs if weight)  # rule 1
        if furthest == 0:
            break
        tau_max = furthest**2
        weights = tuple(
            divide_half_even(weight * (tau_max - deviation * deviation), tau_max) if weight else 0
            for deviation, weight in pairs
        )
    return best_weights


def _move_origin(gram: Integers, origin: int) -> Integers:
    """Return the Gram matrix of the updates' differences from one of them, exact: |entries| <= 2^54."""
    row = gram[origin]
    differences: Integers = gram - row[:, None] - row[None, :] + row[origin]
    return differences


def _find_direction(product: WeightedProduct, weights: Weights, ranks: Sequence[int]) -> Direction:
    """Return the deviations and the variance in the direction of the largest weighted variance (rule 3)."""
    weight_array = np.array(weights, np.int64)
    product.weigh(weight_array)
    n = len(weights)
    start = _subtract_mean(weights, [2 * rank + 1 - n for rank in ranks])
    mixture, deviations = _iterate_power(product, weight_array, start)
    if not deviations.any():
        furthest = product.furthest(ranks)
        start = _subtract_mean(weights, [int(i == furthest) for i in range(n)])
        mixture, deviations = _iterate_power(product, weight_array, start)

    # With the deviations p along v, the variance is sum c_i p_i^2 / (sum c_i * |v|^2), and |v|^2 is q . p.
    exact_deviations = deviations.tolist()  # Python integers, which cannot overflow
    numerator = sum(weight * p * p for weight, p in zip(weights, exact_deviations, strict=True))
    denominator = sum(weights) * sum(q * p for q, p in zip(mixture.tolist(), exact_deviations, strict=True))
    if numerator == 0 or denominator <= 0:
        return Direction([0] * n, (0, 1))
    # Each deviation lacks the factor 2^product.scale: twice in the numerator, once in the denominator.
    return Direction(exact_deviations, (numerator << SCALE_SPAN + product.scale, denominator << SCALE_SPAN))


def _subtract_mean(weights: Weights, values: Sequence[int]) -> Integers:
    """Return the values less their weighted mean, times the total weight, so that nothing is divided."""
    total, weighted_sum = (
        sum(weights),
        sum(weight * entry for weight, entry in zip(weights, values, strict=True)),
    )
    return np.array([total * value - weighted_sum for value in values], np.int64)


def _iterate_power(product: WeightedProduct, weights: Integers, start: Integers) -> tuple[Integers, Integers]:
    """Return the mixture q of the last step and the deviations in its direction."""
    deviations = start
    for _ in range(STEPS):
        mixture = _mix_deviations(weights, deviations, 2 * product.vector_bits - 1)
        deviations = product.deviations(mixture)
        if not deviations.any():
            break
    return mixture, deviations


def _mix_deviations(weights: Integers, deviations: Integers, bits: int) -> Integers:
    """Return the next mixture: each update's weight times its deviation, scaled to at most 2^bits in size."""
    excess = max(int(deviations.max()), -int(deviations.min())).bit_length() - DEVIATION_BITS
    cut: Integers = deviations >> excess if excess > 0 else deviations << -excess
    mixture: Integers = (weights * cut) >> (WEIGHT_BITS + DEVIATION_BITS - bits)
    return mixture
