"""Encodes and decodes Solidity's ABI (docs.soliditylang.org) for the types that RoundLedger uses.

Rules:
- types are `uint256`, `int256`, `bool`, `address`, `bytes32`, `bytes`, arrays of static ones, and structs;
- an address is 20 bytes, an array or a struct a tuple;
- data is read as the contract reads it: extra bytes between and after the values are ignored.

The offline verifier reads calls and logs with this, so it needs no Ethereum library; nodes use `ledger.abi`.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from functools import cache
from typing import Any, Final

from ledgerfed.errors import InvalidValueError

WORD: Final = 32
_ARRAY: Final = re.compile(r"(.+)\[(\d*)\]")
_STRUCT: Final = re.compile(r"\((.+)\)")


def encode(types: Sequence[str], values: Sequence[Any]) -> bytes:
    """Return the encoding of arguments, or of the fields of a struct.

    Raises:
        InvalidValueError: there are more or fewer values than types, or one does not fit its type.
    """
    if len(types) != len(values):
        raise InvalidValueError(f"{len(types)} values are needed, got {len(values)}")
    parts = [_encode(kind, value) for kind, value in zip(types, values, strict=True)]
    head, tail = b"", b""
    behind = sum(_head_bytes(kind) for kind in types)
    for kind, part in zip(types, parts, strict=True):
        if _is_dynamic(kind):
            head += _word(behind + len(tail))
            tail += part
        else:
            head += part
    return head + tail


def decode(types: Sequence[str], data: bytes) -> tuple[Any, ...]:
    """Return the values that `data` encodes.

    Raises:
        InvalidValueError: the data ends too early, or holds a number that is too large for its type.
    """
    return _fields(types, data, 0)


def _fields(types: Sequence[str], data: bytes, start: int) -> tuple[Any, ...]:
    values, at = [], start
    for kind in types:
        values.append(_decode(kind, data, start + _number(data, at) if _is_dynamic(kind) else at))
        at += _head_bytes(kind)
    return tuple(values)


def _encode(kind: str, value: Any) -> bytes:
    if kind == "bytes":
        return b"".join((_word(len(value)), value, bytes(-len(value) % WORD)))
    if array := _ARRAY.fullmatch(kind):
        length = b"" if array[2] else _word(len(value))
        return length + encode((array[1],) * int(array[2] or len(value)), value)
    if fields := _struct(kind):
        return encode(fields, value)
    if kind in ("bytes32", "address"):
        size = WORD if kind == "bytes32" else 20
        if not isinstance(value, bytes) or len(value) != size:
            raise InvalidValueError(f"{kind} is {size} bytes, got {value!r}")
        return bytes(WORD - size) + value
    return _word(value, signed=kind == "int256")


def _decode(kind: str, data: bytes, at: int) -> Any:
    if kind == "bytes":
        return _slice(data, at + WORD, _number(data, at))
    if array := _ARRAY.fullmatch(kind):
        length = int(array[2] or _number(data, at))
        at += 0 if array[2] else WORD
        _slice(data, at, length * _head_bytes(array[1]))  # before a claimed length costs memory
        return _fields((array[1],) * length, data, at)
    if fields := _struct(kind):
        return _fields(fields, data, at)
    word = _slice(data, at, WORD)
    if kind == "bytes32":
        return word
    if kind == "address":
        return word[-20:]
    number = int.from_bytes(word, signed=kind == "int256")
    return bool(number) if kind == "bool" else number


@cache
def _is_dynamic(kind: str) -> bool:
    """Return whether values of a type vary in length; such values are stored behind the others."""
    return kind == "bytes" or kind.endswith("[]") or any(map(_is_dynamic, _struct(kind)))


@cache
def _head_bytes(kind: str) -> int:
    """Return how many bytes a value, or its offset, takes in the first part of the encoding."""
    if _is_dynamic(kind):
        return WORD
    if array := _ARRAY.fullmatch(kind):
        return int(array[2]) * _head_bytes(array[1])
    return sum(map(_head_bytes, _struct(kind))) or WORD


@cache
def _struct(kind: str) -> tuple[str, ...]:
    """Return the types of a struct's fields, empty for other types; no struct here contains another."""
    found = _STRUCT.fullmatch(kind)
    return tuple(found[1].split(",")) if found else ()


def _word(value: int, *, signed: bool = False) -> bytes:
    try:
        return value.__index__().to_bytes(WORD, signed=signed)
    except (AttributeError, OverflowError) as error:
        raise InvalidValueError(f"{value!r} is no number of 256 bits") from error


def _number(data: bytes, at: int) -> int:
    return int.from_bytes(_slice(data, at, WORD))


def _slice(data: bytes, at: int, size: int) -> bytes:
    found = data[at : at + size]
    if len(found) != size:
        raise InvalidValueError(f"{size} bytes are needed from byte {at} on, there are {len(found)}")
    return found
