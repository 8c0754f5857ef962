"""Tests whether an endpoint and its chain can carry a federation; nothing is sent or paid.

Rules:
- a finding `fails` if no federation could be founded or run there, and `warns` if something would be lost;
- an endpoint's refusal, or an answer of another form than Ethereum's, is a finding; only an endpoint
  that does not answer raises an error.
"""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from enum import StrEnum
from typing import Any, Final

from ledgerfed.errors import ChainUnreachableError, ConfigurationError, NotFoundError, UnprovableError
from ledgerfed.ledger.deployment import why_not_run
from ledgerfed.ledger.proofs import prove_block, prove_storage
from ledgerfed.ledger.rpc import JsonRpc, RpcError, data, quantity
from ledgerfed.ledger.transactions import TRANSACTION_GAS_CAP
from ledgerfed.protocol.hashing import to_hex

LOG_RANGES: Final = (2000, 500, 100, 10, 1)
STILL_SECONDS: Final = 120
_NOBODY: Final = bytes(20)
_NUMBER: Final = "0x4360005260206000f3"
"""Creation code that returns NUMBER as one word."""
_BESU: Final = re.compile(r"besu/(?:.*?/)?v(\d+)\.(\d+)\.(\d+)")
_HOLDS_BACK: Final = ((26, 4, 0), (26, 7, 0))
"""The first and the last Besu whose pool, by default, holds back senders with a balance of zero."""


class Grade(StrEnum):
    OK = "ok"
    WARNS = "warning"
    FAILS = "failed"


@dataclass(frozen=True, slots=True)
class Finding:
    """The result of one check; `detail` has the remedy unless it is OK."""

    check: str
    grade: Grade
    detail: str


Result = tuple[Grade, str]


@dataclass(frozen=True, slots=True)
class _Trial:
    """An endpoint, its newest block, and the creation code with arguments of the contract to deploy."""

    rpc: JsonRpc
    head: dict[str, Any]
    payload: bytes

    @property
    def number(self) -> int:
        return quantity(self.head["number"])

    def rules(self) -> Result:
        if (lacking := why_not_run(self.rpc, _NOBODY)) is not None:
            return Grade.FAILS, lacking
        return Grade.OK, "the EVM has the rules of Cancun or later, and estimates on the pending block"

    def block_numbers(self) -> Result:
        seen = int.from_bytes(data(self.rpc.call("eth_call", {"data": _NUMBER}, "latest")), "big")
        if self.number <= seen <= quantity(self.rpc.call("eth_blockNumber")) + 1:
            return Grade.OK, "contracts count the same blocks as logs"
        return Grade.FAILS, (
            f"contracts see block {seen} in block {self.number}, as on Arbitrum, so contract and replay "
            "would disagree on windows; use this chain for anchors only"
        )

    def deployment(self) -> Result:
        limit, request = quantity(self.head["gasLimit"]), {"data": to_hex(self.payload)}
        try:
            gas = quantity(self.rpc.call("eth_estimateGas", request | {"from": to_hex(_NOBODY)}, "latest"))
        except RpcError as error:
            if error.unavailable or error.passing:
                raise
            return Grade.FAILS, (
                f"the contract cannot be deployed ({error.message}); blocks have a gas limit of {limit:,}, "
                "and it takes 6 million and more with each member"
            )
        if gas > limit:
            return Grade.FAILS, f"founding takes {gas:,} gas, and blocks hold {limit:,}; raise the gas limit"
        price = quantity(self.rpc.call("eth_gasPrice"))
        cost = f"{gas * price / 10**18:.6f} of the chain's currency" if price else "nothing: gas is free"
        if gas > TRANSACTION_GAS_CAP:
            return Grade.WARNS, (
                f"founding takes {gas:,} gas, more than a transaction may from Osaka on; found with fewer "
                "members, and admit the others later"
            )
        return Grade.OK, f"founding takes {gas:,} gas of {limit:,} in a block, and costs {cost}"

    def sending(self) -> Result:
        self.rpc.call("eth_getTransactionCount", to_hex(_NOBODY), "pending")
        try:
            self.rpc.call("eth_sendRawTransaction", "0xc0")  # no transaction, so nothing can be mined
        except RpcError as error:
            if error.unavailable:
                raise
        return Grade.OK, "it takes transactions"

    def logs(self) -> Result:
        self.rpc.call("eth_getLogs", {"blockHash": self.head["hash"], "address": to_hex(_NOBODY)})
        for size in LOG_RANGES:
            first = max(0, self.number - size + 1)
            asked = {"fromBlock": hex(first), "toBlock": hex(self.number), "address": to_hex(_NOBODY)}
            try:
                self.rpc.call("eth_getLogs", asked)
            except RpcError as error:
                if size == 1 or error.passing:
                    raise
                continue
            told = f"one call reads the logs of {self.number - first + 1:,} blocks"
            if first and size < LOG_RANGES[1]:
                return Grade.WARNS, f"{told}; catching up and exports are slow, so prefer another endpoint"
            return Grade.OK, told
        raise AssertionError("the last range returns or raises")

    def proofs(self) -> Result:
        block = self.rpc.call("eth_getBlockByNumber", "latest", False)
        prove_storage(self.rpc, _NOBODY, 0, quantity(block["number"]))
        prove_block(self.rpc, data(block["hash"]), map(data, block["transactions"][:1]))
        return Grade.OK, "audit bundles get proofs of their blocks"

    def pace(self) -> Result:
        newest, first = quantity(self.head["timestamp"]), max(1, self.number - 50)
        if self.number <= first:
            return Grade.WARNS, "it has made no blocks yet; rounds need blocks without transactions, too"
        older = self.rpc.call("eth_getBlockByNumber", hex(first), False)
        if older is None:
            return Grade.WARNS, f"it lacks block {first:,}; an audit needs all blocks since the founding"
        told = f"a block every {(newest - quantity(older['timestamp'])) / (self.number - first):.2g} s"
        if (age := int(time.time()) - newest) > STILL_SECONDS:
            return Grade.WARNS, f"{told}, but the newest is {age:,} s old; rounds need blocks at all times"
        return Grade.OK, told

    def client(self) -> Result:
        try:
            name = str(self.rpc.call("web3_clientVersion"))
        except RpcError as error:
            if not error.unavailable:
                raise
            return Grade.OK, "it does not tell which program it is"
        besu = _BESU.match(name)
        holds_back = besu is not None and _HOLDS_BACK[0] <= tuple(map(int, besu.groups())) <= _HOLDS_BACK[1]
        if besu and holds_back and not quantity(self.head.get("baseFeePerGas") or "0x0"):
            return Grade.WARNS, (
                f"Besu {'.'.join(besu.groups())} mines no transaction of an account without money, even "
                "where gas is free; every validator needs 26.7.1 or later, or the setting "
                "`tx-pool-enable-balance-check = false`"
            )
        return Grade.OK, f"it is {name[:80]!r}"

    def accounts(self) -> Result:
        try:
            unlocked = self.rpc.call("eth_accounts")
        except RpcError as error:
            if not error.unavailable:
                raise
            unlocked = []
        if unlocked:
            return (
                Grade.WARNS,
                "it has unlocked accounts, as a development chain does; use it for trials only",
            )
        return Grade.OK, "it has no unlocked accounts"


