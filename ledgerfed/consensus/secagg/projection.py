"""Shows that committed numbers are small, by masked sums of random subsets of them.

This follows the approximate range proof of Baum and Lyubashevsky (2017), which Gentry, Halevi and
Lyubashevsky (2022) use against wraparound in a group of prime order.

Soundness: numbers and masks are committed before the subsets are drawn. A number of magnitude 2^112 or more
cannot leave a projection in [0, 2^112) both when it is in the subset and when it is not. So it passes all
128 rows with probability 2^-128 at most. The width of a projection in bytes is the whole range check.

Zero knowledge: a projection near either end of the range is not shown, and the prover begins again. What is
shown is then uniform, whatever the numbers are (rejection sampling, Lyubashevsky 2009).
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import compress
from typing import Final

from ledgerfed.consensus.secagg.scalars import cut, expand

ROWS: Final = 128
PROJECTION_BYTES: Final = 14
MARGIN: Final = 1 << 48
"""Above every honest subset sum: 2^16 numbers below 2^31. A prover begins again once in 2^56 proofs."""
Matrix = Sequence[bytes]
"""Zeros and ones, in strips of eight rows: row 8s + k has bit k of byte j of strip s in column j."""
_BIT: Final = tuple(bytes(byte >> k & 1 for byte in range(256)) for k in range(8))


def subsets(width: int, seed: bytes) -> Matrix:
    """Return the matrix of `ROWS` subsets of `width` numbers that follows from a seed."""
    return cut(expand(ROWS // 8 * width, b"subsets", seed), width)


def project(matrix: Matrix, numbers: Sequence[int], masks: Sequence[int]) -> bytes:
    """Return each subset's sum plus its mask; no bytes if that would tell something of the numbers."""
    sums = (sum(compress(numbers, strip.translate(bit))) for strip in matrix for bit in _BIT)
    shown = [total + mask for total, mask in zip(sums, masks, strict=True)]
    if not all(MARGIN <= value < 256**PROJECTION_BYTES - MARGIN for value in shown):
        return b""
    return b"".join(value.to_bytes(PROJECTION_BYTES) for value in shown)


def fold_rows(matrix: Matrix, weights: Sequence[int]) -> list[int]:
    """Return the weighted sum of the rows: one number for each column."""
    strips = []
    for index, strip in enumerate(matrix):
        of_byte = [0]
        for weight in weights[8 * index : 8 * index + 8]:
            of_byte += [total + weight for total in of_byte]
        strips.append(map(of_byte.__getitem__, strip))
    return list(map(sum, zip(*strips, strict=True)))
