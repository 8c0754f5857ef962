"""Puts what peers publish into the inbox, requests missing evidence, and answers such requests.

A peer may read the chain sooner than this node. So a message of a round that has not begun here waits for it,
and a payload for its opening; each sender has its own limited room.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING

from ledgerfed.errors import InvalidValueError
from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.rounds.evidence_pool import MAX_WAITING
from ledgerfed.node.rounds.fetching import Fetcher
from ledgerfed.node.rounds.inbox import Inbox, read_evidence
from ledgerfed.node.rounds.messages import (
    EVIDENCE,
    HELD,
    PAYLOAD,
    PROPOSAL,
    RECEIPT,
    SIGNATURE,
    TOPICS,
    Statement,
)
from ledgerfed.node.rounds.publishing import Publisher
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.transcript import Phase
from ledgerfed.transport.in_process import Newest

if TYPE_CHECKING:
    from ledgerfed.store.blobs import BlobStore
    from ledgerfed.transport import InProcessTransport, Message


class Listener:
    """Fills the inbox from the network."""

    def __init__(
        self,
        chain: ChainView,
        inbox: Inbox,
        publisher: Publisher,
        fetcher: Fetcher,
        transport: InProcessTransport,
        blobs: BlobStore,
    ) -> None:
        self._chain = chain
        self._inbox = inbox
        self._publisher = publisher
        self._fetcher = fetcher
        self._transport = transport
        self._blobs = blobs
        self._early: defaultdict[int, Newest[Message]] = defaultdict(Newest)
        self._early_in = b""
        self._payloads: dict[int, bytes] = {}

    def listen(self) -> None:
        """Process the messages that have arrived; drop malformed ones and those of past rounds."""
        inbox, own = self._inbox, self._chain.index
        take: dict[str, Callable[[Message], None]] = {
            EVIDENCE: self._take_evidence,
            PAYLOAD: self._take_payload,
            PROPOSAL: self._take_proposal,
            RECEIPT: lambda message: inbox.notebook.take_receipt(self._statement(message)),
            SIGNATURE: lambda message: inbox.notebook.take_certificate(self._statement(message)),
        }
        with inbox.reading:
            messages = self._waited()
            for topic in TOPICS:
                messages += self._transport.receive(topic, own)
            for message in messages:
                if message.topic == PAYLOAD or len(message.data) <= inbox.max_evidence_bytes():
                    with suppress(InvalidValueError):
                        take[message.topic](message)
            self._store_payloads()
        self._publisher.repeat_if_asked()

    def find_sealed_set(self) -> None:
        """Request the round's evidence if the sealed leaves have not come until the force window is over.

        A node that was away needs them to open its update and to score others', and the member that sealed
        them may be away now.
        """
        if self._inbox.notebook.sealed is None and self._chain.head >= self._chain.view.end:
            self.find_missing("question for the sealed set")

    def find_missing(self, key: str) -> None:
        """Request the round's evidence now, and again after 1, 2, 4, ... blocks; `key` names the reason."""
        if self._publisher.is_due(key):
            self._publisher.put_off(key)
            self.ask_validators()

    def ask_validators(self) -> None:
        """Request the round's evidence from each validator and add it to the notebook."""
        chain = self._chain
        for peer in chain.view.active_validators:
            if peer == chain.index:
                continue
            answer = self._fetcher.ask(peer, HELD, chain.view.opened_at, self._inbox.max_evidence_bytes())
            if answer:
                with suppress(InvalidValueError):
                    self._inbox.notebook.merge(read_evidence(answer), peer)
            if chain.is_light(self._transport) and self._inbox.notebook.sealed is not None:
                return

    def serve_held(self, _sender: int, opened_at: bytes) -> bytes:
        """Return this node's evidence of the round; nothing before the leaves are sealed."""
        with self._inbox.reading:
            view, evidence = self._inbox.notebook.view, self._inbox.notebook.evidence()
        here = view.phase is not Phase.OPEN and view.opened_at == opened_at
        return evidence.to_bytes() if here else b""  # encoding takes long: the node goes on meanwhile

    def _waited(self) -> list[Message]:
        """Return the early messages when another round has begun."""
        if self._early_in == self._chain.view.opened_at:
            return []
        early, self._early, self._early_in = self._early, defaultdict(Newest), self._chain.view.opened_at
        return [message for waiting in early.values() for _, message in waiting]

    def _keep_early(self, message: Message) -> None:
        capacity, room = self._chain.config.capacity, 2 * self._inbox.max_evidence_bytes()
        if message.sender < capacity and all(message != kept for _, kept in self._early[message.sender]):
            self._early[message.sender].keep(len(message.data), message, capacity + MAX_WAITING, room)

    def _fragment(self, message: Message) -> RoundEvidence:
        fragment, view = read_evidence(message.data), self._chain.view
        if fragment.round >= view.round and fragment.opened_at != view.opened_at:
            self._keep_early(message)
        return fragment

    def _statement(self, message: Message) -> Statement:
        statement = Statement.from_bytes(message.data)
        if statement.round > self._chain.view.round:
            self._keep_early(message)
        return statement

    def _take_evidence(self, message: Message) -> None:
        fragment = self._fragment(message)
        self._inbox.notebook.merge(fragment, message.sender)
        if self._inbox.last_notebook is not None:
            self._inbox.last_notebook.merge(fragment, message.sender)

    def _take_payload(self, message: Message) -> None:
        config = self._chain.config
        if message.sender < config.capacity and len(message.data) <= config.gates.max_payload_bytes:
            self._payloads[message.sender] = message.data

    def _store_payloads(self) -> None:
        """Store the payloads whose senders have opened their leaves; others can then fetch them by hash."""
        openings = self._inbox.notebook.openings
        for sender in self._payloads.keys() & openings.keys():
            if keccak(payload := self._payloads.pop(sender)) == openings[sender].update_hash:
                self._blobs.put(payload)

    def _take_proposal(self, message: Message) -> None:
        chain = self._chain
        proposal = self._fragment(message)
        self._inbox.notebook.merge(proposal, message.sender)
        if message.sender in chain.view.active_validators and proposal.opened_at == chain.view.opened_at:
            self._inbox.proposals[message.sender] = (digest := keccak(message.data)), proposal
            self._fetcher.proposed[message.sender] = digest, message.data
