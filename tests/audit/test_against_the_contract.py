"""The auditor's rules against the contract itself: both judge every call of a history alike.

The rules are asked about the events that a call would make. What the contract does, they accept, and come to
the same state; what it refuses, they refuse, unless it does so for something that no event tells.
"""

from __future__ import annotations

from functools import reduce

import pytest
from checked_play import ADDRESSES, OUTSIDER, CheckedPlay
from deployed_ledger import OWNER, deploy
from histories import HISTORIES, tell
from local_evm import LocalEvm
from random_walks import walk_at_random
from support.federations.simulated_federation import follow

from ledgerfed.errors import InvalidValueError, VerificationError
from ledgerfed.protocol.change import VACANT, Change
from ledgerfed.protocol.hashing import EMPTY, keccak
from ledgerfed.protocol.merkle import build_tree
from ledgerfed.protocol.replay import FederationState, apply
from ledgerfed.protocol.replay.epochs import enrolments
from ledgerfed.protocol.replay.events import (
    Aborted,
    Certified,
    Disputed,
    EpochOpened,
    EpochProposed,
    Forced,
    Genesis,
    MemberLeft,
    MemberRegistered,
    OwnershipProposed,
    OwnershipTransferred,
    Place,
    QuorumSigned,
    RoundEvent,
    Scored,
    Sealed,
)
from ledgerfed.protocol.signature import split_signatures
from ledgerfed.protocol.transcript import Phase, registry_hash

NO_EVENT_TELLS = {
    "the federation has moved on",
    "the leaf is for another seal",
    "seal as leaves_on_chain says",
    "not a registered node",
    "the two statements are the same",
    "the tail is not what happened",
    "the certificate has fallen",
    "the receipt was honoured",
    "the path leads to another root",
    "the sealer has not signed this",
    "the node forced no leaf",
    "the node has not signed the leaf",
    "the score is the lower median",
}
KINDS = {"MemberLeft": MemberLeft, "MemberRegistered": MemberRegistered}
LATER = b"\1" * 32  # in the place of a transcript, which follows from what comes before it


