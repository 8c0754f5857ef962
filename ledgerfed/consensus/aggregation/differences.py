"""A shard of a network's update: differences on the model's grid, in block floating point.

Each BLOCK positions share a shift, and a value is `mantissa << shift`. A shard is:
1. the number of values that are not zero, in four little-endian bytes, and the width of a mantissa, 1 or 2;
2. if at most half of the values are not zero, their positions (`aggregation.positions`) and their mantissas;
   else all mantissas. They are little-endian, in two's complement;
3. one byte for each block that is not all zeros: its shift.

Rules:
- no value is beyond +-2^DIFFERENCE_BITS;
- each of those blocks has an odd mantissa, and the width is the smallest that holds all mantissas. So the
  same values have the same bytes, and the same hash.
"""

from __future__ import annotations

import struct
from dataclasses import dataclass
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from ledgerfed.consensus.aggregation.integers import Integers
from ledgerfed.consensus.aggregation.positions import decode_positions, encode_positions, position_bytes
from ledgerfed.consensus.aggregation.shards import width_of
from ledgerfed.errors import InvalidValueError

BLOCK: Final = 256
DIFFERENCE_BITS: Final = 40
_HEADER: Final = struct.Struct("<IB")

Mantissas = npt.NDArray[Any]
"""int8 or int16."""


@dataclass(frozen=True, slots=True, eq=False)
class Blocks:
    """`mantissas` [blocks, BLOCK], zeros after the shard's end, and their `shifts`, int64 [blocks]."""

    mantissas: Mantissas
    shifts: Integers

    def values(self) -> Integers:
        """Return the values on the model's grid, int64 [blocks * BLOCK]."""
        found: Integers = self.mantissas << self.shifts[:, None]
        return found.reshape(-1)

    def square(self) -> int:
        """Return the sum of the squared values."""
        wide: Mantissas = self.mantissas.astype(np.int32 if self.mantissas.itemsize == 1 else np.int64)
        by_shift = np.zeros(DIFFERENCE_BITS + 1, np.int64)
        np.add.at(by_shift, self.shifts, np.einsum("ij,ij->i", wide, wide).astype(np.int64))
        return sum(total << 2 * shift for shift, total in enumerate(by_shift.tolist()))

    def exceeds(self, bits: int) -> bool:
        """Return whether a value is beyond +-2^bits."""
        harmless = bits + 1 - 8 * self.mantissas.itemsize
        if self.shifts.max() <= harmless:
            return False
        doubtful = self.shifts > harmless
        mantissas, most = self.mantissas[doubtful], (1 << bits) >> self.shifts[doubtful]
        return bool((mantissas.max(axis=1) > most).any() or (mantissas.min(axis=1) < -most).any())


def in_blocks(values: npt.NDArray[Any]) -> npt.NDArray[Any]:
    """Return a copy of values [size] as [blocks, BLOCK], filled up with zeros."""
    return np.concatenate([values, np.zeros(-len(values) % BLOCK, values.dtype)]).reshape(-1, BLOCK)


def encode_difference(values: Integers) -> bytes:
    """Return the shard with exactly these values, int64 [size].

    Raises:
        InvalidValueError: a value is out of range, or the mantissas of a block need more than 16 bits.
    """
    width_of(values, DIFFERENCE_BITS)
    size, blocks = len(values), in_blocks(values)
    seen = np.bitwise_or.reduce(blocks, axis=1)
    shifts = np.where(seen, np.bitwise_count((seen & -seen) - 1), 0)
    mantissas: Integers = (blocks >> shifts[:, None]).astype(np.int64, copy=False).reshape(-1)[:size]
    if (width := width_of(mantissas, DIFFERENCE_BITS)) > 2:
        raise InvalidValueError(f"a difference has mantissas of 1 or 2 bytes, these need {width}; round them")
    count, index = int(np.count_nonzero(mantissas)), b""
    if _is_sparse(count, size):
        positions = np.flatnonzero(mantissas != 0)
        index, mantissas = encode_positions(positions, size), mantissas[positions]
    body: bytes = mantissas.astype(f"<i{width}").tobytes() + shifts[seen != 0].astype(np.uint8).tobytes()
    return _HEADER.pack(count, width) + index + body


def decode_difference(data: bytes, size: int) -> Integers:
    """Return the values of a shard, int64 [size]; InvalidValueError: as `decode_blocks`."""
    return decode_blocks(data, size).values()[:size]


def decode_blocks(data: bytes, size: int) -> Blocks:
    """Return a shard of `size` values; InvalidValueError: `encode_difference` does not write it."""
    mantissas, end = _mantissas(data, size)
    words = np.bitwise_or.reduce(mantissas.view(np.int64), axis=1)  # several mantissas at a time
    used = words != 0
    odd = (words.view(mantissas.dtype) & 1).view(np.int64) != 0
    given = np.frombuffer(data, np.uint8, offset=end)
    if len(given) != np.count_nonzero(used) or (used != odd).any():
        raise InvalidValueError("each block of a difference that is not zero has a shift and an odd mantissa")
    shifts = np.zeros(len(mantissas), np.int64)
    shifts[used] = given
    blocks = Blocks(mantissas, shifts)
    if given.max(initial=0) > DIFFERENCE_BITS or blocks.exceeds(DIFFERENCE_BITS):
        raise InvalidValueError(f"a difference holds values up to 2^{DIFFERENCE_BITS}, and one is larger")
    return blocks


def _mantissas(data: bytes, size: int) -> tuple[Mantissas, int]:
    """Return the mantissas of a shard in blocks, and the offset of its shifts."""
    count, width = _HEADER.unpack_from(data) if len(data) >= _HEADER.size else (0, 0)
    sparse = _is_sparse(count, size)
    start = _HEADER.size + (position_bytes(count, size) if sparse else 0)
    end = start + width * (count if sparse else size)
    if width not in (1, 2) or len(data) < end:
        raise InvalidValueError(
            f"{len(data)} bytes are no shard of a difference of {size} values (count {count}, width {width})"
        )
    given = np.frombuffer(memoryview(data)[start:end], f"<i{width}")
    if np.count_nonzero(given) != count or (width > 1 and width_of(given, DIFFERENCE_BITS) != width):
        raise InvalidValueError(f"a shard claims {count} values that need {width} bytes, and holds others")
    if not sparse:
        return in_blocks(given), end
    mantissas = np.zeros((-(-size // BLOCK), BLOCK), given.dtype)
    mantissas.reshape(-1)[decode_positions(data[_HEADER.size : start], count, size)] = given
    return mantissas, end


def _is_sparse(count: int, size: int) -> bool:
    return 2 * count <= size