_Check = tuple[str, Callable[[_Trial], Result]]
_NEEDED: Final[tuple[_Check, ...]] = (
    ("rules", _Trial.rules),
    ("block numbers", _Trial.block_numbers),
    ("deployment", _Trial.deployment),
    ("transactions", _Trial.sending),
    ("logs", _Trial.logs),
)
_WANTED: Final[tuple[_Check, ...]] = (
    ("proofs", _Trial.proofs),
    ("blocks", _Trial.pace),
    ("accounts", _Trial.accounts),
    ("client", _Trial.client),
)


def findings(rpc: JsonRpc, payload: bytes) -> Iterator[Finding]:
    """Yield the result of each check for a contract with this creation code and arguments.

    Raises:
        ChainUnreachableError: the endpoint does not answer, or is no Ethereum node.
    """
    trial = _trial(rpc, payload)
    yield Finding("chain", Grade.OK, f"chain id {quantity(rpc.call('eth_chainId'))}, block {trial.number:,}")
    yield from (_found(trial, check, Grade.FAILS) for check in _NEEDED)
    yield from (_found(trial, check, Grade.WARNS) for check in _WANTED)


def require_fit(rpc: JsonRpc, payload: bytes) -> None:
    """Raise ConfigurationError with the first reason why no federation could run there."""
    trial = _trial(rpc, payload)
    for found in (_found(trial, check, Grade.FAILS) for check in _NEEDED):
        if found.grade is Grade.FAILS:
            raise ConfigurationError(f"{rpc.shown} cannot carry a federation: {found.detail}")


def _trial(rpc: JsonRpc, payload: bytes) -> _Trial:
    head = rpc.call("eth_getBlockByNumber", "latest", False)
    if not isinstance(head, dict) or not {"number", "hash", "gasLimit", "timestamp"} <= head.keys():
        raise ChainUnreachableError(f"{rpc.shown} tells no newest block; is it the URL of an Ethereum node?")
    return _Trial(rpc, head, payload)


def _found(trial: _Trial, check: _Check, refused: Grade) -> Finding:
    """Return a check's finding; it has the grade `refused` if the endpoint refuses a call for good."""
    name, run = check
    try:
        return Finding(name, *run(trial))
    except RpcError as error:
        if error.passing:
            return Finding(name, Grade.WARNS, f"it could not tell just now ({error}); check again")
        return Finding(name, refused, f"it refuses {error}; ask who runs it, or use another endpoint")
    except (UnprovableError, NotFoundError) as error:
        return Finding(name, refused, f"audit bundles get no proofs of their blocks: {error}")
    except (LookupError, TypeError, ValueError, AttributeError) as error:
        return Finding(
            name, refused, f"it does not answer as Ethereum does ({error!r}); use another endpoint"
        )
