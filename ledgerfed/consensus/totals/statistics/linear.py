"""Vectors and symmetric matrices with 128 binary places; every product and quotient is rounded down.

Totals have 64 places. The other 64 keep the digits of an inverse, whose entries can be as small as 2^-60.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from math import isqrt
from typing import Final

from ledgerfed.consensus.totals.quantities import UNIT_BITS
from ledgerfed.protocol.fixedpoint import dot

PLACES: Final = 128
ONE: Final = 1 << PLACES
_MARGIN_BITS: Final = 7
"""A pivot of 2^7 times the rounding of its sum gives a standard error to about 0.3 %."""
_HIGHEST_FLOOR: Final = ONE >> 16
"""The pivot of a separated term falls to about 2^-12 before the fit names it."""
_FLOAT_BITS: Final = 42
"""So many bits are sure in a sum of squares that a member has added up in floats."""

Vector = Sequence[int]
Matrix = Sequence[Vector]


def widened(totals: Vector) -> list[int]:
    """Return decoded totals with these places."""
    return [total << (PLACES - UNIT_BITS) for total in totals]


def as_numbers(values: Vector) -> tuple[str, ...]:
    """Return values as an ask carries them, with the places of totals."""
    return tuple(str(value >> (PLACES - UNIT_BITS)) for value in values)


def times(left: int, right: int) -> int:
    """Return the product."""
    return left * right >> PLACES


def over(above: int, below: int) -> int:
    """Return the quotient."""
    return (above << PLACES) // below


def root(value: int) -> int:
    """Return the square root, and 0 for a negative value."""
    return isqrt(max(0, value) << PLACES)


def inner(left: Vector, right: Vector) -> int:
    """Return the inner product, rounded once."""
    return dot(left, right) >> PLACES


def applied(matrix: Matrix, vector: Vector) -> list[int]:
    """Return the matrix times the vector."""
    return [inner(row, vector) for row in matrix]


def triangle_size(width: int) -> int:
    """Return the number of entries on and above the diagonal."""
    return width * (width + 1) // 2


def symmetric(triangle: Vector, width: int) -> Matrix:
    """Return the matrix with this upper triangle, which runs by rows."""
    rest = iter(triangle)
    upper = {(i, j): next(rest) for i in range(width) for j in range(i, width)}
    return [[upper[min(i, j), max(i, j)] for j in range(width)] for i in range(width)]


@dataclass(frozen=True, slots=True)
class PivotFloor:
    """A pivot counts as 0 up to `least`, and up to 2^-`share_bits` of its column's sum of squares."""

    least: int
    share_bits: int

    @classmethod
    def above(cls, rounding: int) -> PivotFloor:
        """Return the floor of a matrix whose entries are off by about `rounding`."""
        return cls(min(max(1, rounding) << _MARGIN_BITS, _HIGHEST_FLOOR), _FLOAT_BITS)

    def of(self, squares: int) -> int:
        """Return the part of a sum of squares that cannot be told from rounding."""
        return max(self.least, squares >> self.share_bits)


FIXED_FLOOR: Final = PivotFloor(ONE >> 24, share_bits=36)
"""For matrices that no range scales, and for all under rules without `scales_pivot_floor`."""


def inverse_of(matrix: Matrix, floor: PivotFloor = FIXED_FLOOR) -> Matrix | int:
    """Return the inverse of a positive definite matrix, or else a column that the others explain.

    It sweeps the columns in order (the sweep operator). A column is explained if its pivot is at most
    the `floor`, or would be if it were swept last. The second test also bounds the inverse.
    """
    floors = [floor.of(row[j]) for j, row in enumerate(matrix)]
    swept = [[*row] for row in matrix]
    for k, least in enumerate(floors):
        head, pivot = swept[k], swept[k][k]
        if pivot <= least:
            return k
        for i, factor in enumerate(head):
            swept[i] = [old - factor * above // pivot for old, above in zip(swept[i], head, strict=True)]
        swept[k] = [over(value, pivot) for value in head]
        swept[k][k] = over(-ONE, pivot)
        for row, value in zip(swept, swept[k], strict=True):
            row[k] = value
    explained = [j for j, least in enumerate(floors) if not 0 < -swept[j][j] * least < ONE * ONE]
    return explained[-1] if explained else [[-value for value in row] for row in swept]


def part_of(matrix: Matrix, kept: Sequence[int]) -> Matrix:
    """Return these rows and columns."""
    return [[matrix[i][j] for j in kept] for i in kept]


def partial_inverse(matrix: Matrix, floor: PivotFloor) -> tuple[list[int], Matrix]:
    """Return the columns that are left when each that the others explain is dropped, and their inverse."""
    kept = [*range(len(matrix))]
    while isinstance(inverse := inverse_of(part_of(matrix, kept), floor), int):
        del kept[inverse]
    return kept, inverse


def inverse_without(matrix: Matrix, dropped: Collection[int], floor: PivotFloor) -> Matrix | int:
    """Return what `inverse_of` does for the other columns, with zeros in place of the `dropped` ones."""
    kept = [j for j in range(len(matrix)) if j not in dropped]
    if isinstance(inverse := inverse_of(part_of(matrix, kept), floor), int):
        return kept[inverse]
    rows = {i: dict(zip(kept, row, strict=True)) for i, row in zip(kept, inverse, strict=True)}
    return [[rows.get(i, {}).get(j, 0) for j in range(len(matrix))] for i in range(len(matrix))]


def score_test(score: Vector, variance: Matrix, floor: PivotFloor = FIXED_FLOOR) -> tuple[int, int]:
    """Return the chi-square statistic of a score, and its degrees of freedom."""
    kept, inverse = partial_inverse(variance, floor)
    own = [score[j] for j in kept]
    return max(0, inner(own, applied(inverse, own))), len(kept)


def updated_inverse(inverse: Matrix, step: Vector, fall: Vector) -> Matrix:
    """Return the BFGS update of an inverse, after the gradient has fallen by `fall` over a `step`.

    Without curvature along the step, it is the inverse as it was.
    """
    curvature = inner(fall, step)
    if curvature <= 0:
        return inverse
    expected = applied(inverse, fall)
    weight = ONE + over(inner(fall, expected), curvature)
    pairs = [*zip(step, expected, strict=True)]
    return [
        [
            old + (times(weight, s * t) - s * f - e * t) // curvature
            for old, (t, f) in zip(row, pairs, strict=True)
        ]
        for row, (s, e) in zip(inverse, pairs, strict=True)
    ]
