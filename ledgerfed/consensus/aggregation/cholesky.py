"""Cholesky factors and an eigenvalue floor in fixed point, for matrices that an adversary may have shaped.

Nothing here raises. Rules:
- numbers are Python integers at scale 2^-SCALE, in numpy arrays; every division rounds down;
- a factor is defined by its algorithm. That of a positive definite matrix is right to about 2^-BITS of the
  diagonal, and that of any other matrix is the factor of some positive definite one.
"""

from __future__ import annotations

from dataclasses import dataclass
from math import isqrt
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from ledgerfed.consensus.aggregation.integers import Integers

Exact = npt.NDArray[Any]
"""Python integers, at scale 2^-SCALE unless a name says otherwise."""
SCALE: Final = 40
UNIT: Final = 1 << SCALE
BITS: Final = 29
"""A row of a factor has a norm of at most 2^BITS, so no product of two rows leaves int64."""
LEAST_PIVOT: Final = 1 << BITS // 2
SIGN_STEPS: Final = 28
"""Each step takes a small eigenvalue 1.5 times as far: those above 2^-13 of the norm reach their sign."""


def exact(values: Any) -> Exact:
    """Return integers, or rows of them, as an array that cannot overflow."""
    return np.array(values, object)


def diagonal_matrix(values: Any) -> Exact:
    """Return the matrix with this diagonal."""
    matrix = np.zeros((len(values), len(values)), object)
    np.fill_diagonal(matrix, exact(values))
    return matrix


def clamped(values: Exact, most: Any) -> Exact:
    """Return values cut to between -most and most."""
    return exact(np.maximum(np.minimum(values, most), -most))


@dataclass(frozen=True, slots=True, eq=False)
class Root:
    """A lower triangular factor G [d, k]: row i is `lower[i]`, int64, times 2^(shifts[i] - SCALE - BITS)."""

    lower: Integers
    shifts: Exact

    def times(self, columns: Exact) -> Exact:
        """Return G columns, [d, m]."""
        return exact((exact(self.lower) @ columns << self.shifts[:, None]) >> SCALE + BITS)

    def solve(self, columns: Exact) -> Exact:
        """Return G^-1 columns, [d, m]."""
        lower, found = exact(self.lower), (columns << SCALE + BITS) >> self.shifts[:, None]
        for i, row in enumerate(lower):
            found[i] = (found[i] - row[:i] @ found[:i]) // row[i]
        return exact(found)

    def divide(self, vector: Exact) -> Exact:
        """Return (GG')^-1 vector, [d]."""
        upper, found = exact(self.lower.T), self.solve(vector[:, None])[:, 0] << 2 * BITS
        for i in reversed(range(len(upper))):
            found[i] = (found[i] - upper[i, i + 1 :] @ found[i + 1 :]) // upper[i, i]
        return exact((found << SCALE) >> self.shifts + BITS)

    def square(self) -> Exact:
        """Return GG', [d, d]."""
        scaled = exact(self.lower @ self.lower.T) << self.shifts[:, None] + self.shifts
        return exact(scaled >> SCALE + 2 * BITS)


def root(matrix: Exact, diagonal: Exact | None = None) -> Root:
    """Return the factor of a symmetric matrix [d, d], or of its first columns [d, k] and its `diagonal` [d].

    Rows are scaled by powers of two. An entry takes no more than its row's diagonal has left, and no pivot
    is below LEAST_PIVOT.
    """
    diagonal = np.maximum(np.diagonal(matrix) if diagonal is None else diagonal, 1)
    halves, pivots = exact([(value.bit_length() + 1) // 2 for value in diagonal]), matrix.shape[1]
    scaled = (matrix << 2 * BITS) >> halves[:, None] + halves[:pivots]
    columns = clamped(scaled, 1 << 2 * BITS).astype(np.int64)
    left = ((diagonal << 2 * BITS) >> 2 * halves).astype(np.int64)
    lower = np.zeros(matrix.shape, np.int64)
    for j in range(pivots):
        lower[j, j] = max(LEAST_PIVOT, isqrt(int(left[j])))
        below = (columns[j + 1 :, j] - lower[j + 1 :, :j] @ lower[j, :j]) // lower[j, j]
        below = np.maximum(np.minimum(below, 1 << BITS), -1 << BITS)
        for i in np.flatnonzero(below * below > left[j + 1 :]).tolist():
            below[i] = isqrt(int(left[j + 1 + i])) * (1 if below[i] > 0 else -1)
        lower[j + 1 :, j] = below
        left[j + 1 :] -= below * below
    return Root(lower, halves + SCALE // 2)


def at_least(matrix: Exact, floor: Exact) -> Exact:
    """Return the matrix nearest to a symmetric one [d, d] that exceeds `floor` in every direction.

    That is floor + (X + |X|) / 2 for X = matrix - floor. |X| is X times its sign, which the Newton-Schulz
    iteration gives (Higham, Functions of Matrices, 2008).
    """
    excess = matrix - floor
    norm = isqrt(int((excess * excess).sum())) + 1
    unit = ((excess << BITS) // norm).astype(np.int64)
    sign = unit
    for _ in range(SIGN_STEPS):
        sign = (3 * sign - ((sign @ sign >> BITS) @ sign >> BITS)) >> 1
        sign = (sign + sign.T) >> 1
    below = exact(unit - (unit @ sign >> BITS))
    return exact(matrix - ((below + below.T) * norm >> BITS + 2))
