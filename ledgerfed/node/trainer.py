"""The trainer of a node: it fits the member's series, commits to an update, and opens it after the seal."""

from __future__ import annotations

import struct
from contextlib import suppress
from dataclasses import dataclass

from ledgerfed.consensus import PastUpdate
from ledgerfed.consensus.gates import refusal
from ledgerfed.errors import FitError, InvalidValueError, NotFoundError
from ledgerfed.node.context import NodeContext
from ledgerfed.node.evidence_pool import UNSIGNED
from ledgerfed.node.local_data import OwnRows
from ledgerfed.node.messages import PAYLOAD
from ledgerfed.node.min_cohort import SeriesBehind
from ledgerfed.node.statements import Statements
from ledgerfed.node.witnesses import Witnesses
from ledgerfed.protocol.evidence import RoundEvidence, SignedLeaf
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.leaf import Opening
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.payload import Update, encode_update, update_hash
from ledgerfed.protocol.score import ONE
from ledgerfed.replay.events import Sealed
from ledgerfed.training.update import TrainingContext, UpdateMaker, honest_update, notices_drift

COMMIT, DRAFT = "commit", "draft"
_BOUND = struct.Struct("<32sQ")
"""The header of a draft, before the payload: base model and sample count, which the leaf binds."""


@dataclass(eq=False)
class Trainer:
    """Commits to an update, forces its leaf in if the relayer left it out, and opens it.

    Payload and opening stay in the journal until the force window is over and other members confirm it, so
    that nobody can see an update that could still be copied (threats N2, C6).
    """

    _node: NodeContext
    _rows: OwnRows
    _behind: SeriesBehind
    _witnesses: Witnesses
    _statements: Statements
    _make_update: UpdateMaker
    _sat_out: bytes = b""

    def while_open(self) -> None:
        """Fit, commit and publish the signed leaf; a node that cannot fit takes no part in the round."""
        node, opened_at = self._node, self._node.view.opened_at
        if self._sat_out == opened_at:
            return
        try:
            fragment = RoundEvidence.from_bytes(node.remembered(COMMIT, opened_at, self._commit))
        except (FitError, InvalidValueError) as error:  # no fit, or one that no payload can hold
            self._sat_out = opened_at
            node.report("sit out", str(error))
            return
        leaf = fragment.leaves[0]
        if leaf.deadline < node.view.deadline:
            # on another branch of the chain the round opened later; signing a leaf twice is no equivocation
            leaf = self._signed(leaf.leaf)
        if node.publish_evidence("leaf", node.notebook.fragment(leaves=(leaf,))):
            node.report("commit", to_hex(leaf.leaf))

    def _signed(self, leaf: bytes) -> SignedLeaf:
        """Return a leaf of this node with its signature, valid until the end of the window."""
        node = self._node
        return node.signed(SignedLeaf(node.index, leaf, node.view.deadline, UNSIGNED))

    def while_sealed(self) -> None:
        """Force the leaf in if the seal lacks it; open it once the force window is over."""
        node, view = self._node, self._node.view
        mine = self._committed()
        if mine is None or view.seal is None:
            return
        leaf, on_ledger = mine.leaves[0].leaf, node.notebook.effective_leaves().get(node.index)
        if node.head >= view.end:
            self.while_scored()
        elif on_ledger != leaf:
            # half the window is for the sealed set to come, the other half for everybody's transaction
            known = node.notebook.sealed is not None
            if known or node.head >= view.seal.at.block_number + node.config.windows.force // 2:
                self._force(view.seal, leaf)

    def while_scored(self) -> None:
        """Open the leaf that the ledger holds, again in this phase for members that missed it."""
        node, view = self._node, self._node.view
        mine = self._committed()
        if mine is None or node.notebook.effective_leaves().get(node.index) != mine.leaves[0].leaf:
            return
        if not self._is_seal_real():
            return
        draft, opening = node.recalled(DRAFT, view.opened_at), mine.openings[0]
        if draft is not None and node.is_due("opening"):
            node.ports.blobs.put(draft[_BOUND.size :])
        if node.publish_evidence("opening", node.notebook.fragment(openings=(opening,))):
            node.report("open", to_hex(opening.update_hash))
        if draft is not None:  # everybody needs the payload: each member would otherwise send n requests
            node.publish_with_backoff(PAYLOAD, "payload", draft[_BOUND.size :])
        self._statements.show(opening)

    def _is_seal_real(self) -> bool:
        """Return whether other members confirm the seal and that nobody can commit any more."""
        node = self._node
        if self._witnesses.confirm(node.view.sealed_transcript):
            return True
        if not node.should_wait(eighths=1):
            self._witnesses.warn("the update stays closed")
        return False

    def _force(self, seal: Sealed, leaf: bytes) -> None:
        node = self._node
        if any(item.index == node.index for item in node.view.forced):
            return
        node.sent("force", node.ports.ledger.force(node.ports.signer, seal.round, seal.at.block_hash, leaf))

    def _commit(self) -> bytes:
        """Return leaf and opening as one fragment; the payload is written to the journal first."""
        node, view = self._node, self._node.view
        draft = node.remembered(DRAFT, view.opened_at, self._draft)
        base, n_samples = _BOUND.unpack_from(draft)
        digest, salt = update_hash(draft[_BOUND.size :]), self._statements.salt()
        opening = Opening(view.round, node.index, base, digest, n_samples, node.config.schema, salt)
        leaf = self._signed(opening.leaf(view.federation))
        return node.notebook.fragment(leaves=(leaf,), openings=(opening,)).to_bytes()

    def _draft(self) -> bytes:
        """Return base model, sample count and payload of this round's update, for the journal."""
        self._rows.remember()
        base, history = self._base()
        update = self._behind.update(self._updates(base, history))
        reason = refusal(self._node.config, base, update) if self._make_update is honest_update else None
        if reason is not None:
            raise InvalidValueError(f"the others would refuse the update: this member {reason.words}")
        return _BOUND.pack(update.base_model, update.n_samples) + encode_update(update)

    def _updates(self, base: GlobalModel, history: tuple[PastUpdate, ...]) -> list[tuple[str, Update]]:
        """Return each series' name and update; a series whose update does not fit a payload is left out."""
        node, view = self._node, self._node.view
        declared, fits = self._drift_declared(), self._rows.fits()
        alarms = [notices_drift(prepared, base) for prepared, _ in fits]
        # as large a share of the series as, among members, declares a drift
        drift = any(alarms) and sum(alarms) * ONE >= node.config.gates.drift_share * len(alarms)
        if drift:
            node.report(
                "drift",
                "the newest rows differ from what the shared model expects: older ones count for less now",
            )
        updates = []
        for (prepared, local), alarm in zip(fits, alarms, strict=True):
            forgets = alarm or drift or declared
            context = TrainingContext(prepared, local, base, view.round, node.index, history, drift, forgets)
            try:
                updates.append((prepared.name, self._make_update(context)))
            except InvalidValueError as error:
                if len(fits) == 1:
                    raise
                self._rows.leave_out(prepared, error)
        return updates

    def _base(self) -> tuple[GlobalModel, tuple[PastUpdate, ...]]:
        """Return the model in force and the updates of earlier rounds.

        If nobody has sent them when the time to wait is over, return the newest older model that gate V4
        still accepts.
        """
        node, view = self._node, self._node.view
        try:
            return node.archive.base_model(view), node.archive.history(node.config, view)
        except NotFoundError:
            if node.should_wait(eighths=1):
                raise
            for digest in (view.model, *node.archive.earlier_models(node.config, view)):
                with suppress(NotFoundError):
                    return node.archive.model(digest), ()
            raise

    def _drift_declared(self) -> bool:
        """Return whether the last round declared a drift; no if its manifest does not arrive in time."""
        node = self._node
        try:
            return node.archive.drift_declared(node.view)
        except NotFoundError:
            if node.should_wait(eighths=1):
                raise
            return False

    def _committed(self) -> RoundEvidence | None:
        """Return this node's leaf and opening of this round from the journal; None if there is none."""
        node = self._node
        data = node.recalled(COMMIT, node.view.opened_at)
        return RoundEvidence.from_bytes(data) if data is not None else None
