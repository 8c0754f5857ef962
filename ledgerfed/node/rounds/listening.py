"""Puts what peers publish into the inbox, requests missing evidence, and answers such requests."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING

from ledgerfed.errors import InvalidValueError
from ledgerfed.node.rounds.chain_view import ChainView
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
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.transcript import Phase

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

    def listen(self) -> None:
        """Process the messages that have arrived; drop malformed ones and those of other rounds."""
        self._publisher.repeat_if_asked()
        inbox = self._inbox
        take: dict[str, Callable[[Message], None]] = {
            EVIDENCE: self._take_evidence,
            PAYLOAD: self._take_payload,
            PROPOSAL: self._take_proposal,
            RECEIPT: lambda message: inbox.notebook.take_receipt(Statement.from_bytes(message.data)),
            SIGNATURE: lambda message: inbox.notebook.take_certificate(Statement.from_bytes(message.data)),
        }
        with inbox.reading:
            for topic in TOPICS:
                for message in self._transport.receive(topic, self._chain.index):
                    if len(message.data) > inbox.max_evidence_bytes():
                        continue
                    with suppress(InvalidValueError):
                        take[topic](message)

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

    def serve_held(self, _sender: int, opened_at: bytes) -> bytes:
        """Return this node's evidence of the round; nothing before the leaves are sealed."""
        with self._inbox.reading:
            view, evidence = self._inbox.notebook.view, self._inbox.notebook.evidence()
        here = view.phase is not Phase.OPEN and view.opened_at == opened_at
        return evidence.to_bytes() if here else b""  # encoding takes long: the node goes on meanwhile

    def _take_evidence(self, message: Message) -> None:
        fragment = read_evidence(message.data)
        self._inbox.notebook.merge(fragment, message.sender)
        if self._inbox.last_notebook is not None:
            self._inbox.last_notebook.merge(fragment, message.sender)

    def _take_payload(self, message: Message) -> None:
        """Store a payload whose sender has opened its leaf; nodes that miss it can then fetch it by hash."""
        opening, payload = self._inbox.notebook.openings.get(message.sender), message.data
        if opening is None or len(payload) > self._chain.config.gates.max_payload_bytes:
            return
        if keccak(payload) == opening.update_hash:
            self._blobs.put(payload)

    def _take_proposal(self, message: Message) -> None:
        chain = self._chain
        proposal = read_evidence(message.data)
        self._inbox.notebook.merge(proposal, message.sender)
        if message.sender in chain.view.active_validators and proposal.opened_at == chain.view.opened_at:
            self._inbox.proposals[message.sender] = keccak(message.data), proposal
