"""Encodes and decodes a shard of a neural network's model: integers in the fewest bytes that hold them all.

A model's weights are one vector of fixed-point integers. It is stored and sent in shards
(`protocol.network.vector`). A shard is one byte, the *width* w, and then each value in w little-endian bytes,
in two's complement.

Rules:
- no value is beyond +-2^MODEL_BITS;
- the width is the smallest that holds all values, so the same values have the same bytes and the same hash.
"""

from __future__ import annotations

from typing import Any, Final

import numpy as np
import numpy.typing as npt

from ledgerfed.consensus.aggregation.integers import Integers
from ledgerfed.errors import InvalidValueError

MODEL_BITS: Final = 44
"""The size of a weight; the aggregation cuts a larger one down to it."""
MAX_WIDTH: Final = 6
"""The bytes that a value of MODEL_BITS and a sign need."""


def max_shard_bytes(size: int) -> int:
    """Return a length that no shard of `size` values exceeds, of a model or of an update."""
    return 5 + MAX_WIDTH * size  # an update's shard has the longer header, of 5 bytes


def width_of(values: npt.NDArray[Any], bits: int) -> int:
    """Return the fewest bytes that hold each value; InvalidValueError: one is beyond +-2^bits."""
    low, high = int(values.min(initial=0)), int(values.max(initial=0))
    if max(-low, high) > 1 << bits:
        raise InvalidValueError(f"a shard holds values up to 2^{bits}, got {max(low, high, key=abs)}")
    return max(~low, high).bit_length() // 8 + 1  # with a bit for the sign; -128 needs as many as 127


def encode_shard(values: Integers) -> bytes:
    """Return the shard with these values, int64 [size]; InvalidValueError: one is out of range."""
    width = width_of(values, MODEL_BITS)
    words = values.astype("<i8", order="C", copy=False).view(np.uint8).reshape(-1, 8)
    data = np.empty(1 + width * len(words), np.uint8)
    data[0] = width
    for place in range(width):  # numpy copies a few long columns much sooner than many short rows
        data[1 + place :: width] = words[:, place]
    return data.tobytes()


def decode_shard(data: bytes, size: int) -> Integers:
    """Return the values of a shard, int64 [size]; InvalidValueError: `encode_shard` does not write it."""
    return decode_words(data, size).astype(np.int64, copy=False)


def decode_words(data: bytes, size: int) -> npt.NDArray[Any]:
    """Return what `decode_shard` does, as int32 if that holds the values."""
    width = data[0] if data else 0
    if not 1 <= width <= MAX_WIDTH or len(data) != 1 + width * size:
        raise InvalidValueError(
            f"a model's shard has its width and {size} values of 1 to {MAX_WIDTH} bytes, got the width "
            f"{width} and {len(data)} bytes"
        )
    # numpy has no integers of 3, 5 or 6 bytes. So read overlapping words of 4 or 8, `width` bytes apart. Each
    # ends with a value, and begins with bytes before it, which the shift drops; zeros pad the first one.
    word = 4 if width <= 4 else 8
    words = np.ndarray((size,), f"<i{word}", bytes(word - width + 1) + data, 2, (width,))
    values: npt.NDArray[Any] = words.copy()  # aligned words are shifted several at a time
    values >>= 8 * (word - width)
    if (needed := width_of(values, MODEL_BITS)) != width:
        raise InvalidValueError(f"the values of a model's shard need {needed} bytes each, and it has {width}")
    return values
