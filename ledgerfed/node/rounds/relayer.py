"""The relayer of a committee member: it writes the members' leaves, scores and certificate to the ledger.

Nobody has to trust it. Rules:
- a receipt for a leaf is signed only after the leaf is in the journal, where a restarted relayer finds it; so
  an acknowledged leaf is in the set that this member seals. Once that set is in the journal, no more are
  acknowledged;
- the set of leaves behind a root is written to the journal and published before the transaction, so that the
  round goes on if the relayer dies after it;
- if a relayer misses its turn, the next committee member acts in the second half of the window.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from typing import TYPE_CHECKING

from ledgerfed.consensus.authenticate import score_root, seal_root
from ledgerfed.consensus.history import held_indices
from ledgerfed.ledger.transactions import MinedTransaction
from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.rounds.evidence_pool import UNSIGNED, Notebook
from ledgerfed.node.rounds.inbox import Inbox, read_evidence
from ledgerfed.node.rounds.listening import Listener
from ledgerfed.node.rounds.messages import EVIDENCE, RECEIPT, Statement
from ledgerfed.node.rounds.privacy import mode_of
from ledgerfed.node.rounds.publishing import CALL, SEALED_SET, Publisher
from ledgerfed.node.rounds.reporting import Reporter
from ledgerfed.node.rounds.signing import Signing
from ledgerfed.node.rounds.timing import Timing
from ledgerfed.node.rounds.validator import Validator
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.evidence import RoundEvidence, SignedLeaf
from ledgerfed.protocol.manifest import certified_transcript
from ledgerfed.protocol.quorum import at_least, quorum
from ledgerfed.protocol.signature import SIGNATURE_BYTES

if TYPE_CHECKING:
    from ledgerfed.ledger.gateway import LedgerGateway
    from ledgerfed.node.rounds.context import NodeContext
    from ledgerfed.node.rounds.pacing import Pacing

SEAL, ANCHOR, SENT = "seal", "anchor", "sent certificate"


def acknowledged(index: int) -> str:
    """Return the journal step under which member `index`'s leaf is stored before its receipt is signed."""
    return f"leaf {index}"


