"""Encodes and decodes a shard of a neural network's update, in block floating point.

An update is the difference between a member's trained weights and the global model's, as one vector of
integers in the model's fixed point (its *grid*). It travels in shards (`protocol.network.vector`). Within a
shard, each BLOCK positions are a *block* and share a shift, and a value is `mantissa << shift`.

A shard's bytes are:
1. the number of values that are not zero, in four little-endian bytes, and the mantissas' width,
   1 or 2 bytes;
2. if at most half of the values are not zero, their positions (in the Elias-Fano code) and their mantissas;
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
"""The number of neighbouring values that share a shift."""
DIFFERENCE_BITS: Final = 40
"""The size of a value: the aggregation multiplies it exactly as two halves of 20 bits."""
_HEADER: Final = struct.Struct("<IB")
"""The number of values that are not zero, and the width of a mantissa."""

Mantissas = npt.NDArray[Any]
"""int8 or int16."""


@dataclass(frozen=True, slots=True, eq=False)
class Blocks:
    """A decoded shard.

    Attributes:
        mantissas: [blocks, BLOCK], with zeros after the shard's end.
        shifts: int64 [blocks].
    """

    mantissas: Mantissas
    shifts: Integers

    def values(self) -> Integers:
        """Return the values on the model's grid, int64 [blocks * BLOCK]."""
        shifted: Integers = self.mantissas << self.shifts[:, None]
        return shifted.reshape(-1)

    def square(self) -> int:
        """Return the sum of the squared values."""
        # Blocks with the same shift are added in int64, and only those few sums are shifted, exactly.
        wide: Mantissas = self.mantissas.astype(np.int32 if self.mantissas.itemsize == 1 else np.int64)
        by_shift = np.zeros(DIFFERENCE_BITS + 1, np.int64)
        np.add.at(by_shift, self.shifts, np.einsum("ij,ij->i", wide, wide).astype(np.int64))
        return sum(total << 2 * shift for shift, total in enumerate(by_shift.tolist()))

    def exceeds(self, bits: int) -> bool:
        """Return whether a value is beyond +-2^bits."""
        safe_shift = bits + 1 - 8 * self.mantissas.itemsize  # up to it, even the largest mantissa fits
        if self.shifts.max() <= safe_shift:
            return False
        doubtful = self.shifts > safe_shift
        mantissas, limits = self.mantissas[doubtful], (1 << bits) >> self.shifts[doubtful]
        return bool((mantissas.max(axis=1) > limits).any() or (mantissas.min(axis=1) < -limits).any())


def in_blocks(values: npt.NDArray[Any]) -> npt.NDArray[Any]:
    """Return a copy of values [size] as [blocks, BLOCK], filled up with zeros."""
    return np.concatenate([values, np.zeros(-len(values) % BLOCK, values.dtype)]).reshape(-1, BLOCK)


def encode_difference(values: Integers) -> bytes:
    """Return the shard with exactly these values, int64 [size].

    Raises:
        InvalidValueError: a value is out of range, or the mantissas of a block need more than 16 bits.
    """
    width_of(values, DIFFERENCE_BITS)  # raises if a value is out of range
    size, blocks = len(values), in_blocks(values)

    # A block's shift is the number of low bits that are zero in all its values.
    set_bits = np.bitwise_or.reduce(blocks, axis=1)
    shifts = np.where(set_bits, np.bitwise_count((set_bits & -set_bits) - 1), 0)
    mantissas: Integers = (blocks >> shifts[:, None]).astype(np.int64, copy=False).reshape(-1)[:size]
    if (width := width_of(mantissas, DIFFERENCE_BITS)) > 2:
        raise InvalidValueError(f"a difference has mantissas of 1 or 2 bytes, these need {width}; round them")

    count, position_code = int(np.count_nonzero(mantissas)), b""
    if _is_sparse(count, size):
        positions = np.flatnonzero(mantissas != 0)
        position_code, mantissas = encode_positions(positions, size), mantissas[positions]
    body: bytes = mantissas.astype(f"<i{width}").tobytes() + shifts[set_bits != 0].astype(np.uint8).tobytes()
    return _HEADER.pack(count, width) + position_code + body


def decode_difference(data: bytes, size: int) -> Integers:
    """Return the values of a shard, int64 [size]; InvalidValueError: as `decode_blocks`."""
    return decode_blocks(data, size).values()[:size]


def decode_blocks(data: bytes, size: int) -> Blocks:
    """Return a shard of `size` values; InvalidValueError: `encode_difference` does not write it."""
    mantissas, end = _decode_mantissas(data, size)
    words = np.bitwise_or.reduce(mantissas.view(np.int64), axis=1)  # several mantissas at a time
    has_values = words != 0
    has_odd_mantissa = (words.view(mantissas.dtype) & 1).view(np.int64) != 0
    stored_shifts = np.frombuffer(data, np.uint8, offset=end)
    if len(stored_shifts) != np.count_nonzero(has_values) or (has_values != has_odd_mantissa).any():
        raise InvalidValueError("each block of a difference that is not zero has a shift and an odd mantissa")
    shifts = np.zeros(len(mantissas), np.int64)
    shifts[has_values] = stored_shifts
    blocks = Blocks(mantissas, shifts)
    if stored_shifts.max(initial=0) > DIFFERENCE_BITS or blocks.exceeds(DIFFERENCE_BITS):
        raise InvalidValueError(f"a difference holds values up to 2^{DIFFERENCE_BITS}, and one is larger")
    return blocks


def _decode_mantissas(data: bytes, size: int) -> tuple[Mantissas, int]:
    """Return the mantissas of a shard in blocks, and the offset of its shifts."""
    count, width = _HEADER.unpack_from(data) if len(data) >= _HEADER.size else (0, 0)
    sparse = _is_sparse(count, size)
    start = _HEADER.size + (position_bytes(count, size) if sparse else 0)
    end = start + width * (count if sparse else size)
    if width not in (1, 2) or len(data) < end:
        raise InvalidValueError(
            f"{len(data)} bytes are no shard of a difference of {size} values (count {count}, width {width})"
        )
    stored = np.frombuffer(memoryview(data)[start:end], f"<i{width}")
    if np.count_nonzero(stored) != count or (width > 1 and width_of(stored, DIFFERENCE_BITS) != width):
        raise InvalidValueError(f"a shard claims {count} values that need {width} bytes, and holds others")
    if not sparse:
        return in_blocks(stored), end
    mantissas = np.zeros((-(-size // BLOCK), BLOCK), stored.dtype)
    mantissas.reshape(-1)[decode_positions(data[_HEADER.size : start], count, size)] = stored
    return mantissas, end


def _is_sparse(count: int, size: int) -> bool:
    """Return whether a shard with `count` values that are not zero lists their positions."""
    return 2 * count <= size
