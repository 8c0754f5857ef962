"""Reads the shards that a network's model or update names, one at a time, and checks them against the basis.

Every function raises InvalidValueError for a vector that does not fit the basis, and lets the NotFoundError
of `read` through. That the bytes have their hash is for `read` to ensure.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any, Final, TypeVar

import numpy as np
import numpy.typing as npt

from ledgerfed.consensus.aggregation.differences import Blocks, decode_blocks
from ledgerfed.consensus.aggregation.integers import Integers
from ledgerfed.consensus.aggregation.shards import MAX_WIDTH, decode_words
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.network_basis import NetworkBasis
from ledgerfed.protocol.vector import ReadShard, VectorUpdate

HEAD_BYTES: Final = 5
_Decoded = TypeVar("_Decoded", npt.NDArray[Any], Blocks)


class KeptShard(bytes):
    """A shard that `read` returns many times; it is decoded once, into arrays that nobody can change."""

    decoded: dict[tuple[object, int], Any]

    def __new__(cls, data: bytes) -> KeptShard:
        shard = super().__new__(cls, data)
        shard.decoded = {}
        return shard


def may_be_shard(head: bytes) -> bool:
    """Return whether a blob's first HEAD_BYTES state a width, as shards do and no text does."""
    return bool(head) and (1 <= head[0] <= MAX_WIDTH or head[4:5] in (b"\x01", b"\x02"))


def model_values(basis: NetworkBasis, model: GlobalModel, read: ReadShard) -> Iterator[Integers]:
    """Yield the values of each shard of a model's weights."""
    return (words.astype(np.int64, copy=False) for words in model_words(basis, model, read))


def model_words(basis: NetworkBasis, model: GlobalModel, read: ReadShard) -> Iterator[npt.NDArray[Any]]:
    """Yield what `model_values` does, as int32 where that holds a shard: only to compare or convert."""
    for span, digest in _spans(basis, model.width, model.shards[: len(basis.initial)], "model"):
        yield _decoded(decode_words, read(digest), len(span))


def update_blocks(basis: NetworkBasis, update: VectorUpdate, read: ReadShard) -> Iterator[Blocks]:
    """Yield each shard of an update; it must be zero in the tensors that are not trained."""
    frozen = basis.frozen
    for span, digest in _spans(basis, update.width, update.shards, "update"):
        blocks = _decoded(decode_blocks, read(digest), len(span))
        for held in frozen:
            start, stop = max(held.start, span.start), min(held.stop, span.stop)
            if start < stop and blocks.mantissas.reshape(-1)[start - span.start : stop - span.start].any():
                raise InvalidValueError(
                    f"the update changes a tensor that is not floating-point, at {held.start} of the vector"
                )
        yield blocks


def _decoded(decode: Callable[[bytes, int], _Decoded], shard: bytes, size: int) -> _Decoded:
    if not isinstance(shard, KeptShard):
        return decode(shard, size)
    if (decode, size) not in shard.decoded:
        made = decode(shard, size)
        for array in (made.mantissas, made.shifts) if isinstance(made, Blocks) else (made,):
            array.setflags(write=False)
        shard.decoded[decode, size] = made
    found: _Decoded = shard.decoded[decode, size]
    return found


def _spans(
    basis: NetworkBasis, width: int, shards: tuple[bytes, ...], what: str
) -> Iterator[tuple[range, bytes]]:
    spans = basis.spans
    if (width, len(shards)) != (spans[-1].stop, len(spans)):
        raise InvalidValueError(
            f"the {what} has {width} values in {len(shards)} shards, and the federation's "
            f"network has {spans[-1].stop} in {len(spans)}"
        )
    return zip(spans, shards, strict=True)
