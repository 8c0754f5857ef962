"""The relayer of a committee member: it writes the members' leaves, scores and certificate to the ledger.

Nobody has to trust it. Rules:
- a receipt for a leaf is signed only after the leaf is in the journal, where a restarted relayer finds it; so
  an acknowledged leaf is in the set that this member seals. Once that set is in the journal, no more are
  acknowledged;
- the set of leaves behind a root is written to the journal before the transaction and published after it;
- if a relayer misses its turn, the next committee member acts in the second half of the window.
"""

from __future__ import annotations

from collections.abc import Iterator

from ledgerfed.consensus.authenticate import score_root, seal_root
from ledgerfed.consensus.history import held_indices
from ledgerfed.ledger.transactions import MinedTransaction
from ledgerfed.node.context import NodeContext
from ledgerfed.node.evidence_pool import UNSIGNED, Notebook
from ledgerfed.node.messages import RECEIPT, Statement
from ledgerfed.node.validator import Validator
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.evidence import RoundEvidence, SignedLeaf
from ledgerfed.protocol.manifest import certified_transcript
from ledgerfed.protocol.signature import SIGNATURE_BYTES

SEAL, ANCHOR, SENT = "seal", "anchor", "sent certificate"


def acknowledged(index: int) -> str:
    """Return the journal step under which member `index`'s leaf is stored before its receipt is signed."""
    return f"leaf {index}"


