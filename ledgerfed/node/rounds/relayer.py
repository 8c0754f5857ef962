"""The relayer of a committee member: it sends a round's three transactions, when it is this member's turn.

Members exchange their messages off the chain. The relayer writes to the ledger only what fixes them. Each
transaction ends a phase of the round, which is open, then sealed, then scored:

1. Seal. The relayer answers each member's leaf with a signed receipt, and then writes the Merkle root of the
   leaves. Members then reveal ("open") the updates.
2. Anchor. Validators score the updates and commit to their scores. Once a quorum has, the relayer writes the
   root of these commitments, which are then *anchored*.
3. Certify. The relayer proposes the round's evidence. Each validator computes the outcome from it and signs.
   The relayer sends a quorum's signatures as the certificate.

Nobody has to trust it: a receipt for a leaf that its seal lacks proves a fault to the contract. Rules:
- a receipt is signed only after the leaf is in the journal on disk, where a restarted relayer finds it; so an
  acknowledged leaf is in the set that this member seals. Once that set is in the journal, no more leaves are
  acknowledged;
- the set behind a root is written to the journal and published before the transaction, so that the round
  goes on if the relayer dies after it;
- the member of rank 0 has the turn. If it fails to seal or anchor, the next one acts in the second half of
  the phase's window (`node.rounds.timing`).

A journal entry is filed under the transcript that it is about: `opened_at` when the round opened,
`sealed_transcript` after the seal, or the newest.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from typing import TYPE_CHECKING

from ledgerfed.consensus.authenticate import score_root, seal_root
from ledgerfed.consensus.history import held_indices
from ledgerfed.ledger.transactions import MinedTransaction
from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.rounds.evidence_pool import UNSIGNED, EvidencePool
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
from ledgerfed.protocol.quorum import at_least, quorum
from ledgerfed.protocol.signature import SIGNATURE_BYTES

if TYPE_CHECKING:
    from ledgerfed.ledger.gateway import LedgerGateway
    from ledgerfed.node.rounds.context import NodeContext
    from ledgerfed.node.rounds.pacing import Pacing

SEAL, ANCHOR, SENT = "seal", "anchor", "sent certificate"
"""Journal steps: the leaves to seal, the score commitments to anchor, and the certificate's signatures."""


def acknowledged(index: int) -> str:
    """Return the journal step under which member `index`'s leaf is stored before its receipt is signed."""
    return f"leaf {index}"


