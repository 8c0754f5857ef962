"""Multiplies many points by public scalars and adds them, by Pippenger's bucket method.

libsecp256k1 offers no such routine, but it adds a list of points quickly. For each digit of the scalars, the
points are sorted into buckets by that digit; each bucket's sum then counts for the bits that its digit has.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from btclib_secp256k1 import CData, ffi, keys, lib
from btclib_secp256k1.context import ctx

_DIGIT_BITS: Final = 6
"""The fastest for 2,500 points."""
_DIGITS: Final = 1 << _DIGIT_BITS


def bucket_sum(scalars: Sequence[int], points: Sequence[CData]) -> bytes | None:
    """Return the sum of scalars from 0 on times parsed points, compressed; None is the point at infinity."""
    total: list[CData] = []
    for shift in reversed(range(0, max(scalars, default=0).bit_length(), _DIGIT_BITS)):
        buckets: list[list[CData]] = [[] for _ in range(_DIGITS)]
        for scalar, point in zip(scalars, points, strict=True):
            buckets[scalar >> shift & _DIGITS - 1].append(point)
        sums = [(digit, point) for digit in range(1, _DIGITS) for point in _added(buckets[digit])]
        for bit in reversed(range(_DIGIT_BITS)):
            total = _added(total + total + [point for digit, point in sums if digit >> bit & 1])
    return keys.serialize(total[0]) if total else None


def _added(points: list[CData]) -> list[CData]:
    """Return the sum as a list of one point, or of none for the point at infinity."""
    if len(points) < 2:
        return points
    total = ffi.new("secp256k1_pubkey *")
    return [total] if lib.secp256k1_ec_pubkey_combine(ctx, total, points, len(points)) else []
