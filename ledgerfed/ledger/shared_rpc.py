"""One connection to a chain for the many contracts of a node, which all ask for the same newest blocks.

Rules:
- the head is asked for at most once in FRESH_SECONDS, and again after a transaction's receipt has come;
- while a `BlockFeed` is live, the head is the last block that it has brought, and costs no call. Nor do
  the logs and transactions that it has brought;
- an embedded chain is asked once for a contract's code;
- the blocks between one that is asked for and the head come in one batch: one by one, a reader on a slow link
  would never catch up. Those that memory has are left out, and the batch's own time does not age the head;
- a block is told from memory only if a recent head descends from it, so a reorganisation shows soon;
- a thread waits for another's call only briefly, since that may hang with the chain.

To its readers it is an endpoint that lags a little.

Internal: it may change in any release.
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
from ledgerfed.ledger.rpc import JsonRpc, quantity

FRESH_SECONDS, RECENT_SECONDS = 0.1, 2.0
"""The age of a head that is told as the head, and of one whose ancestors are told."""
WAIT_SECONDS: Final = 2.0
KEPT_BLOCKS: Final = 64
KEPT_OF_A_STREAM: Final = 256
"""A waived window comes at once, and its blocks cost no call."""
_BY_NUMBER, _RECEIPT = "eth_getBlockByNumber", "eth_getTransactionReceipt"
_RAW, _CODE = "debug_getRawBlock", "eth_getCode"
_OF_RANGE: Final = frozenset({"address", "fromBlock", "toBlock"})
_Block = dict[str, Any]


class SharedRpc(JsonRpc):
    """A `JsonRpc` that remembers the newest blocks; for any number of threads.

    A chain that `may_feed`, as an embedded one, pushes its blocks once somebody watches. With `polling`, any
    other is polled for all who watch.
    """

    def __init__(
        self,
        url: str,
        clock: Callable[[], float] = time.monotonic,
        *,
        may_feed: bool = False,
        polling: Polling | None = None,
    ) -> None:
        super().__init__(url)
        self._feed: BlockFeed | None = None
        if may_feed or polling:
            head, polling = partial(self._latest, FRESH_SECONDS), polling or Polling()
            self._feed = BlockFeed(url, self._take, head, polling=polling, has_stream=may_feed, clock=clock)
        self._room = KEPT_OF_A_STREAM if may_feed else KEPT_BLOCKS
        self._fed: _Block | None = None
        self._mined_in = 0
        self._clock, self._asking, self._keeping = clock, threading.Lock(), threading.Lock()
        self._head: tuple[float, _Block | None] = -inf, None
        self._mined_at = self._filled_at = -inf
        self._blocks: dict[str, _Block] = {}
        self._code: dict[tuple[object, ...], str] = {}

    @property
    def kept_blocks(self) -> int:  # type: ignore[override]  # nobody sets it
        """So many blocks are cheaper one by one than by their logs: more, if a stream has brought them."""
        return max(KEPT_BLOCKS, min(self._room, len(self._blocks)))

    def call(self, method: str, *params: object) -> Any:
        if method == _BY_NUMBER and params == ("latest", False):
            return self._latest(FRESH_SECONDS)
        if method == _BY_NUMBER and params[1:] == (False,) and str(params[0]).startswith("0x"):
            return self._ancestor(quantity(str(params[0]))) or super().call(method, *params)
        if method == "eth_blockNumber" and (fed := self._fed_head()) is not None:
            return fed["number"]
        if (known := self._brought(method, params)) is not None:
            return known
        result = super().call(method, *params)
        if method == _CODE and self._room == KEPT_OF_A_STREAM and result not in (None, "0x"):
            self._code[params] = result
        if method == _RECEIPT and result is not None:
            self._mined_at = self._clock()
            if self._feed is not None:
                self._mined_in = max(self._mined_in, quantity(result["blockNumber"]))
        return result

    def batch(self, calls: Sequence[tuple[str, Sequence[object]]]) -> list[Any]:
        """What the feed has brought costs no call."""
        head = self._fed_head()
        if head is not None and all(method == _RAW for method, _ in calls):
            numbers = [quantity(str(params[0])) for _, params in calls]
            blocks = [self._down_to(number, head) for number in numbers]
            if [_number(block) for block in blocks if "raw" in block] == numbers:
                return [block["raw"] for block in blocks]
        told = [self._brought(method, params) for method, params in calls]
        return told if calls and None not in told else super().batch(calls)

    def _brought(self, method: str, params: Sequence[Any]) -> Any:
        """Return the answer to a question on blocks of the stream, or on known code; None for any other."""
        asked = params[0] if params else None
        if method == _CODE:
            return self._code.get((*params,))
        if method == _BY_NUMBER and str(asked).startswith("0x") and not params[1]:
            return next(iter(self._streamed(quantity(str(asked)), quantity(str(asked)))), None)
        if method == "eth_getLogs" and isinstance(asked, dict) and asked.keys() == _OF_RANGE:
            blocks = self._streamed(quantity(asked["fromBlock"]), quantity(asked["toBlock"]))
            is_whole = blocks and all("logs" in one or not one["transactions"] for one in blocks)
            return [log for one in blocks for log in _logs_of(asked["address"], one)] if is_whole else None
        block = self._blocks.get(str(asked.get("blockHash") if isinstance(asked, dict) else asked), {})
        if "logs" not in block:
            return None
        if method == "eth_getLogs" and isinstance(asked, dict) and asked.keys() == {"blockHash", "address"}:
            return _logs_of(asked["address"], block)
        if method == "eth_getTransactionByBlockHashAndIndex":
            return next((one for one in block["sent"] if one["transactionIndex"] == params[1]), None)
        if method == "eth_getBlockByHash":
            return block | {"transactions": block["sent"]} if params[1] else block
        return None

    def _streamed(self, first: int, last: int) -> list[_Block]:
        """Return these ancestors of a live feed's head, oldest first; none unless memory has them all."""
        head = self._fed_head()
        if head is None or not first <= last <= _number(head):
            return []
        blocks = [self._down_to(last, head)]
        while _number(blocks[-1]) > first and (parent := self._blocks.get(str(blocks[-1]["parentHash"]))):
            blocks.append(parent)
        return blocks[::-1] if (_number(blocks[-1]), _number(blocks[0])) == (first, last) else []

    def close_feed(self) -> None:
        """Stop following the chain; calls still work."""
        if self._feed is not None:
            self._feed.close()

    def watch(self, seen: int, due: int, wake: Callable[[], None], *, is_idle: bool = False) -> bool:
        return self._feed is not None and self._feed.watch(seen, due, wake, is_idle=is_idle)

    def _take(self, block: _Block) -> None:
        self._keep(block)
        self._fed = block

    def _fed_head(self) -> _Block | None:
        """Return the head if the feed knows it; a receipt may have overtaken the feed."""
        head = self._fed if self._feed is not None and self._feed.is_live else None
        return head if head is not None and _number(head) >= self._mined_in else None

    def _latest(self, age: float) -> _Block | None:
        """Return a head that was asked for less than `age` seconds ago, or that the feed knows."""
        if (fed := self._fed_head()) is not None:
            return fed
        since = max(self._clock() - age, self._mined_at)
        if self._head[0] <= since:
            with self._one_at_a_time():
                if self._head[0] <= since:
                    asked, head = self._clock(), super().call(_BY_NUMBER, "latest", False)
                    if not self._keep(head):
                        return None
                    self._head = asked, head
        return self._head[1]

    def _ancestor(self, number: int) -> _Block | None:
        """Return one of the head's kept ancestors; None for any other, or while branches change."""
        is_catching_up = self._clock() - self._filled_at < RECENT_SECONDS
        head = self._latest(inf if is_catching_up else RECENT_SECONDS)
        if head is None or not 0 <= _number(head) - number <= self._room:
            return None
        if _number(self._down_to(number, head)) != number:
            with self._one_at_a_time():
                with self._keeping:
                    kept = {_number(block) for block in self._blocks.values()}
                self._fill_gap(number, head, without=kept)
                self._fill_gap(number, head)  # a gap remains if kept blocks are of another branch
        oldest = self._down_to(number, head)
        return oldest if _number(oldest) == number else None

    def _fill_gap(self, number: int, head: _Block, without: Container[int] = ()) -> None:
        """Fetch the blocks from this number up to the oldest one that memory links to the head."""
        gap = range(number, _number(self._down_to(number, head)))
        if calls := [(_BY_NUMBER, (hex(height), False)) for height in gap if height not in without]:
            for block in self.batch(calls):
                self._keep(block)
            self._filled_at = self._clock()

    def _down_to(self, number: int, block: _Block) -> _Block:
        """Return the oldest ancestor of a block that memory has with all between, down to this number."""
        for height in range(_number(block) - 1, number - 1, -1):
            parent = self._blocks.get(str(block.get("parentHash")))
            if parent is None or _number(parent) != height:
                break
            block = parent
        return block

    def _keep(self, block: object) -> bool:
        """Remember a block; return False if the endpoint has told none."""
        if not isinstance(block, dict):
            return False
        with self._keeping:
            name = str(block.get("hash"))
            self._blocks[name] = self._blocks.get(name, {}) | block  # the stream tells more than a call
            if len(self._blocks) > 2 * self._room:
                del self._blocks[next(iter(self._blocks))]
        return True

    @contextmanager
    def _one_at_a_time(self) -> Iterator[None]:
        is_held = self._asking.acquire(timeout=WAIT_SECONDS)
        try:
            yield
        finally:
            if is_held:
                self._asking.release()


def _logs_of(address: str, block: _Block) -> list[Any]:
    return [log for log in block.get("logs", ()) if log["address"].lower() == address.lower()]


def _number(block: _Block) -> int:
    return quantity(block["number"])
