"""The same shard of all updates, and exact sums, products and order statistics over it.

Rules:
- mantissas stay short in memory, and only a window of blocks is widened at a time;
- an update with a value beyond 2^LIMB_BITS is split into a low and a high limb, and the others are their own
  low limb. So every product is exact (`aggregation.integers`), and huge values cost time but no precision;
- neither the order of the updates nor the window changes a bit of a result.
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
LIMB_MASK: Final = (1 << LIMB_BITS) - 1
WINDOW: Final = 16
"""Blocks; their 2^12 products of two limbs add up to at most 2^52."""
CACHED_BLOCKS: Final = 256
"""Blocks of all updates together in a wider window, where no sum of products limits it."""
FACTOR_BITS: Final = 24
FACTOR_ONE: Final = 1 << FACTOR_BITS


@dataclass(frozen=True, slots=True, eq=False)
class Stack:
    """`mantissas` [n, blocks, BLOCK], their `shifts` [n, blocks], and the rows that are `large`."""

    mantissas: Mantissas
    shifts: Integers
    large: Integers

    def gram(self) -> Exact:
        """Return the products of the updates with each other, Python integers [n, n]."""
        n, large = len(self.shifts), self.large
        limbs = np.zeros((n + len(large),) * 2, np.int64)  # a shard has at most 2^20 values
        in_bytes = self.mantissas.itemsize == 1 and not len(large)
        for w in self._wide_windows() if in_bytes else self._windows():
            limbs += byte_gram(self.mantissas[:, w], self.shifts[:, w]) if in_bytes else self._limbs(w).gram()
        parts = limbs.astype(object)
        parts[large] += parts[n:] << LIMB_BITS
        parts[:, large] += parts[:, n:] << LIMB_BITS
        return parts[:n, :n]

    def weighted_sum(self, factors: Integers) -> Integers:
        """Return the sum of the updates times their Q24 factors, which add up to at most 2^32."""
        n, large = len(self.shifts), self.large
        if not len(large):
            by = factors[:, None] << self.shifts
            sums = (block_sum(self.mantissas[:, w], by[:, w]) for w in self._wide_windows())
            return np.concatenate([_in_steps(total) for total in sums])
        weights = np.zeros((2, n + len(large)), np.int64)
        weights[0, :n], weights[1, n:] = factors, factors[large]
        return np.concatenate([_joined(*self._limbs(w).weighted(weights)) for w in self._windows()])

    def trimmed_mean(self, factors: Integers, trim: int) -> Integers:
        """Return for each position the mean without the `trim` smallest and largest values.

        Each update is first multiplied by its Q24 factor, of at most one, and rounded.
        """
        n, scaled, means = len(self.shifts), np.flatnonzero(factors != FACTOR_ONE), []
        kind, by = np.int64 if len(self.large) else np.int32, factors[scaled, None]
        for window in self._windows():
            values = self.mantissas[:, window].astype(kind) << self.shifts[:, window, None].astype(kind)
            values = values.reshape(n, -1)
            values[scaled] = _joined((values[scaled] & LIMB_MASK) * by, (values[scaled] >> LIMB_BITS) * by)
            ordered = values.T.copy()  # sorting contiguous rows is quicker than selecting down the columns
            ordered.sort(axis=1)
            means.append(
                divide_rounded(ordered[:, trim : n - trim].sum(axis=1, dtype=np.int64), n - 2 * trim)
            )
        return np.concatenate(means)

    def _windows(self, blocks: int = WINDOW) -> Iterator[slice]:
        return (slice(start, start + blocks) for start in range(0, self.shifts.shape[1], blocks))

    def _wide_windows(self) -> Iterator[slice]:
        return self._windows(max(WINDOW, CACHED_BLOCKS // len(self.shifts)))

    def _limbs(self, window: slice) -> Factor:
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


def _in_steps(total: Integers) -> Integers:
    """Divide values below 2^53 by 2^FACTOR_BITS in place, and round half to even."""
    total += total >> FACTOR_BITS & 1
    total += FACTOR_ONE // 2 - 1
    total >>= FACTOR_BITS
    return total


def _joined(low: Integers, high: Integers) -> Integers:
    """Return (low + high * 2^LIMB_BITS) / 2^FACTOR_BITS, rounded half to even."""
    bits = FACTOR_BITS - LIMB_BITS + 1  # what is set aside is even, and so cannot turn a tie
    return (high >> bits << 1) + round_shift(low + ((high & (1 << bits) - 1) << LIMB_BITS), FACTOR_BITS)


def divide_rounded(numerators: Integers, denominator: int) -> Integers:
    """Return the quotients, rounded half to even; the denominator is positive and below 2^62."""
    floor = numerators // denominator
    rounded: Integers = floor + (2 * (numerators - floor * denominator) + (floor & 1) > denominator)
    return rounded