class Relayer:
    """Signs receipts for leaves, seals them, anchors scores, proposes evidence and sends certificates.

    The node's agent calls the methods of the round's phase again and again; each does only what is still due.

    Args:
        chain: the ledger's state as last read (`view`), the newest block (`head`), and this member's `index`.
        inbox: holds the evidence pool, which has, by member, `leaves`, `openings` of updates and `reveals` of
            scores. `sealed` and `scored` are the leaves and the score commitments behind the ledger's two
            roots; each is None until the node knows that set.
        timing: says whose turn it is, and whether to go on waiting for slow members.
        signing: the key and the journal. `recalled` loads an entry; `remembered` loads or else creates it.
        publisher: sends a message under a key, once, and again if the round stalls; it is then "due".
        listener: asks other validators for messages that are missing here.
        reporter: tells the member what the node does.
        ledger: sends transactions.
        validator: this node's validator, which computes the outcome.
        seeing: returns the validators that have confirmed a transcript; without it, all count as present.
        pacing: for a network, says how long to wait by how long members' work takes; without it, waits are
            fractions of the window.
        awaited: returns the members that lose more than a round by being late, or None. They get a whole
            window, and nobody else is waited for.
    """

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
        self._awaited_members = awaited
        self._confirmers_of = seeing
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
        self._restored_pool: EvidencePool | None = None  # the one into which the journal's leaves were read
        # The round, by `opened_at`, and the block in which the wait for its last leaves began.
        self._wait_began: tuple[bytes, int] | None = None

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
        """Return the relayer of a node, wired to the node's shared parts."""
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
        """Sign receipts for the leaves that have arrived, if this member has the turn (step 1)."""
        if self._chain.rank() != 0:
            return
        pool = self._inbox.pool
        if self._restored_pool is not pool:
            self._restored_pool = pool
            # Leaves that were acknowledged before a restart count, whatever arrives now.
            for leaf in self._load_acknowledged_leaves():
                pool.merge(pool.fragment(leaves=(leaf,)), self._chain.index)
        is_set_fixed = self._signing.recalled(SEAL, self._chain.view.opened_at) is not None
        if not is_set_fixed:
            for leaf in pool.sealable():  # those whose signatures stay valid while a seal is possible
                self._receipt(leaf)

    def call_light_members(self) -> None:
        """Send all members the leaves of a round that stalls.

        A light member has seen only the validators' leaves. So it may not know that enough others have begun
        a round.
        """
        pool, committee = self._inbox.pool, self._chain.view.committee
        leaves = pool.sealable()
        has_light_leaf = any(leaf.index not in committee for leaf in leaves)
        if has_light_leaf and self._chain.rank() == 0 and self._publisher.has_stalled():
            fragment = pool.fragment(leaves=leaves).to_bytes()
            self._publisher.publish_with_backoff(EVIDENCE, f"{CALL} of {len(leaves)}", fragment)

    def while_open(self) -> None:
        """Seal the leaves once every member's has arrived or the time to wait is over (step 1).

        A study that sums over a fixed roster has no such time: it waits for all.
        """
        view = self._chain.view
        committed = {leaf.index for leaf in self._inbox.pool.sealable()}
        has_time = self._has_time_for_leaves()  # before any return: this call starts the wait
        if not self._timing.may_relay() or not view.epoch.enough_updates.is_met(committed):
            return
        if self._would_break_a_receipt() or not self._is_wait_for_leaves_over(committed, has_time=has_time):
            return
        fragment = read_evidence(self._signing.remembered(SEAL, view.opened_at, self._all_leaves))
        self._publish_from_journal(SEAL, view.opened_at, SEALED_SET)
        self._reporter.sent("seal", self._send_seal(fragment))

    def _is_wait_for_leaves_over(self, committed: set[int], *, has_time: bool) -> bool:
        """Return whether no further leaf is awaited; `committed` are the members whose leaves are here."""
        config = self._chain.config
        if config.roster:  # the sum needs every member that has rows (`summands`), however long that takes
            return committed.issuperset(config.summands)
        awaited = self._awaited_members()
        if not has_time:
            return True
        if awaited is not None:
            return committed.issuperset(awaited)
        # The registry keeps the place of a member that has left, as VACANT.
        members = {index for index, address in enumerate(self._chain.view.members) if address != VACANT}
        return committed.issuperset(members.difference(self._timing.away()))

    def _has_time_for_leaves(self) -> bool:
        """Return whether there is still time to wait for more leaves.

        A round can begin at any time. So the wait starts only when enough members for a seal have published
        their leaves, and more than the f that may be Byzantine. It lasts a quarter of the window, or a whole
        one for members that the task awaits. Where the contract sets a deadline for the seal, the last
        eighth of the window is left for the transaction.
        """
        view, config = self._chain.view, self._chain.config
        latest_block = view.leaf_deadline - max(1, view.window // 8)
        if self._pacing is not None:
            return self._pacing.awaits_leaves() and self._chain.head < latest_block
        if self._wait_began is None or self._wait_began[0] != view.opened_at:
            enough_members = at_least(max(config.faults + 1, config.min_updates), view.epoch.present)
            if not enough_members.is_met(self._inbox.pool.leaves):
                return True
            window_start = view.end  # until then, the last round's certificate can be challenged
            self._wait_began = view.opened_at, max(self._chain.head, window_start)
        _, waiting_since = self._wait_began
        patience = view.window // 4 if self._awaited_members() is None else view.window
        return self._chain.head < min(waiting_since + patience, latest_block)

    def _send_seal(self, fragment: RoundEvidence) -> MinedTransaction:
        """Send the seal: the root of the leaves, or the leaves themselves if the federation demands that."""
        view, signer = self._chain.view, self._signing.signer
        if view.leaves_on_chain:
            leaves = {signed.index: signed.leaf for signed in fragment.leaves}
            return self._ledger.seal_leaves(signer, view.round, view.opened_at, leaves)
        root = seal_root(self._chain.config, fragment)
        return self._ledger.seal(signer, view.round, view.opened_at, root, len(fragment.leaves))

    def while_sealed(self) -> None:
        """Publish the sealed leaves; anchor the score commitments once all came or time is up (step 2)."""
        view = self._chain.view
        self._publish_from_journal(SEAL, view.opened_at, SEALED_SET)
        if not self._timing.may_relay():
            return
        anchorable = self._inbox.pool.anchorable()  # the score commitments so far, as a fragment
        # The scores of a discredited validator, one with a proven fault, do not count.
        committed = {commitment.index for commitment in anchorable.commitments} - view.discredited
        if not quorum(view.committee).is_met(committed):
            return
        if self._awaits_scores(committed):
            return
        fragment = read_evidence(
            self._signing.remembered(ANCHOR, view.sealed_transcript, anchorable.to_bytes, only_relays=True)
        )
        self._publish_from_journal(ANCHOR, view.sealed_transcript, "anchored set")
        root = score_root(self._chain.config, fragment)
        self._reporter.sent(
            "scores", self._ledger.scores(self._signing.signer, view.round, view.transcript, root)
        )

    def _awaits_scores(self, committed: set[int]) -> bool:
        """Return whether a validator's commitment is missing, and there is time to wait for it."""
        if self._pacing is not None:
            return self._pacing.awaits_scores(self._awaited_scorers(), committed)
        # Validators wait 2/8 of the window for updates, and at most until its last eighth. The relayer waits
        # 3/8, and at most until its last sixteenth, so that all of them can still commit.
        return self._timing.should_wait(eighths=3, spare=16) and bool(self._awaited_scorers() - committed)

    def _awaited_scorers(self) -> set[int]:
        """Return the validators whose scores are worth waiting for: those with a sign of life in this round.

        One that has sent no leaf and has not confirmed the seal either was waited for before the seal.
        """
        view, pool = self._chain.view, self._inbox.pool
        validators = set(view.active_validators).difference(view.discredited, self._timing.away())
        if self._signing.sits_out:
            validators.discard(self._chain.index)
        if self._confirmers_of is None:
            return validators
        with_leaf = {*pool.leaves, *pool.effective_leaves()}  # received here, or fixed on the ledger
        return validators & {*with_leaf, *self._confirmers_of(view.sealed_transcript)}

    def while_scored(self) -> None:
        """Propose the evidence and send the certificate (step 3).

        First repeat the sealed leaves and the anchored commitments, for members that lack them.
        """
        self._publish_from_journal(SEAL, self._chain.view.opened_at, SEALED_SET)
        self._publish_from_journal(ANCHOR, self._chain.view.sealed_transcript, "anchored set")
        if self._timing.may_propose():
            self._propose()
            self._send_certificate()

    def _receipt(self, leaf: SignedLeaf) -> None:
        """Write a member's leaf to the journal, and then publish this relayer's signed receipt for it."""
        view = self._chain.view
        if not self._publisher.is_due(f"receipt {leaf.index}"):
            return
        fragment = self._inbox.pool.fragment(leaves=(leaf,)).to_bytes()
        entry = self._signing.remembered(acknowledged(leaf.index), view.opened_at, lambda: fragment)
        leaf = read_evidence(entry).leaves[0]  # the member's first leaf, even if it has sent another since
        receipt = self._signing.signed(
            Statement(
                round=view.round,
                signer=self._chain.index,
                index=leaf.index,
                subject=leaf.leaf,
                signature=UNSIGNED,
            )
        )
        self._inbox.pool.take_receipt(receipt)
        witnesses = {*view.committee} - {leaf.index}
        self._publisher.publish_with_backoff(
            RECEIPT, f"receipt {leaf.index}", receipt.to_bytes(), about=leaf.index, having=witnesses
        )

    def _all_leaves(self) -> bytes:
        """Return all acknowledged leaves, and the others that can be sealed, as one fragment."""
        leaves = {leaf.index: leaf for leaf in self._inbox.pool.sealable()}
        leaves.update({leaf.index: leaf for leaf in self._load_acknowledged_leaves()})
        return self._inbox.pool.fragment(leaves=tuple(leaves[index] for index in sorted(leaves))).to_bytes()

    def _load_acknowledged_leaves(self) -> Iterator[SignedLeaf]:
        """Yield the leaves that the journal holds for this round's receipts."""
        for index in range(len(self._chain.view.members)):
            data = self._signing.recalled(acknowledged(index), self._chain.view.opened_at)
            if data is not None:
                yield read_evidence(data).leaves[0]

    def _would_break_a_receipt(self) -> bool:
        """Return whether an acknowledged leaf's signature has expired, so that no seal can hold it.

        That can happen after the chain has changed branch. A seal without the leaf would be a fault.
        """
        return any(leaf.deadline <= self._chain.head for leaf in self._load_acknowledged_leaves())

    def _publish_from_journal(self, step: str, about: bytes, key: str) -> None:
        """Publish the set that the journal holds for a step, if there is one and the message `key` is due."""
        data = self._signing.recalled(step, about)
        if data is not None and self._publisher.is_due(key):
            pool = self._inbox.pool
            # A member opens its update only after it has the sealed leaves.
            having = pool.openings.keys() if step == SEAL else ()
            self._publisher.publish_evidence(key, read_evidence(data), having)

    def _propose(self) -> None:
        """Propose the evidence whose outcome this node's validator has accepted, else all that is here."""
        proposal = self._validator.certified_evidence() or self._known_evidence()
        if proposal is not None and self._publisher.propose(proposal):
            self._reporter.report("propose")

    def _known_evidence(self) -> RoundEvidence | None:
        """Return the evidence collected here; None while more is awaited, or it cannot decide the round.

        Pieces that are missing when the wait is over are requested from the validators.
        """
        pool = self._inbox.pool
        if not mode_of(self._chain.config).is_complete(pool.opened):
            return None  # under secure aggregation, the sum has yet to be opened
        scorers = {commitment.index for commitment in pool.scored or ()} - self._chain.view.discredited
        have_all_revealed = pool.scored is not None and scorers <= pool.reveals.keys()
        if not have_all_revealed and self._timing.should_wait():
            return None
        # The evidence must open each update that f + 1 validators, and so an honest one, say they received.
        needed_openings = held_indices(self._chain.config, pool.evidence())
        has_everything = have_all_revealed and pool.sealed and needed_openings <= pool.openings.keys()
        if not has_everything:
            self._listener.ask_validators()
        has_both_sets = pool.scored is not None and pool.sealed is not None
        has_enough_scores = self._chain.config.enough_reveals.is_met(pool.reveals)
        return pool.evidence() if has_both_sets and has_enough_scores else None

    def _send_certificate(self) -> None:
        """Send the certificate, once a quorum has signed an outcome that this node's validator computed."""
        view, pool = self._chain.view, self._inbox.pool
        # Validators sign the transcript that the ledger will have after an outcome.
        outcomes = self._validator.decided()
        signed = [after for after in outcomes if quorum(view.committee).is_met(pool.signatures(after))]
        if not signed:
            return
        outcome, by_signer = outcomes[signed[0]], pool.signatures(signed[0])
        # The journal keeps the choice of signatures, so that a further attempt sends the same certificate.
        chosen = b"".join(list(by_signer.values())[: self._chain.config.quorum])
        entry = self._signing.remembered(SENT, view.transcript, lambda: chosen, only_relays=True)
        signatures = [entry[at : at + SIGNATURE_BYTES] for at in range(0, len(entry), SIGNATURE_BYTES)]
        manifest = outcome.manifest()  # the outcome as a document; the ledger gets only hashes
        hashes = manifest.hash(), manifest.model, manifest.reputation_root
        mined = self._ledger.certify(self._signing.signer, outcome.round, *hashes, signatures)
        self._reporter.sent("certify", mined)
