"""Reads the shards of a neural network from an audit bundle.

A history's shards (`protocol.network.vector`) may be larger than the memory, so they stay in the archive and
are read one at a time. The file can change between two reads, so each read checks the hash again.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

from ledgerfed.errors import NotFoundError, VerificationError
from ledgerfed.protocol.hashing import keccak, to_hex
from ledgerfed.protocol.network.vector import ReadShard


class Shards(Mapping[bytes, bytes]):
    """A mapping from keccak-256 to shard that holds only the hashes, and reads a shard when it is asked for.

    Args:
        digests: the hashes of its shards.
        read: returns a shard by its hash. A look-up raises what this raises.
    """

    def __init__(self, digests: Iterable[bytes], read: ReadShard) -> None:
        self._digests = dict.fromkeys(digests)  # a set that keeps their order
        self._read = read

    def __getitem__(self, digest: bytes) -> bytes:
        if digest not in self._digests:
            raise KeyError(digest)
        return self._read(digest)

    def __contains__(self, digest: object) -> bool:
        return digest in self._digests  # the inherited method would read the shard

    def __iter__(self) -> Iterator[bytes]:
        return iter(self._digests)

    def __len__(self) -> int:
        return len(self._digests)


@dataclass(frozen=True, slots=True)
class ShardFile:
    """The shards in one bundle's file.

    Attributes:
        path: the file, a zip archive without compression.
        places: the offset of each shard in the file, and its size in bytes, by keccak-256.
        earlier: bundles into which the shards of old rounds were moved; a shard that this one lacks is
            looked for there.
    """

    path: Path
    places: Mapping[bytes, tuple[int, int]]
    earlier: tuple[ShardFile, ...] = ()

    def holder(self, digest: bytes) -> ShardFile | None:
        """Return the bundle that has a shard: this one, or else the first earlier one; None if none has."""
        for bundle in (self, *self.earlier):
            if digest in bundle.places:
                return bundle
        return None

    def size(self, digest: bytes) -> int:
        """Return how many bytes a shard has; KeyError: neither this bundle nor an earlier one has it."""
        holder = self.holder(digest) or self
        _, size = holder.places[digest]
        return size

    def read(self, digest: bytes) -> bytes:
        """Return a shard from the bundle that has it, and check its hash.

        Raises:
            NotFoundError: the bundle has none with this hash.
            VerificationError: the file is not the one that was opened any more.
        """
        if (holder := self.holder(digest)) is None:
            raise NotFoundError(f"the shard {to_hex(digest)} is not in the bundle")
        if holder is not self:
            return holder.read(digest)
        start, size = self.places[digest]
        try:
            with self.path.open("rb") as stream:
                stream.seek(start)
                data = stream.read(size)
        except OSError as error:
            raise VerificationError(f"{self.path} cannot be read any more: {error.strerror}") from error
        if keccak(data) != digest:
            raise VerificationError(
                f"{self.path} is damaged, or has changed while it was read; verify it again"
            )
        return data


def require_shard(digest: bytes, data: bytes) -> bytes:
    """Return a shard's `data` unchanged; VerificationError: their keccak-256 is not `digest`."""
    if (actual := keccak(data)) != digest:
        raise VerificationError(f"the shard {to_hex(digest)} hashes to {to_hex(actual)}")
    return data
