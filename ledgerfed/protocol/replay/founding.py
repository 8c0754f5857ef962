"""Checks the events of a federation's deployment: members, settings and owner, all in one transaction.

Rules:
- the founders are registered in the order of their indices, from 0 on, once each;
- Genesis holds the hash over them, a committee and `min_updates` that they can fill, and the first
  transcript;
- the owner comes last; there may be none.
"""

from __future__ import annotations

from dataclasses import replace

from ledgerfed.protocol import transcript
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.configuration import MAX_FORCE_WINDOW
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.replay.epochs import MAX_MEMBERS, Epoch
from ledgerfed.protocol.replay.events import Genesis, LedgerEvent, MemberRegistered, OwnershipTransferred
from ledgerfed.protocol.replay.rounds import RoundTrace
from ledgerfed.protocol.replay.state import FederationState, require
from ledgerfed.protocol.round_limits import Windows


def apply_deployment(state: FederationState, event: LedgerEvent) -> FederationState:
    """Return the state after an event of the deployment; VerificationError: it comes out of order."""
    before = state.genesis or (state.enrolled[0] if state.enrolled else event)
    require(event, event.at.tx_hash == before.at.tx_hash, "the deployment stands in another transaction")
    if state.genesis is not None:
        owned = isinstance(event, OwnershipTransferred) and event.previous == VACANT
        require(event, owned, "the deployment ends with who owns the federation")
        assert isinstance(event, OwnershipTransferred)
        return replace(state, owner=event.owner, owner_block=event.at.block_number, owned=True)
    if isinstance(event, MemberRegistered):
        return _register(state, event)
    require(event, isinstance(event, Genesis), "no federation has been founded yet")
    assert isinstance(event, Genesis)
    return _begin(state, event)


def _register(state: FederationState, event: MemberRegistered) -> FederationState:
    place = len(state.enrolled)
    require(event, place < MAX_MEMBERS, f"a federation has at most {MAX_MEMBERS} members")
    require(event, (event.index, event.epoch) == (place, 0), f"member {place} of epoch 0 is next")
    again = any(entry.member == event.member for entry in state.enrolled)
    require(event, not again, f"{to_hex(event.member)} is registered twice")
    return replace(state, enrolled=(*state.enrolled, event))


def _begin(state: FederationState, event: Genesis) -> FederationState:
    members = tuple(entry.member for entry in state.enrolled)
    most, committee = 1 << event.depth, event.committee
    least = max(committee[-1] + 1 if committee else 1, event.min_updates, 1)
    require(
        event, least <= len(members) <= most, f"{len(members)} members, from {least} to {most} are possible"
    )
    seats = bool(committee) and list(committee) == sorted(set(committee))
    require(event, seats, f"the committee {list(committee)} is empty or not in ascending order")
    windows = Windows(*event.windows)
    fits = windows.force <= MAX_FORCE_WINDOW or not state.contract.calls_name_history
    require(
        event, fits, f"the force window has {windows.force} blocks, at most {MAX_FORCE_WINDOW} are possible"
    )
    registry = transcript.registry_hash(members)
    told = f"the registry hash is {to_hex(registry)}, the event names {to_hex(event.registry_hash)}"
    require(event, registry == event.registry_hash, told)
    t = transcript.genesis(state.federation, event.config_hash, registry, event.model, event.reputations)
    told = f"the transcript is {to_hex(t)}, the event names {to_hex(event.transcript)}"
    require(event, t == event.transcript, told)
    block = event.at.block_number
    epoch = Epoch(0, event.config_hash, committee, event.min_updates, members, 1, block, t)
    return replace(
        state,
        genesis=event,
        windows=windows,
        epochs=(epoch,),
        current=RoundTrace(1, epoch, t, block),
        transcript=t,
        enrolled=(),
        end=block,
    )
