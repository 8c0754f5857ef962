"""Exact arithmetic on arrays of integers.

An integer below 2^53 is a float64, and so is every sum of such integers that stays below 2^53. So a float64
matrix product of integers rounds nothing, and BLAS kernel, threads, order and fused multiply-adds cannot
change a bit. It is much quicker than numpy's product of int64 matrices.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import numpy as np
import numpy.typing as npt

Integers = npt.NDArray[np.int64]


@dataclass(frozen=True, slots=True, eq=False)
class Factor:
    """One side of many exact matrix products, converted to floats only once.

    Attributes:
        rows: integers [n, d], held as float64.
    """

    rows: npt.NDArray[np.float64]

    def products(self, others: Integers) -> Integers:
        """Return the products of `others`, int64 [m, d], with these rows, int64 [m, n].

        The caller ensures that the norms of two rows multiply to less than 2^53: then no part of their
        product reaches 2^53 either (Cauchy and Schwarz).
        """
        result: Integers = (others.astype(np.float64) @ self.rows.T).astype(np.int64)
        return result

    def gram(self) -> Integers:
        """Return the products of these rows with each other, int64 [n, n], on the same condition."""
        result: Integers = (self.rows @ self.rows.T).astype(np.int64)
        return result

    def weighted(self, weights: Integers) -> Integers:
        """Return weights @ rows, int64 [m, d]; the absolute values in each sum must add up to below 2^53."""
        result: Integers = (weights.astype(np.float64) @ self.rows).astype(np.int64)
        return result


def factor(rows: Integers) -> Factor:
    """Convert int64 rows to a `Factor`."""
    return Factor(rows.astype(np.float64))


def shifted_factor(mantissas: npt.NDArray[Any], shifts: Integers) -> Factor:
    """Return n rows in block floating point as a `Factor` [n, k * b].

    Each row has k blocks of b short `mantissas` [n, k, b]. A value is its mantissa shifted left by its
    block's entry of `shifts` [n, k], and must stay below 2^53.
    """
    rows = mantissas.astype(np.float64)
    rows *= (1 << shifts).astype(np.float64)[:, :, None]
    return Factor(rows.reshape(len(rows), -1))


def byte_gram(mantissas: npt.NDArray[Any], shifts: Integers) -> Integers:
    """Return `shifted_factor(mantissas, shifts).gram()` sooner, for int8 mantissas in blocks of b <= 1024.

    Within a block, every part of the product of two rows of mantissas is an integer of at most 2^24. A
    float32 holds that, and is multiplied twice as fast. The blocks are shifted and added in int64, so the
    caller only ensures that the norms of two rows multiply to less than 2^63.
    """
    blocks = mantissas.transpose(1, 0, 2).astype(np.float32, order="C")
    products = (blocks @ blocks.transpose(0, 2, 1)).astype(np.int64)
    steps = 1 << shifts.T
    result: Integers = np.einsum("kij,ki,kj->ij", products, steps, steps)
    return result


def block_sum(mantissas: npt.NDArray[Any], weights: Integers) -> Integers:
    """Return the sum of n rows of short integers [n, k, b], each block times its weight [n, k], as [k * b].

    The absolute values in each sum must add up to below 2^53.
    """
    blocks = mantissas.transpose(1, 0, 2).astype(np.float64, order="C")
    block_weights = weights.T.astype(np.float64, order="C")[:, None, :]
    result: Integers = (block_weights @ blocks).astype(np.int64).reshape(-1)
    return result
