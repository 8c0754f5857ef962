"""The trainer of a node: it commits to the update of the member's task, and opens it after the seal."""

from __future__ import annotations

import struct
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ledgerfed.consensus import PastUpdate
from ledgerfed.errors import FitError, InvalidValueError, NotFoundError
from ledgerfed.node.rounds.archive import Archive
from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.rounds.evidence_pool import UNSIGNED
from ledgerfed.node.rounds.inbox import Inbox, read_evidence
from ledgerfed.node.rounds.messages import PAYLOAD
from ledgerfed.node.rounds.publishing import LEAF, Publisher
from ledgerfed.node.rounds.reporting import Reporter
from ledgerfed.node.rounds.signing import Signing
from ledgerfed.node.rounds.statements import Statements
from ledgerfed.node.rounds.task import NodeTask
from ledgerfed.node.rounds.timing import Timing
from ledgerfed.node.rounds.witnesses import Witnesses
from ledgerfed.node.training.task import RoundStart
from ledgerfed.protocol.commitment import commit_to_payload
from ledgerfed.protocol.evidence import RoundEvidence, SignedLeaf
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.leaf import Opening
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.replay.events import Sealed
from ledgerfed.protocol.update import write_payload
from ledgerfed.released import keep_released

if TYPE_CHECKING:
    from ledgerfed.ledger.gateway import LedgerGateway
    from ledgerfed.node.rounds.context import NodeContext
    from ledgerfed.store.blobs import BlobStore

COMMIT, DRAFT = "commit", "draft"
SEEN = "seen"
"""The journal step in which a task may record which of its data are behind the round's update."""
_BOUND = struct.Struct("<32sQ")
"""The header of a draft, before the payload: base model and sample count, which the leaf binds."""


