"""Holds the same shard of all n updates of a neural network, for exact sums, products and trimmed means.

A shard is in block floating point (`aggregation.differences`), with short mantissas and blocks of 256
positions. Sums of products are computed by float matrices, which is quick, and exact as long as everything
stays below 2^53. A *factor* is an update's weight in Q24: FACTOR_ONE, 2^24, stands for 1.

Rules:
1. Mantissas stay short in memory, and only a *window* of blocks is widened at a time.
2. An update with a value beyond 2^LIMB_BITS is *large*. It is split into a low and a high limb
   (`aggregation.wide`); the other updates are their own low limb. So huge values cost time, but no precision.
3. Neither the order of the updates nor the window changes a bit of a result.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import chain
from typing import Final

import numpy as np

from ledgerfed.consensus.aggregation.cholesky import Exact
from ledgerfed.consensus.aggregation.differences import DIFFERENCE_BITS, Blocks, Mantissas
from ledgerfed.consensus.aggregation.integers import Factor, Integers, block_sum, byte_gram, shifted_factor
from ledgerfed.consensus.aggregation.rules.distances import round_shift

LIMB_BITS: Final = DIFFERENCE_BITS // 2
"""Half of the bits that an update's value may have: 20."""
LIMB_MASK: Final = (1 << LIMB_BITS) - 1
WINDOW: Final = 16
"""The blocks in a window: their 2^12 products of two limbs add up to at most 2^52."""
CACHED_BLOCKS: Final = 256
"""The blocks of all updates together in a wider window, for work that no such sum of products limits."""
FACTOR_BITS: Final = 24
FACTOR_ONE: Final = 1 << FACTOR_BITS


