"""Packs payloads: fields of a few bits each, the highest bit first, and small floats.

Every value has exactly one encoding: padding is zero, a small float is in its shortest form.
"""

from __future__ import annotations

import struct
from collections.abc import Iterable, Sequence
from functools import lru_cache

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.fixedpoint import round_significant
from ledgerfed.protocol.hashing import require_range

SIGNIFICANT_BITS = 24
"""How many binary digits a small float has."""
LANE = 32
"""Long runs of fields move all at once, each in so many bits of one large integer."""


def pack(fields: Iterable[tuple[int, int]]) -> bytes:
    """Return fields of (value, bits), negative values in two's complement, filled up with zeros to a byte."""
    text = "".join(format(value & ((1 << width) - 1), f"0{width}b") for value, width in fields)
    size = (len(text) + 7) // 8
    return int(text.ljust(8 * size, "0"), 2).to_bytes(size, "big") if size else b""


def joined(values: Sequence[int], width: int) -> tuple[int, int]:
    """Return a run of values that fit `width` bits, fewer than LANE, as one field for `pack`."""
    ones, masks = _lanes(len(values), width)
    number = int.from_bytes(struct.pack(f">{len(values)}i", *values)) & ones * ((1 << width) - 1)
    for level, low in enumerate(masks):
        lower_groups = number & low
        number = lower_groups | (number ^ lower_groups) >> (LANE - width << level)
    return number, len(values) * width


def _split(number: int, count: int, width: int) -> list[int]:
    """Return the signed values that `joined` made this number of."""
    ones, masks = _lanes(count, width)
    for level, low in reversed([*enumerate(masks)]):
        lower_groups = number & low
        number = lower_groups | (number ^ lower_groups) << (LANE - width << level)
    number |= (number >> width - 1 & ones) * ((1 << LANE) - (1 << width))
    return list(struct.unpack(f">{count}i", number.to_bytes(count * LANE // 8)))


@lru_cache(maxsize=8)
def _lanes(count: int, width: int) -> tuple[int, tuple[int, ...]]:
    """Return a 1 in each lane, and for each level the bits of the lower of two neighbouring groups."""

    def repeated(pattern: int, lanes: int) -> int:
        return int.from_bytes(pattern.to_bytes(lanes * LANE // 8) * -(-count // lanes))

    levels = range((count - 1).bit_length())
    return repeated(1, 1), tuple(repeated((1 << (width << level)) - 1, 2 << level) for level in levels)


class Fields:
    """Reads the fields that `pack` joined, one after the other."""

    def __init__(self, data: bytes) -> None:
        self._bits = format(int.from_bytes(data, "big"), f"0{8 * len(data)}b")
        self._place = 0

    def unsigned(self, count: int, width: int) -> list[int]:
        """Return the next `count` fields of `width` bits as they are."""
        start, self._place = self._place, self._place + count * width
        bits = self._bits
        return [int(bits[place : place + width], 2) for place in range(start, self._place, width)]

    def signed(self, count: int, width: int) -> list[int]:
        """Return the next `count` fields of `width` bits, in two's complement."""
        if count and width < LANE:
            return _split(self.unsigned(1, count * width)[0], count, width)
        half = 1 << width - 1
        return [(value ^ half) - half for value in self.unsigned(count, width)]

    def end(self) -> None:
        """Check that nothing but zeros follows; raises InvalidValueError."""
        rest = self._bits[self._place :]
        if "1" in rest:
            raise InvalidValueError(f"the padding of the payload is not zero: {rest}")


def require_small_float(name: str, value: int, lowest: int) -> None:
    """Check that `value` is an integer from `lowest` below 2^63 with at most 24 significant bits."""
    require_range(name, value, lowest, (1 << 63) - 1)
    if round_significant(value, SIGNIFICANT_BITS) != value:
        raise InvalidValueError(f"{name} has at most {SIGNIFICANT_BITS} significant bits, got {value}")


def pack_float(value: int) -> int:
    """Return the u32 of a small float: e * 2^24 + m for the value m * 2^e."""
    shift = max(0, value.bit_length() - SIGNIFICANT_BITS)
    return shift << SIGNIFICANT_BITS | value >> shift


def unpack_float(packed: int) -> int:
    """Return the value of a u32; raises InvalidValueError when it could be written shorter."""
    shift, mantissa = packed >> SIGNIFICANT_BITS, packed & ((1 << SIGNIFICANT_BITS) - 1)
    if shift and not mantissa >> SIGNIFICANT_BITS - 1:
        raise InvalidValueError(f"the small float 0x{packed:08x} is not in its shortest form")
    return mantissa << shift
