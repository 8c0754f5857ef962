"""A member's connection to the embedded chain: it reads its own copy, and only sends through the host.

Rules:
1. Blocks, events, receipts, nonces and the contract's state all come from the copy (`chain.executed_copy`).
2. Before a call, the copy executes what the host has streamed since. Without a stream the host is polled.
3. The host is asked about what only it can know: transactions that wait for a block. It can use that to
   censor, but no answer of it can hold up the member's transactions at a later host.
4. Once the host's chain is found to differ from the copy, a node's connection refuses every call. The node
   then compares the two, and connects anew.
"""

from __future__ import annotations

import threading
import time
from collections import deque
from collections.abc import Callable, Sequence
from math import inf
from typing import Any, Final

from ledgerfed.errors import ChainAwayError, ChainUnreachableError, TransactionRevertedError
from ledgerfed.ledger.block_feed import BlockFeed, Polling
from ledgerfed.ledger.rpc import JsonRpc, data, quantity, reverted
from ledgerfed.ledger.rpc_errors import RpcError
from ledgerfed.ledger.shared_rpc import FRESH_SECONDS, KEPT_OF_A_STREAM, RECENT_SECONDS
from ledgerfed.ledger.transactions import block_gas_limit
from ledgerfed.node.runtime.chain.differences import ChainDiffersError
from ledgerfed.node.runtime.chain.executed_copy import ExecutedCopy
from ledgerfed.node.runtime.chain.follower import WORK_SECONDS, Follower, asking_host

MOST_STREAMED: Final = 2000
"""So many streamed blocks wait for their execution; earlier ones are fetched again."""
BASE_GAS: Final = 53_000
GAS_PER_BYTE: Final = 40
"""With BASE_GAS, no less than a chain asks of a transaction before it runs any code (EIP-7623)."""
_NEWEST: Final = ("latest", False)


class FullNode(JsonRpc):
    """The chain whose host answers at `url`, as the member with this `copy` has executed it.

    It is for any number of threads. A node gives `polling`, and then gets the stream and rule 4; a reader
    without it asks the host again at each call. All calls raise what `Follower.follow` raises.

    Attributes:
        difference: why the connection refuses every call; None while it does not.
    """

    kept_blocks = KEPT_OF_A_STREAM

    def __init__(self, url: str, copy: ExecutedCopy, polling: Polling | None = None) -> None:
        super().__init__(url)
        self._copy, self._host = copy, JsonRpc(url)
        self._follower = Follower(self._host, copy)
        self._streamed = deque[bytes](maxlen=MOST_STREAMED)
        self._executing = threading.Lock()
        self._polled_at = -inf
        self._gaps = 1  # how often the streamed blocks have not led to the host's newest; once at the start
        self._gaps_filled = 0
        self.difference: ChainDiffersError | None = None
        self._feed: BlockFeed | None = None
        if polling is not None:
            self._feed = BlockFeed(
                url,
                take=lambda block: self._streamed.append(data(block["raw"])),
                head=lambda: self.call("eth_getBlockByNumber", *_NEWEST),
                polling=polling,
                has_stream=True,
            )

    def call(self, method: str, *params: object) -> Any:
        """Return the result of one call: from the copy, but for rule 3."""
        if method == "eth_sendRawTransaction":
            return self._send(*params)
        if method == "eth_estimateGas":
            return self._estimate_gas(*params)
        is_about_head = method in ("eth_blockNumber", "eth_getTransactionCount") or params == _NEWEST
        self._keep_up(FRESH_SECONDS if is_about_head else RECENT_SECONDS)
        result = self._copy.call(method, *params)
        if result is None and method == "eth_getTransactionByHash":
            is_waiting = self._ask_host(method, *params) is not None
            return {"hash": params[0], "blockHash": None} if is_waiting else None
        return result

    def batch(self, calls: Sequence[tuple[str, Sequence[object]]]) -> list[Any]:
        """Return the results of many calls that only read, from the copy."""
        self._keep_up(RECENT_SECONDS)
        return self._copy.batch(calls)

    def watch(
        self,
        seen: int,
        due: int,
        wake: Callable[[], None],
        *,
        is_idle: bool = False,
        contract: bytes | None = None,
    ) -> bool:
        """Call `wake` once, as `BlockFeed.watch` does; the host's word decides only when."""
        return self._feed is not None and self._feed.watch(
            seen, due, wake, is_idle=is_idle, contract=contract
        )

    def close_feed(self) -> None:
        """Stop reading the stream."""
        if self._feed is not None:
            self._feed.close()

    def _ask_host(self, method: str, *params: object) -> Any:
        """Return the host's answer. One that is no JSON-RPC counts as none, so that the node stays up."""
        try:
            return self._host.call(method, *params)
        except ChainUnreachableError as error:
            raise ChainAwayError(str(error)) from error

    def _send(self, *params: object) -> Any:
        """Hand a transaction to the host. A true one runs it only in a block, so it tells of no revert."""
        try:
            return self._ask_host("eth_sendRawTransaction", *params)
        except RpcError as error:
            if isinstance(reverted(error, "the transaction"), TransactionRevertedError):
                raise ChainAwayError(f"the chain does not take a transaction: {error}") from error
            raise

    def _estimate_gas(self, request: Any, *block: object) -> str:
        """Return the host's estimate, within the bounds in which every host takes a transaction (rule 3)."""
        told = self._ask_host("eth_estimateGas", request, *block)
        with asking_host("estimate gas"):
            estimate = quantity(told)
        least = BASE_GAS + GAS_PER_BYTE * len(data(request.get("data", "0x")))
        return hex(min(max(estimate, least), block_gas_limit(self._copy)))

    def _keep_up(self, max_age: float) -> None:
        """Bring the copy up to the host's chain as it was at most so many seconds ago (rules 2 and 4)."""
        if self.difference is not None:
            raise ChainDiffersError(self.difference.difference)
        try:
            self._execute_streamed()
            is_live = self._feed is not None and self._feed.is_live
            is_stale = not is_live and time.monotonic() - self._polled_at > max_age
            if (gaps := self._gaps) > self._gaps_filled or is_stale:
                self._follower.follow()
                self._polled_at, self._gaps_filled = time.monotonic(), gaps
        except ChainDiffersError as error:
            if self._feed is not None:
                self.difference = error
            raise

    def _execute_streamed(self) -> None:
        with self._executing:  # a thread that was woken for a block must not read before it is executed
            blocks = [self._streamed.popleft() for _ in range(len(self._streamed))]
            has_reached_newest = False
            try:
                has_reached_newest = not blocks or self._copy.extend(blocks, WORK_SECONDS)
            finally:
                if not has_reached_newest:
                    self._gaps += 1
