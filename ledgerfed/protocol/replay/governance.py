"""Applies the owner's events and the opening of epochs (docs/protocol.md, "Epochs and the owner").

Rules, for an event in block b:
- the owner, if there is one, announces the changes of the next epoch, while none is due, and only changes
  that can be applied; the epoch is due once the current round has ended, or is idle;
- an epoch opens with the announced changes, in phase OPEN, b > end, after the registrations that belong to
  them, in the same transaction; then end = b, and all removed committee members are allowed again;
- ownership passes to the successor that the owner named, when that one accepts;
- since contract 3, if there is an owner, a quorum of the committee can announce a change, which the owner
  cannot replace, and choose another owner. Its signatures stand directly before, in the same transaction;
- no version of the contract calls itself. So while it is its own owner, only a quorum announces a change or
  chooses an owner. A change that an earlier owner has announced still opens.
"""

from __future__ import annotations

from dataclasses import replace

from ledgerfed.errors import VerificationError
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.replay.certificates import quorum_of
from ledgerfed.protocol.replay.epochs import Epoch, enrolments, require_applicable
from ledgerfed.protocol.replay.events import (
    EpochOpened,
    EpochProposed,
    LedgerEvent,
    MemberLeft,
    MemberRegistered,
    OwnershipProposed,
    OwnershipTransferred,
    QuorumSigned,
)
from ledgerfed.protocol.replay.rounds import RoundTrace
from ledgerfed.protocol.replay.state import FederationState, require
from ledgerfed.protocol.transcript import Phase

MAX_EPOCH = (1 << 16) - 1


def apply_governance(state: FederationState, event: LedgerEvent) -> FederationState:
    """Return the state after an event that does not extend the transcript; VerificationError: impossible."""
    is_act_of_owner = isinstance(event, EpochProposed | OwnershipProposed | OwnershipTransferred)
    if is_act_of_owner:
        is_own_owner = state.owner == state.federation.contract
        require(event, not is_own_owner, "it has no quorum, while the contract is its own owner")
    if isinstance(event, EpochProposed):
        require(event, not state.proposed_by, "a quorum has announced a change")
        return _propose(state, event)
    if isinstance(event, QuorumSigned):
        require(event, state.contract.quorum_governs, f"contract {state.contract.version} has no such event")
        require(event, any(state.owner), "the federation has no owner")
        return replace(state, signed=event)
    if isinstance(event, OwnershipProposed):
        owns = any(event.owner) and event.owner == state.owner
        require(event, owns, f"the owner is {to_hex(state.owner)}")
        return replace(state, successor=event.successor, owner_block=event.at.block_number)
    if isinstance(event, OwnershipTransferred):
        transferred = _transfer(state, event, ())
        named = any(event.owner) and event.owner == state.successor
        require(event, named, f"{to_hex(event.owner)} was not named as the next owner")
        return transferred
    if isinstance(event, MemberLeft | MemberRegistered):
        require(event, state.due, "no epoch is due")
        return replace(state, enrolled=(*state.enrolled, event))
    raise VerificationError(f"{type(event).__name__} in block {event.at.block_number} after the deployment")


def apply_decision(state: FederationState, signed: QuorumSigned, event: LedgerEvent) -> FederationState:
    """Return the state after the event that follows a quorum's signatures; VerificationError: impossible."""
    require(
        event, event.at.tx_hash == signed.at.tx_hash, "a quorum's signatures stand without their decision"
    )
    nonce = state.change_nonce if isinstance(event, EpochProposed) else state.owner_nonce
    require(signed, signed.nonce == nonce, f"the nonce is {nonce}")
    if isinstance(event, EpochProposed):
        signers = quorum_of(state, signed, state.change_digest(event.change))
        return replace(_propose(state, event), proposed_by=signers, signed=None, change_nonce=nonce + 1)
    require(event, isinstance(event, OwnershipTransferred), "a quorum decides only changes and owners")
    assert isinstance(event, OwnershipTransferred)
    require(event, any(event.owner), "the owner is the zero address")
    signers = quorum_of(state, signed, state.owner_digest(event.owner))
    return replace(_transfer(state, event, signers), signed=None, owner_nonce=nonce + 1)


def _transfer(state: FederationState, event: OwnershipTransferred, by: tuple[int, ...]) -> FederationState:
    require(event, event.previous == state.owner, f"the owner was {to_hex(state.owner)}")
    block = event.at.block_number
    return replace(state, owner=event.owner, successor=VACANT, owner_block=block, appointed_by=by)


def _propose(state: FederationState, event: EpochProposed) -> FederationState:
    number = state.epoch.number
    require(event, any(state.owner), "the federation has no owner")
    require(event, not state.due, "an epoch is due and must be opened first")
    require(event, event.epoch == number + 1 <= MAX_EPOCH, f"epoch {number} is in force")
    try:
        require_applicable(event.change, state.members, state.capacity)
    except VerificationError as error:
        require(event, False, str(error))
    return replace(state, proposed=event)


def open_epoch(state: FederationState, event: EpochOpened) -> FederationState:
    """Return the state after an epoch opened; VerificationError: the contract cannot have opened it."""
    change, block = state.next_epoch, event.at.block_number
    require(event, state.phase is Phase.OPEN, f"the round is {state.phase.name}, it needs OPEN")
    if change is None or not state.due:
        raise VerificationError(f"round {event.round}: EpochOpened in block {block}: no epoch is due")
    require(event, block > state.end, f"the last window ends with block {state.end}")
    require(event, event.epoch == state.epoch.number + 1, f"epoch {state.epoch.number} is in force")
    announced = (change.hash(), change.config_hash)
    told = (event.change_hash, event.config_hash)
    require(event, told == announced, "another change was announced")
    _require_enrolments(state, event, enrolments(change, state.members))
    epoch = Epoch(
        event.epoch,
        change.config_hash,
        change.committee,
        change.min_updates,
        change.apply(state.members),
        event.round,
        block,
        event.transcript,
        change,
        state.proposed_by,
    )
    return replace(
        state,
        current=RoundTrace(event.round, epoch, event.transcript, state.current.opened_in),
        epochs=(*state.epochs, epoch),
        end=block,
        transcript=event.transcript,
        proposed=None,
        proposed_by=(),
        due=False,
        last=None,
        since=(),
        removed=frozenset(),
        suspended=frozenset(),
        out=state.out - frozenset(change.indices),
        enrolled=(),
    )


def _require_enrolments(
    state: FederationState, event: EpochOpened, expected: tuple[tuple[str, int, bytes], ...]
) -> None:
    found = tuple((type(entry).__name__, entry.index, entry.member) for entry in state.enrolled)
    require(event, found == expected, f"{len(found)} registrations that are not those of the change")
    for entry in state.enrolled:
        require(event, entry.epoch == event.epoch, f"a registration is for epoch {entry.epoch}")
        same = entry.at.tx_hash == event.at.tx_hash
        require(event, same, f"node {entry.index} was registered in another transaction")
