"""Checks a chain for the certified rounds that a directory has written down (`store.final_rounds`).

Internal: it may change in any release.
"""

from __future__ import annotations

from pathlib import Path

from ledgerfed.errors import ChainAwayError, ChainUnreachableError, ConfigurationError, VerificationError
from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.node.rounds.history import History
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.replay import FederationState
from ledgerfed.store.final_rounds import Certificate, NewestRound, read_final_rounds


def has_round(view: FederationState, newest: NewestRound) -> bool:
    """Return whether a contract's state has a certificate, or a challenge that overturned it in time."""
    standing = view.certificate(newest.certificate.round)
    if standing is not None and standing.transcript == newest.transcript:
        return True
    overturned = [dispute.fell.transcript for dispute in view.disputes if dispute.fell is not None]
    return not newest.is_settled and newest.transcript in overturned


def unproven(rpc: JsonRpc, directory: Path) -> list[NewestRound]:
    """Return a directory's newest rounds whose blocks the chain lacks; it may have them in other blocks."""
    rounds = read_final_rounds(directory).newest
    if not rounds:  # as on every chain but the embedded one
        return []
    told = rpc.batch([("eth_getBlockByNumber", [hex(newest.block), False]) for newest in rounds])
    pairs = zip(rounds, told, strict=True)
    return [newest for newest, block in pairs if block is None or block["hash"] != to_hex(newest.block_hash)]


def lacking_at(rpc: JsonRpc, directory: Path) -> list[Certificate]:
    """Return those of a directory's newest certificates that a chain lacks; for readers beside the node."""
    lacking = []
    for newest in unproven(rpc, directory):
        state = replayed(rpc, newest)
        if state is None or not has_round(state, newest):
            lacking.append(newest.certificate)
    return lacking


def replayed(rpc: JsonRpc, newest: NewestRound) -> FederationState | None:
    """Return the state of a round's contract by all its events; None if the chain has no such contract."""
    try:
        ledger = LedgerGateway.connect(rpc, newest.certificate.contract)
        if ledger.block_number() < newest.deployed_in:
            return None
        unread = FederationState(ledger.federation, block=newest.deployed_in - 1, contract=ledger.contract)
        return History(unread).read(ledger)[0]
    except ChainAwayError:
        raise
    except (ChainUnreachableError, ConfigurationError, VerificationError):
        return None
