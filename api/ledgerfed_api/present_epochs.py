"""From a federation's state to answers: epochs, what is announced, who owns, and who was convicted."""

from __future__ import annotations

from typing import Literal

from ledgerfed.protocol import change as protocol
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.replay import FederationState
from ledgerfed.protocol.replay.epochs import Epoch
from ledgerfed.protocol.replay.rounds import DisputeTrace
from ledgerfed.protocol.transition import Fault
from ledgerfed_api import schemas
from ledgerfed_api.view import Named, View


def epoch(view: View, record: Epoch) -> schemas.Epoch:
    """Return an epoch."""
    convicted = {node for d in view.state.disputes if d.epoch is record for node in d.culprits}
    removed = [node for node in record.committee if node in convicted]
    known = view.state.epochs[max(record.number - 1, 0)].members
    return schemas.Epoch(
        number=record.number,
        first_round=record.round,
        block=record.block,
        config_hash=to_hex(record.config_hash),
        committee=list(record.committee),
        committee_members=[*map(view.name, record.committee)],
        quorum=record.quorum,
        min_updates=record.min_updates,
        removed=removed,
        removed_members=[*map(view.name, removed)],
        transcript=to_hex(record.transcript),
        change=None if record.change is None else _change(record.change, len(known), view.name),
        finalized=record.block <= view.finalized,
    )


def proposal(state: FederationState, name: Named = lambda _: None) -> schemas.Proposal | None:
    """Return what is announced for the next epoch."""
    told = state.proposed
    if told is None:
        return None
    change = _change(told.change, len(state.members), name)
    return schemas.Proposal(epoch=told.epoch, block=told.at.block_number, due=state.due, change=change)


def owner(state: FederationState) -> schemas.Owner:
    """Return who owns a federation."""
    block = state.owner_block if state.owned else None
    return schemas.Owner(owner=_person(state.owner), successor=_person(state.successor), block=block)


def dispute(view: View, number: int, record: DisputeTrace) -> schemas.Dispute:
    """Return a proven fault."""
    event, block = record.event, record.event.at.block_number
    return schemas.Dispute.model_validate(
        {
            "number": number,
            "block": block,
            "epoch": record.epoch.number,
            "round": event.round,
            "fault": Fault(event.fault).name,
            "nodes": sorted(record.culprits),
            "members": [*map(view.name, sorted(record.culprits))],
            "proof": to_hex(event.proof),
            "contested": event.contested,
            "aborted": record.aborted,
            "transcript": to_hex(event.transcript),
            "finalized": block <= view.finalized,
        }
    )


def _change(found: protocol.Change, known: int, name: Named) -> schemas.Change:
    """Return a change; `known` registry indices were given out before it."""
    return schemas.Change(
        change_hash=to_hex(found.hash()),
        encoded=to_hex(found.to_bytes()),
        config_hash=to_hex(found.config_hash),
        committee=list(found.committee),
        committee_members=[*map(name, found.committee)],
        min_updates=found.min_updates,
        entries=[
            schemas.Entry(
                node=node, member=name(node), address=_person(address), effect=_effect(address, node >= known)
            )
            for node, address in zip(found.indices, found.addresses, strict=True)
        ],
    )


def _effect(address: bytes, is_new: bool) -> Literal["joins", "leaves", "new key"]:
    if address == protocol.VACANT:
        return "leaves"
    return "joins" if is_new else "new key"


def _person(address: bytes) -> str | None:
    return to_hex(address) if any(address) else None
