"""Integers modulo the order of secp256k1 (SEC 2): their bytes, and their derivation by SHAKE-256."""

from __future__ import annotations

from collections.abc import Iterable
from hashlib import shake_256
from operator import mul
from typing import Final

from ledgerfed.errors import InvalidValueError

ORDER: Final = 0xFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFEBAAEDCE6AF48A03BBFD25E8CD0364141
SCALAR_BYTES: Final = 32
WEIGHT_BYTES: Final = 16
"""A false equation survives a random weight of this size with probability 2^-128."""
_WIDE_BYTES: Final = 48
"""So many bytes, reduced, are uniform within 2^-128 (RFC 9380, section 5)."""


def expand(size: int, label: bytes, *parts: bytes) -> bytes:
    """Return `size` bytes that follow from a label and parts; each is hashed with its length."""
    state = shake_256(b"LFH1")
    for part in (label, *parts):
        state.update(len(part).to_bytes(8))
        state.update(part)
    return state.digest(size)


def derive(count: int, label: bytes, *parts: bytes) -> list[int]:
    """Return `count` scalars that follow from a label and parts."""
    return [wide % ORDER for wide in integers(expand(count * _WIDE_BYTES, label, *parts), _WIDE_BYTES)]


def weights(count: int, label: bytes, *parts: bytes) -> list[int]:
    """Return `count` weights below 2^128 that follow from a label and parts."""
    return integers(expand(count * WEIGHT_BYTES, label, *parts), WEIGHT_BYTES)


def cut(data: bytes, width: int) -> list[bytes]:
    """Return consecutive pieces of `width` bytes."""
    return [data[start : start + width] for start in range(0, len(data), width)]


def integers(data: bytes, width: int) -> list[int]:
    """Return the big-endian integers of `width` bytes each."""
    return list(map(int.from_bytes, cut(data, width)))


def encode(scalars: Iterable[int]) -> bytes:
    """Return the residues as 32 bytes each, big-endian."""
    return b"".join([(scalar % ORDER).to_bytes(SCALAR_BYTES) for scalar in scalars])


def decode(data: bytes, count: int) -> list[int]:
    """Return `count` scalars; InvalidValueError: the length is another, or one is not below the order."""
    if len(data) != count * SCALAR_BYTES:
        raise InvalidValueError(f"{count} scalars take {count * SCALAR_BYTES} bytes, got {len(data)}")
    scalars = integers(data, SCALAR_BYTES)
    if max(scalars) >= ORDER:
        raise InvalidValueError("a scalar must be below the order of the group")
    return scalars


def signed(scalar: int) -> int:
    """Return the integer of least magnitude with this residue."""
    return (scalar + ORDER // 2) % ORDER - ORDER // 2


def dot(left: Iterable[int], right: Iterable[int]) -> int:
    """Return the inner product, not reduced."""
    return sum(map(mul, left, right))
