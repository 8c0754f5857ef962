"""Computes distances and products from a Gram matrix for the robust rules, without leaving int64.

The *Gram matrix* G holds the inner products of all pairs of n updates, from which all their distances follow.
It is int64 [n, n], with entries of at most 2^GRAM_BITS in size and n <= 4096. Where a product would overflow,
numbers are split into an upper and a lower limb (`aggregation.wide`), which are multiplied apart.
"""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np
import numpy.typing as npt

from ledgerfed.consensus.aggregation.integers import Integers, factor
from ledgerfed.consensus.aggregation.wide import Wide

GRAM_BITS = 52
"""The size of the entries; a squared distance is then at most 2^54."""
LIMB_BITS = 28
"""The lower limb of an entry or a distance, where many are added up."""
LIMB_MASK = (1 << LIMB_BITS) - 1
HALF_BITS = 27
"""The lower limb of an entry in `WeightedProduct`, which scales its matrix to 53 bits."""
RESCALE_BITS = 6
"""`WeightedProduct` scales its matrix anew once the largest entry in use has lost more than so many bits."""
_EXTRA_BITS = 9
"""The bits that `WeightedProduct.deviations` keeps below the product of the two upper limbs."""


def round_shift(values: Integers, bits: int) -> Integers:
    """Return int64 values * 2^-bits rounded half to even, for bits from 1 to 62; no int64 overflows."""
    floor = values >> bits
    rest = values - (floor << bits)
    half = 1 << (bits - 1)
    rounded: Integers = floor + ((rest > half) | ((rest == half) & ((floor & 1) == 1)))
    return rounded


def squared_distances(gram: Integers) -> Integers:
    """Return the squared distances of all pairs, D_ij = G_ii + G_jj - 2 G_ij, int64 [n, n]."""
    squared_norms = np.diagonal(gram)
    distances: Integers = np.maximum(squared_norms[:, None] + squared_norms[None, :] - 2 * gram, 0)
    return distances


def mixed_gram(gram: Integers, mixing: Integers) -> Integers:
    """Return the Gram matrix M G M' of sums of updates, shifted right until its entries fit GRAM_BITS.

    Row i of `mixing`, the matrix M of zeros and ones, marks the updates in sum i.
    """
    mix = factor(mixing)  # `mix.products(a)` is a @ M', exact below 2^53
    # Limbs of 24 and 28 bits, summed over at most 2^24 pairs: below 2^53.
    upper, lower = (mix.products(mix.products(half).T) for half in (gram >> LIMB_BITS, gram & LIMB_MASK))
    upper, lower = upper + (lower >> LIMB_BITS), lower & LIMB_MASK
    largest = max(int(upper.max()) + 1, -int(upper.min())) << LIMB_BITS
    excess = max(0, (largest - 1).bit_length() - GRAM_BITS)
    if not excess:
        return (upper << LIMB_BITS) + lower
    return (upper << (LIMB_BITS - excess)) + round_shift(lower, excess)


class WeightedProduct:
    """The step of the covariance filter's power iteration: G v, less its weighted mean.

    For a direction that mixes the updates by v, this is each update's deviation from the weighted mean along
    it, to 2^-35 of the largest. The matrix is scaled by a power of two to the updates that still have weight,
    the *active* ones, so that removed ones cost the others no precision.

    Attributes:
        vector_bits: the size of each of the two limbs of v; the more updates are summed, the smaller it is.
        scale: `deviations` returns the true ones times 2^-scale.
    """

    def __init__(self, gram: Integers) -> None:
        """Set the matrix, int64 [n, n] with |entries| <= 2^54; `weigh` must follow."""
        n = len(gram)
        self._gram, self._squared_norms = gram, np.diagonal(gram).copy()
        self._active = np.zeros(n, np.bool_)
        self._largest = 0
        # The scaled matrix and its two limbs. Row n is the weighted mean of the other rows.
        self._scaled = self._high = self._low = np.zeros((n + 1, n), np.int64)
        self.vector_bits = HALF_BITS - max(10, (n - 1).bit_length())
        self.scale = 0

    def weigh(self, weights: Integers) -> None:
        """Set the weights, int64 [n]; an update that has lost its weight must not regain it."""
        active = weights > 0
        largest = int(self._squared_norms[active].max())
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
        return max(
            np.flatnonzero(self._active).tolist(), key=lambda i: (int(self._squared_norms[i]), -ranks[i])
        )

    def deviations(self, vector: Integers) -> Integers:
        """Return (G v)_i minus its weighted mean, times 2^-scale, for |v| <= 2^(2 vector_bits - 1)."""
        bits, high, low = self.vector_bits, self._high, self._low
        upper, lower = vector >> bits, vector & ((1 << bits) - 1)
        # The product of both low limbs is below what is dropped.
        joined = (
            (high @ upper << _EXTRA_BITS)
            + (high @ lower >> (bits - _EXTRA_BITS))
            + (low @ upper >> (HALF_BITS - _EXTRA_BITS))
        )
        return np.asarray(joined[:-1] - joined[-1], np.int64)

    def _rescale(self, active: npt.NDArray[np.bool_], largest: int) -> None:
        """Scale the entries of active updates to 53 bits."""
        matrix = np.where(active[:, None] & active[None, :], self._gram, 0)
        excess = max(int(matrix.max()), -int(matrix.min())).bit_length() - 2 * HALF_BITS + 1
        self._scaled[:-1] = round_shift(matrix, excess) if excess > 0 else matrix << -excess
        self._largest, self.scale = largest, excess + self.vector_bits + HALF_BITS - _EXTRA_BITS
