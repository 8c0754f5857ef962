"""Puts what peers publish into the node's inbox, requests missing evidence, and answers such requests.

A round's evidence (`protocol.evidence`) arrives in fragments, or whole as a committee member's proposal. The
inbox's pool verifies each piece. A payload comes in a message of its own, and is stored once the opening has
its hash. Committee members also send receipts for leaves, and their signatures of the outcome.

A peer may read the chain sooner than this node. So a message of a round that has not begun here waits for it,
and a payload for its opening. Each sender has its own limited room, so that nobody can fill the memory.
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
    """Fills the inbox from the network. The node calls `listen` at each step.

    Args:
        chain: has this node's index, the configuration and the contract's state (`view`). The view's
            `opened_at` is a hash that identifies the round, even across forks of the chain.
        inbox: has the evidence pools of this round and the last, and the proposals. `reading` is their lock.
        publisher: sends this node's messages, and knows when a message or request is due again.
        fetcher: sends a request to one peer.
        transport: has the messages that have arrived, by topic.
        blobs: the node's store of bytes by hash, from which peers can fetch.
    """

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
        # Messages of a round that has not begun here, each after its size.
        self._early: defaultdict[int, Newest[Message]] = defaultdict(Newest)  # by sender
        self._early_round = b""  # identifies the round in which the early messages came
        self._payloads: dict[int, bytes] = {}  # each sender's newest, until its opening is here

    def listen(self) -> None:
        """Process the messages that have arrived; drop malformed ones and those of past rounds."""
        inbox, own = self._inbox, self._chain.index
        handlers: dict[str, Callable[[Message], None]] = {
            EVIDENCE: self._take_evidence,
            PAYLOAD: self._take_payload,
            PROPOSAL: self._take_proposal,
            RECEIPT: lambda message: inbox.pool.take_receipt(self._decode_statement(message)),
            SIGNATURE: lambda message: inbox.pool.take_certificate(self._decode_statement(message)),
        }
        with inbox.reading:
            messages = self._release_early_messages()
            for topic in TOPICS:
                messages += self._transport.receive(topic, own)
            for message in messages:
                # A payload has a size limit of its own.
                if message.topic == PAYLOAD or len(message.data) <= inbox.max_evidence_bytes():
                    with suppress(InvalidValueError):
                        handlers[message.topic](message)
            self._store_payloads()
        self._publisher.repeat_if_asked()  # for peers that have just started, and missed this node's messages

    def find_sealed_set(self) -> None:
        """Request the round's evidence if it is time to reveal updates, and the sealed leaves are unknown.

        The chain has only their root. A node that was away needs them to open its update and to score
        others', and the member that sealed them may be away now.
        """
        # Until block `end`, a member that was left out of the seal can still add its leaf.
        is_time_to_reveal = self._chain.head >= self._chain.view.end
        if self._inbox.pool.sealed is None and is_time_to_reveal:
            self.find_missing("question for the sealed set")

    def find_missing(self, key: str) -> None:
        """Request the round's evidence now, and again after 1, 2, 4, ... blocks; `key` names the reason."""
        self._chain.retry_next_block()
        if self._publisher.is_due(key):
            self._publisher.put_off(key)
            self.ask_validators()

    def ask_validators(self) -> None:
        """Request the round's evidence from each validator and add it to the evidence pool."""
        chain = self._chain
        for peer in chain.view.active_validators:
            if peer == chain.index:
                continue
            answer = self._fetcher.ask(peer, HELD, chain.view.opened_at, self._inbox.max_evidence_bytes())
            if answer:
                with suppress(InvalidValueError):
                    self._inbox.pool.merge(read_evidence(answer), peer)
            # A light node stops asking once it has the sealed leaves.
            if chain.is_light and self._inbox.pool.sealed is not None:
                return

    def serve_held(self, _sender: int, opened_at: bytes) -> bytes:
        """Answer a peer's `ask_validators` with this node's evidence of the round that opened at `opened_at`.

        The answer is empty for another round, and before the seal. Any thread may call this.
        """
        with self._inbox.reading:
            view, evidence = self._inbox.pool.view, self._inbox.pool.evidence()
        if view.phase is Phase.OPEN or view.opened_at != opened_at:
            return b""
        return evidence.to_bytes()  # outside the lock: encoding takes long, and the node goes on meanwhile

    def _release_early_messages(self) -> list[Message]:
        """Return the early messages when another round has begun."""
        if self._early_round == self._chain.view.opened_at:
            return []
        early, self._early, self._early_round = self._early, defaultdict(Newest), self._chain.view.opened_at
        return [message for waiting in early.values() for _, message in waiting]

    def _keep_early(self, message: Message) -> None:
        """Keep a message for a round that has yet to begin here, once; a sender's oldest ones give way."""
        capacity = self._chain.config.capacity  # the greatest possible number of members
        max_bytes = 2 * self._inbox.max_evidence_bytes()
        if message.sender >= capacity:
            return
        waiting = self._early[message.sender]
        if all(message != earlier for _, earlier in waiting):
            max_messages = capacity + MAX_WAITING  # a receipt for each member, and the sender's fragments
            waiting.keep(len(message.data), message, max_messages, max_bytes)

    def _decode_fragment(self, message: Message) -> RoundEvidence:
        """Return the evidence in a message, and keep the message if its round may be yet to come."""
        fragment, view = read_evidence(message.data), self._chain.view
        if fragment.round >= view.round and fragment.opened_at != view.opened_at:
            self._keep_early(message)
        return fragment

    def _decode_statement(self, message: Message) -> Statement:
        """Return the receipt or signature in a message, and keep the message if it is of a later round."""
        statement = Statement.from_bytes(message.data)
        if statement.round > self._chain.view.round:
            self._keep_early(message)
        return statement

    def _take_evidence(self, message: Message) -> None:
        """Add a fragment to the pool of its round, which may be the last one; the other ignores it."""
        fragment = self._decode_fragment(message)
        self._inbox.pool.merge(fragment, message.sender)
        if self._inbox.last_pool is not None:
            self._inbox.last_pool.merge(fragment, message.sender)

    def _take_payload(self, message: Message) -> None:
        """Keep a possible member's payload in memory, if it is within the size limit, until it is opened."""
        config = self._chain.config
        if message.sender < config.capacity and len(message.data) <= config.gates.max_payload_bytes:
            self._payloads[message.sender] = message.data

    def _store_payloads(self) -> None:
        """Store the payloads whose senders have opened their leaves; others can then fetch them by hash."""
        openings = self._inbox.pool.openings
        for sender in self._payloads.keys() & openings.keys():
            if keccak(payload := self._payloads.pop(sender)) == openings[sender].update_hash:
                self._blobs.put(payload)

    def _take_proposal(self, message: Message) -> None:
        """Add a proposal's pieces to the pool; keep it whole if a validator sent it for this round."""
        view = self._chain.view
        proposal = self._decode_fragment(message)
        self._inbox.pool.merge(proposal, message.sender)
        if message.sender in view.active_validators and proposal.opened_at == view.opened_at:
            digest = keccak(message.data)
            self._inbox.proposals[message.sender] = digest, proposal
            self._fetcher.proposed[message.sender] = digest, message.data  # to be found by hash if certified
