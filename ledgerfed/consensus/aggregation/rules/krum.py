"""Weighs updates by Krum and Multi-Krum, which keep those with the nearest neighbours.

Source: Blanchard et al., NeurIPS 2017. Of n updates, f may be `hostile`, fewer than half. An update's score
is the sum of its squared distances to its n - f - 1 nearest others. The paper and Flower take n - f - 2 of
them; n - f - 1 is what the library byzfl takes, and it tells more updates apart when n is small.

`gram` holds the updates' inner products, int64 [n, n], and of equal scores the one with the lower entry in
`ranks` wins. A chosen update gets the weight one, and any other zero.
"""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from ledgerfed.consensus.aggregation.integers import Integers
from ledgerfed.consensus.aggregation.rules.distances import LIMB_BITS, LIMB_MASK, squared_distances
from ledgerfed.consensus.aggregation.rules.weights import Weights, even, smallest


def krum(gram: Integers, hostile: int, ranks: Sequence[int]) -> Weights:
    """Return weights that choose the update with the smallest score."""
    return even(len(gram), smallest(scores(gram, hostile), ranks, 1))


def multi_krum(gram: Integers, hostile: int, ranks: Sequence[int]) -> Weights:
    """Return weights that choose the n - f updates with the smallest scores."""
    n = len(gram)
    return even(n, smallest(scores(gram, hostile), ranks, n - hostile))


def scores(gram: Integers, hostile: int) -> list[int]:
    """Return every update's sum of squared distances to its n - f - 1 nearest others.

    The distance to itself is zero, the smallest of its row, so it may stay among the n - f. A distance is at
    most 2^54: int64 holds 511 of them, so halves of 28 bits are summed apart.
    """
    count = len(gram) - hostile
    nearest = np.partition(squared_distances(gram), count - 1, axis=1)[:, :count]
    high, low = (nearest >> LIMB_BITS).sum(axis=1), (nearest & LIMB_MASK).sum(axis=1)
    return [(upper << LIMB_BITS) + lower for upper, lower in zip(high.tolist(), low.tolist(), strict=True)]
