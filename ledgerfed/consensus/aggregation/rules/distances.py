"""What the robust rules compute from a Gram matrix: int64 [n, n], |entries| <= 2^52, with n <= 4096."""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np
import numpy.typing as npt

from ledgerfed.consensus.aggregation.integers import Integers, factor
from ledgerfed.consensus.aggregation.wide import Wide

GRAM_BITS = 52
LIMB_BITS = 28
LIMB_MASK = (1 << LIMB_BITS) - 1
HALF_BITS = 27
RESCALE_BITS = 6


def round_shift(values: Integers, bits: int) -> Integers:
    """Return int64 values * 2^-bits rounded half to even, for bits from 1 to 62; no int64 overflows."""
    floor = values >> bits
    rest = values - (floor << bits)
    half = 1 << (bits - 1)
    rounded: Integers = floor + ((rest > half) | ((rest == half) & ((floor & 1) == 1)))
    return rounded


def squared_distances(gram: Integers) -> Integers:
    """Return D_ij = G_ii + G_jj - 2 G_ij, int64 [n, n]."""
    own = np.diagonal(gram)
    distances: Integers = np.maximum(own[:, None] + own[None, :] - 2 * gram, 0)
    return distances


def mixed_gram(gram: Integers, mixing: Integers) -> Integers:
    """Return M G M' for a Gram matrix G and a 0/1 matrix M, shifted right until it is a Gram matrix."""
    mix = factor(mixing)
    # Limbs of 24 and 28 bits, summed over at most 2^24 pairs: below 2^53.
    upper, lower = (mix.products(mix.products(half).T) for half in (gram >> LIMB_BITS, gram & LIMB_MASK))
    upper, lower = upper + (lower >> LIMB_BITS), lower & LIMB_MASK
    largest = max(int(upper.max()) + 1, -int(upper.min())) << LIMB_BITS
    excess = max(0, (largest - 1).bit_length() - GRAM_BITS)
    if not excess:
        return (upper << LIMB_BITS) + lower
    return (upper << (LIMB_BITS - excess)) + round_shift(lower, excess)


class WeightedProduct:
    """Products of a Gram matrix with integer vectors, minus their weighted mean, to 2^-35 of the largest.

    The matrix is scaled by a power of two to the updates that still have weight, so that removed ones cost
    the others no precision. `scale` is that power plus the bits that a product drops.
    """

    def __init__(self, gram: Integers) -> None:
        """Set the matrix, int64 [n, n] with |entries| <= 2^54; `weigh` must follow."""
        n = len(gram)
        self._gram, self._own = gram, np.diagonal(gram).copy()
        self._active = np.zeros(n, np.bool_)
        self._largest = 0
        self._scaled = self._high = self._low = np.zeros((n + 1, n), np.int64)
        self.vector_bits = HALF_BITS - max(10, (n - 1).bit_length())
        self.scale = 0

    def weigh(self, weights: Integers) -> None:
        """Set the weights, int64 [n]; an update that has lost its weight must not regain it."""
        active = weights > 0
        largest = int(self._own[active].max())
        if not self._largest or largest.bit_length() < self._largest.bit_length() - RESCALE_BITS:
            self._rescale(active, largest)
        self._scaled[:-1][~active] = 0
        self._active = active
        sums, total = Wide.of({0: self._scaled[:-1]}).times(weights.tolist()), int(weights.sum())
        self._scaled[-1] = [value // total for value in sums]
        self._high = (self._scaled + (1 << (HALF_BITS - 1))) >> HALF_BITS
        self._low = self._scaled - (self._high << HALF_BITS)

    def furthest(self, ranks: Sequence[int]) -> int:
        """Return the update with weight that has the largest diagonal entry; ties go by rank."""
        return max(np.flatnonzero(self._active).tolist(), key=lambda i: (int(self._own[i]), -ranks[i]))

    def deviations(self, vector: Integers) -> Integers:
        """Return (G v)_i minus its weighted mean, times 2^-scale, for |v| <= 2^(2 vector_bits - 1)."""
        bits, high, low = self.vector_bits, self._high, self._low
        upper, lower = vector >> bits, vector & ((1 << bits) - 1)
        # The product of both low limbs is below what is dropped.
        joined = (high @ upper << 9) + (high @ lower >> (bits - 9)) + (low @ upper >> (HALF_BITS - 9))
        return np.asarray(joined[:-1] - joined[-1], np.int64)

    def _rescale(self, active: npt.NDArray[np.bool_], largest: int) -> None:
        """Scale the entries of active updates to 53 bits."""
        matrix = np.where(active[:, None] & active[None, :], self._gram, 0)
        excess = max(int(matrix.max()), -int(matrix.min())).bit_length() - 2 * HALF_BITS + 1
        self._scaled[:-1] = round_shift(matrix, excess) if excess > 0 else matrix << -excess
        self._largest, self.scale = largest, excess + self.vector_bits + HALF_BITS - 9
