"""Reads and writes safetensors, the format of published weights: a JSON header, then the tensors' bytes."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping, Sequence
from math import prod
from pathlib import Path
from typing import Any, Final

import numpy as np

from ledgerfed.errors import InvalidValueError

type Singles = np.ndarray[Any, np.dtype[np.float32]]
_TYPES: Final = {
    **{f"F{8 * size}": f"<f{size}" for size in (2, 4, 8)},
    **{f"I{8 * size}": f"<i{size}" for size in (1, 2, 4, 8)},
    **{f"U{8 * size}": f"<u{size}" for size in (1, 2, 4, 8)},
    "BOOL": "?",
}
_NAMES: Final = {np.dtype(code).name: name for name, code in _TYPES.items()}
_METADATA: Final = "__metadata__"
_UNREADABLE: Final = (OSError, ValueError, LookupError, TypeError, AttributeError)


class TensorTypeError(InvalidValueError):
    """A file may be whole, but has a tensor of a type that is not read, such as floats of 8 bits."""


def read_tensors(file: Path) -> dict[str, Singles]:
    """Return the tensors of a file by name, as float32; those stored so are loaded when they are needed.

    Raises:
        InvalidValueError: the file holds something else. The message is the bare reason.
    """
    return {name: array.astype(np.float32, copy=False) for name, array in read_stored(file).items()}


def read_stored(file: Path) -> dict[str, np.ndarray[Any, Any]]:
    """Return the tensors of a file in their own types, mapped read-only; it raises as `read_tensors` does.

    numpy has no BF16, so that becomes float32, which holds each of its values exactly.
    """
    try:
        data, listed = _parts(file)
        return {name: _tensor(name, at, data) for name, at in listed.items() if name != _METADATA}
    except TensorTypeError:
        raise
    except _UNREADABLE as error:
        raise InvalidValueError(str(error)) from error


def _tensor(name: str, at: Any, data: np.ndarray[Any, Any]) -> np.ndarray[Any, Any]:
    kind, values = at["dtype"], data[at["data_offsets"][0] : at["data_offsets"][1]]
    if kind == "BF16":  # the upper half of a float32
        return (values.view("<u2").astype(np.uint32) << 16).view(np.float32).reshape(at["shape"])
    if kind not in _TYPES:
        raise TensorTypeError(
            f"the tensor {name!r:.80} has the type {kind!r:.20}, which ledgerfed does not read; save it as "
            "F32, F16 or BF16"
        )
    return values.view(_TYPES[kind]).reshape(at["shape"])


def read_metadata(file: Path) -> dict[str, str]:
    """Return the texts in a file's header by name; it raises as `read_tensors` does."""
    try:
        _, listed = _parts(file)
        return {name: text for name, text in listed.get(_METADATA, {}).items() if isinstance(text, str)}
    except _UNREADABLE as error:
        raise InvalidValueError(str(error)) from error


def _parts(file: Path) -> tuple[np.ndarray[Any, Any], Any]:
    """Return the bytes of a file's tensors, and its header."""
    data = np.memmap(file, np.uint8, "r")
    start = 8 + int(data[:8].view("<u8")[0])
    return data[start:], json.loads(data[8:start].tobytes())


def header(tensors: Iterable[tuple[str, Sequence[int], str]], metadata: Mapping[str, str]) -> bytes:
    """Return what precedes the values of tensors with these names, shapes and numpy types, in this order.

    Raises:
        InvalidValueError: the format has no such type, or reserves the name.
    """
    listed: dict[str, Any] = {_METADATA: dict(sorted(metadata.items()))}
    start = 0
    for name, shape, dtype in tensors:
        if name in listed or dtype not in _NAMES:
            raise InvalidValueError(f"safetensors cannot hold {name!r} of {dtype}; change its name or type")
        stop = start + prod(shape) * np.dtype(dtype).itemsize
        listed[name] = {"dtype": _NAMES[dtype], "shape": list(shape), "data_offsets": [start, stop]}
        start = stop
    text = json.dumps(listed, separators=(",", ":")).encode()
    text += b" " * (-len(text) % 8)
    return len(text).to_bytes(8, "little") + text


def stored(values: np.ndarray[Any, Any], dtype: str) -> bytes:
    """Return values as a file holds them in a tensor of this numpy type."""
    return values.astype(np.dtype(dtype).newbyteorder("<"), copy=False).tobytes()
