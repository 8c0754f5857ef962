"""Finds out whether an endpoint has left out events, by comparing their replay with the contract's own state.

A reader *replays* the contract's events to know a federation's state (`FederationState`). But a load balancer
may give the request for events to an Ethereum node that lacks their blocks, and that node answers with too
few and no error. Asking for the block in the same batch does not rule that out, since the calls of a batch
are independent (JSON-RPC 2.0, section 6).

So the replay is compared with the contract's *standing*, four values that it can be asked for: its transcript
(`protocol.transcript`), and the three that this hash does not cover: the owner, the successor that may take
over as owner, and the announced change of members or rules.
"""

from __future__ import annotations

from dataclasses import asdict

from ledgerfed.errors import VerificationError
from ledgerfed.ledger.reader import LedgerReader
from ledgerfed.ledger.rpc_errors import RpcError
from ledgerfed.ledger.views import Standing
from ledgerfed.protocol.hashing import EMPTY, to_hex
from ledgerfed.protocol.replay import FederationState


class MissingEventsError(VerificationError):
    """The events that were read do not lead to the contract's state."""


def standing_of(state: FederationState) -> Standing:
    """Return what the contract must hold after the events that led to `state`."""
    announced_change = state.next_epoch
    proposal = EMPTY if announced_change is None else announced_change.hash()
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
    """Return whether the contract confirms a replayed state; False if the endpoint cannot say so now.

    The contract is asked for its standing after `state.block`, the last block that was replayed.

    Raises:
        MissingEventsError: the contract contradicts the state.
    """
    try:
        held = ledger.read_standing(state.block)
    except RpcError:  # it lags, or keeps the state of its newest block only
        # The newest standing may confirm the state. A difference proves nothing: it may be of another block.
        return ledger.read_standing() == standing_of(state)
    require_standing(state, held)
    return True
