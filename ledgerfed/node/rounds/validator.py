"""The validator of a node: it scores the members' updates, computes the round's outcome, and signs it.

Only members of the committee validate. Up to f of them may be Byzantine, so any f + 1 include an honest one
(`protocol.quorum`). The steps:

1. Score. When the members have revealed ("opened") their updates, the validator scores each on its own data,
   and publishes its signed, salted commitment to the scores.
2. Reveal. Once a quorum's commitments are anchored on the ledger, it publishes its scores.
3. Judge. A committee member proposes the round's evidence. The validator checks the proposal against the
   ledger's transcript, and computes the outcome from it: verdicts, global model and reputations.
4. Certify. It signs the transcript to which that outcome leads. The relayer collects these signatures for the
   certificate.

Rules:
- no score is revealed before the commitments are anchored, so no validator can copy another's. Under secure
  aggregation the "scores" are receipts for secret shares, which nobody gains by copying: they are published
  with their commitment;
- a validator with too few data gives no scores. A committee of two or three needs everybody's commitment, so
  there it commits to an abstention;
- while fewer than a quorum of validators are here, nothing can be anchored, so a validator goes on waiting
  for missing updates, but only until the last eighth of the window;
- the outcome is computed here, never taken from the proposer;
- the validator signs one outcome on a given transcript. The evidence is in its journal on disk before the
  signature leaves, so after a restart it signs the same again, and never another;
- where certified rounds are final, it signs outcomes of a round on one branch only, and none of a round
  that it has handed over (`node.rounds.finality`);
- a proposal that lacks scores which this validator received in time is not signed, unless f + 1 validators
  have signed it: then an honest one found it complete. In time means a block before proposers stop waiting.
  They then ask every validator for its evidence, so one that reveals late, or only to a few, cannot divide
  the honest ones. `authenticate` checks that no update which f + 1 validators hold is missing;
- a proposal is judged only once its proposer's turn has come, so that nobody can divide the committee out of
  turn;
- of each proposer, at most as many proposals are judged as the committee has members. An honest one proposes
  again only when further scores have arrived, and judging is the most expensive thing that a message causes.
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
from ledgerfed.node.rounds.finality import Finality, SignedBranch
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
"""Journal steps. `SCORES` holds the scores and their commitment. `CERTIFICATE` holds the accepted evidence,
under the transcript before the certificate; `SIGNED` the signature, under the transcript that it signs."""


class Validator:
    """Scores the opened updates, reveals the scores, decides the outcome and signs it.

    The node's agent calls `while_sealed` once the leaves are sealed, and `while_scored` once the score
    commitments are anchored. Both are called again and again, and do only what is still due.

    Args:
        chain: the ledger's state as last read (`view`), the newest block (`head`), and this member's `index`.
        inbox: holds the proposals and the evidence pool. `pool.sealed` and `pool.scored` are the sealed
            leaves and the anchored commitments; each is None until the node knows that set.
        timing: says whose turn it is, and whether to go on waiting for slow members.
        signing: the key and the journal. `recalled` loads an entry; `remembered` loads or else creates it.
        publisher: sends a message under a key, once, and again if the round stalls; it is then "due".
        fetcher: gets updates and models by their hash, from the store or a peer.
        reporter: tells the member what the node does.
        blobs: the store from which any peer can fetch bytes by their hash.
        task: scores updates on the member's data.
        pacing: for a network, says how long to wait for updates; without it, a fraction of the window.
        finality: is there if certified rounds are final on this chain.
    """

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
        finality: Finality | None = None,
    ) -> None:
        self._branch = SignedBranch(chain, signing, finality)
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
        self._scored_at = b""  # the transcript in the scored phase; the four below hold only for it
        self._outcomes: dict[bytes, Outcome | None] = {}  # by a proposal's hash; None if it was refused
        self._judged: dict[int, set[bytes]] = {}  # the hashes of each proposer's proposals
        self._certified: Outcome | None = None  # the outcome that this validator signs
        self._heard_in_time: frozenset[int] = frozenset()  # the validators whose scores a proposal must have

    @classmethod
    def of(cls, node: NodeContext, task: NodeTask) -> Validator:
        """Return the validator of a node, wired to the node's shared parts."""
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
            finality=node.ports.finality,
        )

    @property
    def outcome(self) -> Outcome | None:
        """The outcome that this validator signs, or None; it lapses when the ledger's transcript changes."""
        return self._certified if self._scored_at == self._chain.view.transcript else None

    def certified_evidence(self) -> RoundEvidence | None:
        """Return the evidence behind this validator's certificate from the journal, or None."""
        data = self._signing.recalled(CERTIFICATE, self._chain.view.transcript)
        return read_evidence(data) if data is not None else None

    def decided(self) -> dict[bytes, Outcome]:
        """Return the outcomes of the proposals judged so far, by the transcript that each leads to."""
        transcript = self._chain.view.transcript
        if self._scored_at != transcript:
            return {}
        outcomes = [outcome for outcome in self._outcomes.values() if outcome is not None]
        return {certified_transcript(outcome, transcript): outcome for outcome in outcomes}

    def while_sealed(self) -> None:
        """Score the updates and publish the commitment, once all have arrived or time is up (step 1)."""
        view = self._chain.view
        # Until the block `view.end`, a member that the seal left out can still add its leaf, so nobody opens.
        # After it, openings can be checked only against the list of sealed leaves.
        if self._chain.head < view.end or self._inbox.pool.sealed is None:
            return
        try:
            abstains = not self._task.may_score()
            if (abstains and not self._must_commit()) or self._awaits_updates():
                return
            score = partial(self._make_scores, abstains=abstains)
            fragment = read_evidence(self._signing.remembered(SCORES, view.sealed_transcript, score))
        except NotFoundError as error:  # the model or other input has not arrived; the trainer goes on
            self._reporter.note("wait", str(error))
            return
        receipts = fragment.reveals if mode_of(self._chain.config).reveals_at_once else ()
        public = self._inbox.pool.fragment(commitments=fragment.commitments, reveals=receipts)
        if self._publisher.publish_evidence("score commitment", public):
            self._reporter.report("score", to_hex(fragment.commitments[0].commitment))

    def while_scored(self) -> None:
        """Reveal the scores, judge the proposals and sign the outcome (steps 2 to 4)."""
        if self._scored_at != self._chain.view.transcript:  # another round, or the ledger has changed in it
            self._scored_at = self._chain.view.transcript
            self._outcomes = {}
            self._certified = None
            self._judged = {}
            self._heard_in_time = frozenset()
        self._reveal_scores()
        if self._timing.should_wait(ahead=1):  # proposers still wait in the next block
            self._heard_in_time = frozenset(self._inbox.pool.reveals)
        if self._branch.is_another():
            reason = "this node has signed an outcome of this round on a branch that the chain has left"
            self._reporter.note("wait", f"{reason}, and signs no other", self._scored_at)
            return
        if self._certified is None:
            self._judge_proposals()
        if self._certified is not None:
            self._publish_signature(self._certified)

    def _must_commit(self) -> bool:
        """Return whether the round needs this validator's commitment even without scores in it.

        Under secure aggregation a validator never abstains: it waits for its shares, and then gives receipts.
        """
        config = self._chain.config
        return config.is_unanimous and not config.has_sums  # two or three validators, judging single updates

    def _awaits_updates(self) -> bool:
        """Return whether an update that a member has committed to is missing, and there is time to wait."""
        if self._pacing is not None:  # a network's updates are awaited by how long they take to arrive
            return self._pacing.awaits_updates(self._held_updates())
        due = {*self._inbox.pool.effective_leaves()}  # those that the ledger has fixed
        if (
            not self._chain.config.roster and not self._chain.config.has_descent
        ):  # these lose more than a round
            due -= self._timing.away()
        return self._timing.should_wait(spare=SPARE) and not self._held_updates().issuperset(due)

    def _held_updates(self) -> frozenset[int]:
        """Return the members whose opened updates are here in full; missing bytes are requested."""
        openings = self._inbox.pool.openings
        return frozenset(index for index, opening in openings.items() if self._fetcher.holds(opening))

    def _make_scores(self, *, abstains: bool = False) -> bytes:
        """Return the scores and the signed commitment to them as one journal entry."""
        view, own = self._chain.view, self._chain.index
        evidence = self._inbox.pool.evidence()
        held = self._held_updates()
        if abstains:
            scores = abstention(self._chain.config.capacity, held)
        else:
            hashes = {opening.update_hash for opening in evidence.openings if opening.index in held}
            scores = self._task.scores(own, self._fetcher.round_input(evidence, hashes), held)
        vector = ScoreVector(view.round, own, scores, self._signing.secret_salt("scores"))
        commitment = vector.commitment(view.federation)
        signed = self._signing.signed(SignedScoreCommitment(own, commitment, UNSIGNED))
        return self._inbox.pool.fragment(commitments=(signed,), reveals=(vector,)).to_bytes()

    def _reveal_scores(self) -> None:
        """Publish this validator's scores, if its commitment is among a quorum of anchored ones (step 2)."""
        entry = self._signing.recalled(SCORES, self._chain.view.sealed_transcript)
        anchored = [commitment.index for commitment in self._inbox.pool.scored or ()]
        if entry is None or self._chain.index not in anchored:
            return
        if not quorum(self._chain.config.committee).is_met(anchored):
            return  # no honest relayer anchors so few; others may still copy
        fragment = self._inbox.pool.fragment(reveals=read_evidence(entry).reveals)
        is_known = mode_of(self._chain.config).reveals_at_once
        is_sent = is_known and self._publisher.count_as_sent("reveal", within="score commitment")
        if is_sent or self._publisher.publish_evidence("reveal", fragment):
            self._reporter.report("reveal")

    def _judge_proposals(self) -> None:
        """Judge the proposals in the order of their proposers' turns, until one is certified (step 3)."""
        accepted = self.certified_evidence()
        if accepted is not None:  # the journal binds the validator to it, as after a restart
            self._judge(accepted.hash(), accepted)
            return
        proposers = [proposer for proposer in self._inbox.proposals if self._timing.may_propose(proposer)]
        for proposer in sorted(proposers, key=self._chain.rank):
            digest, proposal = self._inbox.proposals[proposer]
            if self._certified is None and self._count_proposal(proposer, digest):
                self._judge(digest, proposal)

    def _count_proposal(self, proposer: int, digest: bytes) -> bool:
        """Count a proposal for its proposer; return whether it is within the number that may be judged."""
        judged = self._judged.setdefault(proposer, set())
        if digest not in judged and len(judged) < len(self._chain.config.committee):
            judged.add(digest)
        return digest in judged

    def _judge(self, digest: bytes, proposal: RoundEvidence) -> None:
        """Certify a proposal's outcome if it is valid, and complete or vouched for by other validators."""
        try:
            outcome = self._decide(digest, proposal)
        except NotFoundError as error:  # a payload that f + 1 validators hold has not arrived yet
            self._reporter.note("wait", str(error))
            return
        except PendingError:  # another proposal may need less; a long transfer reports its own progress
            return
        # Complete means: with the scores of every validator that this one has heard in time.
        is_complete = {reveal.index for reveal in proposal.reveals} >= self._heard_in_time
        if outcome is not None and (is_complete or self._is_vouched_for(outcome)):
            self._certify(proposal, outcome)

    def _is_vouched_for(self, outcome: Outcome) -> bool:
        """Return whether f + 1 validators, and so an honest one, have signed this outcome."""
        after = certified_transcript(outcome, self._chain.view.transcript)
        return one_honest(self._chain.config.committee).is_met(self._inbox.pool.signatures(after))

    def _decide(self, digest: bytes, proposal: RoundEvidence) -> Outcome | None:
        """Return the outcome of a proposal, None if it is refused; each is computed once."""
        if digest not in self._outcomes:
            self._outcomes[digest] = None
            try:
                self._outcomes[digest] = self._replay(proposal)
            except NotFoundError, PendingError:
                del self._outcomes[digest]
                raise
            except (InvalidValueError, VerificationError, RoundAbortedError) as error:
                self._reporter.report("refuse", str(error))
        return self._outcomes[digest]

    def _replay(self, proposal: RoundEvidence) -> Outcome:
        """Check that a proposal is the round that the ledger has recorded, and compute its outcome.

        Raises:
            VerificationError, InvalidValueError: the proposal is not authentic.
            RoundAbortedError: it decides nothing, as when too few updates pass.
            NotFoundError, PendingError: an update or a model has yet to arrive.
        """
        config, view = self._chain.config, self._chain.view
        sealed_in = view.seal.at.block_number if view.seal else 0
        # `authenticate` checks the signatures, and returns the transcript to which the evidence leads.
        # The `discredited` validators have a proven fault, and their scores do not count.
        if authenticate(config, view.members, proposal, sealed_in, view.discredited) != view.transcript:
            raise VerificationError(
                f"round {view.round}: the proposal leads to another transcript than the ledger's"
            )
        openings = held_openings(config, proposal)  # of the updates that f + 1 validators have received
        has_all_shards = True
        if scheme_of(config).has_shards:  # a network's update travels in parts
            for opening in openings:  # no early exit: `holds` starts each transfer
                if not self._fetcher.holds(opening):
                    has_all_shards = False
        round_input = self._fetcher.round_input(proposal, {opening.update_hash for opening in openings})
        if not has_all_shards:
            raise PendingError("the shards of an update have not arrived yet")
        return decide(round_input)

    def _certify(self, proposal: RoundEvidence, outcome: Outcome) -> None:
        """Store the outcome's documents for peers to fetch, and bind this validator to it in the journal."""
        if self._branch.has_left_office():
            self._reporter.note(
                "wait",
                "this node signs no outcome: it has handed this round over to another epoch, on a branch "
                "that the chain has left. Make the same change of members or rules again",
                self._chain.view.opened_at,
            )
            return
        document = proposal.to_bytes()
        # A network's model is stored in parts. As "loose" ones they are deleted later, unless still needed.
        self._fetcher.shards.loose.note(outcome.model.shards, outcome.round)
        for data in (document, outcome.manifest().to_bytes(), encode_model(outcome.model), *outcome.shards):
            self._blobs.put(data)
        self._branch.bind()
        in_journal = self._signing.remembered(CERTIFICATE, self._chain.view.transcript, lambda: document)
        if in_journal == document:  # else the journal has already bound this validator to other evidence
            self._certified = outcome
            self._reporter.report("certify", to_hex(outcome.manifest().hash()))

    def _publish_signature(self, outcome: Outcome) -> None:
        """Sign the transcript that the ledger will have after this outcome, and publish that (step 4)."""
        view, own = self._chain.view, self._chain.index
        key = f"signature after {to_hex(view.transcript)}"
        if not self._publisher.is_due(key):
            return
        after = certified_transcript(outcome, view.transcript)
        digest = certificate_digest(view.federation, view.round, after)
        signature = self._signing.remembered(SIGNED, after, lambda: self._signing.signer.sign_digest(digest))
        statement = Statement(round=view.round, signer=own, index=own, subject=after, signature=signature)
        self._inbox.pool.take_certificate(statement)
        self._publisher.publish_with_backoff(SIGNATURE, key, statement.to_bytes())