class Relayer:
    """Signs receipts for leaves, seals them, anchors scores, proposes evidence and sends certificates."""

    def __init__(self, node: NodeContext, validator: Validator) -> None:
        self._node = node
        self._validator = validator
        self._reread: Notebook | None = None
        self._called_for: tuple[bytes, int] | None = None

    def acknowledge(self) -> None:
        """Sign receipts for the leaves that have arrived, if it is this member's turn."""
        node, opened_at = self._node, self._node.view.opened_at
        if node.rank() != 0:
            return
        if self._reread is not node.notebook:
            self._reread = node.notebook
            for leaf in self._acknowledged():  # before a restart: those count, whatever arrives now
                node.notebook.merge(node.notebook.fragment(leaves=(leaf,)), node.index)
        if node.recalled(SEAL, opened_at) is None:
            for leaf in node.notebook.sealable():
                self._receipt(leaf)

    def while_open(self) -> None:
        """Seal the leaves once every member's has arrived or the time to wait is over."""
        node, view = self._node, self._node.view
        leaves = node.notebook.sealable()
        patient = self._is_patient()
        if not node.may_relay() or len(leaves) < node.config.min_updates or self._would_break_a_receipt():
            return
        if patient and len(leaves) < sum(member != VACANT for member in view.members):
            return
        fragment = RoundEvidence.from_bytes(node.remembered(SEAL, view.opened_at, self._all_leaves))
        node.sent("seal", self._seal(fragment))

    def _is_patient(self) -> bool:
        """Return whether to wait for more leaves: for a quarter of the window since more than f members
        had published theirs, as a round can begin late in it. The window's last eighth is left for the
        seal."""
        node, view = self._node, self._node.view
        if self._called_for is None or self._called_for[0] != view.opened_at:
            if len(node.notebook.leaves) <= node.config.faults:
                return True
            self._called_for = view.opened_at, max(node.head, view.end)
        late = view.deadline - max(1, view.window // 8)
        return node.head < min(self._called_for[1] + view.window // 4, late)

    def _seal(self, fragment: RoundEvidence) -> MinedTransaction:
        node, view, signer = self._node, self._node.view, self._node.ports.signer
        if view.leaves_on_chain:
            listed = {x.index: x.leaf for x in fragment.leaves}
            return node.ports.ledger.seal_leaves(signer, view.round, view.opened_at, listed)
        root = seal_root(node.config, fragment)
        return node.ports.ledger.seal(signer, view.round, view.opened_at, root, len(fragment.leaves))

    def while_sealed(self) -> None:
        """Send peers the sealed leaves; anchor the score commitments once all came or time is up."""
        node, view = self._node, self._node.view
        self._show(SEAL, view.opened_at, "sealed set")
        committed = node.notebook.commitments.keys() - view.discredited
        if not node.may_relay() or len(committed) < node.config.quorum:
            return
        # validators wait 2/8 of the window for openings; longer than that, so that all can still commit
        due = set(view.active_validators) - view.discredited
        if node.should_wait(eighths=3, spare=16) and len(committed) < len(due):
            return
        commitments = tuple(item for _, item in sorted(node.notebook.commitments.items()))
        anchored = node.notebook.fragment(commitments=commitments).to_bytes()
        fragment = RoundEvidence.from_bytes(node.remembered(ANCHOR, view.sealed_transcript, lambda: anchored))
        root = score_root(node.config, fragment)
        node.sent("scores", node.ports.ledger.scores(node.ports.signer, view.round, view.transcript, root))

    def while_scored(self) -> None:
        """Publish the sealed leaves and anchored commitments; propose evidence; send the certificate."""
        node = self._node
        self._show(SEAL, node.view.opened_at, "sealed set")
        self._show(ANCHOR, node.view.sealed_transcript, "anchored set")
        if node.may_propose():
            self._propose()
            self._send_certificate()

    def _receipt(self, leaf: SignedLeaf) -> None:
        node, view = self._node, self._node.view
        if not node.is_due(f"receipt {leaf.index}"):
            return
        fragment = node.notebook.fragment(leaves=(leaf,)).to_bytes()
        kept = node.remembered(acknowledged(leaf.index), view.opened_at, lambda: fragment)
        leaf = RoundEvidence.from_bytes(kept).leaves[0]
        receipt = node.signed(Statement(view.round, node.index, leaf.index, leaf.leaf, UNSIGNED))
        node.notebook.take_receipt(receipt)
        node.publish_with_backoff(RECEIPT, f"receipt {leaf.index}", receipt.to_bytes())

    def _all_leaves(self) -> bytes:
        """Return all acknowledged leaves, and the others that can be sealed, as one fragment."""
        leaves = {leaf.index: leaf for leaf in self._node.notebook.sealable()}
        leaves.update({leaf.index: leaf for leaf in self._acknowledged()})
        return self._node.notebook.fragment(leaves=tuple(leaves[i] for i in sorted(leaves))).to_bytes()

    def _acknowledged(self) -> Iterator[SignedLeaf]:
        node = self._node
        for index in range(len(node.view.members)):
            data = node.recalled(acknowledged(index), node.view.opened_at)
            if data is not None:
                yield RoundEvidence.from_bytes(data).leaves[0]

    def _would_break_a_receipt(self) -> bool:
        """Return whether an acknowledged leaf's signature has expired, as it can after a change of branch."""
        return any(leaf.deadline <= self._node.head for leaf in self._acknowledged())

    def _show(self, step: str, about: bytes, key: str) -> None:
        data = self._node.recalled(step, about)
        if data is not None and self._node.is_due(key):
            self._node.publish_evidence(key, RoundEvidence.from_bytes(data))

    def _propose(self) -> None:
        """Propose the evidence that this member has certified, else all that it has."""
        proposal = self._validator.certified_evidence() or self._known_evidence()
        if proposal is not None and self._node.propose(proposal):
            self._node.report("propose")

    def _known_evidence(self) -> RoundEvidence | None:
        """Return the evidence collected here, after requesting missing pieces from the validators."""
        node, notebook = self._node, self._node.notebook
        due = {item.index for item in notebook.scored or ()} - node.view.discredited
        revealed = notebook.scored is not None and due <= notebook.reveals.keys()
        if not revealed and node.should_wait():
            return None
        held = held_indices(node.config, notebook.evidence())
        if not (revealed and notebook.sealed and held <= notebook.openings.keys()):
            node.ask_validators()
        known = notebook.scored is not None and notebook.sealed is not None
        return notebook.evidence() if known and len(notebook.reveals) > 2 * node.config.faults else None

    def _send_certificate(self) -> None:
        node, view = self._node, self._node.view
        outcome = self._validator.outcome
        if outcome is None:
            return
        signatures = node.notebook.signatures(certified_transcript(outcome, view.transcript))
        if len(signatures) < node.config.quorum:
            return
        chosen = b"".join(list(signatures.values())[: node.config.quorum])
        data, manifest = node.remembered(SENT, view.transcript, lambda: chosen), outcome.manifest()
        signed = [data[at : at + SIGNATURE_BYTES] for at in range(0, len(data), SIGNATURE_BYTES)]
        decided = outcome.round, manifest.hash(), manifest.model, manifest.reputation_root
        node.sent("certify", node.ports.ledger.certify(node.ports.signer, *decided, signed))
