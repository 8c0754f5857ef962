"""One connection to a chain for all of a node's studies, with a cache of the newest blocks.

Each study reads a contract of its own, but all ask for the same blocks. The *feed* (`BlockFeed`) follows the
chain for all of them. From the embedded chain (`ledger.block_feed`), it gets a stream of blocks, and is
*live* while that stream works. A streamed block is the usual JSON object, with its bytes under `raw`; if it
has transactions, they are whole under `sent`, and their logs under `logs`.

Rules:
1. The head is asked for at most once in FRESH_SECONDS, and again after a transaction's receipt has come.
2. While the feed is live, the head is the last streamed block, and costs no call. Nor do the streamed logs
   and transactions.
3. An embedded chain is asked once for a contract's code.
4. The blocks between one that is asked for and the head come in one batch: one by one, a reader on a slow
   link would never catch up. Cached ones are left out, and the batch's own time does not age the head.
5. A block's number is answered from the cache only if a recent head descends from that block, so a
   reorganisation shows soon.
6. A thread waits for another's call only briefly, since that may hang with the chain.

To its readers it is an endpoint that lags a little.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Container, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from math import inf
from typing import Any, Final

from ledgerfed.ledger.block_feed import BlockFeed, Polling
from ledgerfed.ledger.rpc import TIMEOUT, JsonRpc, quantity

FRESH_SECONDS: Final = 0.1
"""So long a cached head is returned as the head (rule 1)."""
RECENT_SECONDS: Final = 2.0
"""So long a cached head vouches for its ancestors (rule 5)."""
WAIT_SECONDS: Final = 2.0
"""So long a thread waits for another's call, before it asks by itself (rule 6)."""
KEPT_BLOCKS: Final = 64
"""So far below the head, blocks come from the cache. It holds twice as many."""
KEPT_OF_A_STREAM: Final = 256
"""The same for an embedded chain. It makes many blocks at once when all members agree to end a wait early."""
_GET_BLOCK = (
    "eth_getBlockByNumber"  # its parameters: a number or "latest", and whether transactions are whole
)
_GET_RECEIPT = "eth_getTransactionReceipt"
_GET_CODE = "eth_getCode"
_RANGE_FILTER_KEYS: Final = frozenset({"address", "fromBlock", "toBlock"})
_Block = dict[str, Any]