class Relayer:
    """Signs receipts for leaves, seals them, anchors scores, proposes evidence and sends certificates."""

    def __init__(
        self,
        chain: ChainView,
        inbox: Inbox,
        timing: Timing,
        signing: Signing,
        publisher: Publisher,
        listener: Listener,
        reporter: Reporter,
        ledger: LedgerGateway,
        validator: Validator,
        seeing: Callable[[bytes], Collection[int]] | None = None,
        pacing: Pacing | None = None,
        awaited: Callable[[], Collection[int] | None] = lambda: None,
    ) -> None:
        """`seeing` returns the validators that have confirmed a transcript; without it, all count as here.

        `pacing` says how long to wait for members; without it, that is a fraction of the window. If the task
        names `awaited` members, they get a whole window, and nobody else is waited for.
        """
        self._awaited = awaited
        self._seeing = seeing
        self._pacing = pacing
        self._chain = chain
        self._inbox = inbox
        self._timing = timing
        self._signing = signing
        self._publisher = publisher
        self._listener = listener
        self._reporter = reporter
        self._ledger = ledger
        self._validator = validator
        self._reread: Notebook | None = None
        self._called_for: tuple[bytes, int] | None = None

    @classmethod
    def of(
        cls,
        node: NodeContext,
        validator: Validator,
        *,
        seeing: Callable[[bytes], Collection[int]],
        pacing: Pacing | None,
        awaited: Callable[[], Collection[int] | None] = lambda: None,
    ) -> Relayer:
        """Return this role in a node, with those of the shared parts that it uses."""
        return cls(
            chain=node.chain,
            inbox=node.inbox,
            timing=node.timing,
            signing=node.signing,
            publisher=node.publisher,
            listener=node.listener,
            reporter=node.reporter,
            ledger=node.ports.ledger,
            validator=validator,
            seeing=seeing,
            pacing=pacing,
            awaited=awaited,
        )

    def acknowledge(self) -> None:
        """Sign receipts for the leaves that have arrived, if it is this member's turn."""
        opened_at = self._chain.view.opened_at
        if self._chain.rank() != 0:
            return
        if self._reread is not self._inbox.notebook:
            self._reread = self._inbox.notebook
            for leaf in self._acknowledged():  # before a restart: those count, whatever arrives now
                self._inbox.notebook.merge(self._inbox.notebook.fragment(leaves=(leaf,)), self._chain.index)
        if self._signing.recalled(SEAL, opened_at) is None:
            for leaf in self._inbox.notebook.sealable():
                self._receipt(leaf)

    def call_light_members(self) -> None:
        """Show all members the leaves of a round that stalls: light ones have seen only the validators'."""
        notebook, committee = self._inbox.notebook, self._chain.view.committee
        leaves = notebook.sealable()
        is_unseen = any(leaf.index not in committee for leaf in leaves)
        if is_unseen and self._chain.rank() == 0 and self._publisher.has_stalled():
            fragment = notebook.fragment(leaves=leaves).to_bytes()
            self._publisher.publish_with_backoff(EVIDENCE, f"{CALL} of {len(leaves)}", fragment)

    def while_open(self) -> None:
        """Seal the leaves once every member's has arrived or the time to wait is over."""
        view = self._chain.view
        leaves = self._inbox.notebook.sealable()
        patient = self._is_patient()
        if (
            not self._timing.may_relay()
            or not view.epoch.enough_updates.is_met(leaf.index for leaf in leaves)
            or self._would_break_a_receipt()
        ):
            return
        if not self._are_all_in({leaf.index for leaf in leaves}, is_patient=patient):
            return
        fragment = read_evidence(self._signing.remembered(SEAL, view.opened_at, self._all_leaves))
        self._show(SEAL, view.opened_at, SEALED_SET)
        self._reporter.sent("seal", self._seal(fragment))

    def _are_all_in(self, committed: set[int], *, is_patient: bool) -> bool:
        """Return whether no further leaf is awaited; a fixed roster is awaited whole, and nobody else."""
        config = self._chain.config
        if config.roster:
            return committed.issuperset(config.summands)
        if (awaited := self._awaited()) is not None:
            return not is_patient or committed.issuperset(awaited)
        return not is_patient or len(committed) >= sum(
            member != VACANT for member in self._chain.view.members
        )

    def _is_patient(self) -> bool:
        """Return whether to wait for more leaves: for a quarter of the window since more than f members,
        and enough for a seal, had published theirs, as a round can begin at any time. Where the round must
        be sealed within the window, its last eighth is left for that."""
        view, config = self._chain.view, self._chain.config
        late = view.leaf_deadline - max(1, view.window // 8)
        if self._pacing is not None:
            return self._pacing.awaits_leaves() and self._chain.head < late
        if self._called_for is None or self._called_for[0] != view.opened_at:
            callers = at_least(max(config.faults + 1, config.min_updates), view.epoch.present)
            if not callers.is_met(self._inbox.notebook.leaves):
                return True
            self._called_for = view.opened_at, max(self._chain.head, view.end)
        patience = view.window // 4 if self._awaited() is None else view.window
        return self._chain.head < min(self._called_for[1] + patience, late)

    def _seal(self, fragment: RoundEvidence) -> MinedTransaction:
        view, signer = self._chain.view, self._signing.signer
        if view.leaves_on_chain:
            listed = {x.index: x.leaf for x in fragment.leaves}
            return self._ledger.seal_leaves(signer, view.round, view.opened_at, listed)
        root = seal_root(self._chain.config, fragment)
        return self._ledger.seal(signer, view.round, view.opened_at, root, len(fragment.leaves))

    def while_sealed(self) -> None:
        """Send peers the sealed leaves; anchor the score commitments once all came or time is up."""
        view = self._chain.view
        self._show(SEAL, view.opened_at, SEALED_SET)
        if not self._timing.may_relay():
            return
        anchorable = self._inbox.notebook.anchorable()
        committed = {item.index for item in anchorable.commitments} - view.discredited
        if not quorum(view.committee).is_met(committed):
            return
        if self._awaits_scores(committed):
            return
        fragment = read_evidence(
            self._signing.remembered(ANCHOR, view.sealed_transcript, anchorable.to_bytes)
        )
        self._show(ANCHOR, view.sealed_transcript, "anchored set")
        root = score_root(self._chain.config, fragment)
        self._reporter.sent(
            "scores", self._ledger.scores(self._signing.signer, view.round, view.transcript, root)
        )

    def _awaits_scores(self, committed: set[int]) -> bool:
        if self._pacing is not None:
            return self._pacing.awaits_scores(self._scorers(), committed)
        # validators wait 2/8 of the window for openings; longer than that, so that all can still commit
        return self._timing.should_wait(eighths=3, spare=16) and bool(self._scorers() - committed)

    def _scorers(self) -> set[int]:
        """Return the validators whose scores are worth waiting for.

        One that has sent no leaf and has not confirmed the seal either was waited for before the seal.
        """
        view, notebook = self._chain.view, self._inbox.notebook
        due = set(view.active_validators) - view.discredited
        if self._seeing is None:
            return due
        return due & {*notebook.leaves, *notebook.effective_leaves(), *self._seeing(view.sealed_transcript)}

    def while_scored(self) -> None:
        """Publish the sealed leaves and anchored commitments; propose evidence; send the certificate."""
        self._show(SEAL, self._chain.view.opened_at, SEALED_SET)
        self._show(ANCHOR, self._chain.view.sealed_transcript, "anchored set")
        if self._timing.may_propose():
            self._propose()
            self._send_certificate()

    def _receipt(self, leaf: SignedLeaf) -> None:
        view = self._chain.view
        if not self._publisher.is_due(f"receipt {leaf.index}"):
            return
        fragment = self._inbox.notebook.fragment(leaves=(leaf,)).to_bytes()
        kept = self._signing.remembered(acknowledged(leaf.index), view.opened_at, lambda: fragment)
        leaf = read_evidence(kept).leaves[0]
        receipt = self._signing.signed(
            Statement(view.round, self._chain.index, leaf.index, leaf.leaf, UNSIGNED)
        )
        self._inbox.notebook.take_receipt(receipt)
        self._publisher.publish_with_backoff(
            RECEIPT, f"receipt {leaf.index}", receipt.to_bytes(), about=leaf.index
        )

    def _all_leaves(self) -> bytes:
        """Return all acknowledged leaves, and the others that can be sealed, as one fragment."""
        leaves = {leaf.index: leaf for leaf in self._inbox.notebook.sealable()}
        leaves.update({leaf.index: leaf for leaf in self._acknowledged()})
        return self._inbox.notebook.fragment(leaves=tuple(leaves[i] for i in sorted(leaves))).to_bytes()

    def _acknowledged(self) -> Iterator[SignedLeaf]:
        for index in range(len(self._chain.view.members)):
            data = self._signing.recalled(acknowledged(index), self._chain.view.opened_at)
            if data is not None:
                yield read_evidence(data).leaves[0]

    def _would_break_a_receipt(self) -> bool:
        """Return whether an acknowledged leaf's signature has expired, as it can after a change of branch."""
        return any(leaf.deadline <= self._chain.head for leaf in self._acknowledged())

    def _show(self, step: str, about: bytes, key: str) -> None:
        data = self._signing.recalled(step, about)
        if data is not None and self._publisher.is_due(key):
            self._publisher.publish_evidence(key, read_evidence(data))

    def _propose(self) -> None:
        """Propose the evidence that this member has certified, else all that it has."""
        proposal = self._validator.certified_evidence() or self._known_evidence()
        if proposal is not None and self._publisher.propose(proposal):
            self._reporter.report("propose")

    def _known_evidence(self) -> RoundEvidence | None:
        """Return the evidence collected here, after requesting missing pieces from the validators."""
        notebook = self._inbox.notebook
        if not mode_of(self._chain.config).is_complete(notebook.opened):
            return None
        due = {item.index for item in notebook.scored or ()} - self._chain.view.discredited
        revealed = notebook.scored is not None and due <= notebook.reveals.keys()
        if not revealed and self._timing.should_wait():
            return None
        held = held_indices(self._chain.config, notebook.evidence())
        if not (revealed and notebook.sealed and held <= notebook.openings.keys()):
            self._listener.ask_validators()
        known = notebook.scored is not None and notebook.sealed is not None
        can_decide = self._chain.config.enough_reveals.is_met(notebook.reveals)
        return notebook.evidence() if known and can_decide else None

    def _send_certificate(self) -> None:
        view = self._chain.view
        outcome = self._validator.outcome
        if outcome is None:
            return
        signatures = self._inbox.notebook.signatures(certified_transcript(outcome, view.transcript))
        if not quorum(view.committee).is_met(signatures):
            return
        chosen = b"".join(list(signatures.values())[: self._chain.config.quorum])
        data, manifest = self._signing.remembered(SENT, view.transcript, lambda: chosen), outcome.manifest()
        signed = [data[at : at + SIGNATURE_BYTES] for at in range(0, len(data), SIGNATURE_BYTES)]
        decided = outcome.round, manifest.hash(), manifest.model, manifest.reputation_root
        self._reporter.sent("certify", self._ledger.certify(self._signing.signer, *decided, signed))
