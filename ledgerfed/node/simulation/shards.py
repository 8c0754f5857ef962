"""Keeps the shards of a simulation's models and updates in memory, and measures them."""

from __future__ import annotations

from collections.abc import Iterable

from ledgerfed.consensus import needed_shards
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.network.vector import ReadShard, no_shards


class MemoryShards:
    """A store of shards, which all members of a run share; `held` has the shards by hash."""

    def __init__(self, shards: Iterable[bytes] = ()) -> None:
        self.held = {keccak(data): data for data in shards}

    def put(self, data: bytes) -> bytes:
        """Store a shard and return its hash."""
        self.held[digest := keccak(data)] = data
        return digest

    def get(self, digest: bytes) -> bytes:
        """Return the shard with this hash; NotFoundError: it was never stored."""
        return self.held[digest] if digest in self.held else no_shards(digest)


def sizes_with_shards(
    config: FederationConfig, evidence: RoundEvidence, *, payload: ReadShard, shard: ReadShard
) -> dict[int, int]:
    """Return the bytes of each opened update with the shards that it names, by index."""
    heads = {opening: payload(opening.update_hash) for opening in evidence.openings}
    return {
        opening.index: len(head) + sum(len(shard(digest)) for digest in needed_shards(config, opening, head))
        for opening, head in heads.items()
    }
