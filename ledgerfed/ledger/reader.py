"""Reads a federation from its chain: the contract's state, blocks and events."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from typing import Any

from ledgerfed.errors import NotFoundError, TransactionRevertedError
from ledgerfed.ledger.chain import block_number, read_header, tagged_block
from ledgerfed.ledger.events import decode_events, is_certificate
from ledgerfed.ledger.proofs import prove_block, prove_storage
from ledgerfed.ledger.rpc import JsonRpc, RpcError, data, quantity
from ledgerfed.ledger.transactions import certificate_of
from ledgerfed.ledger.views import (
    LedgerState,
    RegisteredNode,
    read_code,
    read_views,
    state_of,
)
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import EMPTY, to_hex
from ledgerfed.protocol.versions import NEWEST_CONTRACT, Contract
from ledgerfed.replay.events import BlockHeader, LedgerEvent

LOG_RANGE = 2_000


class LedgerReader:
    """Reads one federation from a chain; it sends nothing. `contract` is the version that stands there."""

    def __init__(self, rpc: JsonRpc, federation: Federation, contract: Contract = NEWEST_CONTRACT) -> None:
        self.federation = federation
        self.contract = contract
        self._rpc = rpc

    @property
    def endpoint(self) -> str:
        """The URL of the chain endpoint."""
        return self._rpc.url

    # ---- what the contract says ----

    def state(self, at: int | None = None) -> LedgerState:
        """Return round, phase and counts, now or after block `at`."""
        return state_of(self._view("state", at=at), self.contract)

    def transcript(self, at: int | None = None) -> bytes:
        """Return the 32-byte transcript, now or after block `at`."""
        return bytes(self._view("transcript", at=at))

    def relayer(self) -> bytes:
        """Return the address of the committee member whose turn it is."""
        return bytes(self._view("relayer"))

    def members(self) -> tuple[bytes, ...]:
        """Return the addresses of all nodes by registry index, NOBODY where a node has left."""
        asked = [("member", index) for index in range(self._view("member_count"))]
        return tuple(read_views(self._rpc, self.federation, *asked))

    def committee(self, at: int | None = None) -> tuple[int, ...]:
        """Return the registry indices of the committee by seat, now or after block `at`."""
        return tuple(self._view("committee", at=at))

    def node(self, address: bytes) -> RegisteredNode:
        """Return the registry's entry for a node; NotFoundError: the address is not registered."""
        try:
            index, joined, last_forced, seat, removed = self._view("node", address)
        except TransactionRevertedError as error:
            raise NotFoundError(
                f"0x{address.hex()} is not a member of the federation at 0x{self.federation.contract.hex()}"
            ) from error
        return RegisteredNode(index, joined, last_forced, seat - 1 if seat else None, removed)

    def config_hash(self, at: int | None = None) -> bytes:
        """Return the hash of the epoch's configuration, now or after block `at`."""
        return bytes(self._view("config_hash", at=at))

    def owner(self) -> bytes:
        """Return the address that may propose epochs; zero if nobody may."""
        return bytes(self._view("owner"))

    def successor(self) -> bytes:
        """Return the address that may take over as owner; zero if there is none."""
        return bytes(self._view("successor"))

    def proposal(self) -> bytes | None:
        """Return the hash of the change announced for the next epoch; None if there is none."""
        found = bytes(self._view("proposal"))
        return None if found == EMPTY else found

    # ---- what the chain says ----

    def block_number(self) -> int:
        """Return the number of the newest block."""
        return block_number(self._rpc)

    def header(self, block: int | bytes) -> BlockHeader:
        """Return the header of a block by number or hash; NotFoundError: the chain has none (any more)."""
        return read_header(self._rpc, block)

    def head(self) -> BlockHeader:
        """Return the header of the newest block."""
        while (found := self.block(self.block_number())) is None:
            continue  # a reorganisation made the chain shorter between the two questions
        return found

    def block(self, number: int) -> BlockHeader | None:
        """Return the header of a block on the present branch, None above the newest."""
        with suppress(NotFoundError):
            return self.header(number)
        return None

    def tagged(self, tag: str) -> int:
        """Return the number of the block with the chain's tag; ConfigurationError: the chain has none."""
        return tagged_block(self._rpc, tag)

    def code(self) -> bytes:
        """Return the contract's code on the chain, immutables included."""
        return read_code(self._rpc, self.federation)

    def read_events(self, from_block: int, to_block: int) -> tuple[LedgerEvent, ...]:
        """Return the events of the blocks `from_block` to `to_block`, both included, in chain order."""
        logs: list[dict[str, Any]] = []
        for start in range(from_block, to_block + 1, LOG_RANGE):
            end = min(start + LOG_RANGE - 1, to_block)
            logs += self._logs({"fromBlock": hex(start), "toBlock": hex(end)})
        return self._events(logs)

    def events(self, block_hash: bytes) -> tuple[LedgerEvent, ...]:
        """Return the federation's events in one block, even if the block is on another branch by now.

        Raises:
            NotFoundError: the chain does not know the block (any more).
        """
        try:
            return self._events(self._logs({"blockHash": to_hex(block_hash)}))
        except RpcError as error:
            raise NotFoundError(f"the chain has no block {to_hex(block_hash)}: {error.message}") from error

    def prove(self, events: Sequence[LedgerEvent], head: BlockHeader, slot: int) -> dict[bytes, bytes]:
        """Return proofs of the events, and of the contract's storage `slot` after the block `head`.

        The proofs are block headers and trie nodes, by hash.
        Raises:
            NotFoundError: a block left the chain.
            UnprovableError: the endpoint lacks a method, or the chain is not like Ethereum.
        """
        transactions: dict[bytes, dict[bytes, None]] = {head.hash: {}}
        for event in events:
            transactions.setdefault(event.at.block_hash, {})[event.at.tx_hash] = None
        proofs = prove_storage(self._rpc, self.federation.contract, slot, head.number)
        for block_hash, wanted in transactions.items():
            proofs |= prove_block(self._rpc, block_hash, wanted)
        return proofs

    def _view(self, name: str, *arguments: object, at: int | None = None) -> Any:
        (value,) = read_views(self._rpc, self.federation, (name, *arguments), at=at, contract=self.contract)
        return value

    def _logs(self, block_filter: dict[str, str]) -> list[dict[str, Any]]:
        block_filter = block_filter | {"address": to_hex(self.federation.contract)}
        return list(self._rpc.call("eth_getLogs", block_filter))

    def _events(self, logs: list[dict[str, Any]]) -> tuple[LedgerEvent, ...]:
        hashes = sorted({log["blockHash"] for log in logs})
        calls = [log["transactionHash"] for log in logs if is_certificate(log)]
        answers = self._rpc.batch(
            [("eth_getBlockByHash", (h, False)) for h in hashes]
            + [("eth_getTransactionByHash", (h,)) for h in calls]
        )
        told = dict(zip(hashes + calls, answers, strict=True))
        gone = next((h for h in told if told[h] is None), None)
        if gone is not None:
            raise NotFoundError(f"{gone} left the chain while its events were read; read again")
        timestamps = {data(h): quantity(told[h]["timestamp"]) for h in hashes}
        return decode_events(logs, timestamps, {data(h): certificate_of(told[h]) for h in calls})
