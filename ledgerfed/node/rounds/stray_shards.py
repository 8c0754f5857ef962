"""Deletes the parts of models and updates that nothing needs any more, so that the disk does not fill.

Each shard of a network's models and updates is stored as a blob. An audit reads those of the updates that a
certified round holds, because enough validators received them. It reads no other shards, so these can go: old
models; the updates and models of aborted rounds; updates that too few validators received; and the models of
outcomes that were not certified, or whose certificate was overturned. Nor does a node need them: the check
for copied updates compares hashes, a challenge reads no shard, and an update that is still offered is kept
apart, as a draft.

Rules:
1. A shard is a candidate if it is on the store's list of loose blobs (`store.loose_blobs`), and `kept_rounds`
   rounds have ended since its last use. So it outlasts an overturned certificate, and a fork as deep as those
   rounds.
2. An update can name any blob as its shard, even to have it deleted. So a candidate stays if a certified
   round holds it, if the first model or a kept one names it, or if it is no shard but a document.
3. The certified rounds are read once after a start, a few at a time. Nothing is deleted before that is done.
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
"""Bounds the certified rounds that one call reads, since the node's duties wait meanwhile."""


def kept_rounds(config: FederationConfig) -> int:
    """Return how many models an update can be trained from, even if the newest certificate is overturned.

    They are the newest model, the `stale_rounds` before it that validators still accept as a base, and one
    more for that case.
    """
    return config.gates.stale_rounds + 2


def kept_models(config: FederationConfig) -> int:
    """Return how many of the newest models a node keeps.

    Those of `kept_rounds`; and with early stopping after `patience` rounds, enough to include the best one.
    """
    patience = 0 if config.training is None else config.training.patience
    return max(kept_rounds(config), patience + 2)


def held_updates(fetcher: Fetcher, done: CertifiedRound) -> list[tuple[Opening, tuple[bytes, ...]]]:
    """Return each update that the round `done` holds: the message that revealed it, and its shards' hashes.

    Raises:
        NotFoundError: a document of the round is missing.
    """
    config = fetcher.archive.config(done.config_hash)
    updates = []
    for opening in held_openings(config, fetcher.archive.evidence(done.manifest)):
        payload = fetcher.fetch(opening.update_hash)  # the update's own document, which lists its shards
        updates.append((opening, needed_shards(config, opening, payload)))
    return updates


class StrayShards:
    """Deletes a node's stray shards. NotFoundError: a document of a certified round has not arrived."""

    def __init__(self, chain: ChainView, fetcher: Fetcher, blobs: BlobStore) -> None:
        self._chain = chain
        self._fetcher = fetcher
        self._blobs = blobs
        self._read_rounds: set[bytes] = set()  # each by the hash of its outcome, the manifest
        self._held_blobs: set[bytes] = set()  # what those rounds hold

    def delete(self) -> bool:
        """Delete what is due, and return True; False: more of the history must be read first."""
        loose = self._fetcher.shards.loose
        newest_expired_round = max(0, self._chain.view.round - 1 - kept_rounds(self._chain.config))
        candidates = {digest for digest, used_in in loose.rounds().items() if used_in <= newest_expired_round}
        if not candidates:
            return True
        if not self._read_more_history():
            return False
        candidates -= self._shards_in_use()  # these stay on the list, to be deleted later
        for digest in candidates - self._held_blobs:
            if may_be_shard(self._blobs.head(digest, HEAD_BYTES)):  # its first bytes tell it from a document
                self._blobs.delete(digest)
        loose.forget(candidates)
        return True

    def _read_more_history(self) -> bool:
        """Note what some more certified rounds hold (rule 3); return whether all rounds are read now."""
        unread = [
            certified
            for certified in self._chain.view.certified
            if certified.manifest not in self._read_rounds
        ]
        for certified in unread[:ROUNDS_AT_ONCE]:
            for opening, digests in held_updates(self._fetcher, certified):
                self._held_blobs.update(digests, [opening.update_hash])
            # The salt of a member's commitment may be the hash of a blob, which binds its signed statement.
            openings = self._fetcher.archive.evidence(certified.manifest).openings
            self._held_blobs.update(opening.salt for opening in openings)
            self._read_rounds.add(certified.manifest)
        return len(unread) <= ROUNDS_AT_ONCE

    def _shards_in_use(self) -> set[bytes]:
        """Return the shards of the first model and of the kept ones, and those that this round asks for."""
        config, archive = self._chain.config, self._fetcher.archive
        newest_rounds = self._chain.view.certified[-kept_models(config) :]
        newest_models = [archive.model(certified.model) for certified in newest_rounds]
        of_models = {digest for model in (config.genesis_model(), *newest_models) for digest in model.shards}
        return of_models | self._fetcher.shards.wanted()