@dataclass(eq=False)
class Trainer:
    """Commits to an update, forces its leaf in if the relayer left it out, and opens it.

    Payload and opening stay in the journal until the force window is over and other members confirm it, so
    that nobody can see an update that could still be copied (threats N2, C6). Then `release` makes the shards
    that the payload names available.
    """

    _chain: ChainView
    _inbox: Inbox
    _timing: Timing
    _signing: Signing
    _publisher: Publisher
    _archive: Archive
    _reporter: Reporter
    _ledger: LedgerGateway
    _blobs: BlobStore
    _task: NodeTask
    _witnesses: Witnesses
    _statements: Statements
    _sat_out: object = None
    _told: tuple[bytes, str] | None = None
    before_opening: Callable[[], None] = lambda: None
    release: Callable[[Opening, bytes], None] = lambda _opening, _payload: None

    @classmethod
    def of(
        cls,
        node: NodeContext,
        task: NodeTask,
        *,
        witnesses: Witnesses,
        statements: Statements,
        before_opening: Callable[[], None],
    ) -> Trainer:
        """Return this role in a node, with those of the shared parts that it uses."""
        return cls(
            _chain=node.chain,
            _inbox=node.inbox,
            _timing=node.timing,
            _signing=node.signing,
            _publisher=node.publisher,
            _archive=node.archive,
            _reporter=node.reporter,
            _ledger=node.ports.ledger,
            _blobs=node.ports.blobs,
            _task=task,
            _witnesses=witnesses,
            _statements=statements,
            before_opening=before_opening,
            release=task.release,
        )

    def while_open(self, occasion: object = None) -> None:
        """Fit, commit and publish the signed leaf.

        A node without an update sits the round out, unless it gets another `occasion` to try.
        """
        opened_at = self._chain.view.opened_at
        if self._sat_out == (opened_at, occasion):
            return
        try:
            fragment = read_evidence(self._signing.remembered(COMMIT, opened_at, self._commit))
        except (FitError, InvalidValueError) as error:  # no fit, or one that the gates would refuse
            self._sat_out = opened_at, occasion
            if self._told != (opened_at, str(error)):
                self._told = opened_at, str(error)
                self._reporter.report("sit out", str(error))
            return
        leaf = fragment.leaves[0]
        if leaf.deadline < self._chain.view.leaf_deadline:
            # on another branch of the chain the round opened later; signing a leaf twice is no equivocation
            leaf = self._signed(leaf.leaf)
        if self._publisher.publish_evidence(LEAF, self._inbox.notebook.fragment(leaves=(leaf,))):
            self._reporter.report("commit", to_hex(leaf.leaf))

    def _signed(self, leaf: bytes) -> SignedLeaf:
        """Return a leaf of this node with its signature, valid while the round can be sealed."""
        deadline = self._chain.view.leaf_deadline
        return self._signing.signed(SignedLeaf(self._chain.index, leaf, deadline, UNSIGNED))

    def while_sealed(self) -> None:
        """Force the leaf in if the seal lacks it; open it once the force window is over."""
        view = self._chain.view
        mine = self._committed()
        if mine is None or view.seal is None:
            return
        leaf, on_ledger = mine.leaves[0].leaf, self._on_ledger()
        if self._chain.head >= view.end:
            self.while_scored()
        elif on_ledger != leaf:
            # half the window is for the sealed set to come, the other half for everybody's transaction
            known = self._inbox.notebook.sealed is not None
            if known or self._chain.head >= view.seal.at.block_number + self._chain.config.windows.force // 2:
                self._force(view.seal, leaf)

    def while_scored(self) -> None:
        """Open the leaf that the ledger holds, again in this phase for members that missed it."""
        view = self._chain.view
        mine = self._committed()
        if mine is None or self._on_ledger() != mine.leaves[0].leaf:
            return
        if not self._is_seal_real():
            return
        self.before_opening()
        draft, opening = self._signing.recalled(DRAFT, view.opened_at), mine.openings[0]
        if draft is not None and self._publisher.is_due("opening"):
            self.release(opening, draft[_BOUND.size :])
            self._blobs.put(draft[_BOUND.size :])
            # every member keeps it for audits; it goes first, or those who see the opening would fetch it
            self._publisher.publish_once(PAYLOAD, "payload", draft[_BOUND.size :])
        if self._publisher.publish_evidence("opening", self._inbox.notebook.fragment(openings=(opening,))):
            self._reporter.report("open", to_hex(opening.update_hash))
        self._statements.show(opening)

    def has_answered(self) -> bool:
        """Return whether the node has committed in this round, or has found that it sits the round out."""
        opened_at = self._chain.view.opened_at
        return self._committed() is not None or (self._told is not None and self._told[0] == opened_at)

    def is_included(self) -> bool:
        """Return whether the node knows that the ledger holds its leaf of this round, or has made none."""
        mine = self._committed()
        return mine is None or self._on_ledger() == mine.leaves[0].leaf

    def _on_ledger(self) -> bytes | None:
        """Return this node's sealed or forced leaf, None if it knows of none."""
        return self._inbox.notebook.effective_leaves().get(self._chain.index)

    def _is_seal_real(self) -> bool:
        """Return whether other members confirm the seal and that nobody can commit any more."""
        if self._witnesses.confirm_seal():
            return True
        if not self._timing.should_wait(eighths=1):
            self._witnesses.warn("the update stays closed", self._witnesses.of_seal().needed)
        return False

    def _force(self, seal: Sealed, leaf: bytes) -> None:
        if any(item.index == self._chain.index for item in self._chain.view.forced):
            return
        self._reporter.sent(
            "force", self._ledger.force(self._signing.signer, seal.round, seal.at.block_hash, leaf)
        )

    def _commit(self) -> bytes:
        """Return leaf and opening as one fragment; the payload is written to the journal first."""
        view = self._chain.view
        draft = self._signing.remembered(DRAFT, view.opened_at, self._draft)
        base, n_samples = _BOUND.unpack_from(draft)
        made = commit_to_payload(
            view.federation,
            view.round,
            self._chain.index,
            draft[_BOUND.size :],
            self._statements.salt(),
            base_model=base,
            n_samples=n_samples,
            schema=self._chain.config.schema,
        )
        leaf = self._signed(made.leaf)
        return self._inbox.notebook.fragment(leaves=(leaf,), openings=(made.opening,)).to_bytes()

    def _draft(self) -> bytes:
        """Return base model, sample count and payload of this round's update, for the journal."""
        chain = self._chain
        start = RoundStart(chain.config, chain.view.round, chain.index, *self._base(), self._last())
        update = self._task.update(start)
        return _BOUND.pack(update.base_model, update.n_samples) + write_payload(update)

    def _base(self) -> tuple[GlobalModel, tuple[PastUpdate, ...]]:
        """Return the model in force and the updates of earlier rounds.

        If nobody has sent them when the time to wait is over, return the newest older model that gate V4
        still accepts.
        """
        view = self._chain.view
        try:
            return self._archive.base_model(view), self._archive.history(self._chain.config, view)
        except NotFoundError:
            if self._timing.should_wait(eighths=1):
                raise
            for digest in (view.model, *self._archive.earlier_models(self._chain.config, view)):
                with suppress(NotFoundError):
                    return self._archive.model(digest), ()
            raise

    def _last(self) -> Manifest | None:
        """Return the last certified round's manifest; None if there is none, or it does not come in time."""
        try:
            return self._archive.last(self._chain.view)
        except NotFoundError:
            if self._timing.should_wait(eighths=1):
                raise
            return None

    def _committed(self) -> RoundEvidence | None:
        """Return this node's leaf and opening of this round from the journal; None if there is none."""
        data = self._signing.recalled(COMMIT, self._chain.view.opened_at)
        return read_evidence(data) if data is not None else None


keep_released(__name__)
