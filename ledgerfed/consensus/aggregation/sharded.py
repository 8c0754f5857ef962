"""Reads a neural network's model or update one shard at a time, and checks it against the agreed network.

Models and updates are long vectors of fixed-point integers, kept in shards (`protocol.network.vector`).
`read` returns a shard's bytes by its hash, and ensures that they have it. The `basis` describes the agreed
network: its tensors, and the positions of the vector that each shard holds, its *span*.

Every function raises InvalidValueError for a vector that does not fit the basis, and lets the NotFoundError
of `read` through. A generator does so when it reaches the fault, so earlier shards may have been yielded.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from ledgerfed.consensus.aggregation.differences import Blocks, decode_blocks
from ledgerfed.consensus.aggregation.integers import Integers
from ledgerfed.consensus.aggregation.shards import MAX_WIDTH, decode_words
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.network.basis import NetworkBasis
from ledgerfed.protocol.network.vector import ReadShard, VectorUpdate

HEAD_BYTES: Final = 5
"""The head of a shard states its bytes per value: in byte 0 of a model's, and in byte 4 of an update's."""


class KeptShard(bytes):
    """A shard that `read` returns many times; it is decoded once, into arrays that nobody can change.

    Attributes:
        decoded: the results so far, by the decoding function and the number of values.
    """

    decoded: dict[tuple[object, int], Any]

    def __new__(cls, data: bytes) -> KeptShard:
        shard = super().__new__(cls, data)
        shard.decoded = {}
        return shard


def may_be_shard(head: bytes) -> bool:
    """Return whether a stored blob may be a shard, by its first HEAD_BYTES; code that deletes shards asks.

    A model's values have 1 to MAX_WIDTH (6) bytes and an update's 1 or 2. No document's text has such a byte.
    """
    return bool(head) and (1 <= head[0] <= MAX_WIDTH or head[4:5] in (b"\x01", b"\x02"))


def model_values(basis: NetworkBasis, model: GlobalModel, read: ReadShard) -> Iterator[Integers]:
    """Yield the values of each shard of a model's weights."""
    return (words.astype(np.int64, copy=False) for words in model_words(basis, model, read))


def model_words(basis: NetworkBasis, model: GlobalModel, read: ReadShard) -> Iterator[npt.NDArray[Any]]:
    """Yield what `model_values` does, but as int32 where a shard fits it; sums of these can overflow."""
    # The weights have as many shards as the `initial` model; any further ones hold an optimiser's state.
    weight_shards = model.shards[: len(basis.initial)]
    for span, digest in _pair_spans_with_hashes(basis, model.width, weight_shards, "model"):
        yield _decode_once(decode_words, read(digest), len(span))


def update_blocks(basis: NetworkBasis, update: VectorUpdate, read: ReadShard) -> Iterator[Blocks]:
    """Yield each shard of an update, as blocks of mantissas that share a shift.

    The update must be zero in the *frozen* tensors, those that are not floating-point and so not trained.
    """
    frozen = basis.frozen
    for span, digest in _pair_spans_with_hashes(basis, update.width, update.shards, "update"):
        blocks = _decode_once(decode_blocks, read(digest), len(span))
        for tensor_positions in frozen:
            start, stop = max(tensor_positions.start, span.start), min(tensor_positions.stop, span.stop)
            if start < stop and blocks.mantissas.reshape(-1)[start - span.start : stop - span.start].any():
                raise InvalidValueError(
                    f"the update changes a tensor that is not floating-point, at {tensor_positions.start} of "
                    "the vector"
                )
        yield blocks


def _decode_once[Decoded: (npt.NDArray[Any], Blocks)](
    decode: Callable[[bytes, int], Decoded], shard: bytes, size: int
) -> Decoded:
    """Return the decoded shard; that of a `KeptShard` is remembered."""
    if not isinstance(shard, KeptShard):
        return decode(shard, size)
    if (decode, size) not in shard.decoded:
        result = decode(shard, size)
        for array in (result.mantissas, result.shifts) if isinstance(result, Blocks) else (result,):
            array.setflags(write=False)
        shard.decoded[decode, size] = result
    remembered: Decoded = shard.decoded[decode, size]
    return remembered


def _pair_spans_with_hashes(
    basis: NetworkBasis, width: int, shards: tuple[bytes, ...], what: str
) -> Iterator[tuple[range, bytes]]:
    """Return each shard's span with its hash, after a check of the numbers of values (`width`) and shards."""
    spans = basis.spans
    if (width, len(shards)) != (spans[-1].stop, len(spans)):
        raise InvalidValueError(
            f"the {what} has {width} values in {len(shards)} shards, and the federation's "
            f"network has {spans[-1].stop} in {len(spans)}"
        )
    return zip(spans, shards, strict=True)
