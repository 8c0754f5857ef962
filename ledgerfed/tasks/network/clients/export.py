"""A certified network as a safetensors file: the same bytes on every machine, made one shard at a time."""

from __future__ import annotations

import warnings
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

import numpy as np

from ledgerfed.consensus.aggregation.sharded import model_values
from ledgerfed.data.safetensors import header, stored
from ledgerfed.errors import StoreError
from ledgerfed.outputs import write_output
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.network.basis import VARIANCE, NetworkBasis
from ledgerfed.protocol.network.vector import ReadShard
from ledgerfed.tasks.network.clients.client_calls import Array
from ledgerfed.tasks.network.clients.grid import listed
from ledgerfed.tasks.network.clients.running_statistics import as_members_see


def write_safetensors(
    path: Path, basis: NetworkBasis, model: GlobalModel, read: ReadShard, *, round_number: int | None = None
) -> None:
    """Write `safetensors_pieces` to a file, whole or not at all; StoreError: it cannot be written."""
    _write(path, safetensors_pieces(basis, model, read, round_number=round_number))


def safetensors_pieces(
    basis: NetworkBasis, model: GlobalModel, read: ReadShard, *, round_number: int | None = None
) -> Iterator[bytes]:
    """Yield a model's file: its tensors in their own types, with `model_hash` and `round` as metadata.

    The built-in Transformer's description is the metadata `builtin`, and the hash of frozen weights that did
    not travel is `frozen_sha256`. It warns of a negative running variance, which rules 6 let through.
    Raises:
        NotFoundError: `read` lacks a shard.
        InvalidValueError: the model does not fit the basis.
    """
    metadata = {"model_hash": to_hex(model.hash())}
    if basis.builtin is not None:
        metadata["builtin"] = basis.builtin
    if basis.pinned is not None:
        metadata["frozen_sha256"] = basis.pinned.hex()
    if round_number is not None:
        metadata["round"] = str(round_number)
    yield header(((tensor.name, tensor.shape, tensor.dtype) for tensor in basis.tensors), metadata)
    shards = model_values(basis, model, read)
    rest: Array = np.empty(0)
    negative: dict[str, None] = {}
    for tensor in as_members_see(basis).tensors:
        missing = tensor.size
        while missing:
            if not rest.size:
                rest = next(shards) * 2.0**-basis.scale  # exact: a model's values have at most 45 bits
            part, rest = rest[:missing], rest[missing:]
            missing -= part.size
            if tensor.statistic == VARIANCE and part.min() < 0:
                negative[tensor.name] = None
            with np.errstate(over="ignore"):  # float16, as a client gets it
                piece = stored(part, tensor.dtype)
            yield piece
    if negative:
        warnings.warn(negative_variances([*negative]), stacklevel=2)


def negative_variances(names: Sequence[str]) -> str:
    """Return the line that says of these tensors that they hold a negative variance."""
    return (
        f"the certified model has a negative running variance in {listed(names)}, so it may predict NaN; set "
        "those values to 0 after loading, or train a further round"
    )


def write_arrays(path: Path, arrays: Mapping[str, Array], *, private: bool = False) -> None:
    """Write a member's own model, which no round has certified; StoreError: it cannot be written."""

    def pieces() -> Iterator[bytes]:
        yield header(((name, array.shape, array.dtype.name) for name, array in arrays.items()), {})
        yield from (stored(array, array.dtype.name) for array in arrays.values())

    _write(path, pieces(), private=private)


def _write(path: Path, pieces: Iterator[bytes], *, private: bool = False) -> None:
    try:
        write_output(Path(path), pieces, private=private)
    except StoreError:
        raise
    except OSError as error:
        raise StoreError(f"{path} cannot be written: {error.strerror}; choose another file") from error
