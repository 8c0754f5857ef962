"""Finds proofs that a member broke the protocol, and sends them to the contract.

Rules:
- a proof is a signed statement that contradicts another one by the same key, the ledger, or arithmetic;
  suspicion alone is never sent;
- every node that holds a proof may send it: committee members first, a block apart in the order of their
  turns, so that usually one transaction is sent. Whatever the committee's size, all send after LAST_TURN;
- on a slow line, fetching and sending need most of a challenge window. So a wrong median is sent at once, and
  any other proof in that window after one block, in which the node takes its waiver back;
- nobody is accused twice, and a proof that the contract refuses is not sent again while the transcript
  stands: whatever becomes of a challenge, the node goes on with the round.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from ledgerfed.errors import (
    ChainUnreachableError,
    InvalidValueError,
    LedgerFedError,
    NotFoundError,
    StoreError,
)
from ledgerfed.ledger.challenges import BrokenReceipt, Challenge, DoubledIndex, TwoCertificates, WrongMedian
from ledgerfed.node.rounds.archive import Archive
from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.rounds.inbox import Inbox
from ledgerfed.node.rounds.reporting import Reporter
from ledgerfed.node.rounds.signing import Signing
from ledgerfed.node.rounds.validator import Validator
from ledgerfed.protocol.hashing import EMPTY
from ledgerfed.protocol.manifest import Manifest, Outcome, Verdict
from ledgerfed.protocol.merkle import build_tree
from ledgerfed.protocol.replay.rounds import CertifiedRound
from ledgerfed.protocol.reputation import reputation_tree
from ledgerfed.protocol.score import lower_median
from ledgerfed.protocol.transcript import Phase
from ledgerfed.protocol.transition import Certify, Fault, tail_of

if TYPE_CHECKING:
    from ledgerfed.ledger.gateway import LedgerGateway
    from ledgerfed.node.rounds.context import NodeContext

MEDIANS = -1
"""Stands for all signers of a wrong median instead of one member's index: they are accused together."""
LAST_TURN = 3
"""In blocks after a proof was found. Some proofs lapse with their round, and may have a single holder."""