class AuditedPlay(CheckedPlay):
    """A federation that the rules of the auditor follow."""

    def __init__(self, leaves_on_chain=False):
        super().__init__(lambda **terms: deploy(LocalEvm(), **terms), leaves_on_chain)
        self.state = reduce(apply, self.founding(), FederationState(self.ledger.federation))
        self.dispute = None
        self.agree()

    def founding(self):
        """What the contract emits when it is deployed."""
        ledger, model, at = self.ledger, self.model, self.place(self.ledger.genesis.block)
        for index, member in enumerate(ledger.members):
            yield MemberRegistered(at, index, member, 0)
        registry = registry_hash(ledger.members)
        facts = (ledger.config_hash, registry, ledger.model, ledger.reputations, self.t)
        terms = (model.committee, model.depth, model.windows, model.min_updates, model.leaves_on_chain)
        yield Genesis(at, *facts, *terms)
        yield OwnershipTransferred(at, VACANT, OWNER)

    def place(self, block, log_index=0):
        tag = block.to_bytes(8, "big")
        return Place(block, keccak(b"block" + tag), keccak(b"tx" + tag), log_index, block)

    def _bring(self, allowed, proof):
        self.dispute = proof.dispute
        return super()._bring(allowed, proof)

    def _send(self, allowed, name, *arguments, sender=ADDRESSES[OUTSIDER]):
        where = f"{name} in block {self.block}"
        try:
            state, otherwise = self.told(self.events(name, arguments, sender)), ""
        except (InvalidValueError, VerificationError) as error:
            state, otherwise = None, str(error)
        accepted = super()._send(allowed, name, *arguments, sender=sender)
        if accepted:
            assert state is not None, f"{where}: the contract accepts it, the rules say {otherwise!r}"
            self.state = state
            self.agree()
        elif self.refusal not in NO_EVENT_TELLS:
            assert state is None, f"{where}: the rules accept it, the contract says {self.refusal!r}"
        return accepted

    def told(self, events):
        """Return the state after the events of one transaction; VerificationError if they cannot be."""
        state = self.state
        for event in events:
            if isinstance(event, RoundEvent):
                event = follow(state, event)
            state = apply(state, event)
        if not state.complete:
            raise VerificationError("half a transaction")
        return state

    def events(self, name, arguments, sender):
        """Return what the contract would emit; VerificationError for a call that makes no event."""
        state, at = self.state, self.place(self.block)
        number = state.round
        match name:
            case "seal":
                return [Sealed(at, number, *arguments[1:], sender, LATER)]
            case "seal_leaves":
                _, leaves = arguments
                held = {index: leaf for index, leaf in enumerate(leaves) if leaf != EMPTY}
                return [Sealed(at, number, build_tree(held, self.model.depth).root, len(held), sender, LATER)]
            case "force":
                _, leaf = arguments
                if sender not in state.epoch.members:
                    raise VerificationError("it is the leaf of nobody")
                return [Forced(at, number, state.epoch.members.index(sender), leaf, LATER)]
            case "scores":
                return [Scored(at, number, *arguments[1:], sender, LATER)]
            case "certify":
                number, *outcome, joined = arguments
                signatures = split_signatures(joined)
                return [Certified(at, number, *outcome, LATER, signatures)]
            case "abort":
                return [Aborted(at, *arguments, state.phase, LATER)]
            case "propose":
                if sender != state.owner:
                    raise VerificationError("it is not the owner's")
                return [EpochProposed(at, state.epoch.number + 1, Change(*arguments[0]))]
            case "propose_by_quorum":
                signed = QuorumSigned(at, state.change_nonce, split_signatures(arguments[1]))
                return [signed, EpochProposed(at, state.epoch.number + 1, Change(*arguments[0]))]
            case "replace_owner":
                signed = QuorumSigned(at, state.owner_nonce, split_signatures(arguments[1]))
                return [signed, OwnershipTransferred(at, state.owner, arguments[0])]
            case "open_epoch":
                return self.opening(Change(*arguments[0]))
            case "propose_owner":
                return [OwnershipProposed(at, sender, *arguments)]
            case "accept_ownership":
                return [OwnershipTransferred(at, state.owner, sender)]
        return self.disputed()

    def opening(self, change):
        epoch, number = self.state.epoch.number + 1, self.state.round
        entries = enrolments(change, self.state.epoch.members)
        return [
            *(KINDS[name](self.place(self.block), *entry, epoch) for name, *entry in entries),
            EpochOpened(self.place(self.block), epoch, number, change.config_hash, change.hash(), LATER),
        ]

    def disputed(self):
        """The dispute of the last proof, and the abort in the same transaction if it leaves too few."""
        state, dispute, at = self.state, self.dispute, self.place(self.block)
        last = state.contestable(self.block)
        contested = last is not None and last.number == dispute.round
        event = Disputed(at, dispute.round, dispute.fault, dispute.culprits, dispute.proof, contested, LATER)
        after = apply(state, follow(state, event))
        if after.doomed is None:
            return [event]
        return [event, Aborted(at, after.round, Phase.DISPUTED, LATER)]

    def agree(self):
        """The state of the rules is that of the model, and so of the contract."""
        state, model = self.state, self.model
        seats = {index: seat for seat, index in enumerate(state.committee)}
        assert {
            "transcript": state.transcript,
            "round": state.round,
            "phase": state.phase,
            "end": state.end,
            "epoch": state.epoch.number,
            "committee": state.committee,
            "min_updates": state.epoch.min_updates,
            "notice": 2 if state.due else 1 if state.proposed else 0,
            "removed": {seats[index] for index in state.removed},
            "may fall": state.last is not None,
            "members": list(state.members),
            "owner": state.owner,
        } == {
            "transcript": model.t,
            "round": model.round,
            "phase": model.phase,
            "end": model.end,
            "epoch": model.epoch,
            "committee": model.committee,
            "min_updates": model.min_updates,
            "notice": 2 if model.is_due(state.block) else model.notice,
            "removed": model.removed,
            "may fall": model.phase is Phase.OPEN and bool(model.signers),
            "members": model.members,
            "owner": model.owner,
        }


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize("told", HISTORIES, ids=lambda told: told.__name__)
def test_contract_and_rules_tell_one_history(told):
    tell(told, AuditedPlay)


@pytest.mark.ci
@pytest.mark.integration
def test_contract_and_rules_agree_on_a_few_random_walks():
    walk_at_random(AuditedPlay, walks=3, length=50)


@pytest.mark.slow
def test_contract_and_rules_agree_on_many_random_walks():
    walk_at_random(AuditedPlay, walks=60, length=60)
