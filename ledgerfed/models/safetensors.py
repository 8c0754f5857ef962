"""Reads safetensors, the format of published weights: a JSON header, then the tensors' bytes."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any, Final, TypeAlias

import numpy as np

from ledgerfed.errors import InvalidValueError

Singles: TypeAlias = np.ndarray[Any, np.dtype[np.float32]]
_TYPES: Final = {"F16": "<f2", "F32": "<f4", "F64": "<f8", "I64": "<i8", "I32": "<i4", "BOOL": "?"}


def read_tensors(file: Path) -> dict[str, Singles]:
    """Return the tensors of a file by name, as float32; those stored so are loaded when they are needed.

    Raises:
        InvalidValueError: the file holds something else. The message is the bare reason.
    """
    try:
        data = np.memmap(file, np.uint8, "r")
        start = 8 + int(data[:8].view("<u8")[0])
        return {
            name: data[start + at["data_offsets"][0] : start + at["data_offsets"][1]]
            .view(_TYPES[at["dtype"]])
            .reshape(at["shape"])
            .astype(np.float32, copy=False)
            for name, at in json.loads(data[8:start].tobytes()).items()
            if name != "__metadata__"
        }
    except (OSError, ValueError, LookupError, TypeError, AttributeError) as error:
        raise InvalidValueError(str(error)) from error
