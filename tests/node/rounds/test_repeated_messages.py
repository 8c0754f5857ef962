"""However messages are repeated, signed again or replayed, only different members reach a threshold.

Each kind of message goes to the code that receives it in a node or a verifier, in the states that a real
round of eight members with seven holders went through. Only timing, journal and ledger are stood in for.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from random import Random
from unittest.mock import Mock

import pytest
from support.consensus.sum_recorder import Watched
from support.harness.repetitions import HERE, Said, impostures, repetitions, true_word

from ledgerfed.consensus import authenticate, decide
from ledgerfed.consensus.authenticate import score_root
from ledgerfed.consensus.secagg import add_shares
from ledgerfed.errors import InvalidValueError, VerificationError
from ledgerfed.membership.announcements import Handover, handover_digest
from ledgerfed.membership.ballot_box import Vote
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.membership.motions import NewOwner
from ledgerfed.membership.tally import Tally
from ledgerfed.node.rounds.evidence_pool import EvidencePool
from ledgerfed.node.rounds.handovers import Handovers
from ledgerfed.node.rounds.messages import EVIDENCE, PART, SETTLED, SIGNATURE, VOTE, Statement
from ledgerfed.node.rounds.relayer import Relayer
from ledgerfed.node.rounds.secure.opener import Opener
from ledgerfed.node.runtime.chain.votes import Note, newest_place, vote_digest
from ledgerfed.node.runtime.chain.votes import Vote as MoveVote
from ledgerfed.protocol.anchor import Anchor
from ledgerfed.protocol.evidence import SignedLeaf, SignedScoreCommitment
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.manifest import certified_transcript
from ledgerfed.protocol.opened_sum import Part, RosterVote, part_digest, roster_digest
from ledgerfed.protocol.replay.certificates import is_signed, signers_of
from ledgerfed.protocol.replay.events import Certified
from ledgerfed.protocol.score import NOT_HELD, ONE, ScoreVector
from ledgerfed.protocol.transcript import Phase
from ledgerfed.protocol.transition import Scores
from ledgerfed.protocol.typed_data import (
    certificate_digest,
    leaf_digest,
    owner_digest,
    score_commitment_digest,
)
from ledgerfed.store.chain_place import ChainPlace
from ledgerfed.transport import Message, Peer

from .conftest import OWNER, key

HOLDERS, NO_SEAT, OWN = range(7), 7, 0
OTHERS = HOLDERS[1:]
OTHER = keccak(b"of another round")
TRIES = 4


def other(value):
    return value + 1 if isinstance(value, int) else OTHER


class Round:
    """A round as node `OWN` saw it. Each method takes messages, and says if they were enough."""

    def __init__(self, new_world, monkeypatch):
        watched = Watched(new_world, monkeypatch, nodes=8, holders=7, owner=OWNER.address)
        watched.start()
        self.world, self.network, self.agent = watched.world, watched.network, watched.world.agents[OWN]
        self.node, self.views = self.agent.node, {}
        watched.lose("signature")

        def has_decided():
            if self.agent.view is not None and self.agent.view.genesis:
                self.views[self.agent.view.phase] = self.agent.view
            return self.agent._validator.outcome is not None

        watched.run(1, has_decided)
        self.outcome, self.evidence = (
            self.agent._validator.outcome,
            self.agent._validator.certified_evidence(),
        )
        self.whole, self.terms = self.node.inbox.pool, watched.dealt[0].terms
        self.roster, self.scored = self.evidence.opened.votes[0].roster, self.views[Phase.SCORED]
        self.after = certified_transcript(self.outcome, self.scored.transcript)
        summed = [one.dealing.shares for one in watched.dealt if one.member in self.evidence.opened.roster]
        self.shares = [add_shares(self.terms, seat) for seat in zip(*summed, strict=True)]
        peers = tuple(Peer(address) for address in self.scored.members)
        self.file = FederationFile(self.world.federation, 1, OTHER, self.world.config, peers)
        self.network._under_way.clear()
        self.network.fault = lambda message, _: ()
        monkeypatch.setattr(self.node.timing, "may_propose", lambda *_: True)
        monkeypatch.setattr(self.node.publisher, "is_due", lambda _: True)

    def _contexts(self, first, second):
        """Return what a digest binds here, and the same with another federation, first or second value."""
        here = self.world.federation
        there = replace(here, chain_id=here.chain_id + 1)
        return (
            (here, first, second),
            (there, first, second),
            (here, other(first), second),
            (here, first, other(second)),
        )

    def _hear(self, topic, said, encode):
        for one in said:
            self.network._inboxes[OWN].put(Message(topic, one.sender, encode(one), one.key.address))

    def _begin(self, phase):
        view = self.node.chain.view = self.views[phase]
        self.node.inbox.pool = EvidencePool(self.world.config, view)
        return view

    def _relayer(self):
        """Return a relayer whose turn it is and that waits for nobody, and its ledger."""
        self.node.listener.listen()
        ledger = Mock()
        signing = Mock(sits_out=False, recalled=lambda *_: None, remembered=lambda *asked, **_: asked[2]())
        pacing = Mock(awaits_leaves=lambda: False, awaits_scores=lambda *_: False)
        idle = Mock(), Mock(), Mock(), ledger, Mock(decided=lambda: {self.after: self.outcome})
        timing = Mock(away=set)
        return Relayer(self.node.chain, self.node.inbox, timing, signing, *idle, pacing=pacing), ledger

    def _opener(self):
        self.node.chain.view, self.node.inbox.pool = self.scored, replace(self.whole, opened=None)
        sums = self.agent.task
        return Opener(self.node, self.node.ports.shares, sums._batches, sums._spendings, sums.holder)

    def _vote(self, one):
        context = self._contexts(self.terms.hash(), self.roster)[one.context]
        return RosterVote(one.index, self.roster, one.signature(roster_digest(*context)))

    def roster_votes(self, said):
        opener = self._opener()
        self._hear(VOTE, said, lambda one: self._vote(one).to_bytes())
        opener.listen()
        opener.while_scored()
        return OWN in opener._parts  # it is sent to the relayer alone, which may be this node

    def parts(self, said):
        def part(one):
            share = self.shares[one.index % len(HOLDERS)]
            digest = part_digest(*self._contexts(self.terms.hash(), self.roster)[one.context], share)
            return Part(one.index, share, one.signature(digest)).to_bytes()

        opener = self._opener()
        self._hear(VOTE, [true_word(key, index) for index in OTHERS], lambda one: self._vote(one).to_bytes())
        self._hear(PART, said, part)
        opener.listen()
        opener.while_scored()
        return self.node.inbox.pool.opened is not None

    def _leaves(self, said):
        view = self._begin(Phase.OPEN)

        def leaf(one):
            federation, number, opened_at = self._contexts(1, view.opened_at)[one.context]
            digest = leaf_digest(federation, number, one.index, OTHER, opened_at, 1 << 40)
            signed = SignedLeaf(one.index, OTHER, 1 << 40, one.signature(digest))
            return self.node.inbox.pool.fragment(leaves=(signed,)).to_bytes()

        self._hear(EVIDENCE, said, leaf)
        return self._relayer()

    def news(self, said):
        self._leaves(said)
        return self.agent._news.occasion()[1]

    def leaves_for_a_seal(self, said):
        relayer, ledger = self._leaves(said)
        relayer.while_open()
        return ledger.seal.called

    def _commitment(self, one, commitment):
        federation, number, sealed = self._contexts(1, self.scored.sealed_transcript)[one.context]
        digest = score_commitment_digest(federation, number, one.index, commitment, sealed)
        return SignedScoreCommitment(one.index, commitment, one.signature(digest))

    def receipts(self, said):
        def receipt(one):
            vector = ScoreVector(1, one.index, (ONE,) * 7 + (NOT_HELD,), OTHER)
            signed = self._commitment(one, vector.commitment(self.world.federation))
            return self.node.inbox.pool.fragment(commitments=(signed,), reveals=(vector,)).to_bytes()

        self._begin(Phase.SEALED)
        self._hear(EVIDENCE, said, receipt)
        relayer, ledger = self._relayer()
        relayer.while_sealed()
        return ledger.scores.called

    def _attestation(self, one):
        return one.signature(certificate_digest(*self._contexts(1, self.after)[one.context]))

    def attestations(self, said):
        self._begin(Phase.SCORED)
        self._hear(
            SIGNATURE,
            said,
            lambda one: Statement(1, one.index, one.index, self.after, self._attestation(one)).to_bytes(),
        )
        relayer, ledger = self._relayer()
        relayer.while_scored()
        return ledger.certify.called

    def attestations_that_vouch(self, said):
        self.attestations(said)
        return self.agent._validator._is_vouched_for(self.outcome)

    def witnesses(self, said):
        self._begin(Phase.SEALED)
        self.agent.witnesses._heard.clear()
        self._hear(SETTLED, said, lambda one: keccak(bytes([one.context])))
        self.agent.witnesses.listen()
        return self.agent.witnesses.confirm(keccak(bytes([HERE])))

    def handovers(self, said):
        def handover(one):
            federation, transcript, _ = self._contexts(self.after, 0)[min(one.context, 2)]
            return Handover(self.after, one.index, one.signature(handover_digest(federation, transcript)))

        later = replace(self.scored.epoch, number=1, transcript=self.after)
        view = replace(self.scored, epochs=(self.scored.epoch, later))
        signing = Mock(recalled=lambda *_: None)
        kept = Handovers(self.node.chain, signing, Mock())
        kept.take(view, map(handover, said))
        return not kept.missing(view, later)

    def ballots(self, said):
        motion = NewOwner(1)
        tally = Tally(self.file, self.scored, [motion])
        digests = [owner_digest(*context, key(1).address) for context in self._contexts(0, 0)]
        votes = [Vote(key(one.index).address, motion, one.signature(digests[one.context])) for one in said]
        return tally.by_quorum([*map(tally.checked, votes)]) is not None

    def _move(self, one):
        federation, number, host = self._contexts(1, key(OWN).address)[one.context]
        return one.signature(vote_digest(federation, number, host[:20]))

    def _moves(self, notes):
        return newest_place(self.file, ChainPlace(0, key(1).address), notes).number == 1

    def votes_to_move(self, said):
        """Each vote has a note of its own, as if there were that many members to pass them on."""
        said, before = [true_word(key, OWN), *said], ChainPlace(0, key(1).address)
        return self._moves(
            {k: Note(before, MoveVote(1, key(OWN).address, self._move(one))) for k, one in enumerate(said)}
        )

    def certificate_of_a_move(self, said):
        signatures = tuple(map(self._move, [true_word(key, OWN), *said]))
        return self._moves({NO_SEAT: Note(ChainPlace(1, key(OWN).address, "", signatures))})

    def certificate(self, said):
        signatures = tuple(map(self._attestation, said))
        return signers_of(
            self.scored, Certified(self.scored.seal.at, 1, OTHER, OTHER, OTHER, self.after, signatures)
        )

    def anchor(self, said):
        return is_signed(self.scored, Anchor(1, self.after, tuple(map(self._attestation, said))))

    def votes_in_evidence(self, said):
        evidence = replace(
            self.evidence, opened=replace(self.evidence.opened, votes=tuple(map(self._vote, said)))
        )
        self.node.chain.view = self.scored
        return decide(self.node.fetcher.round_input(evidence, {o.update_hash for o in evidence.openings}))

    def commitments_in_evidence(self, said):
        commitments = tuple(self._commitment(one, OTHER) for one in said)
        evidence = replace(self.evidence, commitments=commitments, reveals=())
        root = score_root(self.world.config, evidence)
        return authenticate(
            self.world.config, self.scored.members, replace(evidence, history=(Scores(1, root),)), 0
        )


@dataclass(frozen=True)
class Kind:
    """So many of the `entitled` are `needed`; where the node's own word counts too, that is besides it."""

    receive: Callable[[Round, Sequence[Said]], object]
    needed: int
    entitled: Sequence[int] = HOLDERS

    def __str__(self):
        return self.receive.__name__


