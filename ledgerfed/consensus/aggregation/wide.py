"""Matrices of integers beyond 64 bits, stored as several int64 matrices, so that numpy can do the arithmetic.

The exact sum of a round's updates has entries of about 100 bits, and a matrix of Python's integers is slow.
So each entry is cut into *limbs*, the digits of a number in a large base. Here they have 24 bits, for the
base 2^24. The 39 spare bits of an int64 let many limbs be multiplied and added before anything is *carried*
to the next one.

Rules:
- a matrix is the sum of limbs[k] * 2^(24 k), where k is the limb's *place*. Every limb lies in [0, 2^24), but
  the highest takes the sign and lies in [-2^24, 2^24);
- all is int64 and exact: products stay below 2^63 for at most 2^10 columns of at most 700 bits, weighted sums
  for weights that sum to less than 2^38.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from ledgerfed.consensus.aggregation.integers import Integers
from ledgerfed.protocol.hashing import require_range

LIMB_BITS = 24
MASK = (1 << LIMB_BITS) - 1
WEIGHT_BITS = 38
"""Limbs times weights that sum to less than 2^38 stay below 2^62, which leaves room for a carry."""

Limbs = Mapping[int, Integers]


@dataclass(frozen=True, slots=True, eq=False)
class Wide:
    """A matrix of long integers.

    Attributes:
        limbs: int64 matrices of one shape, by their place k. A place that is left out is zero.
    """

    limbs: Limbs

    @staticmethod
    def of(matrices: Mapping[int, Integers]) -> Wide:
        """Return the sum of matrix * 2^shift, for int64 `matrices` below 2^62, given by their shifts."""
        parts = []
        for shift, matrix in matrices.items():
            place, bits = divmod(shift, LIMB_BITS)
            parts += [
                (place, (matrix & MASK) << bits),
                (place + 1, (matrix >> LIMB_BITS & MASK) << bits),
                (place + 2, matrix >> 2 * LIMB_BITS << bits),
            ]
        return Wide(_carry(_add_by_place(parts)))

    @staticmethod
    def from_integers(rows: Sequence[Sequence[int]]) -> Wide:
        """Return a matrix of Python integers."""
        longest = max(value.bit_length() for row in rows for value in row)
        places = range(longest // LIMB_BITS + 1)
        return Wide(
            {
                k: np.array(
                    [[_cut_limb(value >> LIMB_BITS * k, k == places[-1]) for value in row] for row in rows],
                    np.int64,
                )
                for k in places
            }
        )

    def integers(self) -> list[list[int]]:
        """Return the matrix in Python integers."""
        return _join_limbs(self.limbs)

    def diagonal(self) -> list[int]:
        """Return the diagonal in Python integers."""
        return _join_limbs({place: np.diagonal(limb)[None] for place, limb in self.limbs.items()})[0]

    def columns(self, start: int, stop: int) -> Wide:
        """Return some of the columns."""
        return Wide({place: limb[:, start:stop] for place, limb in self.limbs.items()})

    def times(self, vector: Sequence[int]) -> list[int]:
        """Return the product with a vector."""
        # Long multiplication: each limb of the matrix times each of the vector, at the sum of their places.
        column = Wide.from_integers([vector]).limbs
        products = (
            (place + k, (limb @ part[0])[None])
            for place, limb in self.limbs.items()
            for k, part in column.items()
        )
        return _join_limbs(_add_by_place(products))[0]


def weighted_sum(matrices: Iterable[tuple[Wide, int]], diagonal: int, shape: tuple[int, int]) -> Wide:
    """Return diagonal * I + the sum of weight * matrix.

    Raises:
        InvalidValueError: a weight is negative, or they sum to 2^38 or more.
    """
    total_weight = 0
    identity = np.zeros(shape, np.int64)
    np.fill_diagonal(identity, 1)
    sums = {k: identity * part for k, part in _split_into_limbs(diagonal)}
    for matrix, weight in matrices:
        total_weight += require_range(
            "the weight of a matrix", weight, 0, (1 << WEIGHT_BITS) - 1 - total_weight
        )
        for place, limb in matrix.limbs.items():
            sums[place] = sums[place] + weight * limb if place in sums else weight * limb
    return Wide(_carry(sums))


def _cut_limb(value: int, highest: bool) -> int:
    """Return the lowest 24 bits of a value, or for the `highest` limb all of it, with its sign."""
    return value if highest else value & MASK


def _split_into_limbs(value: int) -> Iterator[tuple[int, int]]:
    """Yield the limbs of a number that is not negative, at least one."""
    yield from ((k, value >> LIMB_BITS * k & MASK) for k in range(value.bit_length() // LIMB_BITS + 1))


def _add_by_place(parts: Iterable[tuple[int, Integers]]) -> dict[int, Integers]:
    """Return the sum of the matrices at each place, without carrying."""
    sums: dict[int, Integers] = {}
    for place, part in parts:
        sums[place] = sums[place] + part if place in sums else part
    return sums


def _carry(sums: Mapping[int, Integers]) -> Limbs:
    """Return the limbs of a sum of int64 matrices by place."""
    limbs: dict[int, Integers] = {}
    place, last = min(sums), max(sums)
    value = sums[place]
    # Beyond the last place, go on until the rest fits the highest limb, which keeps the sign.
    while place < last or value.max() > MASK or value.min() < ~MASK:
        limbs[place] = value & MASK
        place += 1
        value = value >> LIMB_BITS
        if place in sums:
            value = value + sums[place]
    limbs[place] = value
    return limbs


def _join_limbs(sums: Mapping[int, Integers]) -> list[list[int]]:
    """Return the sum of matrix * 2^(24 k), by k, in Python integers."""
    places = sorted(sums)
    total = sums[places[-1]].astype(object)  # Python integers, which cannot overflow
    for higher, place in zip(reversed(places), reversed(places[:-1]), strict=False):
        total = (total << LIMB_BITS * (higher - place)) + sums[place].astype(object)
    rows: list[list[int]] = (total << LIMB_BITS * places[0]).tolist()
    return rows
