"""One connection to a chain for the many contracts of a node, which all ask for the same newest blocks.

Rules:
- the head is asked for at most once in FRESH_SECONDS, and again after a transaction's receipt has come;
- a block is told from memory only if the head descends from it, so a reorganisation shows with the next head.

To its readers it is an endpoint that lags by FRESH_SECONDS at most.

Internal: it may change in any release.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from math import inf
from typing import Any, Final

from ledgerfed.ledger.rpc import JsonRpc

FRESH_SECONDS: Final = 0.1
KEPT_BLOCKS: Final = 64
_BY_NUMBER, _RECEIPT = "eth_getBlockByNumber", "eth_getTransactionReceipt"


class SharedRpc(JsonRpc):
    """A `JsonRpc` that remembers the newest blocks; for any number of threads."""

    kept_blocks = KEPT_BLOCKS

    def __init__(self, url: str, clock: Callable[[], float] = time.monotonic) -> None:
        super().__init__(url)
        self._clock, self._lock = clock, threading.Lock()
        self._head: tuple[float, Any] = -inf, None
        self._mined_at = -inf
        self._blocks: dict[object, dict[str, Any]] = {}

    def call(self, method: str, *params: object) -> Any:
        if method == _BY_NUMBER and params == ("latest", False):
            return self._latest()
        if method == _BY_NUMBER and params[1:] == (False,) and str(params[0]).startswith("0x"):
            return self._ancestor(params[0]) or self._kept(super().call(method, *params))
        result = super().call(method, *params)
        if method == _RECEIPT and result is not None:
            self._mined_at = self._clock()
        return result

    def _latest(self) -> Any:
        """Return the head. No thread waits for another's call, which may hang with the chain."""
        (asked, head), now = self._head, self._clock()
        if now - asked >= FRESH_SECONDS or asked <= self._mined_at:
            head = self._kept(super().call(_BY_NUMBER, "latest", False))
            with self._lock:
                if isinstance(head, dict) and now >= self._head[0]:
                    self._head = now, head
        return head

    def _ancestor(self, number: object) -> Any:
        """Return the block with this number if memory has it and all between it and the head; else None."""
        block = self._latest()
        for _ in range(2 * KEPT_BLOCKS):
            if not isinstance(block, dict) or block.get("number") == number:
                return block
            block = self._blocks.get(str(block.get("parentHash")))
        return None

    def _kept(self, block: Any) -> Any:
        if isinstance(block, dict):
            with self._lock:
                self._blocks[str(block.get("hash"))] = block
                if len(self._blocks) > 2 * KEPT_BLOCKS:
                    del self._blocks[next(iter(self._blocks))]
        return block
