"""The Elias-Fano code of ascending positions (Elias, JACM 21, 1974): about 2 + log2(size / count) bits each.

A sparse update of a neural network sends only `count` of its `size` values, and says by this code where they
stand. With l = floor(log2(size / count)), the code is one string of bits, the lowest bit of a byte first:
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
    low_bits, mark_bits = _count_bits(count, size)
    return (mark_bits + low_bits * count + 7) // 8


def encode_positions(positions: Integers, size: int) -> bytes:
    """Return the code of strictly ascending positions below `size`."""
    low_bits, mark_bits = _count_bits(len(positions), size)
    marks = np.zeros(mark_bits, np.uint8)
    marks[(positions >> low_bits) + np.arange(len(positions))] = 1
    # Part 2: a plane holds the same bit of all positions.
    planes = ((positions >> bit & 1).astype(np.uint8) for bit in range(low_bits))
    return np.packbits(np.concatenate([marks, *planes]), bitorder="little").tobytes()


def decode_positions(data: bytes, count: int, size: int) -> Integers:
    """Return the positions, int64 [count], of a code of `position_bytes` bytes.

    Raises:
        InvalidValueError: `encode_positions` does not write it.
    """
    low_bits, mark_bits = _count_bits(count, size)
    bits = np.unpackbits(np.frombuffer(data, np.uint8), bitorder="little").view(np.bool_)
    marks, end = np.flatnonzero(bits[:mark_bits]), mark_bits + low_bits * count
    if len(marks) != count or bits[end:].any():
        raise InvalidValueError(f"the positions in a shard are not the code of {count} positions")
    positions = (marks - np.arange(count)).astype(np.int64)
    for plane in bits[mark_bits:end].reshape(low_bits, count)[::-1]:
        positions = positions << 1 | plane
    if (positions[1:] <= positions[:-1]).any() or positions.max(initial=0) >= size:
        raise InvalidValueError(f"the positions in a shard must ascend and stay below {size}")
    return positions


def _count_bits(count: int, size: int) -> tuple[int, int]:
    """Return l, the number of a position's low bits, and the length of part 1, the marks."""
    if not count:
        return 0, 0
    low_bits = (size // count).bit_length() - 1
    return low_bits, count + ((size - 1) >> low_bits)
