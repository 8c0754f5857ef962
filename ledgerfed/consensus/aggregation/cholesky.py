"""Cholesky factors and an eigenvalue floor in fixed point, for matrices that an adversary may have shaped.

Under secure aggregation nobody can check a single member's matrix, so their sum may not be positive
definite. All validators must still get the same model from it. So nothing here raises, or uses a float.

Rules:
- numbers are Python integers in numpy arrays, and UNIT, 2^SCALE, stands for 1. Every division rounds down;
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
"""The fractional bits of the numbers."""
UNIT: Final = 1 << SCALE
BITS: Final = 29
"""A row of a factor has a norm of at most 2^BITS, so no product of two rows leaves int64."""
LEAST_PIVOT: Final = 1 << BITS // 2
"""No diagonal entry of a factor is smaller, so that the factor can always be inverted."""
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
    """A lower triangular Cholesky factor G [d, k], with a power of two for each row.

    Attributes:
        lower: int64 [d, k]. Row i of G is `lower[i]` times 2^(shifts[i] - SCALE - BITS).
        shifts: [d].
    """

    lower: Integers
    shifts: Exact

    def times(self, columns: Exact) -> Exact:
        """Return the product of G with a matrix of m `columns`, [d, m]."""
        return exact((exact(self.lower) @ columns << self.shifts[:, None]) >> SCALE + BITS)

    def solve(self, columns: Exact) -> Exact:
        """Return the product of G^-1 with a matrix of m `columns`, [d, m], by forward substitution."""
        lower, solution = exact(self.lower), (columns << SCALE + BITS) >> self.shifts[:, None]
        for i, row in enumerate(lower):
            solution[i] = (solution[i] - row[:i] @ solution[:i]) // row[i]
        return exact(solution)

    def divide(self, vector: Exact) -> Exact:
        """Return (GG')^-1 vector, [d], by forward and then back substitution."""
        upper, solution = exact(self.lower.T), self.solve(vector[:, None])[:, 0] << 2 * BITS
        for i in reversed(range(len(upper))):
            solution[i] = (solution[i] - upper[i, i + 1 :] @ solution[i + 1 :]) // upper[i, i]
        return exact((solution << SCALE) >> self.shifts + BITS)

    def square(self) -> Exact:
        """Return GG', [d, d]."""
        scaled = exact(self.lower @ self.lower.T) << self.shifts[:, None] + self.shifts
        return exact(scaled >> SCALE + 2 * BITS)


def root(matrix: Exact, diagonal: Exact | None = None) -> Root:
    """Return the factor of a symmetric matrix [d, d], or of its first columns [d, k] and its `diagonal` [d].

    Rows are scaled by powers of two. An entry takes no more than its row's diagonal has left, and no pivot
    is below LEAST_PIVOT.
    """
    # Scale row and column i by 2^-row_exponents[i], about the root of their diagonal entry, to fit int64.
    diagonal = np.maximum(np.diagonal(matrix) if diagonal is None else diagonal, 1)
    row_exponents, pivots = exact([(value.bit_length() + 1) // 2 for value in diagonal]), matrix.shape[1]
    scaled = (matrix << 2 * BITS) >> row_exponents[:, None] + row_exponents[:pivots]
    columns = clamped(scaled, 1 << 2 * BITS).astype(np.int64)

    # Cholesky's algorithm by columns. `unspent` is each row's diagonal, less its squared entries so far.
    unspent = ((diagonal << 2 * BITS) >> 2 * row_exponents).astype(np.int64)
    lower = np.zeros(matrix.shape, np.int64)
    for j in range(pivots):
        lower[j, j] = max(LEAST_PIVOT, isqrt(int(unspent[j])))
        below = (columns[j + 1 :, j] - lower[j + 1 :, :j] @ lower[j, :j]) // lower[j, j]
        below = np.maximum(np.minimum(below, 1 << BITS), -1 << BITS)
        # An indefinite matrix asks for more than a row has left; such an entry is cut down to that.
        for i in np.flatnonzero(below * below > unspent[j + 1 :]).tolist():
            below[i] = isqrt(int(unspent[j + 1 + i])) * (1 if below[i] > 0 else -1)
        lower[j + 1 :, j] = below
        unspent[j + 1 :] -= below * below
    return Root(lower, row_exponents + SCALE // 2)


def at_least(matrix: Exact, floor: Exact) -> Exact:
    """Return the matrix nearest to a symmetric one [d, d] that exceeds `floor` in every direction.

    That is floor + (X + |X|) / 2 for X = matrix - floor. |X| is X times its sign, which the Newton-Schulz
    iteration gives (Higham, Functions of Matrices, 2008).
    """
    excess = matrix - floor
    norm = isqrt(int((excess * excess).sum())) + 1
    normalised = ((excess << BITS) // norm).astype(np.int64)
    sign = normalised
    for _ in range(SIGN_STEPS):
        sign = (3 * sign - ((sign @ sign >> BITS) @ sign >> BITS)) >> 1
        sign = (sign + sign.T) >> 1
    # X - |X| is twice the negative part of X, which is subtracted. Adding the transpose keeps it symmetric.
    negative_part = exact(normalised - (normalised @ sign >> BITS))
    return exact(matrix - ((negative_part + negative_part.T) * norm >> BITS + 2))
