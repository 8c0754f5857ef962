"""Checks a chain for the certified rounds that a directory has written down (`store.final_rounds`)."""

from __future__ import annotations

from dataclasses import replace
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
    if _stands(view, newest):
        return True
    overturned = [dispute.fell.transcript for dispute in view.disputes if dispute.fell is not None]
    return not newest.is_settled and newest.transcript in overturned


def newest_round(view: FederationState, before: NewestRound | None, fork_depth: int) -> NewestRound | None:
    """Return what to write down of a state, after `before`; None if it has no certificate that is final.

    A certificate is final under `fork_depth` later blocks, and so is the end of its challenge window. What
    was final `before` stays so while the state has it, also on a branch that is shorter for a moment.
    """
    final_block = view.block - fork_depth
    certified = next((one for one in reversed(view.certified) if one.block <= final_block), None)
    now = None
    if certified is not None and view.genesis is not None:
        now = NewestRound(
            certificate=Certificate(view.federation.contract, certified.round, certified.manifest),
            transcript=certified.transcript,
            is_settled=certified.block + view.windows.challenge <= final_block,
            deployed_in=view.genesis.at.block_number,
            block=view.block,
            block_hash=view.block_hash,
        )
    if before is None or not _stands(view, before):
        return now
    if now is not None and (now.certificate.round, now.is_settled) > (
        before.certificate.round,
        before.is_settled,
    ):
        return now
    return replace(before, block=view.block, block_hash=view.block_hash)


def renewed(view: FederationState, before: NewestRound, fork_depth: int) -> NewestRound | None:
    """Return what `newest_round` does, but no round of a later epoch: only an agent knows its handovers."""
    later = [epoch.round for epoch in view.epochs if epoch.round > before.certificate.round]
    certified = tuple(one for one in view.certified if not later or one.round < later[0])
    return newest_round(replace(view, certified=certified), before, fork_depth)


def is_window_open_again(view: FederationState, newest: NewestRound) -> bool:
    """Return whether a state lets a certificate be challenged whose window the node has seen end."""
    contestable = view.contestable(view.block + 1)
    return newest.is_settled and contestable is not None and contestable.number == newest.certificate.round


def _stands(view: FederationState, newest: NewestRound) -> bool:
    standing = view.certificate(newest.certificate.round)
    return standing is not None and standing.transcript == newest.transcript


def unproven(rpc: JsonRpc, directory: Path) -> list[NewestRound]:
    """Return a directory's newest rounds whose blocks the chain lacks; it may have them in other blocks."""
    rounds = read_final_rounds(directory).newest
    if not rounds:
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
    return replayed_from(rpc, newest.certificate.contract, newest.deployed_in)


def replayed_from(rpc: JsonRpc, contract: bytes, deployed_in: int) -> FederationState | None:
    """Return what `replayed` does, for a contract of which no round need be written down."""
    try:
        ledger = LedgerGateway.connect(rpc, contract)
        if ledger.block_number() < deployed_in:
            return None
        unread = FederationState(ledger.federation, block=deployed_in - 1, contract=ledger.contract)
        return History(unread).read(ledger)[0]
    except ChainAwayError:
        raise
    except ChainUnreachableError, ConfigurationError, VerificationError:
        return None