ONE_BY_ONE = (
    Kind(Round.roster_votes, 4, OTHERS),
    Kind(Round.parts, 2, OTHERS),
    Kind(Round.news, 3, range(1, 8)),
    Kind(Round.leaves_for_a_seal, 5, range(8)),
    Kind(Round.receipts, 5),
    Kind(Round.attestations, 5),
    Kind(Round.attestations_that_vouch, 3),
    Kind(Round.witnesses, 3, OTHERS),
    Kind(Round.handovers, 5),
    Kind(Round.ballots, 5),
    Kind(Round.votes_to_move, 4, OTHERS),
    Kind(Round.certificate_of_a_move, 4, OTHERS),
)
"""The receiver drops a message that does not count, and goes on."""
AS_A_WHOLE = (
    Kind(Round.certificate, 5),
    Kind(Round.anchor, 5),
    Kind(Round.votes_in_evidence, 5),
    Kind(Round.commitments_in_evidence, 5),
)
"""The receiver may refuse a list for one false entry."""


def cast(rng, kind):
    """Return the words of one member too few, the word that they lack, and what must not stand in for it."""
    *speakers, last = rng.sample(kind.entitled, kind.needed)
    words = [true_word(key, member) for member in speakers]
    again = [said for word in words for said in repetitions(rng, word)]
    false = impostures(rng, key, speakers, [last]) + [replace(word, is_high=True) for word in words[:1]]
    false += [true_word(key, member) for member in (OWN, NO_SEAT) if member not in kind.entitled]
    return words, true_word(key, last), again, false


