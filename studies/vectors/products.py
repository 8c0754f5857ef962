"""Exact products and weighted means of vectors on the grid, through float64 matrix products.

Every float64 here holds an integer below 2^53: nothing is rounded, so BLAS kernel, threads, block size and
order cannot change a bit. Rows on the grid have |q| < 2^17, so 2^19 - 1 columns of products stay below 2^53;
longer rows are summed in int64.
"""

from __future__ import annotations

from collections.abc import Sequence
from math import gcd

import numpy as np
import numpy.typing as npt

from ledgerfed.aggregation.integers import Integers
from ledgerfed.aggregation.rules.distances import GRAM_BITS, round_shift
from ledgerfed.errors import InvalidValueError
from studies.vectors.grid import GRID_BITS, Values, require_values

EXACT_BITS = 53
"""The integers that a float64 holds without rounding have at most this many bits."""
SPAN = (1 << (EXACT_BITS - 2 * GRID_BITS)) - 1
"""The most columns on the grid whose products sum below 2^53."""
BUFFER = 1 << 19
"""Entries of a converted block: 4 MiB, which stays in the last cache while the product reads it."""

_Floats = npt.NDArray[np.float64]


def gram(values: Values, block: int | None = None) -> Integers:
    """Return the exact Gram matrix Q Q', int64 [n, n], of rows on the grid, int32 [n, d].

    Any BLAS, number of threads, block size and order of columns gives the same integers.

    Args:
        values: the rows, |q| < 2^17.
        block: how many columns are converted at once, 1 to 2^19 - 1; chosen for the cache when None.

    Raises:
        InvalidValueError: the rows are not on the grid, the block is out of range, or d >= 2^29.
    """
    require_values(values)
    n, d = values.shape
    width = min(d, SPAN, _block(n) if block is None else block)
    if width < 1 or (block or 1) > SPAN or d >> (63 - 2 * GRID_BITS):
        raise InvalidValueError(f"a block has 1 to {SPAN} columns and d < 2^29, got {block} and d = {d}")
    total = np.zeros((n, n), np.int64)
    buffer, product, partial = np.empty((n, width)), np.empty((n, n)), np.zeros((n, n))
    held = 0
    for start in range(0, d, width):
        part = buffer[:, : min(width, d - start)]
        if held + part.shape[1] > SPAN:
            total += partial.astype(np.int64)
            partial[...], held = 0, 0
        part[...] = values[:, start : start + width]
        partial += np.matmul(part, part.T, out=product)
        held += part.shape[1]
    return total + partial.astype(np.int64)


def _block(n: int) -> int:
    return max(256, BUFFER // n)


def coarsened(gram: Integers) -> Integers:
    """Return the Gram matrix times the largest power of two <= 1 that gives |entries| <= 2^52, half to even.

    No rule depends on the scale of a Gram matrix, so this costs them 2^-53 of the largest entry.
    """
    largest = max(int(gram.max()), -int(gram.min()))
    excess = max(0, (largest - 1).bit_length() - GRAM_BITS)
    return round_shift(gram, excess) if excess else gram


def mixed_rows(values: Values, mixing: Integers) -> Values:
    """Return M @ values, int32 [n, d], for a 0/1 matrix M [n, n] with n <= 2^14 and rows on the grid."""
    require_values(values)
    n, d = values.shape
    matrix = mixing.astype(np.float64)
    width = min(d, _block(n))
    buffer, mixed = np.empty((n, width)), np.empty((n, d), np.int32)
    for start in range(0, d, width):
        part = buffer[:, : min(width, d - start)]
        part[...] = values[:, start : start + width]
        mixed[:, start : start + width] = matrix @ part
    return mixed


def combine(values: npt.NDArray[np.int32] | Integers, weights: Sequence[int] | Integers) -> Integers:
    """Return round_half_even(sum_i w_i q_i / sum_i w_i), int64 [d], of rows int32 or int64 [n, d].

    Raises:
        InvalidValueError: the weights do not match the rows, one is negative, their total is not positive, or
            the total times the largest value does not fit int64 with its rounding.
    """
    shares = [int(weight) for weight in weights]
    total = sum(shares)
    if len(shares) != len(values) or min(shares) < 0 or total <= 0:
        raise InvalidValueError(
            f"{len(values)} rows need as many weights, none negative and not all zero, got {shares}"
        )
    largest = max(int(values.max()), -int(values.min()))
    if (total * (largest + 1)) >> 62:
        raise InvalidValueError(
            f"weights that sum to {total} and values up to {largest} do not fit int64; coarsen one of them"
        )
    shared = gcd(*shares)
    lowest = [share // shared for share in shares]
    return divide_rounded(weighted_sums(values, lowest, largest), total // shared)


def divide_rounded(numerators: Integers, denominator: int) -> Integers:
    """Return int64 numerators / denominator rounded half to even; both below 2^62 in absolute value."""
    floor = numerators // denominator
    twice = 2 * (numerators - floor * denominator)
    up = (twice > denominator) | ((twice == denominator) & ((floor & 1) == 1))
    rounded: Integers = floor + up
    return rounded


def weighted_sums(values: Values | Integers, weights: Sequence[int], largest: int) -> Integers:
    """Return sum_i w_i q_i, int64 [d], of rows int32 or int64 [n, d] with |q| <= largest.

    The caller has checked that the sums fit int64. For rows on the grid the weights are split into limbs
    whose products sum to at most 2^53.
    """
    shares = np.array(weights, np.int64)
    chosen = np.flatnonzero(shares)
    if 2 * len(chosen) <= len(shares):
        values, shares = values[chosen], shares[chosen]
    n, d = values.shape
    bits = EXACT_BITS - GRID_BITS - n.bit_length()
    if largest >> GRID_BITS:
        return np.asarray(shares @ values.astype(np.int64), np.int64)
    limbs = _limbs(shares, bits)
    width = min(d, _block(n))
    buffer, total = np.empty((n, width)), np.zeros(d, np.int64)
    for start in range(0, d, width):
        part = buffer[:, : min(width, d - start)]
        part[...] = values[:, start : start + width]
        for limb in limbs:
            here = total[start : start + width]
            total[start : start + width] = (here << bits) + (limb @ part).astype(np.int64)
    return total


def _limbs(vector: Integers, bits: int) -> list[_Floats]:
    """Return the limbs of a vector that is not negative, the highest first, each at most 2^bits.

    The highest one may reach 2^bits, so that a weight of one, 2^32, has two limbs of 16.
    """
    places = range(max(1, -(-(int(vector.max()) - 1).bit_length() // bits)))
    parts = [vector >> bits * place for place in places]
    parts[:-1] = [part & ((1 << bits) - 1) for part in parts[:-1]]
    return [part.astype(np.float64) for part in reversed(parts)]
