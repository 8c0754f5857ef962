"""Fetches bytes by hash, from this node or any peer, and checks them against the hash.

The chain and the signed messages name models, updates and other documents only by their Keccak hash. So no
peer has to be trusted: bytes with the right hash are the right bytes. The fetcher looks in this order, and
puts what it finds into the node's blob store, from which it serves others in turn:

1. the blob store;
2. the committee's proposals, one of which becomes the certified evidence;
3. one peer: the author if it is known, or else a validator that depends on this node's index, to spread load;
4. at a light member of a large federation, each validator;
5. all peers at once.

A payload is fetched by the hash in its opening. A neural network's payload only lists its shards, which are
pulled in the background.
"""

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
BATCH_SECONDS = 5.0
"""How long a request for many documents may take; after that they are fetched one by one."""
TRIES_BEFORE_ALL = 8
"""While a validator does not answer, a light member asks all peers only at one attempt in so many."""
MAX_CACHED_DOCUMENTS, MAX_CACHED_BYTES = 32, 1 << 18
"""How many documents stay in memory during a round, and up to how many bytes each."""


class Fetcher:
    """Fetches documents and payloads, and serves this node's to its peers. A `digest` is a hash.

    Args:
        chain: has this node's index, the configuration, the newest block's number (`head`) and the contract's
            state (`view`).
        transport: sends requests to peers, which it names by their indices.
        blobs: the blob store.
        work: runs the pulls of shards in the background; without it they run at once.

    Attributes:
        archive: fetches and decodes the models and outcomes of certified rounds.
        shards: pulls shards; its `has_all` says whether some are here, and starts to pull the others.
        proposed: each validator's newest proposal, as its hash and its bytes. The node's listener fills it.
        served: answers a request for one blob. It is the store, to which a running node adds the old rounds
            that its member has moved into an audit bundle.
        lacks_old_updates: whether the node still has to search for updates of earlier rounds. The searcher
            sets it, and the node then asks the chain for blocks, since a pull is tried once a block.
    """

    def __init__(
        self, chain: ChainView, transport: InProcessTransport, blobs: BlobStore, work: Work | None = None
    ) -> None:
        self._chain = chain
        self._transport = transport
        self._blobs = blobs
        self.archive = Archive(self._fetch_cached, self.prefetch)
        self.shards = Shards(chain, transport, blobs, work or AtOnce())
        self.proposed: dict[int, tuple[bytes, bytes]] = {}
        self.served: BlobSource = blobs
        self.lacks_old_updates = False
        self._documents: dict[bytes, bytes] = {}  # by hash
        self._missed_in_block: dict[bytes, int] = {}  # by hash: when `has` last found that nobody has it
        self._held: set[tuple[bytes, int]] = set()  # hashes that are here, with the size limit that they met
        self._shards_of: dict[Opening, tuple[bytes, ...]] = {}  # the hashes of each update's shards
        self._busy_counts = Counter[bytes]()  # by hash: the attempts at which a validator did not answer

    def begin_round(self) -> None:
        """Forget which hashes nobody had, and which were here."""
        self._missed_in_block, self._held, self._shards_of = {}, set(), {}
        self._documents, self._busy_counts = {}, Counter()
        self.shards.begin_round()

    def _fetch_cached(self, digest: bytes) -> bytes:
        """Return what `fetch` does; each step reads the same few documents, so they stay for the round."""
        if (data := self._documents.get(digest)) is None:
            data = self.fetch(digest)
            if len(self._documents) < MAX_CACHED_DOCUMENTS and len(data) <= MAX_CACHED_BYTES:
                self._documents[digest] = data
        return data

    def fetch(self, digest: bytes, at_most: int = MAX_FETCHED_BYTES, author: int | None = None) -> bytes:
        """Return the bytes with this hash, from this node or a peer; NotFoundError: nobody has them.

        Bytes longer than `at_most` count as missing even if stored here, so that all nodes decide alike.
        Their `author`, or else one validator, is asked before all are.
        """
        try:
            data = self._blobs.get(digest)
        except NotFoundError, StoreError:  # a damaged file is replaced by what a peer has
            pass
        else:
            if len(data) <= at_most:
                return data
            raise NotFoundError(f"{to_hex(digest)} has {len(data)} bytes, where {at_most} are allowed")
        for data in self._offers(digest, at_most, author):
            if len(data) <= at_most and keccak(data) == digest:
                self._blobs.put(data)
                return data
        self._chain.retry_next_block()
        raise NotFoundError(f"no peer has the bytes with the hash {to_hex(digest)}; wait for one that does")

    def _offers(self, digest: bytes, at_most: int, author: int | None) -> Iterator[bytes]:
        """Yield unchecked answers from places 2 to 5; each request is sent only if those before it failed."""
        # Place 2.
        for proposal_hash, proposal in tuple(self.proposed.values()):
            if proposal_hash == digest:
                yield proposal

        # Place 3. It is skipped for a hash that nobody had at an earlier attempt.
        own = self._chain.index
        validators = [index for index in self._chain.view.active_validators if index != own]
        first_peer = author
        if author is None and validators:
            first_peer = validators[own % len(validators)]
        if first_peer is not None and first_peer != own and digest not in self._missed_in_block:
            yield self.ask(first_peer, BLOB, digest, at_most)

        # Place 4. The `crowd_factor` is above 1 only in a large federation.
        if self._chain.is_light and self._transport.crowd_factor > 1:
            is_any_busy = False
            for peer in validators:
                try:
                    yield self._transport.request(peer, BLOB, digest, own)
                except LedgerFedError:
                    is_any_busy = True
            if is_any_busy:  # a crowd that asks all makes the validators busier
                self._busy_counts[digest] += 1
                if self._busy_counts[digest] % TRIES_BEFORE_ALL != 0:
                    return

        # Place 5. ANYBODY tells each peer that all are asked.
        for peer, answer in self._transport.request_all(BLOB, digest + ANYBODY, own):
            if answer == digest:  # the peer has long bytes, and sends them only when asked alone
                yield self.ask(peer, BLOB, digest, at_most)
            else:
                yield answer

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
        while data := answer.read(int.from_bytes(answer.read(4), "big")):  # each follows its length
            if keccak(data) in wanted:
                self._blobs.put(data)

    def serve_blobs(self, _sender: int, question: bytes) -> bytes:
        """Answer a peer's `prefetch` with the blobs that are here, at most one for each possible member."""
        return answer_blobs(self._blobs, question, self._chain.config.capacity)

    def ask(self, peer: int, protocol: str, data: bytes, at_most: int) -> bytes:
        """Return a peer's answer to a request, whose kind is `protocol`, such as BLOB.

        The answer is empty if the request fails, or if it would exceed `at_most` bytes.
        """
        try:
            answer = self._transport.request(peer, protocol, data, self._chain.index)
        except LedgerFedError:
            return b""
        return answer if len(answer) <= at_most else b""

    def has(self, digest: bytes, at_most: int = MAX_FETCHED_BYTES, author: int | None = None) -> bool:
        """Return whether this node has or can fetch the bytes with this hash; it asks peers once a block."""
        if (digest, at_most) in self._held:
            return True
        if self._missed_in_block.get(digest) == self._chain.head:
            return False
        try:
            self.fetch(digest, at_most, author)
        except NotFoundError:
            self._missed_in_block[digest] = self._chain.head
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
        if opening not in self._shards_of:
            self._shards_of[opening] = needed_shards(config, opening, self.fetch(digest))
            # Listed as loose, they are deleted later unless a certified round holds them.
            self.shards.loose.note(self._shards_of[opening], self._chain.view.round)
        return self.shards.has_all(
            self._shards_of[opening], f"the update of node {opening.index}", opening.index
        )

    def round_input(self, evidence: RoundEvidence, held: Iterable[bytes]) -> RoundInput:
        """Return all that a validator needs to compute the round's outcome from this evidence.

        `held` are the hashes of the payloads to include. The shards of updates are pulled by `holds`.

        Raises:
            NotFoundError: a document has not arrived yet.
            PendingError: the shards of the global model, or of the federation's first, are being pulled.
        """
        config, view = self._chain.config, self._chain.view
        base = self.archive.base_model(view)
        if scheme_of(config).has_shards:
            has_first = self.shards.has_all(config.genesis_model().shards, "the first model")
            if not (self.shards.has_all(base.shards, "the model") and has_first):
                raise PendingError("the model has not arrived yet")
        return RoundInput(
            config=config,
            base=base,
            reputations=self.archive.reputations(config, view),
            evidence=evidence,
            payloads={digest: self.fetch(digest, config.gates.max_payload_bytes) for digest in held},
            history=self.archive.history(config, view),  # recent updates, to recognise a copy
            faulted=view.faulted,  # the members with a fault proven since the last certified round
            earlier=self.archive.earlier_models(config, view),  # from which a stale update may start
            contract=view.contract,  # its version
            batch=view.batch_of(view.round),  # the number of the sum, if rounds add updates up
            holders=view.epoch.holders,  # the committee's addresses, for secure aggregation
            last=self.archive.last(view),  # the outcome of the last certified round
            shard=self.shards.get,
        )

    def serve_blob(self, _sender: int, question: bytes) -> bytes:
        """Answer a peer's request for one blob: its bytes, its hash alone (see place 5), or nothing."""
        return answer_blob(self.served, question)
