"""A message between a node and its worker: four bytes of length, a JSON object, and the bytes of its arrays.

A worker imports this under the member's interpreter, so it needs the standard library and numpy only.
"""

from __future__ import annotations

import json
import struct
from collections.abc import Sequence
from typing import IO, Any, Final

import numpy as np

from ledgerfed.tasks.network.clients.client_calls import Array

Message = tuple[dict[str, Any], list[Array]]
_LENGTH: Final = struct.Struct("<I")


def send(pipe: IO[bytes], head: dict[str, Any], arrays: Sequence[Array] = ()) -> None:
    """Write a message to an unbuffered pipe; contiguous arrays are not copied. Dates become text."""
    listed = [(array.dtype.str, array.shape) for array in arrays]
    text = json.dumps({**head, "arrays": listed}, default=_plain).encode()
    _write(pipe, memoryview(_LENGTH.pack(len(text)) + text))
    for array in arrays:
        _write(pipe, _bytes(np.ascontiguousarray(array)))


def receive(pipe: IO[bytes]) -> Message:
    """Read a message into new, writable arrays; EOFError: the other side has gone."""
    (length,) = _LENGTH.unpack(_fill(pipe, memoryview(bytearray(_LENGTH.size))))
    head = json.loads(bytes(_fill(pipe, memoryview(bytearray(length)))))
    arrays = []
    for name, shape in head.pop("arrays"):
        if np.dtype(name).kind not in "biuf":
            raise ValueError(f"an array of {name} holds no numbers")
        arrays.append(np.empty(shape, name))
        _fill(pipe, _bytes(arrays[-1]))
    return head, arrays


def _plain(value: object) -> object:
    return value.tolist() if isinstance(value, np.generic | np.ndarray) else str(value)


def _bytes(array: Array) -> memoryview:
    return array.reshape(-1).view(np.uint8).data


def _write(pipe: IO[bytes], data: memoryview) -> None:
    while data:
        data = data[pipe.write(data) :]


def _fill(pipe: Any, whole: memoryview) -> memoryview:
    rest = whole
    while rest:
        count = pipe.readinto(rest)
        if not count:
            raise EOFError
        rest = rest[count:]
    return whole
