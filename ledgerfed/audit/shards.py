"""The shards of a network federation's history, which are read one at a time and never all held at once."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

from ledgerfed.errors import NotFoundError, VerificationError
from ledgerfed.protocol.hashing import keccak, to_hex
from ledgerfed.protocol.vector import ReadShard


class Shards(Mapping[bytes, bytes]):
    """Shards by keccak-256; each is read when it is asked for, which raises what `read` raises."""

    def __init__(self, digests: Iterable[bytes], read: ReadShard) -> None:
        self._digests, self._read = dict.fromkeys(digests), read

    def __getitem__(self, digest: bytes) -> bytes:
        if digest not in self._digests:
            raise KeyError(digest)
        return self._read(digest)

    def __contains__(self, digest: object) -> bool:
        return digest in self._digests

    def __iter__(self) -> Iterator[bytes]:
        return iter(self._digests)

    def __len__(self) -> int:
        return len(self._digests)


@dataclass(frozen=True, slots=True)
class ShardFile:
    """The shards in the bundle at `path`: where each begins, and its size, by keccak-256.

    A shard that it lacks is looked for in the `earlier` bundles.
    """

    path: Path
    places: Mapping[bytes, tuple[int, int]]
    earlier: tuple[ShardFile, ...] = ()

    def holder(self, digest: bytes) -> ShardFile | None:
        """Return the first of these bundles that has a shard."""
        return next((one for one in (self, *self.earlier) if digest in one.places), None)

    def size(self, digest: bytes) -> int:
        """Return the bytes of a shard that is in one of these bundles."""
        return (self.holder(digest) or self).places[digest][1]

    def read(self, digest: bytes) -> bytes:
        """Return a shard.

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
    """Return the bytes of a shard; VerificationError: they have another hash."""
    if (found := keccak(data)) != digest:
        raise VerificationError(f"the shard {to_hex(digest)} hashes to {to_hex(found)}")
    return data