class SharedRpc(JsonRpc):
    """A JSON-RPC connection that answers from its cache where it can; for any number of threads.

    Args:
        url: one or more endpoints of the chain, with commas.
        clock: returns a monotonic time in seconds.
        may_feed: the chain is an embedded one, which streams its blocks once somebody calls `watch`.
        polling: how often the feed polls a chain without a stream. With neither this nor `may_feed` there is
            no feed, and each reader polls by itself.
        timeout: the seconds that an endpoint may take for one request.
    """

    def __init__(
        self,
        url: str,
        clock: Callable[[], float] = time.monotonic,
        *,
        may_feed: bool = False,
        polling: Polling | None = None,
        timeout: float = TIMEOUT,
    ) -> None:
        super().__init__(url, timeout=timeout)
        self._feed: BlockFeed | None = None
        if may_feed or polling:
            self._feed = BlockFeed(
                url,
                take=self._take_streamed_block,
                head=partial(self._get_head, FRESH_SECONDS),
                polling=polling or Polling(),
                has_stream=may_feed,
                clock=clock,
            )
        self._is_embedded = may_feed
        self._cache_depth = KEPT_OF_A_STREAM if may_feed else KEPT_BLOCKS
        self._clock = clock
        self._call_lock = threading.Lock()  # one thread fetches what several want
        self._cache_lock = threading.Lock()
        self._blocks: dict[str, _Block] = {}  # by hash, in the order of their arrival
        self._code: dict[tuple[object, ...], str] = {}  # by the parameters of the call
        self._streamed_head: _Block | None = None
        self._polled_head: tuple[float, _Block | None] = -inf, None  # with the time when it was asked for
        self._receipt_at = -inf  # when the last receipt came; a head from before is stale
        self._receipt_block = 0  # the highest block that a receipt has named
        self._filled_at = -inf  # when the last batch of blocks came (rule 4)

    @property
    def kept_blocks(self) -> int:  # type: ignore[override]  # nobody sets it
        """So many of the newest blocks are cheaper to read one by one, from the cache, than as a range."""
        return max(KEPT_BLOCKS, min(self._cache_depth, len(self._blocks)))

    def call(self, method: str, *params: object) -> Any:
        """Return the result of one call, from the cache if the rules allow it, and else from the chain."""
        if method == _GET_BLOCK and params == ("latest", False):
            return self._get_head(FRESH_SECONDS)
        if method == _GET_BLOCK and params[1:] == (False,) and str(params[0]).startswith("0x"):
            return self._get_ancestor(quantity(str(params[0]))) or super().call(method, *params)
        if method == "eth_blockNumber" and (head := self._live_head()) is not None:
            return head["number"]
        if (cached := self._answer_from_cache(method, params)) is not None:
            return cached

        result = super().call(method, *params)
        if method == _GET_CODE and self._is_embedded and result not in (None, "0x"):  # rule 3
            self._code[params] = result
        if method == _GET_RECEIPT and result is not None:
            # The sender must not get a head from before its own transaction (rule 1).
            self._receipt_at = self._clock()
            if self._feed is not None:
                self._receipt_block = max(self._receipt_block, quantity(result["blockNumber"]))
        return result

    def batch(self, calls: Sequence[tuple[str, Sequence[object]]]) -> list[Any]:
        """Return the results of many calls: from the cache if it has them all, else from the chain."""
        answers = [self._answer_from_cache(method, params) for method, params in calls]
        if calls and None not in answers:
            return answers
        return super().batch(calls)

    def _answer_from_cache(self, method: str, params: Sequence[Any]) -> Any:
        """Return a call's result from streamed blocks or cached code (rules 2, 3); None if they lack it."""
        # The first parameter is a block's number or hash, or for logs a filter.
        subject = params[0] if params else None
        if method == _GET_CODE:
            return self._code.get((*params,))

        # Questions by number are about the branch of the live head.
        if method == _GET_BLOCK and str(subject).startswith("0x") and not params[1]:
            number = quantity(str(subject))
            blocks = self._list_streamed_blocks(number, number)
            return blocks[0] if blocks else None
        if method == "eth_getLogs" and isinstance(subject, dict) and subject.keys() == _RANGE_FILTER_KEYS:
            blocks = self._list_streamed_blocks(quantity(subject["fromBlock"]), quantity(subject["toBlock"]))
            lacks_logs = any("logs" not in block and block["transactions"] for block in blocks)
            if not blocks or lacks_logs:
                return None
            return [log for block in blocks for log in _select_logs(subject["address"], block)]

        # Questions by hash need a streamed block with transactions, of any branch.
        block_hash = subject.get("blockHash") if isinstance(subject, dict) else subject
        block = self._blocks.get(str(block_hash), {})
        if "logs" not in block:
            return None
        if (
            method == "eth_getLogs"
            and isinstance(subject, dict)
            and subject.keys() == {"blockHash", "address"}
        ):
            return _select_logs(subject["address"], block)
        if method == "eth_getTransactionByBlockHashAndIndex":
            for transaction in block["sent"]:
                if transaction["transactionIndex"] == params[1]:
                    return transaction
        if method == "eth_getBlockByHash":
            wants_whole_transactions = params[1]
            return block | {"transactions": block["sent"]} if wants_whole_transactions else block
        return None

    def _list_streamed_blocks(self, first: int, last: int) -> list[_Block]:
        """Return the blocks `first` to `last` of the live head's branch; none unless all are cached."""
        head = self._live_head()
        if head is None or not first <= last <= _number_of(head):
            return []
        blocks = [self._walk_back(last, head)]  # the newest first, until they are reversed
        while _number_of(blocks[-1]) > first:
            parent = self._blocks.get(str(blocks[-1]["parentHash"]))
            if not parent:
                break
            blocks.append(parent)
        blocks.reverse()
        is_complete = (_number_of(blocks[0]), _number_of(blocks[-1])) == (first, last)
        return blocks if is_complete else []

    def close_feed(self) -> None:
        """Stop following the chain; calls still work."""
        if self._feed is not None:
            self._feed.close()

    def watch(
        self,
        seen: int,
        due: int,
        wake: Callable[[], None],
        *,
        is_idle: bool = False,
        contract: bytes | None = None,
    ) -> bool:
        """Call `wake` once: at block `due`, or at an earlier one after block `seen` that has transactions.

        For a caller that `is_idle`, the call may come up to a block late. Return False if there is no feed,
        or it is closed, so that the caller must poll.
        """
        return self._feed is not None and self._feed.watch(
            seen, due, wake, is_idle=is_idle, contract=contract
        )

    def _take_streamed_block(self, block: _Block) -> None:
        self._cache_block(block)
        self._streamed_head = block

    def _live_head(self) -> _Block | None:
        """Return the last streamed block; None if the feed is not live, or a receipt has overtaken it."""
        head = self._streamed_head if self._feed is not None and self._feed.is_live else None
        return head if head is not None and _number_of(head) >= self._receipt_block else None

    def _get_head(self, max_age: float) -> _Block | None:
        """Return the live head, or one that was asked for in the last `max_age` seconds (rules 1 and 2)."""
        if (live_head := self._live_head()) is not None:
            return live_head
        stale_until = max(self._clock() - max_age, self._receipt_at)
        asked_at, _ = self._polled_head
        if asked_at <= stale_until:
            with self._wait_for_turn():
                asked_at, _ = self._polled_head  # another thread may have asked meanwhile
                if asked_at <= stale_until:
                    asked_at = self._clock()
                    new_head = super().call(_GET_BLOCK, "latest", False)
                    if not self._cache_block(new_head):
                        return None
                    self._polled_head = asked_at, new_head
        _, head = self._polled_head
        return head

    def _get_ancestor(self, number: int) -> _Block | None:
        """Return the block of this number below a recent head, and fetch those between (rules 4 and 5).

        Return None if it is above the head or too far below, or while the chain changes branch.
        """
        is_catching_up = self._clock() - self._filled_at < RECENT_SECONDS
        head = self._get_head(inf if is_catching_up else RECENT_SECONDS)
        if head is None or not 0 <= _number_of(head) - number <= self._cache_depth:
            return None
        if _number_of(self._walk_back(number, head)) != number:
            with self._wait_for_turn():
                with self._cache_lock:
                    cached_numbers = {_number_of(block) for block in self._blocks.values()}
                self._fill_gap(number, head, without=cached_numbers)
                self._fill_gap(number, head)  # a gap remains if kept blocks are of another branch
        oldest = self._walk_back(number, head)
        return oldest if _number_of(oldest) == number else None

    def _fill_gap(self, number: int, head: _Block, without: Container[int] = ()) -> None:
        """Fetch the blocks from `number` up to those that the cache links to the head, except `without`."""
        gap = range(number, _number_of(self._walk_back(number, head)))
        if calls := [(_GET_BLOCK, (hex(height), False)) for height in gap if height not in without]:
            for block in self.batch(calls):
                self._cache_block(block)
            self._filled_at = self._clock()

    def _walk_back(self, number: int, block: _Block) -> _Block:
        """Follow cached parents from `block` down to height `number`; return the oldest that is reached."""
        for height in range(_number_of(block) - 1, number - 1, -1):
            parent = self._blocks.get(str(block.get("parentHash")))
            if parent is None or _number_of(parent) != height:
                break
            block = parent
        return block

    def _cache_block(self, block: object) -> bool:
        """Add a block, and drop the earliest if the cache is full; return False if `block` is none."""
        if not isinstance(block, dict):
            return False
        with self._cache_lock:
            block_hash = str(block.get("hash"))
            # Merged, since a streamed block has more keys than one from a call.
            self._blocks[block_hash] = self._blocks.get(block_hash, {}) | block
            if len(self._blocks) > 2 * self._cache_depth:
                del self._blocks[next(iter(self._blocks))]
        return True

    @contextmanager
    def _wait_for_turn(self) -> Iterator[None]:
        """Let one thread ask the chain at a time, but go on anyway after WAIT_SECONDS (rule 6)."""
        is_held = self._call_lock.acquire(timeout=WAIT_SECONDS)
        try:
            yield
        finally:
            if is_held:
                self._call_lock.release()


def _select_logs(address: str, block: _Block) -> list[Any]:
    """Return the logs that the contract at `address` has written in a streamed block."""
    return [log for log in block.get("logs", ()) if log["address"].lower() == address.lower()]


def _number_of(block: _Block) -> int:
    return quantity(block["number"])
