"""Three chains behind one interface: chain_devnet, eth-tester and anvil, each reached over HTTP by URL."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from itertools import count
from typing import Any

import httpx

from chain_devnet import DevnetServer
from ledgerfed.ledger.keys import demo_key
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.signature import address_of
from support.chain.anvil_process import running_anvil
from support.harness.waiting import PATIENCE
from support.transport.plain_http import NO_AUTHORITIES

NAMES = ("chain_devnet", "eth-tester", "anvil")
CHAIN_ID = 31337
GAS_LIMIT = 30_000_000
WEI = 100_000 * 10**18


def stranger(name: bytes) -> bytes:
    """The private key of somebody who is no node."""
    return keccak(name)


def node_key(index: int) -> bytes:
    """The private key of a node of the contract tests."""
    return keccak(b"node" + bytes([index >> 8, index & 255]))


# Everybody who can send a transaction: on a real chain somebody has to have funded them before the test.
KEYS = (
    *(node_key(index) for index in range(40)),
    *(stranger(name) for name in (b"outsider", b"anybody", b"deployer", b"owner", b"challenger")),
)
KEY_OF = {address_of(key): key for key in KEYS}
DEMO_ACCOUNTS = tuple(demo_key(7, index).address for index in (*range(8), 100))
FUNDED = (*KEY_OF, *DEMO_ACCOUNTS)


class Chain:
    """A chain with chain id 31337, Prague rules and a block for every transaction, until told otherwise."""

    def __init__(self, name: str, url: str) -> None:
        self.name = name
        self.url = url
        self._client = httpx.Client(base_url=url, timeout=PATIENCE, verify=NO_AUTHORITIES)
        self._ids = count(1)

    def exchange(self, *calls: tuple[str, tuple[object, ...]]) -> list[dict[str, Any]]:
        """The answers to one batch, errors included."""
        batch = [{"jsonrpc": "2.0", "id": next(self._ids), "method": m, "params": p} for m, p in calls]
        answers = self._client.post("/", json=batch).json()
        return sorted(answers, key=lambda answer: answer["id"])

    def rpc(self, method: str, *params: object) -> Any:
        """The result of one call; an error object is a failure of the test."""
        request = {"jsonrpc": "2.0", "id": next(self._ids), "method": method, "params": params}
        answer = self._client.post("/", json=request).json()
        assert "error" not in answer, f"{method} on {self.name}: {answer['error']}"
        return answer["result"]

    def block_number(self) -> int:
        """The number of the newest block."""
        return int(self.rpc("eth_blockNumber"), 16)

    def mine(self, blocks: int = 1) -> None:
        """Mine blocks; transactions that wait are in the first."""
        if self.name == "eth-tester":
            answers = self.exchange(*[("evm_mine", ())] * blocks)
            assert all("error" not in answer for answer in answers), answers
        else:
            self.rpc("anvil_mine", hex(blocks))

    def snapshot(self) -> str:
        """Remember the present state."""
        return str(self.rpc("evm_snapshot"))

    def revert(self, snapshot: str) -> None:
        """Go back to a snapshot, which is used up."""
        assert self.rpc("evm_revert", snapshot)

    @contextmanager
    def manual_mining(self) -> Iterator[Callable[[], object]]:
        """`with chain.manual_mining() as mine:` transactions wait until mine() is called."""
        self.rpc("evm_setAutomine", False)
        try:
            yield self.mine
        finally:
            # In this order: anvil mines what waits at some moment after it was switched back.
            try:
                self.mine()
            finally:
                self.rpc("evm_setAutomine", True)

    def close(self) -> None:
        """End the connection."""
        self._client.close()


@contextmanager
def running(name: str) -> Iterator[Chain]:
    """Start one of the chains, new and with everybody in FUNDED rich."""
    with _STARTERS[name]() as url:
        chain = Chain(name, url)
        try:
            yield chain
        finally:
            chain.close()


@contextmanager
def _devnet() -> Iterator[str]:
    with DevnetServer(fund={f"0x{address.hex()}": WEI for address in FUNDED}) as server:
        yield server.url


@contextmanager
def _eth_tester() -> Iterator[str]:
    from support.chain.eth_tester_server import (
        EthTesterServer,  # two seconds, which every run of pytest would take
    )

    server = EthTesterServer(CHAIN_ID, FUNDED, WEI, GAS_LIMIT)
    try:
        yield server.url
    finally:
        server.close()


@contextmanager
def _anvil() -> Iterator[str]:
    options = ["--hardfork", "prague", "--chain-id", str(CHAIN_ID), "--gas-limit", str(GAS_LIMIT)]
    with running_anvil(*options, "--order", "fifo") as url:
        chain = Chain("anvil", url)
        chain.exchange(*[("anvil_setBalance", (f"0x{a.hex()}", hex(WEI))) for a in FUNDED])
        chain.close()
        yield url


_STARTERS = {"chain_devnet": _devnet, "eth-tester": _eth_tester, "anvil": _anvil}
