"""The public data set of a distillation: examples without labels, pinned by the SHA-256 of their file."""

from __future__ import annotations

import hashlib
import io
import zipfile
import zlib
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

import numpy as np

from ledgerfed.data.safetensors import TensorTypeError, read_stored
from ledgerfed.errors import ConfigurationError, InvalidValueError, NotFoundError
from ledgerfed.tasks.network.clients.client_calls import Array

_NUMPY_MAGIC: Final = (b"\x93NUMPY", b"PK")
_REMEDY: Final = "save the examples as one array of numbers, as numpy.save('public.npy', x) does"


@dataclass(frozen=True, slots=True, eq=False)
class PublicSet:
    """The examples `x` [examples, ...], read-only; `digest` is the SHA-256 of the file `name`."""

    x: Array
    digest: bytes
    name: str


def read_public(source: Path | str | Any) -> PublicSet:
    """Return the public set in a .npy, .npz or safetensors file, or in an array. No pickle is read.

    Of several arrays in a file, the one named `x` counts. An array has the hash of its .npy file.
    Raises:
        NotFoundError: there is no such file.
        ConfigurationError: it holds no examples of finite numbers.
    """
    if isinstance(source, PublicSet):
        return source
    if not isinstance(source, Path | str):
        x, saved = _examples("the public set", np.asarray(source)), io.BytesIO()
        np.save(saved, x)
        return PublicSet(x, hashlib.sha256(saved.getbuffer()).digest(), "the public set")
    path = Path(source)
    try:
        data = path.read_bytes()
    except FileNotFoundError as error:
        raise NotFoundError(f"there is no {path}; name your copy of the public data set") from error
    except OSError as error:
        raise ConfigurationError(f"{path} cannot be read: {error.strerror}; {_REMEDY}") from error
    return PublicSet(_examples(str(path), _array_in(path, data)), hashlib.sha256(data).digest(), str(path))


def _array_in(path: Path, data: bytes) -> Array:
    try:
        held = np.load(io.BytesIO(data)) if data.startswith(_NUMPY_MAGIC) else read_stored(path)
        if isinstance(held, np.ndarray):
            return held
        names = list(held)
        chosen = names if len(names) == 1 else [name for name in names if name.lower() == "x"]
        if len(chosen) != 1:
            raise ConfigurationError(f"{path} holds the arrays {names!r:.200}; name the examples x")
        return np.asarray(held[chosen[0]])
    except TensorTypeError as error:
        raise ConfigurationError(f"{path}: {error}") from error
    except (InvalidValueError, ValueError, EOFError, MemoryError, zipfile.BadZipFile, zlib.error) as error:
        raise ConfigurationError(
            f"{path} is no whole .npy, .npz or safetensors file of numbers; {_REMEDY}"
        ) from error


def _examples(name: str, array: Array) -> Array:
    if array.dtype.kind not in "biuf" or not array.ndim or len(array) < 2 or not array.size:
        raise ConfigurationError(
            f"{name} holds {array.dtype} {list(array.shape)}, and needs two examples or more; {_REMEDY}"
        )
    if not (finite := np.isfinite(array)).all():
        at = np.unravel_index(finite.argmin(), array.shape)
        raise ConfigurationError(f"example {at[0]} of {name} has {array[at]}; fill it in, or leave it out")
    x: Array = array.astype(array.dtype.newbyteorder("="), order="C")
    x.flags.writeable = False
    return x
