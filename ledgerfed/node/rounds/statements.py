"""Ties each member's signed statement to its updates: a node publishes its own, and stores the others'.

A member's statement (`protocol.statement`, ADR 42) is optional. The salt of its leaf is made from the
statement, and the opening reveals that salt. So a certified round proves which statement was in force.

Rules:
1. The salt is the hash of the *binding*: the hash of the member's newest statement, followed by a secret.
   Without a statement, the salt is that secret.
2. The binding is published with the opening, never before: until then the salt hides the update.
3. Only the statement that another member's opened leaf binds is stored, so nobody can fill the disk with more
   than one statement a round.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from ledgerfed.errors import InvalidValueError, VerificationError
from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.rounds.fetching import Fetcher
from ledgerfed.node.rounds.inbox import Inbox
from ledgerfed.node.rounds.messages import STATEMENT
from ledgerfed.node.rounds.publishing import Publisher
from ledgerfed.node.rounds.reporting import Reporter
from ledgerfed.node.rounds.signing import Signing
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.leaf import Opening
from ledgerfed.protocol.statement import BINDING_BYTES, MAX_STATEMENT_BYTES, MemberStatement, binding_of

if TYPE_CHECKING:
    from ledgerfed.node.rounds.context import NodeContext
    from ledgerfed.store.blobs import BlobStore
    from ledgerfed.transport import InProcessTransport


class Statements:
    """Makes the salt of this node's leaf, publishes its binding, and stores the others' statements.

    Args:
        chain: has this member's index and the federation's rules.
        inbox: holds the verified messages (the evidence pool) of this round and of the last.
        signing: the node's key, from which the secret is derived; it is the same after a restart.
        publisher: sends a message once, and again if the round stalls; it is then "due".
        fetcher: gets a statement from a peer by its hash.
        reporter: tells the member of a statement with a wrong signature.
        transport: brings the others' bindings.
        blobs: the store from which any peer can fetch bytes by their hash.
        own: returns the member's newest signed statement; empty if it has signed none.
    """

    def __init__(
        self,
        chain: ChainView,
        inbox: Inbox,
        signing: Signing,
        publisher: Publisher,
        fetcher: Fetcher,
        reporter: Reporter,
        transport: InProcessTransport,
        blobs: BlobStore,
        own: Callable[[], bytes],
    ) -> None:
        self._chain = chain
        self._inbox = inbox
        self._signing = signing
        self._publisher = publisher
        self._fetcher = fetcher
        self._reporter = reporter
        self._transport = transport
        self._blobs = blobs
        self._own_statement = own
        self._waiting_bindings: dict[int, bytes] = {}  # each member's newest, until its opening is here
        self._transport.subscribe(STATEMENT, self._chain.index)

    @classmethod
    def of(cls, node: NodeContext, statement: Callable[[], bytes]) -> Statements:
        """Return the statements of a node, wired to the node's shared parts."""
        return cls(
            chain=node.chain,
            inbox=node.inbox,
            signing=node.signing,
            publisher=node.publisher,
            fetcher=node.fetcher,
            reporter=node.reporter,
            transport=node.ports.transport,
            blobs=node.ports.blobs,
            own=statement,
        )

    def salt(self) -> bytes:
        """Return the salt of this round's leaf; report a statement that is signed with another key."""
        statement = self._own_statement()
        if not statement:
            return self._signing.secret_salt("leaf")
        try:
            MemberStatement.from_bytes(statement).require_signed_by(self._signing.signer.address)
        except InvalidValueError, VerificationError:
            self._reporter.report(
                "note", "the member's statement is not signed with this node's key; sign it again"
            )
        return keccak(self._make_binding())

    def show(self, opening: Opening) -> None:
        """Publish the binding behind the salt of this node's opening (rule 2)."""
        if not self._own_statement() or not self._publisher.is_due("statement"):
            return
        if keccak(self._make_binding()) != opening.salt:  # the member has signed a new one since the leaf
            return
        self._blobs.put(self._own_statement())
        self._blobs.put(self._make_binding())
        self._publisher.publish_with_backoff(STATEMENT, "statement", self._make_binding())

    def listen(self) -> None:
        """Receive the others' bindings; store each, and fetch its statement, once it is opened (rule 3)."""
        for message in self._transport.receive(STATEMENT, self._chain.index):
            if len(message.data) == BINDING_BYTES and message.sender < self._chain.config.capacity:
                self._waiting_bindings[message.sender] = message.data
        for member, binding in tuple(self._waiting_bindings.items()):
            if self._has_opened_with(member, keccak(binding)):
                self._blobs.put(self._waiting_bindings.pop(member))
                statement_hash = binding[: BINDING_BYTES // 2]
                self._fetcher.has(statement_hash, MAX_STATEMENT_BYTES, member)  # fetches it if it is missing

    def _make_binding(self) -> bytes:
        return binding_of(keccak(self._own_statement()), self._signing.secret_salt("leaf"))

    def _has_opened_with(self, member: int, salt: bytes) -> bool:
        """Return whether a member opened a leaf with this salt in this round or the one before."""
        pools = (self._inbox.pool, self._inbox.last_pool)
        openings = [pool.openings.get(member) for pool in pools if pool is not None]
        return any(opening is not None and opening.salt == salt for opening in openings)