@dataclass(frozen=True, slots=True, eq=False)
class Stack:
    """One shard of each of n updates.

    Attributes:
        mantissas: int8 or int16 [n, blocks, 256].
        shifts: int64 [n, blocks].
        large: the positions of the large updates (rule 2).
    """

    mantissas: Mantissas
    shifts: Integers
    large: Integers

    def gram(self) -> Exact:
        """Return the products of the updates with each other, Python integers [n, n]."""
        n, large = len(self.shifts), self.large
        # The products of the n low limbs and the high ones. They fit int64: a shard has at most 2^20 values.
        limb_products = np.zeros((n + len(large),) * 2, np.int64)
        if self.mantissas.itemsize == 1 and not len(large):  # bytes have a quicker product
            for window in self._wide_windows():
                limb_products += byte_gram(self.mantissas[:, window], self.shifts[:, window])
        else:
            for window in self._windows():
                limb_products += self._split_into_limbs(window).gram()

        # Add each high limb's row and column to those of its update.
        products = limb_products.astype(object)
        products[large] += products[n:] << LIMB_BITS
        products[:, large] += products[:, n:] << LIMB_BITS
        return products[:n, :n]

    def weighted_sum(self, factors: Integers) -> Integers:
        """Return the sum of the updates times their Q24 factors, which add up to at most 2^32."""
        n, large = len(self.shifts), self.large
        if not len(large):
            block_weights = factors[:, None] << self.shifts
            sums = (
                block_sum(self.mantissas[:, window], block_weights[:, window])
                for window in self._wide_windows()
            )
            return np.concatenate([_remove_factor_scale(total) for total in sums])

        # Two sums: the first of all low limbs, the second of the high ones.
        weights = np.zeros((2, n + len(large)), np.int64)
        weights[0, :n], weights[1, n:] = factors, factors[large]
        return np.concatenate(
            [_join_limbs(*self._split_into_limbs(window).weighted(weights)) for window in self._windows()]
        )

    def trimmed_mean(self, factors: Integers, trim: int) -> Integers:
        """Return for each position the mean without the `trim` smallest and largest values.

        Each update is first multiplied by its Q24 factor, of at most one, and rounded.
        """
        n = len(self.shifts)
        scaled = np.flatnonzero(factors != FACTOR_ONE)  # the updates that their factor changes
        their_factors = factors[scaled, None]
        value_type = np.int64 if len(self.large) else np.int32
        means = []
        for window in self._windows():
            values = self.mantissas[:, window].astype(value_type) << self.shifts[:, window, None].astype(
                value_type
            )
            values = values.reshape(n, -1)
            low, high = values[scaled] & LIMB_MASK, values[scaled] >> LIMB_BITS
            values[scaled] = _join_limbs(low * their_factors, high * their_factors)
            ordered = values.T.copy()  # sorting contiguous rows is quicker than selecting down the columns
            ordered.sort(axis=1)
            totals = ordered[:, trim : n - trim].sum(axis=1, dtype=np.int64)
            means.append(divide_rounded(totals, n - 2 * trim))
        return np.concatenate(means)

    def _windows(self, blocks: int = WINDOW) -> Iterator[slice]:
        """Return the slices of so many blocks each that cover the shard."""
        return (slice(start, start + blocks) for start in range(0, self.shifts.shape[1], blocks))

    def _wide_windows(self) -> Iterator[slice]:
        """Return windows of about CACHED_BLOCKS for all updates together, and at least WINDOW each."""
        return self._windows(max(WINDOW, CACHED_BLOCKS // len(self.shifts)))

    def _split_into_limbs(self, window: slice) -> Factor:
        """Return the low limbs of all updates, and then the high limbs of the large ones."""
        mantissas, shifts, large = self.mantissas[:, window], self.shifts[:, window], self.large
        if len(large):
            values = mantissas[large] << shifts[large, :, None]
            mantissas = np.concatenate([mantissas, values >> LIMB_BITS], dtype=np.int32)
            shifts = np.pad(shifts, ((0, len(large)), (0, 0)))
            mantissas[large], shifts[large] = values & LIMB_MASK, 0
        return shifted_factor(mantissas, shifts)


def stack(shards: Iterator[Blocks], n: int) -> Stack:
    """Return the stack of one shard of each of n >= 1 updates; each is copied in before the next is read."""
    first, large = next(shards), []
    mantissas = np.empty((n, *first.mantissas.shape), first.mantissas.dtype)
    shifts = np.empty((n, len(first.shifts)), np.int64)
    for row, blocks in enumerate(chain([first], shards)):
        if blocks.mantissas.itemsize > mantissas.itemsize:
            mantissas = mantissas.astype(blocks.mantissas.dtype)
        mantissas[row], shifts[row] = blocks.mantissas, blocks.shifts
        large.append(blocks.exceeds(LIMB_BITS))
    return Stack(mantissas, shifts, np.flatnonzero(large))


def _remove_factor_scale(total: Integers) -> Integers:
    """Divide values below 2^53 by 2^FACTOR_BITS in place, and round half to even."""
    # Add one if the quotient is odd, and just under a half; then round down.
    total += total >> FACTOR_BITS & 1
    total += FACTOR_ONE // 2 - 1
    total >>= FACTOR_BITS
    return total


def _join_limbs(low: Integers, high: Integers) -> Integers:
    """Return (low + high * 2^LIMB_BITS) / 2^FACTOR_BITS, rounded half to even."""
    # The sum may not fit int64. So the upper bits of `high` are divided apart, exactly. Their quotient is
    # even, and so cannot turn a tie in the rounding of the rest.
    bits = FACTOR_BITS - LIMB_BITS + 1
    return (high >> bits << 1) + round_shift(low + ((high & (1 << bits) - 1) << LIMB_BITS), FACTOR_BITS)


def divide_rounded(numerators: Integers, denominator: int) -> Integers:
    """Return the quotients, rounded half to even; the denominator is positive and below 2^62."""
    floor = numerators // denominator
    rounded: Integers = floor + (2 * (numerators - floor * denominator) + (floor & 1) > denominator)
    return rounded
