"""Reads a federation from its chain: the contract's state, blocks and events. It needs no key.

Nodes, the indexer and the audit's export all read through this class. The contract keeps a *registry* of the
members' addresses, in which each has an index; the committee, by seat; the current round and its phase; and
the transcript (`protocol.transcript`). Addresses are 20 bytes and hashes 32.

An endpoint may lag, so a block that should exist is asked for several times (`patiently`) before it counts as
missing. A block's bloom filter can rule out that it has events of the contract, which saves a request.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator, Sequence
from dataclasses import fields
from functools import partial
from itertools import groupby
from typing import Any

from ledgerfed.errors import NotFoundError, TransactionRevertedError
from ledgerfed.ledger.artifact import event_layouts
from ledgerfed.ledger.calls import TransactionKind, kind_of
from ledgerfed.ledger.chain import block_number, header_of, read_block, read_header, tagged_block
from ledgerfed.ledger.events import decode_events, is_certificate
from ledgerfed.ledger.lag import AT_LENGTH, BRIEFLY, all_of, patiently
from ledgerfed.ledger.logs import Json, Logs, in_bloom
from ledgerfed.ledger.proofs import prove_block, prove_storage
from ledgerfed.ledger.rpc import JsonRpc, data, quantity
from ledgerfed.ledger.rpc_errors import RpcError
from ledgerfed.ledger.transactions import ObservedTransaction, certificate_of, observe_transaction
from ledgerfed.ledger.views import (
    LedgerState,
    RegisteredNode,
    Standing,
    read_code,
    read_views,
    state_of,
)
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import EMPTY, to_hex
from ledgerfed.protocol.replay.events import BlockHeader, LedgerEvent
from ledgerfed.protocol.versions import NEWEST_CONTRACT, Contract

LOG_RANGE = 2_000
"""The most blocks in one request for logs; fewer once an endpoint has refused that."""


class LedgerReader:
    """Reads one federation from a chain; it sends nothing. `contract` is the version that stands there."""

    def __init__(self, rpc: JsonRpc, federation: Federation, contract: Contract = NEWEST_CONTRACT) -> None:
        self.federation = federation
        self.contract = contract
        self._rpc = rpc
        self._logs = Logs(rpc, federation.contract, LOG_RANGE)
        # The hashes of the blocks last read whose bloom filters rule out events.
        self._blank_blocks: deque[bytes] = deque(maxlen=256)
        self._has_blooms = False  # whether this chain was seen to fill its bloom filters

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

    def read_standing(self, at: int | None = None) -> Standing:
        """Return transcript, owner, successor and announced change, now or after block `at`."""
        views = [(field.name,) for field in fields(Standing)]
        return Standing(*map(bytes, read_views(self._rpc, self.federation, *views, at=at)))

    def transcript_since(self, first: int, at: int) -> bytes:
        """Return the transcript after block `at`, even if the endpoint has dropped that block's state.

        Then it is that of the last event from block `first` on that names one; zeros if none does.
        """
        try:
            return self.transcript(at)
        except RpcError:
            transcripts = (
                getattr(event, "transcript", None) for event in reversed(self.read_events(first, at))
            )
            return next(filter(None, transcripts), EMPTY)

    def relayer(self) -> bytes:
        """Return the address of the committee member whose turn it is to send the round's transactions."""
        return bytes(self._view("relayer"))

    def members(self) -> tuple[bytes, ...]:
        """Return the members' addresses by registry index; the zero address where one has left."""
        views = [("member", index) for index in range(self._view("member_count"))]
        return tuple(read_views(self._rpc, self.federation, *views))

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
        # The contract counts seats from 1, and has 0 for a member outside the committee.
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
        change_hash = bytes(self._view("proposal"))
        return None if change_hash == EMPTY else change_hash

    # ---- what the chain says ----

    def block_number(self) -> int:
        """Return the number of the newest block."""
        return block_number(self._rpc)

    def header(self, block: int | bytes) -> BlockHeader:
        """Return the header of a block by number or hash; NotFoundError: the chain has none (any more)."""
        return read_header(self._rpc, block)

    @property
    def kept_blocks(self) -> int:
        """How many of the newest blocks cost no request once another reader has asked for them."""
        return self._rpc.kept_blocks

    def watch(self, seen: int, due: int, wake: Callable[[], None], *, is_idle: bool = False) -> bool:
        """Call `wake` once: at block `due`, or at an earlier one after block `seen` that may have an event.

        For a caller that `is_idle`, the call may come up to a block late. Return False if the connection
        cannot tell, so that the caller must poll.
        """
        return self._rpc.watch(seen, due, wake, is_idle=is_idle, contract=self.federation.contract)

    def head(self) -> BlockHeader:
        """Return the header of the newest block."""
        return self._note_bloom(patiently(partial(read_block, self._rpc, "latest"), "newest block"))

    def block(self, number: int) -> BlockHeader | None:
        """Return the header of a block on the present branch, None above the newest."""
        answer = read_block(self._rpc, number)
        return None if answer is None else self._note_bloom(answer)

    def tagged(self, tag: str) -> int:
        """Return the number of the block with a tag, such as `finalized`; ConfigurationError: none has it."""
        return tagged_block(self._rpc, tag)

    def code(self) -> bytes:
        """Return the contract's code on the chain, with the constants that its deployment has fixed."""
        return read_code(self._rpc, self.federation)

    def read_events(self, from_block: int, to_block: int) -> tuple[LedgerEvent, ...]:
        """Return the events of the blocks `from_block` to `to_block`, both included, in chain order.

        Blocks that the chain has not reached have none.
        """
        if to_block < from_block:
            return ()
        try:
            header = patiently(partial(self.block, to_block), f"block {to_block}")
        except NotFoundError:
            header = self.head()
        events: list[LedgerEvent] = []
        for blocks in self.ranges(from_block, min(to_block, header.number)):
            for _, block_events in blocks:
                events.extend(block_events)
        return tuple(events)

    def ranges(self, first: int, last: int) -> Iterator[list[tuple[BlockHeader, tuple[LedgerEvent, ...]]]]:
        """Yield for each range from `first` to `last` its blocks with events, and its last block in any case.

        Raises:
            NotFoundError: the chain ends before `last`, or a block left it.
        """
        for last_block, logs in self._logs.ranges(first, last):
            headers, events = self._decode_with_headers(last_block, logs, AT_LENGTH)
            by_block = {
                block_hash: tuple(block_events)
                for block_hash, block_events in groupby(events, lambda event: event.at.block_hash)
            }
            by_block.setdefault(data(last_block["hash"]), ())
            yield [(headers[block_hash], block_events) for block_hash, block_events in by_block.items()]

    def is_blank(self, block_hash: bytes) -> bool:
        """Return whether `head` or `block` has just shown by its bloom filter that a block has no events."""
        return block_hash in self._blank_blocks

    def events(self, block_hash: bytes) -> tuple[LedgerEvent, ...]:
        """Return the federation's events in one block, even if the block is on another branch by now.

        The chain is not asked if the block `is_blank`.
        Raises:
            NotFoundError: the chain does not know the block (any more).
        """
        if self.is_blank(block_hash):
            return ()
        try:
            block, logs = self._logs.of_block(block_hash)
            _, events = self._decode_with_headers(block, logs, BRIEFLY)
        except RpcError as error:
            if error.limited or error.unavailable:  # a rate limit or a missing method is no missing block
                raise
            raise NotFoundError(f"the chain has no block {to_hex(block_hash)}: {error.message}") from error
        return events

    def observe(self, block_hash: bytes, tx_hash: bytes) -> ObservedTransaction:
        """Return function, gas and sender of a transaction, even of one that is no longer found by its hash.

        Raises:
            NotFoundError: the chain does not know it (any more).
        """
        try:
            return observe_transaction(self._rpc, tx_hash)
        except NotFoundError:
            # Endpoints drop old transactions from their index, but still have them in their blocks.
            block_hex = to_hex(block_hash)
            block, receipts = self._rpc.batch(
                [("eth_getBlockByHash", (block_hex, True)), ("eth_getBlockReceipts", (block_hex,))]
            )
            if block is None or receipts is None:
                raise
            for transaction, receipt in zip(block["transactions"], receipts, strict=True):
                if data(transaction["hash"]) == tx_hash:
                    kind = (
                        kind_of(data(transaction["input"]))
                        if transaction.get("to")
                        else TransactionKind.DEPLOY
                    )
                    return ObservedTransaction(kind, quantity(receipt["gasUsed"]), data(transaction["from"]))
            raise

    def prove(self, events: Sequence[LedgerEvent], head: BlockHeader, slot: int) -> dict[bytes, bytes]:
        """Return `prove_slot` and `prove_events` together."""
        return self.prove_slot(head, slot) | self.prove_events(events)

    def prove_slot(self, head: BlockHeader, slot: int) -> dict[bytes, bytes]:
        """Return the proof of the contract's storage `slot` after a block; raises as `prove_events`."""
        proofs = prove_storage(self._rpc, self.federation.contract, slot, head.number)
        return proofs | prove_block(self._rpc, head.hash, ())

    def prove_events(self, events: Sequence[LedgerEvent]) -> dict[bytes, bytes]:
        """Return proofs of the events: block headers and trie nodes, by hash.

        Raises:
            NotFoundError: a block left the chain.
            UnprovableError: the endpoint lacks a method, or the chain is not like Ethereum.
        """
        proofs: dict[bytes, bytes] = {}
        for block_hash, block_events in groupby(events, lambda event: event.at.block_hash):
            proofs |= prove_block(self._rpc, block_hash, {event.at.tx_hash for event in block_events})
        return proofs

    @property
    def rpc(self) -> JsonRpc:
        """The connection, which readers of other contracts may share."""
        return self._rpc

    def _view(self, name: str, *arguments: object, at: int | None = None) -> Any:
        """Return the result of the contract's read-only function `name`, now or after block `at`."""
        (value,) = read_views(self._rpc, self.federation, (name, *arguments), at=at, contract=self.contract)
        return value

    def _note_bloom(self, block: Json) -> BlockHeader:
        """Return a block's header, and note if its bloom filter rules out events.

        Some chains leave all filters blank, so a blank one counts only after one that is not.
        """
        header, bloom = header_of(block), quantity("0x0" + (block.get("logsBloom") or "")[2:])
        self._has_blooms |= bloom != 0
        is_bloom_reliable = self._has_blooms or block.get("transactions") == []
        if is_bloom_reliable and not in_bloom(bloom, self.federation.contract, event_layouts()):
            self._blank_blocks.append(header.hash)
        return header

    def _decode_with_headers(
        self, known: Json, logs: list[Json], pauses: tuple[float, ...]
    ) -> tuple[dict[bytes, BlockHeader], tuple[LedgerEvent, ...]]:
        """Return the headers of a `known` block and of the logs' blocks by hash, and the logs' events.

        A certificate's transaction is taken from its block: nodes find only recent ones by their hash.
        """
        other_blocks = sorted({log["blockHash"] for log in logs} - {known["hash"]})
        certificates = [log for log in logs if is_certificate(log)]

        # One batch fetches the other blocks, for their times, and the certificates' transactions, for the
        # signatures in them.
        calls: list[tuple[str, Sequence[object]]] = [
            ("eth_getBlockByHash", (block_hash, False)) for block_hash in other_blocks
        ]
        calls += [
            ("eth_getTransactionByBlockHashAndIndex", (log["blockHash"], log["transactionIndex"]))
            for log in certificates
        ]
        answers = all_of(self._rpc, calls, "block of an event that it has told", pauses)
        blocks, transactions = answers[: len(other_blocks)], answers[len(other_blocks) :]

        headers = {header.hash: header for header in map(header_of, (known, *blocks))}
        timestamps = {block_hash: header.timestamp for block_hash, header in headers.items()}
        signatures = {
            data(log["transactionHash"]): certificate_of(transaction)
            for log, transaction in zip(certificates, transactions, strict=True)
        }
        return headers, decode_events(logs, timestamps, signatures)
