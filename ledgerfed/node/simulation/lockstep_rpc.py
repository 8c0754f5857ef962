"""One connection to a development chain for the nodes of a simulation, which take turns in one thread.

All of them ask for the same blocks and events at each step, and the chain moves when one of them makes it.

Rules:
- the answer to one of `_READS` is told again from memory, unless it is null or an error;
- any other call may have moved the chain, so it empties the memory;
- so does the end of FRESH_SECONDS, since a chain may also make blocks by itself.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from typing import Any, Final

from ledgerfed.ledger.rpc import JsonRpc

FRESH_SECONDS: Final = 1.0
_READS: Final = frozenset(
    {
        *("eth_getBlockByNumber", "eth_getBlockByHash", "eth_getLogs"),
        *("eth_getTransactionByHash", "eth_getTransactionByBlockHashAndIndex"),
        *("eth_call", "eth_chainId", "eth_getCode"),
    }
)
_Calls = Sequence[tuple[str, Sequence[object]]]


class LockstepRpc(JsonRpc):
    """A `JsonRpc` that asks each question once while the chain stands still."""

    def __init__(self, url: str, clock: Callable[[], float] = time.monotonic) -> None:
        super().__init__(url)
        self._clock, self._emptied_at = clock, clock()
        self._answers: dict[str, list[Any]] = {}

    def call(self, method: str, *params: object) -> Any:
        if method == "eth_blockNumber" and (head := self.call("eth_getBlockByNumber", "latest", False)):
            return head["number"]
        ask = super().call
        return self._answered([(method, params)], lambda: [ask(method, *params)])[0]

    def batch(self, calls: _Calls) -> list[Any]:
        ask = super().batch
        return self._answered(calls, lambda: ask(calls))

    def _answered(self, calls: _Calls, ask: Callable[[], list[Any]]) -> list[Any]:
        only_reads = all(method in _READS for method, _ in calls)
        if not only_reads or self._clock() - self._emptied_at >= FRESH_SECONDS:
            self._answers, self._emptied_at = {}, self._clock()
        question = repr(calls)
        answers = self._answers.get(question) or ask()
        if only_reads and None not in answers:
            self._answers[question] = answers
        return [*answers]
