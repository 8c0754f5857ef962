"""Replays a network federation: each model's shards follow from those of the one before, and the updates.

A bundle holds only the genesis model's shards, so rounds are replayed in order, in one process. In memory are
the base model, the new one, and the one that the auditor asked for; updates are read a shard at a time.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from functools import partial

from ledgerfed.audit.decisions import Decision, Progress
from ledgerfed.errors import NotFoundError
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.network_basis import NetworkBasis
from ledgerfed.protocol.vector import ReadShard


@dataclass(frozen=True, slots=True)
class CertifiedWeights:
    """The `model` that a `round` certified, 0 for genesis, with its `shards` by keccak-256."""

    round: int
    basis: NetworkBasis
    model: GlobalModel
    shards: Mapping[bytes, bytes] = field(compare=False, repr=False)

    def read(self, digest: bytes) -> bytes:
        """Return one of the model's shards; NotFoundError: it has none with this hash."""
        if digest not in self.shards:
            raise NotFoundError(f"the model of round {self.round} has no shard {to_hex(digest)}")
        return self.shards[digest]


def replay_network(
    found: Iterable[Decision],
    count: int,
    genesis: CertifiedWeights,
    read: ReadShard,
    wanted: int | None,
    progress: Progress | None = None,
) -> CertifiedWeights | None:
    """Replay `count` decisions; return the weights of the `wanted` round, None if it certified none.

    Without a round, they are the last ones. `read` returns the updates' shards.
    Raises:
        VerificationError: a decision differs; the first one is reported.
    """
    last, kept = genesis, genesis if wanted == 0 else None
    for done, decision in enumerate(found, 1):
        _, trace, documents = decision.certificate
        shards = decision.replay(partial(_shard, last, read))
        by_hash = dict(zip(documents.model.shards, shards, strict=True))
        last = CertifiedWeights(trace.number, last.basis, documents.model, by_hash)
        kept = last if wanted == trace.number else kept
        if progress is not None:
            progress(done, count)
    return last if wanted is None else kept


def _shard(base: CertifiedWeights, read: ReadShard, digest: bytes) -> bytes:
    return base.shards[digest] if digest in base.shards else read(digest)
