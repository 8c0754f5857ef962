"""The Elias-Fano code of ascending positions (Elias, JACM 21, 1974): about 2 + log2(size / count) bits each.

With l = floor(log2(size / count)), the code is one string of bits, the lowest bit of a byte first:
1. count + ((size - 1) >> l) bits, of which the i-th position p sets bit (p >> l) + i;
2. for each of the l low bits, the lowest first, that bit of every position;
3. zeros up to a whole byte.

No positions have no bytes.
"""

from __future__ import annotations

import numpy as np

from ledgerfed.consensus.aggregation.integers import Integers
from ledgerfed.errors import InvalidValueError


def position_bytes(count: int, size: int) -> int:
    """Return the length of the code of `count` positions below `size`."""
    low, upper = _layout(count, size)
    return (upper + low * count + 7) // 8


def encode_positions(positions: Integers, size: int) -> bytes:
    """Return the code of strictly ascending positions below `size`."""
    low, upper = _layout(len(positions), size)
    marks = np.zeros(upper, np.uint8)
    marks[(positions >> low) + np.arange(len(positions))] = 1
    planes = ((positions >> bit & 1).astype(np.uint8) for bit in range(low))
    return np.packbits(np.concatenate([marks, *planes]), bitorder="little").tobytes()


def decode_positions(data: bytes, count: int, size: int) -> Integers:
    """Return the positions, int64 [count], of a code of `position_bytes` bytes.

    Raises:
        InvalidValueError: `encode_positions` does not write it.
    """
    low, upper = _layout(count, size)
    bits = np.unpackbits(np.frombuffer(data, np.uint8), bitorder="little").view(np.bool_)
    marks, end = np.flatnonzero(bits[:upper]), upper + low * count
    if len(marks) != count or bits[end:].any():
        raise InvalidValueError(f"the positions in a shard are not the code of {count} positions")
    positions = (marks - np.arange(count)).astype(np.int64)
    for plane in bits[upper:end].reshape(low, count)[::-1]:
        positions = positions << 1 | plane
    if (positions[1:] <= positions[:-1]).any() or positions.max(initial=0) >= size:
        raise InvalidValueError(f"the positions in a shard must ascend and stay below {size}")
    return positions


def _layout(count: int, size: int) -> tuple[int, int]:
    """Return the number of low bits of a position, and the number of bits for all the high ones."""
    if not count:
        return 0, 0
    low = (size // count).bit_length() - 1
    return low, count + ((size - 1) >> low)