class Challenger:
    """Finds proofs of faults and sends them."""

    def __init__(
        self,
        chain: ChainView,
        inbox: Inbox,
        signing: Signing,
        archive: Archive,
        reporter: Reporter,
        ledger: LedgerGateway,
        validator: Validator,
    ) -> None:
        self._chain = chain
        self._inbox = inbox
        self._signing = signing
        self._archive = archive
        self._reporter = reporter
        self._ledger = ledger
        self._validator = validator
        self._refused: set[tuple[Fault, int, bytes]] = set()
        self._found: dict[tuple[int, bytes], int] = {}
        self._checked = b""

    @classmethod
    def of(cls, node: NodeContext, validator: Validator) -> Challenger:
        """Return this role in a node, with those of the shared parts that it uses."""
        return cls(
            chain=node.chain,
            inbox=node.inbox,
            signing=node.signing,
            archive=node.archive,
            reporter=node.reporter,
            ledger=node.ports.ledger,
            validator=validator,
        )

    def send_due_proof(self) -> None:
        """Send the first proof that is this node's turn to send, if there is one."""
        view = self._chain.view
        for culprit, proof in self._proofs():
            if culprit in view.convicted or (proof.fault, culprit, view.transcript) in self._refused:
                continue
            if self._is_my_turn(culprit):
                self._send(culprit, proof)
                return

    def is_content(self) -> bool:
        """Return whether the node has checked a certificate that may still fall, and holds no new proof."""
        view = self._chain.view
        is_contestable = view.contestable(self._chain.head + 1) is not None
        if is_contestable and self._checked != view.certified[-1].manifest:
            return False  # `send_due_proof` fetches the manifest, since it can act on it at once
        return all(culprit in view.convicted for culprit, _ in self._proofs())

    def _send(self, culprit: int, proof: Challenge) -> None:
        name = f"challenge {proof.fault.name.lower().replace('_', ' ')}"
        try:
            self._reporter.sent(name, self._ledger.challenge(self._signing.signer, proof))
        except (ChainUnreachableError, StoreError):
            raise
        except LedgerFedError as error:  # refused, too late, or this node cannot pay
            self._refused.add((proof.fault, culprit, self._chain.view.transcript))
            self._reporter.note("reverted", f"{name}: {error}")

    def _is_my_turn(self, culprit: int) -> bool:
        """Return whether the nodes before this one have had their blocks to send the proof."""
        if culprit == MEDIANS:
            return True
        chain = self._chain
        last_turn = LAST_TURN if chain.view.contestable(chain.head + 1) is None else 1
        found_in = self._found.setdefault((culprit, chain.view.opened_at), chain.head)
        turn = min(chain.rank(), last_turn) if chain.is_validator else last_turn
        return chain.head >= found_in + turn

    def _proofs(self) -> Iterator[tuple[int, Challenge]]:
        """Yield each proof that this node holds, with the index of the member it convicts (or MEDIANS)."""
        for notebook in (self._inbox.notebook, self._inbox.last_notebook):
            for (_, signer), conflict in notebook.conflicts.items() if notebook else ():
                yield signer, conflict
        yield from self._two_certificates()
        yield from self._broken_receipts()
        yield from self._doubled_indices()
        yield from self._wrong_median()

    def _two_certificates(self) -> Iterator[tuple[int, Challenge]]:
        view = self._chain.view
        doubled = {signer: its for signer, its in self._inbox.notebook.certificates.items() if len(its) > 1}
        outcomes = self._validator.decided() if doubled and view.phase is Phase.SCORED else {}
        for signer, signed in doubled.items():
            known = [subject for subject in sorted(signed) if subject in outcomes]
            if len(known) > 1:
                first, second = known[:2]
                pair = (_hashes(outcomes[first]), _hashes(outcomes[second]))
                signatures = (signed[first], signed[second])
                yield signer, TwoCertificates(view.round, view.transcript, pair, signatures)

    def _broken_receipts(self) -> Iterator[tuple[int, Challenge]]:
        view, notebook = self._chain.view, self._inbox.notebook
        if view.phase is Phase.OPEN or view.seal is None or notebook.rooted is None:
            return
        sealed = {item.index: item.leaf for item in notebook.rooted}
        sealing = view.round, view.opened_at, view.seal.root, view.seal.n
        for (relayer, index), receipt in notebook.receipts.items():
            if view.members[relayer] != view.seal.relayer or sealed.get(index) == receipt.subject:
                continue
            said = receipt.subject, receipt.signature, sealed.get(index, EMPTY)
            path = build_tree(sealed, self._chain.config.depth).proof(index)
            yield relayer, BrokenReceipt(*sealing, index, *said, path, tail_of(view.history))

    def _doubled_indices(self) -> Iterator[tuple[int, Challenge]]:
        view = self._chain.view
        for forced in view.forced:
            known = self._inbox.notebook.leaves.get(forced.index)
            if known is not None and known.leaf != forced.leaf and view.seal is not None:
                sealing = view.round, view.opened_at, view.seal.root, view.seal.n
                signed = known.leaf, known.deadline, known.signature
                yield forced.index, DoubledIndex(*sealing, forced.index, *signed, tail_of(view.history))

    def _wrong_median(self) -> Iterator[tuple[int, Challenge]]:
        view = self._chain.view
        contestable = view.contestable(self._chain.head + 1)
        if contestable is None:
            return
        done = view.certified[-1]
        if self._checked == done.manifest:
            return
        try:
            manifest = self._archive.manifest(done.manifest)
        except (NotFoundError, InvalidValueError):
            return
        wrong = next((verdict for verdict in manifest.verdicts if not _is_median(verdict)), None)
        if wrong is None:
            self._checked = done.manifest
        else:
            yield MEDIANS, self._median_proof(done, manifest, wrong, contestable.scored_at)

    def _median_proof(
        self, done: CertifiedRound, manifest: Manifest, wrong: Verdict, scored_at: bytes
    ) -> Challenge:
        results = [verdict.result for verdict in manifest.verdicts]
        tree = reputation_tree(manifest.reputations, self._chain.config.depth, results)
        history = self._chain.view.history
        last = max(place for place, step in enumerate(history) if isinstance(step, Certify))
        return WrongMedian(
            done.round,
            scored_at,
            (done.manifest, done.model, done.reputations),
            wrong.index,
            manifest.reputations[wrong.index],
            wrong.score or 0,
            wrong.heard,
            tree.proof(wrong.index),
            tail_of(history[last + 1 :]),
        )


def _is_median(verdict: Verdict) -> bool:
    if verdict.score is None:
        return True
    return bool(verdict.heard) and lower_median(verdict.heard) == verdict.score


def _hashes(outcome: Outcome) -> tuple[bytes, bytes, bytes]:
    return outcome.manifest().hash(), outcome.model.hash(), outcome.reputation_root
