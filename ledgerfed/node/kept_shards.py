"""Which shards of certified rounds a node fetches and keeps.

Rules:
- it keeps what an audit needs: the genesis model's shards, and those of every update that was held;
- all other models can be computed from these. It fetches only the newest, and deletes the shards of a model
  once `stale_rounds` + 2 newer ones are certified: no update can be trained from it any more, even if the
  newest certificate falls;
- blobs are named by content, so a member can name a model's shard as a part of its update. That shard stays.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Final

from ledgerfed.aggregation.shards import MAX_WIDTH
from ledgerfed.consensus import needed_shards, scheme_of
from ledgerfed.consensus.history import held_openings
from ledgerfed.node.chain_view import ChainView
from ledgerfed.node.fetching import Fetcher
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.leaf import Opening
from ledgerfed.protocol.network_basis import NetworkBasis
from ledgerfed.replay.rounds import CertifiedRound

if TYPE_CHECKING:
    from ledgerfed.store.blobs import BlobStore

_PINNED: Final = b"this blob belongs to a certified update: "


class KeptShards:
    """Does nothing for a scheme without shards. NotFoundError: a document of the round has not arrived."""

    def __init__(self, chain: ChainView, fetcher: Fetcher, blobs: BlobStore) -> None:
        self._chain = chain
        self._fetcher = fetcher
        self._blobs = blobs

    def has_round(self, done: CertifiedRound) -> bool:
        """Return whether the shards to keep of a certified round are here; pull those that are not."""
        archive, shards = self._fetcher.archive, self._fetcher.shards
        config = archive.config(done.config_hash)
        if not scheme_of(config).has_shards:
            return True
        here = [shards.has_all(config.genesis_model().shards, "the first model")]
        if done.manifest == self._chain.view.certified[-1].manifest:
            here.append(shards.has_all(archive.model(done.model).shards, f"the model of round {done.round}"))
        for opening, digests in self._updates(done):
            what = f"the update of node {opening.index} in round {done.round}"
            here.append(shards.has_all(digests, what, opening.index))
        return all(here)

    def tidy(self, done: CertifiedRound) -> None:
        """Delete the model that `done` makes too old; call it for each round in order, once it is here."""
        archive, certified = self._fetcher.archive, self._chain.view.certified
        config = archive.config(done.config_hash)
        layout = config.network  # a scheme with shards has one
        if layout is None:
            return
        for opening, digests in self._updates(done):
            self._pin(layout, (opening.update_hash, *digests))
        old = certified.index(done) - config.gates.stale_rounds - 2
        if old < 0:
            return
        unused = {digest for digest in archive.model(certified[old].model).shards if self._blobs.has(digest)}
        unused -= {*config.genesis_model().shards, *self._fetcher.shards.wanted()}
        for later in certified[old + 1 :]:
            if unused:
                unused -= {*archive.model(later.model).shards}
        for digest in unused:
            if not self._blobs.has(keccak(_PINNED + digest)):
                self._blobs.delete(digest)

    def _updates(self, done: CertifiedRound) -> Iterator[tuple[Opening, tuple[bytes, ...]]]:
        config = self._fetcher.archive.config(done.config_hash)
        for opening in held_openings(config, self._fetcher.archive.evidence(done.manifest)):
            yield opening, needed_shards(config, opening, self._fetcher.fetch(opening.update_hash))

    def _pin(self, layout: NetworkBasis, digests: Iterable[bytes]) -> None:
        """Mark those of an update's blobs that are as long as a model's shard can be."""
        lengths = {1 + width * len(span) for span in layout.spans for width in range(1, MAX_WIDTH + 1)}
        for digest in digests:
            if self._blobs.size(digest) in lengths:
                self._blobs.put(_PINNED + digest)
