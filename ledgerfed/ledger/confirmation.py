"""Finds events that an endpoint has left out, by comparing their replay with the contract's own state.

The calls of a batch are independent (JSON-RPC 2.0, section 6). A load balancer may give the one for logs to a
node that lacks their blocks, and that node answers with too few logs and no error.

Internal: it may change in any release.
"""

from __future__ import annotations

from dataclasses import asdict

from ledgerfed.errors import VerificationError
from ledgerfed.ledger.reader import LedgerReader
from ledgerfed.ledger.rpc import RpcError
from ledgerfed.ledger.views import Standing
from ledgerfed.protocol.hashing import EMPTY, to_hex
from ledgerfed.protocol.replay import FederationState


class MissingEventsError(VerificationError):
    """The events that were read do not lead to the contract's state."""


def standing_of(state: FederationState) -> Standing:
    """Return what the contract must hold after the events that led to `state`."""
    proposal = EMPTY if state.next_epoch is None else state.next_epoch.hash()
    return Standing(state.transcript, state.owner, state.successor, proposal)


def require_standing(state: FederationState, held: Standing) -> None:
    """Raise MissingEventsError unless the state agrees with what the contract `held` after the same block."""
    replayed = asdict(standing_of(state))
    for name, value in asdict(held).items():
        if value != replayed[name]:
            raise MissingEventsError(
                f"the contract has the {name} {to_hex(value)} at block {state.block}, its events lead to "
                f"{to_hex(replayed[name])}; do not trust this endpoint, and name another (--rpc)"
            )


def is_confirmed(ledger: LedgerReader, state: FederationState) -> bool:
    """Return whether the contract confirms the state; False if the endpoint cannot say so now.

    Raises:
        MissingEventsError: the contract contradicts it.
    """
    try:
        held = ledger.read_standing(state.block)
    except RpcError:  # it lags, or keeps the state of its newest block only
        return ledger.read_standing() == standing_of(state)
    require_standing(state, held)
    return True
