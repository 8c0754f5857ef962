"""Fetches bytes by hash, from this node or any peer, and checks them against the hash."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from io import BytesIO
from typing import TYPE_CHECKING

from ledgerfed.consensus import RoundInput, needed_shards, scheme_of
from ledgerfed.errors import LedgerFedError, NotFoundError, StoreError
from ledgerfed.node.rounds.archive import Archive
from ledgerfed.node.rounds.blob_server import BlobSource, answer_blob, answer_blobs
from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.rounds.messages import ANYBODY, BLOB, BLOBS
from ledgerfed.node.rounds.shards import Shards
from ledgerfed.node.rounds.work import AtOnce, PendingError, Work
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.hashing import keccak, to_hex
from ledgerfed.protocol.leaf import Opening

if TYPE_CHECKING:
    from ledgerfed.store.blobs import BlobStore
    from ledgerfed.transport import InProcessTransport

MAX_FETCHED_BYTES = 1 << 24
"""The longest document whose hash can stand on the ledger."""
BATCH_SECONDS, TRIES_BEFORE_ALL = 5.0, 8
MOST_KEPT, LONGEST_KEPT = 32, 1 << 18


class Fetcher:
    """Fetches documents and payloads, and serves this node's; `archive` decodes those of certified rounds.

    `shards` pulls the parts of large models and updates, as `work`.
    """

    def __init__(
        self, chain: ChainView, transport: InProcessTransport, blobs: BlobStore, work: Work | None = None
    ) -> None:
        self._chain = chain
        self._transport = transport
        self._blobs = blobs
        self.archive = Archive(self._document, self.prefetch)
        self.shards = Shards(chain, transport, blobs, work or AtOnce())
        self.proposed: dict[int, tuple[bytes, bytes]] = {}
        """Each validator's newest proposal with its hash: one of them is the evidence that is certified."""
        self.served: BlobSource = blobs
        """What peers get: the store, to which a running node adds the rounds that it has moved."""
        self.lacks_old_updates = False
        """Whether a search for them is still to come, which needs a new block (`kept_shards`)."""
        self._documents: dict[bytes, bytes] = {}
        self._missed: dict[bytes, int] = {}
        self._held: set[tuple[bytes, int]] = set()
        self._named: dict[Opening, tuple[bytes, ...]] = {}
        self._busy = Counter[bytes]()

    def begin_round(self) -> None:
        """Forget which hashes nobody had, and which were here."""
        self._missed, self._held, self._named = {}, set(), {}
        self._documents, self._busy = {}, Counter()
        self.shards.begin_round()

    def _document(self, digest: bytes) -> bytes:
        """Return what `fetch` does; each step reads the same few documents, so they stay for the round."""
        if (data := self._documents.get(digest)) is None:
            data = self.fetch(digest)
            if len(self._documents) < MOST_KEPT and len(data) <= LONGEST_KEPT:
                self._documents[digest] = data
        return data

    def fetch(self, digest: bytes, at_most: int = MAX_FETCHED_BYTES, author: int | None = None) -> bytes:
        """Return the bytes with this hash, from this node or a peer; NotFoundError: nobody has them.

        Bytes longer than `at_most` count as missing even if stored here, so that all nodes decide alike.
        Their `author`, or else one validator, is asked before all are.
        """
        try:
            data = self._blobs.get(digest)
        except (NotFoundError, StoreError):  # a damaged file is replaced by what a peer has
            pass
        else:
            if len(data) <= at_most:
                return data
            raise NotFoundError(f"{to_hex(digest)} has {len(data)} bytes, where {at_most} are allowed")
        for data in self._offers(digest, at_most, author):
            if len(data) <= at_most and keccak(data) == digest:
                self._blobs.put(data)
                return data
        raise NotFoundError(f"no peer has the bytes with the hash {to_hex(digest)}; wait for one that does")

    def _offers(self, digest: bytes, at_most: int, author: int | None) -> Iterator[bytes]:
        yield from (data for known, data in tuple(self.proposed.values()) if known == digest)
        own = self._chain.index
        validators = [index for index in self._chain.view.active_validators if index != own]
        first = validators[own % len(validators)] if author is None and validators else author
        if first is not None and first != own and digest not in self._missed:
            yield self.ask(first, BLOB, digest, at_most)
        if self._chain.is_light(self._transport) and self._transport.crowd_factor > 1:
            is_one_busy = False
            for peer in validators:
                try:
                    yield self._transport.request(peer, BLOB, digest, own)
                except LedgerFedError:
                    is_one_busy = True
            if is_one_busy:
                self._busy[digest] += 1
                if self._busy[digest] % TRIES_BEFORE_ALL:  # a crowd that asks all makes the validators busier
                    return
        for peer, answer in self._transport.request_all(BLOB, digest + ANYBODY, own):
            yield self.ask(peer, BLOB, digest, at_most) if answer == digest else answer

    def prefetch(self, digests: Iterable[bytes]) -> None:
        """Ask one validator for those of many documents that are not here, in one request of low priority."""
        wanted, own = {digest for digest in digests if not self._blobs.has(digest)}, self._chain.index
        validators = [index for index in self._chain.view.active_validators if index != own]
        if len(wanted) < 2 or not validators:
            return
        try:
            peer, question = validators[own % len(validators)], b"".join(sorted(wanted))
            answer = BytesIO(self._transport.request_bulk(peer, BLOBS, question, own, BATCH_SECONDS))
        except LedgerFedError:  # `fetch` asks for each, and says what is missing
            return
        while data := answer.read(int.from_bytes(answer.read(4), "big")):
            if keccak(data) in wanted:
                self._blobs.put(data)

    def serve_blobs(self, _sender: int, question: bytes) -> bytes:
        """Return the answer to a `blobs` request (`node.rounds.messages`)."""
        return answer_blobs(self._blobs, question, self._chain.config.capacity)

    def ask(self, peer: int, protocol: str, data: bytes, at_most: int) -> bytes:
        """Return a peer's answer; nothing if the request fails or the answer exceeds `at_most` bytes."""
        try:
            answer = self._transport.request(peer, protocol, data, self._chain.index)
        except LedgerFedError:
            return b""
        return answer if len(answer) <= at_most else b""

    def has(self, digest: bytes, at_most: int = MAX_FETCHED_BYTES, author: int | None = None) -> bool:
        """Return whether this node has or can fetch the bytes with this hash; it asks peers once a block."""
        if (digest, at_most) in self._held:
            return True
        if self._missed.get(digest) == self._chain.head:
            return False
        try:
            self.fetch(digest, at_most, author)
        except NotFoundError:
            self._missed[digest] = self._chain.head
            return False
        self._held.add((digest, at_most))
        return True

    def has_payload(self, digest: bytes, author: int | None = None) -> bool:
        """Return whether the payload with this hash is here, within the configuration's size limit."""
        return self.has(digest, self._chain.config.gates.max_payload_bytes, author)

    def holds(self, opening: Opening) -> bool:
        """Return whether an update is here: its payload, and the shards that it names, which are pulled."""
        config, digest = self._chain.config, opening.update_hash
        if not self.has_payload(digest, opening.index):
            return False
        if not scheme_of(config).has_shards:
            return True
        if opening not in self._named:
            self._named[opening] = needed_shards(config, opening, self.fetch(digest))
            self.shards.loose.note(self._named[opening], self._chain.view.round)
        return self.shards.has_all(self._named[opening], f"the update of node {opening.index}", opening.index)

    def round_input(self, evidence: RoundEvidence, held: Iterable[bytes]) -> RoundInput:
        """Return the input of `decide` for this evidence; NotFoundError: a document has not arrived yet.

        PendingError: the shards of the base or the genesis model are being pulled; `holds` pulls updates'.
        """
        config, view = self._chain.config, self._chain.view
        base = self.archive.base_model(view)
        if scheme_of(config).has_shards:
            has_first = self.shards.has_all(config.genesis_model().shards, "the first model")
            if not (self.shards.has_all(base.shards, "the model") and has_first):
                raise PendingError("the model has not arrived yet")
        return RoundInput(
            config,
            base,
            self.archive.reputations(config, view),
            evidence,
            {digest: self.fetch(digest, config.gates.max_payload_bytes) for digest in held},
            self.archive.history(config, view),
            view.faulted,
            self.archive.earlier_models(config, view),
            view.contract,
            view.batch_of(view.round),
            view.epoch.holders,
            self.archive.last(view),
            self.shards.get,
        )

    def serve_blob(self, _sender: int, question: bytes) -> bytes:
        """Return the answer to a `blob` request (`node.rounds.messages`)."""
        return answer_blob(self.served, question)
