"""Calls the contract's views and returns their results as values."""

from __future__ import annotations

from dataclasses import dataclass, replace
from enum import IntEnum
from typing import Any

from ledgerfed.errors import ChainUnreachableError, ConfigurationError
from ledgerfed.ledger.artifact import contract_with
from ledgerfed.ledger.calls import functions
from ledgerfed.ledger.rpc import JsonRpc, RpcError, data, reverted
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
    """The contract's state; `end` is a block number whose meaning depends on the phase.

    OPEN: the commit window begins after `end`; until then the last round can be challenged if `answerable` is
    not 0. SEALED: leaves are forced until `end`, scores come after it. SCORED: the outcome is certified until
    `end`.

    `sealer` is the seat of the member that sent the last seal; `attempt` counts the disputes that gave the
    round a new certify window; `committee` is the committee's size. Bit masks of seats: `answerable` relayed
    the round, in OPEN signed the last certificate; `suspended` have lost their turns to relay; `removed` were
    removed by a challenge.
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
    """The registry's entry for a key.

    `joined` is the epoch of this key, `last_forced` the last round in which it forced its leaf in (0: never),
    `seat` its place on the committee, None when it has none; `removed`: a challenge removed it.
    """

    index: int
    joined: int
    last_forced: int
    seat: int | None
    removed: bool


@dataclass(frozen=True, slots=True)
class Standing:
    """The values of the contract that its events change; the transcript does not cover the other three.

    `proposal` is the hash of the announced change, EMPTY if there is none.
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
    data_of = (to_hex(view.encode(*given)) for view, (_, *given) in zip(called, views, strict=True))
    asked = [("eth_call", ({"to": to_hex(federation.contract), "data": call}, block)) for call in data_of]
    try:
        answers = rpc.batch(asked)
    except RpcError as error:
        raise reverted(error, f"the view {views[0][0]}") from error
    if None in answers:  # Besu, for a block or a state that it lacks
        raise RpcError(
            "eth_call", 0, f"the state of block {'latest' if at is None else at} was not found", None
        )
    return [view.decode(data(answer)) for view, answer in zip(called, answers, strict=True)]


def state_of(values: tuple[Any, ...], contract: Contract) -> LedgerState:
    """Return what the view `state` answered."""
    if not contract.fair_turns:  # it counts the leaves of the seal, and suspends nobody
        values = (*values[:3], *values[5:-1], 0, values[-1])
    state = LedgerState(*values)
    return replace(state, phase=Phase(state.phase), notice=Notice(state.notice))


def read_code(rpc: JsonRpc, federation: Federation) -> bytes:
    """Return the contract's code on the chain, immutables included."""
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
