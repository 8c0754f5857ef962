"""A node's connection that believes another member's port only as far as further members agree.

A node's whole state follows from the contracts' events, and the signatures in certificates' transactions.
Its own validator has executed these. Another member could make them up, so f further members must show the
same: of f + 1, one is honest. Where fewer ports answer, all of those must.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Sequence
from typing import Any, Final

from ledgerfed.errors import LedgerFedError, NotFoundError
from ledgerfed.ledger.block_feed import Polling
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.ledger.shared_rpc import SharedRpc
from ledgerfed.protocol.quorum import Threshold
from ledgerfed.transport.tunnel.address import is_tunnelled

CHECKED: Final = frozenset({"eth_getLogs", "eth_getTransactionByBlockHashAndIndex"})
PAUSES: Final = (0.0, 0.3, 0.7, 1.0)
"""Before each round of asking: the others may get a block a moment later."""
_COMPARED: Final = (
    *("hash", "number", "parentHash", "input", "address", "topics", "data"),
    *("blockHash", "blockNumber", "transactionHash", "transactionIndex", "logIndex"),
)
"""Of blocks, transactions and logs; clients differ in the other keys."""
Calls = Sequence[tuple[str, Sequence[object]]]


class CrossCheckedRpc(SharedRpc):
    """A connection to the endpoints at `url`, with so many `seconds` for a request.

    Args:
        witnesses: returns which other ports can confirm an answer of these endpoints, and how many must.
        on_doubt: is called with the endpoint whose answer they have not confirmed.
    """

    def __init__(
        self,
        url: str,
        polling: Polling | None,
        seconds: float,
        witnesses: Callable[[Collection[str]], Threshold[JsonRpc]],
        on_doubt: Callable[[str], None],
    ) -> None:
        super().__init__(url, polling=polling, timeout=seconds)
        self._witnesses, self._on_doubt = witnesses, on_doubt

    def call(self, method: str, *params: object) -> Any:
        """Return the result of one call; NotFoundError: other members do not confirm it."""
        if method in CHECKED:
            return self.batch([(method, params)])[0]
        return super().call(method, *params)

    def batch(self, calls: Calls) -> list[Any]:
        """Return the results of many calls; NotFoundError: other members do not confirm them."""
        asked = self.in_use
        results = super().batch(calls)
        sources = {asked, self.in_use}  # another may have taken over meanwhile
        is_checked = any(method in CHECKED for method, _ in calls) and any(map(is_tunnelled, sources))
        has_no_answer = all(result is None for result in results)
        if is_checked and not has_no_answer and not self._is_confirmed(calls, results, sources):
            self._on_doubt(asked)
            raise NotFoundError(
                f"other members do not confirm the events that {self.shown} shows; read again"
            )
        return results

    def _is_confirmed(self, calls: Calls, results: Sequence[Any], sources: Collection[str]) -> bool:
        agreeing: set[JsonRpc] = set()
        for pause in PAUSES:
            time.sleep(pause)
            witnesses = self._witnesses(sources)
            for witness in witnesses.entitled - agreeing:
                if not witnesses.is_met(agreeing) and _agrees(witness, calls, results):
                    agreeing.add(witness)
            if witnesses.is_met(agreeing):
                return True
        return False


def _agrees(witness: JsonRpc, calls: Calls, results: Sequence[Any]) -> bool:
    """Return whether a port gives the same results; one that is None claims nothing."""
    try:
        pairs = zip(results, witness.batch(calls), strict=True)
    except LedgerFedError:  # it is away or lacks the block; the next one is asked
        return False
    return all(result is None or _essence(result) == _essence(other) for result, other in pairs)


def _essence(result: Any) -> object:
    if isinstance(result, list):
        return [_essence(entry) if isinstance(entry, dict) else entry for entry in result]
    return [str(result.get(key)).lower() for key in _COMPARED] if isinstance(result, dict) else result
