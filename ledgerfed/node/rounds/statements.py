"""The members' signed statements: each node publishes its own and stores the others' (ADR 42).

Rules:
- a leaf's salt is the hash of the member's newest statement and a secret; without a statement it is a secret;
- the two parts of the salt are published with the opening, never before: until then the salt hides the
  update;
- only the statement that another member's opened leaf binds is stored, so nobody can fill the disk with more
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
    """The members' statements that are bound by their leaves.

    `own` returns the member's newest signed statement in bytes; empty if it has signed none.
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
        self._own = own
        self._early: dict[int, bytes] = {}
        self._transport.subscribe(STATEMENT, self._chain.index)

    @classmethod
    def of(cls, node: NodeContext, statement: Callable[[], bytes]) -> Statements:
        """Return this role in a node, with those of the shared parts that it uses."""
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
        said = self._own()
        if not said:
            return self._signing.secret_salt("leaf")
        try:
            MemberStatement.from_bytes(said).require_signed_by(self._signing.signer.address)
        except (InvalidValueError, VerificationError):
            self._reporter.report(
                "note", "the member's statement is not signed with this node's key; sign it again"
            )
        return keccak(self._binding())

    def show(self, opening: Opening) -> None:
        """Publish the parts of the opened leaf's salt, unless the member has signed a new statement."""
        if (
            not self._own()
            or not self._publisher.is_due("statement")
            or keccak(self._binding()) != opening.salt
        ):
            return
        self._blobs.put(self._own())
        self._blobs.put(self._binding())
        self._publisher.publish_with_backoff(STATEMENT, "statement", self._binding())

    def listen(self) -> None:
        """Store the statements that other members' opened leaves bind; a member's newest waits for that."""
        for message in self._transport.receive(STATEMENT, self._chain.index):
            if len(message.data) == BINDING_BYTES and message.sender < self._chain.config.capacity:
                self._early[message.sender] = message.data
        for member, binding in tuple(self._early.items()):
            if self._is_bound(member, keccak(binding)):
                self._blobs.put(self._early.pop(member))
                self._fetcher.has(binding[: BINDING_BYTES // 2], MAX_STATEMENT_BYTES, member)

    def _binding(self) -> bytes:
        return binding_of(keccak(self._own()), self._signing.secret_salt("leaf"))

    def _is_bound(self, member: int, salt: bytes) -> bool:
        """Return whether a member opened a leaf with this salt in this round or the one before."""
        pages = (self._inbox.notebook, self._inbox.last_notebook)
        openings = [page.openings.get(member) for page in pages if page is not None]
        return any(opening is not None and opening.salt == salt for opening in openings)
