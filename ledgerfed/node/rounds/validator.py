"""The validator of a node: it scores the updates, decides on its own, and signs only its own result.

Rules:
- scores are committed before any is revealed (threat V1); a validator whose task has too few data gives
  none, and in a committee of two or three commits to that. Receipts for shares have nothing to copy, and
  are published with their commitment;
- while fewer than a quorum of validators are here, no scores can be anchored, so a validator goes on waiting
  for missing updates, but only until the last eighth of the window (threat N6);
- one certificate per scored transcript; its evidence is in the journal before the signature leaves, so after
  a restart the node signs the same again and never another one (threat V4);
- the outcome is computed here, never taken from the relayer (threat R6);
- a proposal without a reveal that this validator received in time is not signed, unless f + 1 validators have
  signed it: then an honest one found it complete. In time means a block before proposers stop waiting: they
  then ask every validator for its evidence, so a validator that reveals late or to a few cannot divide the
  honest ones (threat V3). Which openings a proposal must hold is in `authenticate`, rule 6;
- a proposal is judged only once its proposer's turn has come, so that nobody can divide the committee out of
  turn;
- of each proposer at most as many proposals are judged as the committee has members: an honest one proposes
  again only when a reveal has arrived, and judging is the most expensive thing that a message can cause.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from ledgerfed.consensus import authenticate, decide, scheme_of
from ledgerfed.consensus.history import held_openings
from ledgerfed.errors import InvalidValueError, NotFoundError, RoundAbortedError, VerificationError
from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.rounds.evidence_pool import UNSIGNED
from ledgerfed.node.rounds.fetching import Fetcher
from ledgerfed.node.rounds.inbox import Inbox, read_evidence
from ledgerfed.node.rounds.messages import SIGNATURE, Statement
from ledgerfed.node.rounds.privacy import mode_of
from ledgerfed.node.rounds.publishing import Publisher
from ledgerfed.node.rounds.reporting import Reporter
from ledgerfed.node.rounds.signing import Signing
from ledgerfed.node.rounds.task import NodeTask
from ledgerfed.node.rounds.timing import SPARE, Timing
from ledgerfed.node.rounds.work import PendingError
from ledgerfed.protocol.evidence import RoundEvidence, SignedScoreCommitment
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.manifest import Outcome, certified_transcript
from ledgerfed.protocol.model import encode_model
from ledgerfed.protocol.quorum import one_honest, quorum
from ledgerfed.protocol.score import ScoreVector, abstention
from ledgerfed.protocol.typed_data import certificate_digest

if TYPE_CHECKING:
    from ledgerfed.node.rounds.context import NodeContext
    from ledgerfed.node.rounds.pacing import Pacing
    from ledgerfed.store.blobs import BlobStore

SCORES, CERTIFICATE, SIGNED = "scores", "certificate", "signed certificate"
"""Journal steps: `SIGNED` refers to the transcript that was signed, `CERTIFICATE` to the one before it."""


class Validator:
    """Scores the opened updates, reveals the scores, decides the outcome and signs it."""

    def __init__(
        self,
        chain: ChainView,
        inbox: Inbox,
        timing: Timing,
        signing: Signing,
        publisher: Publisher,
        fetcher: Fetcher,
        reporter: Reporter,
        blobs: BlobStore,
        task: NodeTask,
        pacing: Pacing | None = None,
    ) -> None:
        self._pacing = pacing
        self._chain = chain
        self._inbox = inbox
        self._timing = timing
        self._signing = signing
        self._publisher = publisher
        self._fetcher = fetcher
        self._reporter = reporter
        self._blobs = blobs
        self._task = task
        self._scored_at = b""
        self._decided: dict[bytes, Outcome | None] = {}
        self._judged: dict[int, set[bytes]] = {}
        self._certified: Outcome | None = None
        self._heard_in_time: frozenset[int] = frozenset()

    @classmethod
    def of(cls, node: NodeContext, task: NodeTask) -> Validator:
        """Return this role in a node, with those of the shared parts that it uses."""
        return cls(
            chain=node.chain,
            inbox=node.inbox,
            timing=node.timing,
            signing=node.signing,
            publisher=node.publisher,
            fetcher=node.fetcher,
            reporter=node.reporter,
            blobs=node.ports.blobs,
            task=task,
            pacing=task.pacing,
        )

    @property
    def outcome(self) -> Outcome | None:
        """The outcome that this validator has certified for the present scored transcript, or None."""
        return self._certified if self._scored_at == self._chain.view.transcript else None

    def certified_evidence(self) -> RoundEvidence | None:
        """Return the evidence behind this validator's certificate from the journal, or None."""
        data = self._signing.recalled(CERTIFICATE, self._chain.view.transcript)
        return read_evidence(data) if data is not None else None

    def decided(self) -> dict[bytes, Outcome]:
        """Return the outcomes of the proposals judged so far, by the transcript that each leads to."""
        t = self._chain.view.transcript
        known = self._decided.values() if self._scored_at == t else ()
        return {certified_transcript(outcome, t): outcome for outcome in known if outcome is not None}

    def while_sealed(self) -> None:
        """Commit to scores once every update has arrived or time is up; without rows there are none."""
        view = self._chain.view
        if self._chain.head < view.end or self._inbox.notebook.sealed is None:
            return
        try:
            abstains = not self._task.may_score()
            if (abstains and not self._must_answer()) or self._awaits_updates():
                return
            score = partial(self._score, abstains=abstains)
            fragment = read_evidence(self._signing.remembered(SCORES, view.sealed_transcript, score))
        except NotFoundError as error:  # the model or other input has not arrived; the trainer goes on
            self._reporter.note("wait", str(error))
            return
        receipts = fragment.reveals if mode_of(self._chain.config).reveals_at_once else ()
        public = self._inbox.notebook.fragment(commitments=fragment.commitments, reveals=receipts)
        if self._publisher.publish_evidence("score commitment", public):
            self._reporter.report("score", to_hex(fragment.commitments[0].commitment))

    def while_scored(self) -> None:
        """Reveal the anchored scores, judge the proposals and sign the outcome."""
        if self._scored_at != self._chain.view.transcript:
            self._scored_at, self._decided, self._certified = self._chain.view.transcript, {}, None
            self._judged = {}
            self._heard_in_time = frozenset()
        self._reveal()
        if self._timing.should_wait(ahead=1):
            self._heard_in_time = frozenset(self._inbox.notebook.reveals)
        if self._certified is None:
            self._judge_proposals()
        if self._certified is not None:
            self._publish_signature(self._certified)

    def _must_answer(self) -> bool:
        """Return whether the round needs this validator's commitment even without scores in it.

        Under secure sums a task only waits for its shares, and then gives receipts.
        """
        config = self._chain.config
        return config.is_unanimous and not config.has_sums

    def _awaits_updates(self) -> bool:
        if self._pacing is not None:
            return self._pacing.awaits_updates(self._held())
        due = self._inbox.notebook.effective_leaves()
        return self._timing.should_wait(spare=SPARE) and len(self._held()) < len(due)

    def _held(self) -> frozenset[int]:
        openings = self._inbox.notebook.openings
        return frozenset(index for index, opening in openings.items() if self._fetcher.holds(opening))

    def _score(self, *, abstains: bool = False) -> bytes:
        view = self._chain.view
        evidence = self._inbox.notebook.evidence()
        indices = self._held()
        held = {o.update_hash for o in evidence.openings if o.index in indices}
        if abstains:
            scores = abstention(self._chain.config.capacity, indices)
        else:
            scores = self._task.scores(self._chain.index, self._fetcher.round_input(evidence, held), indices)
        vector = ScoreVector(view.round, self._chain.index, scores, self._signing.secret_salt("scores"))
        commitment = vector.commitment(view.federation)
        signed = self._signing.signed(SignedScoreCommitment(self._chain.index, commitment, UNSIGNED))
        return self._inbox.notebook.fragment(commitments=(signed,), reveals=(vector,)).to_bytes()

    def _reveal(self) -> None:
        data = self._signing.recalled(SCORES, self._chain.view.sealed_transcript)
        scored = self._inbox.notebook.scored or ()
        if data is None or all(item.index != self._chain.index for item in scored):
            return
        if not quorum(self._chain.config.committee).is_met(item.index for item in scored):
            return  # no honest relayer anchors so few; others may still copy
        mine = read_evidence(data)
        if self._publisher.publish_evidence("reveal", self._inbox.notebook.fragment(reveals=mine.reveals)):
            self._reporter.report("reveal")

    def _judge_proposals(self) -> None:
        own = self.certified_evidence()
        if own is not None:
            self._judge(own.hash(), own)
            return
        in_turn = sorted(
            (i for i in self._inbox.proposals if self._timing.may_propose(i)), key=self._chain.rank
        )
        for proposer in in_turn:
            digest, proposal = self._inbox.proposals[proposer]
            if self._certified is None and self._is_among_the_first(proposer, digest):
                self._judge(digest, proposal)

    def _is_among_the_first(self, proposer: int, digest: bytes) -> bool:
        """Count a proposal for its proposer; return whether it is within the number that may be judged."""
        judged = self._judged.setdefault(proposer, set())
        if digest not in judged and len(judged) < len(self._chain.config.committee):
            judged.add(digest)
        return digest in judged

    def _judge(self, digest: bytes, proposal: RoundEvidence) -> None:
        try:
            outcome = self._decide(digest, proposal)
        except NotFoundError as error:  # a payload that f + 1 validators hold has not arrived yet
            self._reporter.note("wait", str(error))
            return
        except PendingError:  # another proposal may need less; a long transfer reports its own progress
            return
        is_complete = {reveal.index for reveal in proposal.reveals} >= self._heard_in_time
        if outcome is not None and (is_complete or self._is_vouched_for(outcome)):
            self._certify(proposal, outcome)

    def _is_vouched_for(self, outcome: Outcome) -> bool:
        after = certified_transcript(outcome, self._chain.view.transcript)
        return one_honest(self._chain.config.committee).is_met(self._inbox.notebook.signatures(after))

    def _decide(self, digest: bytes, proposal: RoundEvidence) -> Outcome | None:
        """Return the outcome of a proposal, None if it is refused; each is computed once."""
        if digest not in self._decided:
            self._decided[digest] = None
            try:
                self._decided[digest] = self._replay(proposal)
            except (NotFoundError, PendingError):
                del self._decided[digest]
                raise
            except (InvalidValueError, VerificationError, RoundAbortedError) as error:
                self._reporter.report("refuse", str(error))
        return self._decided[digest]

    def _replay(self, proposal: RoundEvidence) -> Outcome:
        config, view = self._chain.config, self._chain.view
        sealed_in = view.seal.at.block_number if view.seal else 0
        if authenticate(config, view.members, proposal, sealed_in, view.discredited) != view.transcript:
            raise VerificationError(
                f"round {view.round}: the proposal leads to another transcript than the ledger's"
            )
        held = held_openings(config, proposal)
        with_shards = held if scheme_of(config).has_shards else ()
        here = [self._fetcher.holds(opening) for opening in with_shards]
        given = self._fetcher.round_input(proposal, {opening.update_hash for opening in held})
        if not all(here):
            raise PendingError("the shards of an update have not arrived yet")
        return decide(given)

    def _certify(self, proposal: RoundEvidence, outcome: Outcome) -> None:
        document = proposal.to_bytes()
        self._fetcher.shards.loose.note(outcome.model.shards, outcome.round)
        for data in (document, outcome.manifest().to_bytes(), encode_model(outcome.model), *outcome.shards):
            self._blobs.put(data)
        if self._signing.remembered(CERTIFICATE, self._chain.view.transcript, lambda: document) == document:
            self._certified = outcome
            self._reporter.report("certify", to_hex(outcome.manifest().hash()))

    def _publish_signature(self, outcome: Outcome) -> None:
        view = self._chain.view
        key = f"signature after {to_hex(view.transcript)}"
        if not self._publisher.is_due(key):
            return
        after = certified_transcript(outcome, view.transcript)
        digest = certificate_digest(view.federation, view.round, after)
        signature = self._signing.remembered(SIGNED, after, lambda: self._signing.signer.sign_digest(digest))
        statement = Statement(view.round, self._chain.index, self._chain.index, after, signature)
        self._inbox.notebook.take_certificate(statement)
        self._publisher.publish_with_backoff(SIGNATURE, key, statement.to_bytes())
