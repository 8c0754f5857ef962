"""Calls the contract's views, its read-only functions, and returns their results as values.

A round is OPEN while members commit to their updates; SEALED once the Merkle root of their leaves is on the
chain; and SCORED once that of the validators' score commitments is. Each phase has its window
(`protocol.round_limits`).
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from enum import IntEnum
from typing import Any

from ledgerfed.errors import ChainUnreachableError, ConfigurationError
from ledgerfed.ledger.artifact import contract_with
from ledgerfed.ledger.calls import functions
from ledgerfed.ledger.rpc import JsonRpc, data, reverted
from ledgerfed.ledger.rpc_errors import RpcError
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.transcript import Phase
from ledgerfed.protocol.versions import NEWEST_CONTRACT, Contract

NOBODY = bytes(20)
"""The zero address: the owner of a federation that never changes, and the member at a vacant index."""


class Notice(IntEnum):
    """Whether another epoch was announced on the contract, and whether it is due."""

    NONE = 0
    ANNOUNCED = 1
    DUE = 2


@dataclass(frozen=True, slots=True)
class LedgerState:
    """The contract's state. Its last three fields are bit masks of seats.

    Attributes:
        round: the number of the current round.
        phase: the phase of that round.
        end: a block's number. OPEN: the commit window begins after it; until then the last round can be
            challenged, if `answerable` is not 0. SEALED: until it, members that were left out can add their
            leaves; scores come after it. SCORED: the outcome is certified until it.
        epoch: the number of the epoch in force.
        attempt: how many proofs of faults have given the round a new window for its certificate.
        committee: the number of seats.
        min_updates: the fewest updates that a round needs.
        notice: whether another epoch is announced, or due.
        sealer: the seat of the member that sent the last seal.
        answerable: those who sent the round's transactions; in OPEN, those who signed the last certificate.
        suspended: those who have lost their turns to send them.
        removed: those whom a challenge has removed.
    """

    round: int
    phase: Phase
    end: int
    epoch: int
    attempt: int
    committee: int
    min_updates: int
    notice: Notice
    sealer: int
    answerable: int
    suspended: int
    removed: int


@dataclass(frozen=True, slots=True)
class RegisteredNode:
    """The entry for a member's key in the contract's registry.

    Attributes:
        index: its place in the registry.
        joined: the epoch in which this key was registered.
        last_forced: the last round in which it put its leaf on the chain itself; 0 if it never has.
        seat: its place on the committee; None if it has none.
        removed: whether a challenge has removed it.
    """

    index: int
    joined: int
    last_forced: int
    seat: int | None
    removed: bool


@dataclass(frozen=True, slots=True)
class Standing:
    """The values of the contract by which a reader checks that it has missed no event.

    Attributes:
        transcript: the running hash over the contract's state changes. It does not cover the other three.
        owner: the address that may change the federation alone.
        successor: the address that may take over as owner.
        proposal: the hash of the announced change; EMPTY if there is none.
    """

    transcript: bytes
    owner: bytes
    successor: bytes
    proposal: bytes


def read_views(
    rpc: JsonRpc,
    federation: Federation,
    *views: tuple[Any, ...],
    at: int | None = None,
    contract: Contract = NEWEST_CONTRACT,
) -> list[Any]:
    """Return the values of views, each given by its name and arguments, now or after block `at`.

    Raises:
        TransactionRevertedError: the contract refuses to answer, with its reason.
    """
    called = [functions(contract)[name] for name, *_ in views]
    block = "latest" if at is None else hex(at)
    calls = []
    for view, (_, *arguments) in zip(called, views, strict=True):
        request = {"to": to_hex(federation.contract), "data": to_hex(view.encode(*arguments))}
        calls.append(("eth_call", (request, block)))
    try:
        answers = rpc.batch(calls)
    except RpcError as error:
        raise reverted(error, f"the view {views[0][0]}") from error
    if None in answers:  # Besu, for a block or a state that it lacks
        raise RpcError(
            "eth_call", 0, f"the state of block {'latest' if at is None else at} was not found", None
        )
    return [view.decode(data(answer)) for view, answer in zip(called, answers, strict=True)]


def state_of(values: tuple[Any, ...], contract: Contract) -> LedgerState:
    """Return what the view `state` answered."""
    if not contract.fair_turns:  # so it is version 1 of the contract
        # Version 1 has two more fields after `end`, for it counts the seal's leaves, and lacks `suspended`.
        values = (*values[:3], *values[5:-1], 0, values[-1])
    state = LedgerState(*values)
    return replace(state, phase=Phase(state.phase), notice=Notice(state.notice))


def read_code(rpc: JsonRpc, federation: Federation) -> bytes:
    """Return the contract's code on the chain, with the constants that its deployment has fixed."""
    return data(rpc.call("eth_getCode", to_hex(federation.contract), "latest"))


def require_round_ledger(rpc: JsonRpc, federation: Federation) -> Contract:
    """Return the released contract that stands at the federation's address.

    Raises:
        ChainUnreachableError: nothing is deployed there.
        ConfigurationError: another contract is.
    """
    address, code = to_hex(federation.contract), read_code(rpc, federation)
    if not code:
        raise ChainUnreachableError(
            f"nothing is deployed at {address} on chain {federation.chain_id} at {rpc.url}; check both"
        )
    contract = contract_with(code)
    if contract is None:
        raise ConfigurationError(
            f"the contract at {address} on chain {federation.chain_id} is no RoundLedger of version "
            f"{NEWEST_CONTRACT.version} or earlier; check the address, or upgrade ledgerfed if a later "
            "release deployed it"
        )
    return contract
