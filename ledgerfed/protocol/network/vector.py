"""A neural network's update, and its canonical bytes, the payload.

The update is the difference between a member's trained weights and those of the global model from which it
started. That vector, like the weights themselves, is cut into parts, *shards*, which are named by their
hashes. They travel and are aggregated one by one (`consensus.aggregation.differences` has their format). So
the payload holds only those hashes.

It is `LFV1`, the number of values as four little-endian bytes, and the keccak-256 of each shard. From version
7 of the protocol's rules on, it begins with `LFV2` if the author's loss has stopped falling. The payload is
revealed with the member's opening (`protocol.leaf`), and does not repeat what that holds.
"""

from __future__ import annotations

import struct
from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.protocol.hashing import require_hash, require_range, to_hex
from ledgerfed.protocol.leaf import MAX_SAMPLES, Opening
from ledgerfed.protocol.network.basis import MAX_SHARDS, MAX_VALUES

VECTOR: Final = 3
"""The number by which a model names its kind, if it is made of these updates."""
MAGIC: Final = b"LFV1"
MAGIC_IF_STALLED: Final = b"LFV2"
_HEADER: Final = struct.Struct("<4sI")
MAX_PAYLOAD_BYTES: Final = _HEADER.size + 32 * MAX_SHARDS

ReadShard = Callable[[bytes], bytes]
"""Returns the bytes with a hash; NotFoundError: they are not here."""


@dataclass(frozen=True, slots=True)
class VectorUpdate:
    """A member's difference of weights.

    Attributes:
        schema: the hash of the agreed network's description; from the opening.
        base_model: the hash of the global model from which it was trained; from the opening.
        n_samples: the number of examples that the member claims; from the opening.
        width: the number of values in the vector.
        shards: the hashes of its shards, in order.
        has_stalled: whether the member's loss has stopped falling, which counts towards an early stop.
    """

    schema: bytes
    base_model: bytes
    n_samples: int
    width: int
    shards: tuple[bytes, ...]
    has_stalled: bool = False

    def __post_init__(self) -> None:
        require_hash("schema of an update", self.schema)
        require_hash("base_model of an update", self.base_model)
        require_range("the sample count of an update", self.n_samples, 0, MAX_SAMPLES)
        require_shards("an update", self.width, self.shards)


def require_shards(what: str, size: int, shards: tuple[bytes, ...]) -> None:
    """Check the size and the shards' hashes of a vector; InvalidValueError: one is malformed."""
    require_range(f"the width of {what}", size, 1, MAX_VALUES)
    require_range(f"the number of shards of {what}", len(shards), 1, MAX_SHARDS)
    for digest in shards:
        require_hash(f"a shard of {what}", digest)


def no_shards(digest: bytes) -> bytes:
    """Raise NotFoundError: the `ReadShard` of a task without shards."""
    raise NotFoundError(f"the shard {to_hex(digest)} is not here; pull it by its hash")


def split_hashes(data: bytes) -> tuple[bytes, ...]:
    """Return the hashes that follow one another in `data`; the last one may be cut."""
    return tuple(data[start : start + 32] for start in range(0, len(data), 32))


def encode_vector(update: VectorUpdate) -> bytes:
    """Return the payload of an update, without the values in its opening."""
    magic = MAGIC_IF_STALLED if update.has_stalled else MAGIC
    return _HEADER.pack(magic, update.width) + b"".join(update.shards)


def decode_vector(payload: bytes, opening: Opening) -> VectorUpdate:
    """Decode a payload together with its opening; InvalidValueError: it is no such update."""
    if not _HEADER.size <= len(payload) <= MAX_PAYLOAD_BYTES or payload[:4] not in (MAGIC, MAGIC_IF_STALLED):
        raise InvalidValueError(
            f"the payload of a network's update begins with {MAGIC!r} and has {_HEADER.size} to "
            f"{MAX_PAYLOAD_BYTES} bytes, got {payload[:4]!r} and {len(payload)}"
        )
    width, shards = _HEADER.unpack_from(payload)[1], split_hashes(payload[_HEADER.size :])
    has_stalled = payload.startswith(MAGIC_IF_STALLED)
    return VectorUpdate(opening.schema, opening.base_model, opening.n_samples, width, shards, has_stalled)
