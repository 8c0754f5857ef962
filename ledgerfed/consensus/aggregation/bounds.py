"""Proves with short integers that most pairs are clearly apart, so that few are compared in long ones.

The search for copies compares every update with every other, and so does the search for the robust centre.
An update is a triangular R and a vector z in long integers. This file gives two quick tests: by the *chord*,
the squared distance between two vectors' directions, and by a lower bound of the distance ||z - R theta||^2.

Rules:
- a vector is shortened to a norm of 2^26, its direction exact to one unit in every component; so products of
  two are exact (`aggregation.integers`), and the error of shortening is bounded;
- a bound errs on one side only: pairs that it calls apart are apart, and exact integers decide the rest.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import lru_cache
from math import isqrt

import numpy as np
import numpy.typing as npt

from ledgerfed.consensus.aggregation.integers import Integers, factor
from ledgerfed.protocol.fixedpoint import FixedVector, dot

UNIT_BITS = 26
"""A direction has a norm of 2^26, so the product of two is below 2^53, and exact as a float."""
SHORT_BITS, HALF_BITS = 40, 20
"""`unit` first scales a vector to 40 bits, and squares it in halves of 20, which int64 can multiply."""
SLACK_BITS = 10
"""A lower bound gives up 2^-10 of itself, and 2^10 times the squared rounding error, to be certain."""
LARGEST = 1 << 40
"""Lower bounds of distances are cut off here, so that they stay within int64. In Q16, 65536 stands for 1."""
STRETCH_BITS = 8
"""The fractional bits of the squared length by which a direction of coefficients is stretched back."""
BLOCK = 1 << 21
"""The number of products computed at once: 16 MiB."""

Flags = npt.NDArray[np.bool_]


@dataclass(frozen=True, slots=True, eq=False)
class Directions:
    """The directions of n integer vectors with d components each.

    Attributes:
        units: int64 [n, d]; each row has a norm of about 2^26.
    """

    units: Integers

    def chords(self, theirs: Directions) -> Iterator[Integers]:
        """Yield for each of our directions its squared distance from all of `theirs`, int64 [m]."""
        their_rows, squares = factor(theirs.units), (theirs.units * theirs.units).sum(axis=1)
        rows_at_once = max(1, BLOCK // len(squares))
        for start in range(0, len(self.units), rows_at_once):
            ours = self.units[start : start + rows_at_once]
            for unit, products in zip(ours, their_rows.products(ours), strict=True):
                yield squares + (unit * unit).sum() - 2 * products

    def reach(self, numerator: int, denominator: int) -> int:
        """Return the largest chord of two vectors within an angle, whose squared sine is the given ratio.

        For angles of 90 degrees and more it is that of 90 degrees. With s the squared sine, the squared chord
        2 - 2 sqrt(1 - s) is at most s + s^2; shortening moves each end by less than sqrt(d) + 1.
        """
        square = min(1 << 2 * UNIT_BITS, (numerator << 2 * UNIT_BITS) // denominator + 1)
        chord = isqrt(square + (square * square >> 2 * UNIT_BITS) + 1) + 1
        return (chord + 2 * (isqrt(self.units.shape[1]) + 2)) ** 2


def directions(units: Sequence[Integers]) -> Directions:
    """Return at least one vector's directions, each computed by `unit`."""
    return Directions(np.stack(units))


def unit(vector: Sequence[int]) -> Integers:
    """Return the direction of a vector; zeros give zeros, which are about equally far from all directions."""
    longest = max(value.bit_length() for value in vector)
    if not longest:
        return np.zeros(len(vector), np.int64)
    excess = longest - SHORT_BITS
    value = np.array(
        [component >> excess if excess > 0 else component << -excess for component in vector], np.int64
    )
    high, low = value >> HALF_BITS, value & (1 << HALF_BITS) - 1
    square = (int((high * high).sum()) << HALF_BITS) + 2 * int((high * low).sum()) << HALF_BITS
    norm = isqrt(square + int((low * low).sum()))
    direction: Integers = (value << 62 - SHORT_BITS) // (norm >> SHORT_BITS + UNIT_BITS - 62)
    return direction


def least_distances(
    rows: Sequence[Sequence[Sequence[int]]],
    z: Sequence[Sequence[int]],
    thetas: Sequence[FixedVector],
    row_scale: int,
) -> Iterator[Integers]:
    """Yield for each R and z a lower bound of ||z - R theta||^2 / d for every theta, Q16, int64 [m].

    Args:
        rows: `rows[k][i]` is R_k[i, i:], upper triangular, at scale 2^-row_scale.
        z: the right sides, at the same scale.
        thetas: the m vectors of coefficients; at least one.
        row_scale: the fractional bits of R and z.
    """
    d = len(z[0])
    # R theta - z is [R, -z] times (theta, 1). So shorten both, multiply them, and scale the square back.
    directions_and_lengths = [_compute_direction(theta) for theta in thetas]
    theta_directions = factor(np.stack([direction for direction, _ in directions_and_lengths]))
    lengths = np.array([length for _, length in directions_and_lengths], np.int64)
    rounding_error = d * (2 * (isqrt(d + 1) + 1) + 2) ** 2 << SLACK_BITS
    updates_at_once = max(1, BLOCK // (d * len(thetas)))
    for start in range(0, len(rows), updates_at_once):
        block = slice(start, start + updates_at_once)
        shortened = [_shorten(R, right) for R, right in zip(rows[block], z[block], strict=True)]
        errors = theta_directions.products(np.concatenate([matrix for matrix, _ in shortened])) >> UNIT_BITS
        squares = (errors * errors).reshape(len(shortened), d, len(thetas)).sum(axis=1)
        for square, (_, dropped) in zip(squares, shortened, strict=True):
            least = np.maximum(square - (square >> SLACK_BITS) - rounding_error, 0)
            yield (_shift(least, 2 * (row_scale - dropped) - 16) * lengths >> STRETCH_BITS) // d


@lru_cache(maxsize=1 << 14)
def _compute_direction(theta: FixedVector) -> tuple[Integers, int]:
    """Return the direction of (theta, 1) and |(theta, 1)|^2 at 2^-STRETCH_BITS, rounded down, at most 2^20.

    Cached, as later rounds that remember the update need it again.
    """
    extended = (*theta.values, 1 << theta.scale)
    return unit(extended), min(1 << 20, dot(extended, extended) << STRETCH_BITS >> 2 * theta.scale)


def _shorten(rows: Sequence[Sequence[int]], z: Sequence[int]) -> tuple[Integers, int]:
    """Return [R, -z] with rows of a norm below 2^26, and how many bits were dropped for it."""
    largest = max(dot(row, row) + b * b for row, b in zip(rows, z, strict=True))
    dropped = max(0, isqrt(largest).bit_length() + 1 - UNIT_BITS)
    matrix = np.zeros((len(z), len(z) + 1), np.int64)
    for i, (row, b) in enumerate(zip(rows, z, strict=True)):
        matrix[i, i:] = [value >> dropped for value in (*row, -b)]
    return matrix, dropped


def _shift(values: Integers, bits: int) -> Integers:
    """Return values * 2^-bits rounded down, at most LARGEST."""
    left, right = min(max(-bits, 0), 62), min(max(bits, 0), 62)
    shifted: Integers = np.minimum(values >> right, LARGEST >> left) << left
    return shifted
