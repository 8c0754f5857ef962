"""Deletes the shards that nothing needs any more: old models, and what no certified round has held.

These are the updates and models of aborted rounds, updates that too few validators held, and the models of
outcomes that were not certified or fell. Audits read none of them. Gate V6 compares hashes, a challenge reads
no shard, and an update that is still offered is a draft. Rules:
- a shard is a candidate once it is listed as loose (`store.loose_blobs`), and `kept_rounds` rounds have ended
  since its last use. So it outlasts a certificate that falls, and a fork as deep as those rounds;
- blobs are named by content, so an update can name any blob as its shard. A candidate therefore stays if a
  certified round holds it, if the genesis or a kept model names it, or if it is no shard but a document;
- the certified rounds are read once after a start, a few at a time. Nothing is deleted before that is done.

Internal: it may change in any release.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ledgerfed.consensus import needed_shards
from ledgerfed.consensus.aggregation.sharded import HEAD_BYTES, may_be_shard
from ledgerfed.consensus.history import held_openings
from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.rounds.fetching import Fetcher
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.leaf import Opening
from ledgerfed.protocol.replay.rounds import CertifiedRound

if TYPE_CHECKING:
    from ledgerfed.store.blobs import BlobStore

ROUNDS_AT_ONCE: Final = 25


def kept_rounds(config: FederationConfig) -> int:
    """Return how many models an update can be trained from, even if the newest certificate falls."""
    return config.gates.stale_rounds + 2


def kept_models(config: FederationConfig) -> int:
    """Return how many models a node keeps: those too, and the best one of a study that stops early."""
    patience = 0 if config.training is None else config.training.patience
    return max(kept_rounds(config), patience + 2)


def held_updates(fetcher: Fetcher, done: CertifiedRound) -> list[tuple[Opening, tuple[bytes, ...]]]:
    """Return the updates that a round has held, with their shards; NotFoundError: a document is missing."""
    config = fetcher.archive.config(done.config_hash)
    held = held_openings(config, fetcher.archive.evidence(done.manifest))
    return [(one, needed_shards(config, one, fetcher.fetch(one.update_hash))) for one in held]


class StrayShards:
    """The deletion in one node. NotFoundError: a document of a certified round has not arrived."""

    def __init__(self, chain: ChainView, fetcher: Fetcher, blobs: BlobStore) -> None:
        self._chain = chain
        self._fetcher = fetcher
        self._blobs = blobs
        self._read: set[bytes] = set()
        self._held: set[bytes] = set()

    def delete(self) -> bool:
        """Delete what is due, and return True; False: more of the history must be read first."""
        loose = self._fetcher.shards.loose
        last = self._chain.view.round - 1 - kept_rounds(self._chain.config)
        due = {digest for digest, number in loose.rounds().items() if number <= max(0, last)}
        if not due:
            return True
        if not self._has_read_history():
            return False
        due -= self._in_use()
        for digest in due - self._held:
            if may_be_shard(self._blobs.head(digest, HEAD_BYTES)):
                self._blobs.delete(digest)
        loose.forget(due)
        return True

    def _has_read_history(self) -> bool:
        unread = [done for done in self._chain.view.certified if done.manifest not in self._read]
        for done in unread[:ROUNDS_AT_ONCE]:
            for opening, digests in held_updates(self._fetcher, done):
                self._held.update(digests, [opening.update_hash])
            self._held.update(one.salt for one in self._fetcher.archive.evidence(done.manifest).openings)
            self._read.add(done.manifest)
        return len(unread) <= ROUNDS_AT_ONCE

    def _in_use(self) -> set[bytes]:
        config, archive = self._chain.config, self._fetcher.archive
        kept = [archive.model(done.model) for done in self._chain.view.certified[-kept_models(config) :]]
        named = {digest for model in (config.genesis_model(), *kept) for digest in model.shards}
        return named | self._fetcher.shards.wanted()
