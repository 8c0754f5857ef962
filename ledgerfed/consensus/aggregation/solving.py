"""Solves a positive definite system, rounded half to even: floats propose the result, integers prove it.

A round's global model is the solution of such a system, and all validators must get the same bits. So the
result is *defined* as the exact solution rounded once (docs/adr/0001), and every method gives the same
integers. With 128 columns this one is some 400 times as fast as rational elimination:
- floats propose the next bits of the solution, integers compute the exact remainder of the right side, and so
  on (iterative refinement; in whole numbers: Wan, J. Symbolic Computation 41, 2006);
- with no eigenvalue below `least`, the error of the solution is at most |remainder| / least. Once all numbers
  within that distance round to the same integer, the rounding is proven, whatever the floats were;
- a component may lie exactly half-way between two integers. It is a fraction whose denominator is at most the
  determinant, so a value that is closer to the middle than such fractions allow is the middle;
- where floats make no progress, a triangular factorisation in integers proposes the bits: it always makes
  some. Without it, the author of an ill-conditioned update would make every validator wait.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import islice
from math import isqrt, prod

from ledgerfed.consensus.aggregation.proposal import invert
from ledgerfed.consensus.aggregation.wide import Wide
from ledgerfed.protocol.fixedpoint import divide_half_even, dot, shift_half_even

FLOAT_DIGITS, FACTOR_DIGITS = 24, 64
"""Bits that a step proposes: as many as a float usually gets right, and more from integer factors."""
PROGRESS = 4
"""The least number of bits that a step of floats must gain; otherwise integer factors take their place."""
SPARE = 96
"""Bits that the factors keep below the smallest eigenvalue."""


@dataclass(frozen=True, slots=True)
class Factors:
    """A triangular factorisation in integers, which proposes bits of a solution where floats fail.

    Attributes:
        rows: the rows U[i, i:] with UᵀD⁻¹U = 2^spare * matrix, D the diagonal of U, up to the rounding of
            each entry.
        spare: the bits by which the matrix was shifted up, so that this rounding stays small.
    """

    rows: tuple[tuple[int, ...], ...]
    spare: int

    def digits(self, right: Sequence[int], bits: int) -> list[int]:
        """Return approximately 2^bits * matrix^-1 right."""
        # Forward substitution, and then back substitution.
        remainder = [value << bits + self.spare for value in right]
        for i, row in enumerate(self.rows):
            pivot_value = remainder[i]
            remainder[i + 1 :] = [
                b - value * pivot_value // row[0]
                for b, value in zip(remainder[i + 1 :], row[1:], strict=True)
            ]
        solution: list[int] = []
        for row, b in zip(reversed(self.rows), reversed(remainder), strict=True):
            solution.insert(0, (b - dot(row[1:], solution)) // row[0])
        return solution


def factorise(matrix: Sequence[Sequence[int]], least: int) -> Factors:
    """Return the factors of a symmetric matrix that has no eigenvalue below `least`."""
    spare = max(0, SPARE - least.bit_length())
    rows = [[value << spare for value in row[i:]] for i, row in enumerate(matrix)]
    for k, pivot_row in enumerate(rows):
        for i, factor in enumerate(pivot_row[1:], start=1):
            if factor:
                rows[k + i] = [
                    value - factor * above // pivot_row[0]
                    for value, above in zip(rows[k + i], pivot_row[i:], strict=True)
                ]
    return Factors(tuple(map(tuple, rows)), spare)


def solve_half_even(matrix: Wide, right: Sequence[int], scale: int, least: int) -> tuple[int, ...]:
    """Return round_half_even(2^scale * matrix^-1 right), the components as integers.

    Args:
        matrix: d by d, symmetric positive definite, in integers of any length.
        right: d integers with as many fractional bits as the matrix.
        scale: the fractional bits of the result.
        least: above 0; no eigenvalue of the matrix is smaller.
    """
    determinant_bits = sum(value.bit_length() for value in matrix.diagonal())  # Hadamard's inequality

    # Throughout, the exact solution times 2^fraction_bits lies less than `error` away from `solution`.
    solution, fraction_bits = [0] * len(right), 0
    remainder = list(right)
    error = isqrt(dot(remainder, remainder)) // least + 1
    float_inverse, factors = invert(matrix), None  # the inverse is None if floats cannot find one
    while True:
        # Propose the next bits: by floats while they serve, else by integer factors.
        bits = FLOAT_DIGITS
        digits = None if float_inverse is None else float_inverse.digits(remainder, bits)
        if digits is None:
            float_inverse = None
            factors = factors or factorise(matrix.integers(), least)
            bits = FACTOR_DIGITS
            digits = factors.digits(remainder, bits)

        # Append them, and compute exactly what they leave of the right side.
        solution = [(x << bits) + digit for x, digit in zip(solution, digits, strict=True)]
        fraction_bits += bits
        remainder = [(b << bits) - taken for b, taken in zip(remainder, matrix.times(digits), strict=True)]
        previous_error, error = error, isqrt(dot(remainder, remainder)) // least + 1

        rounded = round_within(solution, error, fraction_bits - scale, determinant_bits)
        if rounded is not None:
            return rounded
        has_progressed = error >> (bits - PROGRESS) <= previous_error
        if not has_progressed:
            float_inverse = None


def round_within(values: Sequence[int], off: int, bits: int, largest: int) -> tuple[int, ...] | None:
    """Return the exact x * 2^-bits, rounded half to even, from an approximation; None if that is too coarse.

    Args:
        values: the approximation of each x.
        off: each x is less than this away from its value.
        bits: how many bits are rounded off.
        largest: each x * 2^-bits is a fraction with a denominator below 2^largest.
    """
    if bits <= 0:
        return None
    if bits > largest + off.bit_length() + 2:  # so precise that even a tie can be recognised
        return tuple(_round_fraction(value, off, bits) for value in values)
    low = tuple(shift_half_even(value - off, bits) for value in values)
    return low if low == tuple(shift_half_even(value + off, bits) for value in values) else None


def _round_fraction(value: int, off: int, bits: int) -> int:
    """Round a value that can be this near to a half only if it is exactly one."""
    halves = shift_half_even(2 * value, bits)
    is_half = abs((halves << bits) - 2 * value) <= 2 * off
    return shift_half_even(halves, 1) if is_half else shift_half_even(value, bits)


def back_substitute(rows: Sequence[Sequence[int]], right: Sequence[int], scale: int) -> tuple[int, ...]:
    """Return round_half_even(2^scale * R^-1 right), the components as integers.

    Args:
        rows: `rows[i]` is R[i, i:] of an upper triangular matrix with a positive diagonal.
        right: d integers; each has as many fractional bits as its row.
        scale: the fractional bits of the result.
    """
    # The solution times the determinant is whole (Cramer's rule), so only the last step rounds.
    determinant = prod(row[0] for row in rows)
    numerators: deque[int] = deque()
    for row, b in zip(reversed(rows), reversed(right), strict=True):
        rest = dot(islice(row, 1, None), numerators)
        numerators.appendleft((determinant * b - rest) // row[0])  # nothing remains
    return tuple(divide_half_even(value << scale, determinant) for value in numerators)
