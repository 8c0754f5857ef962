"""Keeps a node that lost its journal, or part of it, from signing contradictory statements.

A node whose directory is lost, restored from a backup, or reset to a snapshot could sign another statement
than before, and be expelled for it. So it is *silent* in a round of which its journal may lack something: it
signs nothing new. It repeats what the journal holds, so an update that was committed is still revealed.

Up to f validators may be Byzantine. Rules:
- a node that starts signs nothing new before f + 1 validators have told it what its key has signed in this
  round: one of them is honest. They count if they see the same transcript on the ledger, so that neither they
  nor the node's own chain endpoint are behind, and if they have read all messages that the node sent them. No
  answer does not count. The first nodes of a new federation are told that there is nothing, and begin at
  once;
- a validator keeps in its journal what it has heard the others sign in this round, and answers from that too.
  So its answer holds also if all nodes have restarted;
- it signs nothing in an epoch that is not confirmed (`node.rounds.handovers`);
- it signs nothing new in a round in which it has signed something that its journal lacks: a leaf, a receipt,
  scores or a certificate;
- if its journal also lacks its update in the last certified round, or comes from a backup, it signs nothing
  new in the current round, whatever the peers answer; then it goes on;
- if the chain was restored from the backup too, rounds are repeated in which the node may have signed. It
  signs nothing until one was certified without it: from then on the history differs from the lost one.
  Where no round is certified without it, it sits out the next round instead: the others have given the
  blocks back up to the last round that they saw begin;
- an upgrade does not make it sit out again (`node.rounds.restore_mark`).
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from typing import TYPE_CHECKING

from ledgerfed.errors import InvalidValueError, LedgerFedError, NotFoundError
from ledgerfed.node.rounds.archive import Archive
from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.rounds.heard import HeardStatements, signed_in, take_statements, write_statements
from ledgerfed.node.rounds.inbox import Inbox
from ledgerfed.node.rounds.messages import WORD
from ledgerfed.node.rounds.publishing import Publisher
from ledgerfed.node.rounds.relayer import acknowledged
from ledgerfed.node.rounds.reporting import IN_DOUBT, SIT_OUT, Reporter
from ledgerfed.node.rounds.restore_mark import restored_here
from ledgerfed.node.rounds.signing import Signing
from ledgerfed.node.rounds.trainer import COMMIT, SEEN
from ledgerfed.node.rounds.validator import SCORES, SIGNED
from ledgerfed.node.rounds.witnesses import Witnesses
from ledgerfed.protocol.hashing import EMPTY
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.quorum import quorum
from ledgerfed.protocol.update import Exchange

if TYPE_CHECKING:
    from ledgerfed.node.rounds.context import NodeContext
    from ledgerfed.store.heard_log import HeardLog
    from ledgerfed.store.journal import Restored
    from ledgerfed.transport import InProcessTransport

CROWD = 8
"""The pause before a question is repeated grows by four blocks for each CROWD other members: all of them
answer, and all may be starting and asking at the same time."""
PARTS_OF_A_WINDOW = 12
"""That pause is at most this part of the blocks that members have to commit, so that a node that asked too
early can still commit in time."""


class Recovery:
    """Finds out what the node's key has signed in this round, from its journal and its peers.

    The peers' answers go into the evidence pool. `check` compares it with the journal. A round is identified
    by `opened_at`, the transcript at which it opened.

    Args:
        chain: the ledger's state as last read (`view`), the newest block (`head`), and this member's `index`.
        inbox: holds the evidence pool.
        signing: the journal, whose entries `recalled` loads, and the flag `silent`.
        publisher: sends this node's messages again to a peer that has just started.
        archive: fetches the manifest of a certified round.
        reporter: tells the member why the node signs nothing.
        transport: carries the question, a `WORD` request with the asker's transcript, and its answers.
        witnesses: knows the validators that count, how many more must answer, and which epochs are confirmed.
        heard: the part of the journal with what others have signed.
    """

    def __init__(
        self,
        chain: ChainView,
        inbox: Inbox,
        signing: Signing,
        publisher: Publisher,
        archive: Archive,
        reporter: Reporter,
        transport: InProcessTransport,
        witnesses: Witnesses,
        heard: HeardLog | None = None,
    ) -> None:
        self._chain = chain
        self._inbox = inbox
        self._signing = signing
        self._publisher = publisher
        self._archive = archive
        self._reporter = reporter
        self._transport = transport
        self._witnesses = witnesses
        self._first_asked_in: int | None = None  # the block of the first question that too few answered
        self._last_asked_in = 0
        # None until peers have answered. Then the `opened_at` of the round in which the node started, if its
        # journal lacked its last update; else EMPTY.
        self._doubtful_round: bytes | None = None
        # If the journal is from a backup: the last round in which the lost node may have signed, and whether
        # the chain was restored too (`with_chain`).
        self._restored: Restored | None = None
        self._heard = HeardStatements(chain, heard)
        self._transport.serve(self._chain.index, WORD, self._answer_peer)

    @classmethod
    def of(cls, node: NodeContext, witnesses: Witnesses) -> Recovery:
        """Return the recovery of a node, wired to the node's shared parts."""
        return cls(
            chain=node.chain,
            inbox=node.inbox,
            signing=node.signing,
            publisher=node.publisher,
            archive=node.archive,
            reporter=node.reporter,
            transport=node.ports.transport,
            witnesses=witnesses,
            heard=node.ports.heard,
        )

    @property
    def sits_out(self) -> bool:
        """Whether the node stays silent until another round begins, whoever answers."""
        return self._signing.sits_out

    def keep_heard(self) -> None:
        """Write the evidence pool's new signed statements to the journal; call it once messages are read."""
        with self._inbox.reading:
            self._heard.keep(self._inbox.pool)

    def check(self) -> None:
        """Set `silent` while the key may have signed something in this round that the journal lacks."""
        opened_at = self._chain.view.opened_at
        is_confirmed = self._witnesses.confirm_epoch()
        if not is_confirmed or (self._doubtful_round is None and not self._have_peers_answered()):
            self._signing.silent, self._signing.sits_out = True, False
            return
        if self._doubtful_round is None:  # once after each start
            self._doubtful_round = opened_at if self._has_forgotten_an_update() else EMPTY
            mark = self._signing.restored()
            if mark is not None:
                self._restored = restored_here(self._chain, self._signing.journal, mark)
        has_committed = self._signing.recalled(COMMIT, opened_at) is not None
        journal_lacks_signature = any(
            self._signing.recalled(step, about) is None for step, about in self._known_signatures()
        )
        is_round_doubtful = opened_at == self._doubtful_round and not has_committed
        self._signing.sits_out = journal_lacks_signature or self._may_replay_rounds() or is_round_doubtful
        self._signing.silent = self.sits_out
        if not self.sits_out:
            self._reporter.unhindered(IN_DOUBT)
            return
        until = "with the next"
        if self._restored is not None and self._restored.with_chain and self._may_replay_rounds():
            until = f"once the others have certified a round after round {self._restored.round}"
            if self._is_indispensable():
                until = f"after round {self._restored.round + 1}"
        reason = f"this node's directory may lack what it has signed in this round; it goes on {until}"
        self._reporter.hindered(IN_DOUBT, reason)
        self._reporter.note(SIT_OUT, reason, opened_at)

    def _known_signatures(self) -> Iterator[tuple[str, bytes]]:
        """Yield journal step and transcript of everything this key is known to have signed in the round."""
        own, view, pool = self._chain.index, self._chain.view, self._inbox.pool
        if own in pool.leaves:
            yield COMMIT, view.opened_at
        if own in pool.commitments:  # to its scores
            yield SCORES, view.sealed_transcript
        for signer, index in pool.receipts:  # for the leaf of member `index`
            if signer == own:
                yield acknowledged(index), view.opened_at
        for subject in pool.certificates.get(own, ()):  # the transcript after an outcome that it signed
            yield SIGNED, subject

    def _may_replay_rounds(self) -> bool:
        """Return whether the node may have signed in this round before it was restored from a backup."""
        view, restored = self._chain.view, self._restored
        if restored is None:
            return False
        if restored.with_chain and self._is_indispensable():
            return view.round <= restored.round + 1
        if view.round <= restored.round:
            return True
        last_certified = view.certified[-1].round if view.certified else 0
        return restored.with_chain and last_certified <= restored.round

    def _is_indispensable(self) -> bool:
        """Return whether every round needs this member's signature, or its update."""
        epoch, index = self._chain.view.epoch, self._chain.index
        others = [member for member in epoch.present if member != index]
        can_certify = quorum(epoch.committee).is_met(others) and epoch.enough_updates.is_met(others)
        return not can_certify or self._chain.config.exchange is Exchange.SUM  # such a sum needs all

    def _has_forgotten_an_update(self) -> bool:
        """Return whether the journal lacks, or may lack, this node's update in the last certified round."""
        if not self._chain.view.certified:
            return False
        last, own = self._chain.view.certified[-1], self._chain.index
        # SEEN says which data were behind an update; a journal of the first release has only COMMIT.
        steps = (SEEN, COMMIT)
        if any(self._signing.recalled(step, last.opened_at, last.round) is not None for step in steps):
            return False
        try:
            verdicts = self._archive.manifest(last.manifest).verdicts
        except NotFoundError:  # the outcome is not here, so the node may have been in it
            return True
        return own < len(verdicts) and verdicts[own].reason is not Reason.ABSENT

    def _have_peers_answered(self) -> bool:
        """Ask all others what this key has signed; return whether enough validators have answered."""
        question, others = self._chain.view.transcript, len(self._chain.view.members) - 1
        pause = min(4 * (others // CROWD), self._chain.config.windows.commit // PARTS_OF_A_WINDOW)
        if self._chain.is_light:  # outside the committee, it usually asks only validators
            pause = 0
        if self._first_asked_in is not None and 0 <= self._chain.head - self._last_asked_in < pause:
            return False
        self._last_asked_in = self._chain.head
        answered: set[int] = set()
        validators = set(self._chain.view.committee) - {self._chain.index}
        for peer, answer in self._collect_answers(question):
            if self._take_answer(peer, answer):
                answered.add(peer)
            # One validator alone may have heard something, so a validator takes every answer that comes.
            may_stop = self._chain.is_light or answered >= validators
            if may_stop and not self._witnesses.missing(answered):
                break
        missing = self._witnesses.missing(answered)
        if not missing:
            self._first_asked_in = None
            return True
        if self._first_asked_in is None:
            self._first_asked_in = self._chain.head
        if self._chain.head > self._first_asked_in:
            self._reporter.note(
                "wait",
                f"{missing} more committee members must tell this node what it has signed in this round, "
                "before it signs anything new",
            )
        if self._chain.head > self._first_asked_in + self._chain.config.windows.commit // 4:
            self._witnesses.warn("this node signs nothing")
        return False

    def _collect_answers(self, question: bytes) -> Iterator[tuple[int, bytes]]:
        """Yield the peers' answers. A member outside the committee asks only validators, one by one."""
        chain = self._chain
        if not chain.is_light:
            yield from self._transport.request_all(WORD, question, chain.index)
            return
        for peer in chain.view.turns:
            with suppress(LedgerFedError):  # it is away, and the next one is asked
                if answer := self._transport.request(peer, WORD, question, chain.index):
                    yield peer, answer

    def _take_answer(self, peer: int, answer: bytes) -> bool:
        """Add a peer's answer to the evidence pool; return whether it is valid."""
        if len(answer) > self._inbox.max_evidence_bytes():
            return False
        try:
            take_statements(self._inbox.pool, answer, peer)
        except InvalidValueError:
            return False
        return True

    def _answer_peer(self, asker: int, transcript: bytes) -> bytes:
        """Return what a starting peer has signed this round, as far as this node knows.

        The answer is empty if the peer sees another transcript, or a message of it is still unread.
        """
        self._publisher.repeat_for(asker)
        with self._inbox.reading:
            pool = self._inbox.pool
            if transcript != pool.view.transcript or self._transport.has_unread(asker, self._chain.index):
                return b""
            if not self._heard.are_loaded:  # the node has just started
                return b""
            return write_statements(pool, signed_in(pool, signer=asker))
