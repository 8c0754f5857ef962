"""Weighs updates by centered clipping (Karimireddy, He, Jaggi, ICML 2021), from their inner products alone.

The n updates x_i are differences from the current global model, so the centre z starts at zero. Each step
moves it by the mean of the updates' differences from it, none of them longer than a radius r:

    z <- z + 1/n sum_i min(1, r / ||x_i - z||) (x_i - z)

Rules:
- r is the lower median of the distances to the centre. So at least half of the updates are taken whole, and
  hostile ones cannot choose it while they are fewer than half;
- the centre is never computed. It is kept as weights on the updates and on the zero, in which WEIGHT_ONE,
  2^32, stands for 1;
- after STEPS steps, what is left of the zero's weight, at most 2^-STEPS, falls to the updates in proportion;
- a radius of zero (half of the updates are where the centre is) clips all others away.
"""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from ledgerfed.consensus.aggregation.integers import Integers
from ledgerfed.consensus.aggregation.rules.distances import squared_distances
from ledgerfed.consensus.aggregation.rules.weights import WEIGHT_ONE, Weights, root_ratio, squared_radii
from ledgerfed.consensus.aggregation.wide import Wide
from ledgerfed.protocol.fixedpoint import divide_half_even
from ledgerfed.protocol.score import lower_median

STEPS = 32
"""Each step at least halves the zero's weight, so after 32 it is down to the last bit of a weight."""


def centered_clipping(gram: Integers, hostile: int, ranks: Sequence[int]) -> Weights:  # noqa: ARG001
    """Return the weights of the clipped centre, from the updates' inner products `gram`, int64 [n, n].

    `hostile` and `ranks`, which every rule is given, have no effect here.
    """
    n = len(gram)
    # The zero joins as point n, and has all the weight at first. A `Wide` multiplies without overflow.
    distances = Wide.of({0: squared_distances(np.pad(gram, ((0, 1), (0, 1))))})
    weights = [0] * n + [WEIGHT_ONE]
    for _ in range(STEPS):
        to_centre = squared_radii(distances, weights)[:n]  # each ||x_i - z||^2, times a common factor
        squared_radius = lower_median(to_centre)
        clipping_factors = [root_ratio(squared_radius, square) for square in to_centre]  # min(1, r / ...)

        # The step gives update i the share clipping_factors[i] / n, and the old centre keeps the rest.
        rest = n * WEIGHT_ONE - sum(clipping_factors)
        next_weights = [
            divide_half_even(weight * rest + factor * WEIGHT_ONE, n * WEIGHT_ONE)
            for weight, factor in zip(weights, (*clipping_factors, 0), strict=True)
        ]
        if next_weights == weights:
            break
        weights = next_weights
    return tuple(weights[:n])