def one_by_one(played, kind, rng):
    words, last, again, false = cast(rng, kind)
    noise = rng.sample([*again, *false], len(again) + len(false))
    assert not kind.receive(played, [*noise, *words, *again]), f"{kind}: too few members were enough"
    displacing = [said for said in noise if said.sender == words[0].sender and said.index != said.sender]
    assert kind.receive(played, [*noise, *words, last, *displacing]), f"{kind}: enough members were too few"


def as_a_whole(played, kind, rng):
    words, last, again, false = cast(rng, kind)
    for extra in (*rng.sample(again, 3), *false):
        with suppress(InvalidValueError, VerificationError):
            said = sorted([*words, extra], key=lambda one: one.index)
            assert not kind.receive(played, said), f"{kind}: too few members were enough"
    assert kind.receive(played, sorted([*words, last], key=lambda one: one.index)), kind


@pytest.mark.ci
@pytest.mark.threat("V4", "H3", "N9")
def test_too_few_members_never_reach_a_threshold_and_enough_do(new_world, monkeypatch):
    played = Round(new_world, monkeypatch)
    for check, kinds in ((one_by_one, ONE_BY_ONE), (as_a_whole, AS_A_WHOLE)):
        for kind in kinds:
            for seed in range(TRIES):
                check(played, kind, Random(f"{kind} {seed}"))
