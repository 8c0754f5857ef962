"""Step 11 of an audit for a neural network: computes each round's weights again, from the round before.

A network's model is a document that lists the hashes of its shards. An audit bundle holds the shards of the
updates and of the genesis model, but of no later model. So rounds are replayed in order, in one process, and
each hands its new shards to the next. In memory are the model that a round starts from, the new one, and the
one that the auditor asked for; updates are read a shard at a time.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from functools import partial

from ledgerfed.audit.decisions import Decision, Progress
from ledgerfed.errors import NotFoundError
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.network.basis import NetworkBasis
from ledgerfed.protocol.network.vector import ReadShard


@dataclass(frozen=True, slots=True)
class CertifiedWeights:
    """A network's weights after a round that a quorum of validators has certified.

    Attributes:
        round: the round's number; 0 for genesis.
        basis: the members' agreed description of the network, with the layout of its weights.
        model: the model's document, which lists the hashes of its shards in order.
        shards: the bytes of those shards, by keccak-256.
    """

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
    """Decide every certified round again, and return the weights of one of them.

    Args:
        found: the certified rounds, oldest first, each with the inputs of its decision.
        count: how many they are, for `progress`.
        genesis: the weights before the first round.
        read: returns a shard of an update by its hash.
        wanted: the round whose weights are returned; None for the last certified one.
        progress: is told after each round how many are replayed, and of how many.

    Returns:
        The weights; None if the `wanted` round is not certified.

    Raises:
        VerificationError: a round's outcome differs from the certified one; the first is reported.
    """
    newest = genesis
    wanted_weights = genesis if wanted == 0 else None
    for done, decision in enumerate(found, 1):
        _, trace, documents = decision.certificate  # its events on the chain, and what it certified
        # `replay` raises unless it arrives at the certified model, so these shards have that model's hashes.
        new_shards = decision.replay(partial(_read_shard, newest, read))
        by_hash = dict(zip(documents.model.shards, new_shards, strict=True))
        newest = CertifiedWeights(trace.number, newest.basis, documents.model, by_hash)
        if trace.number == wanted:
            wanted_weights = newest
        if progress is not None:
            progress(done, count)
    return newest if wanted is None else wanted_weights


def _read_shard(base: CertifiedWeights, read_from_bundle: ReadShard, digest: bytes) -> bytes:
    """Return a shard of the model that the round starts from, or else one of an update."""
    if digest in base.shards:
        return base.shards[digest]
    return read_from_bundle(digest)
