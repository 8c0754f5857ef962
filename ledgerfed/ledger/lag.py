"""Tells an endpoint that lags from a chain that has changed branch, and waits for the first.

Behind one URL there may be several Ethereum nodes, and each request reaches any of them. One that lacks the
newest blocks answers with an older head, null for a block, and no events for it, all without an error. A
reorganisation to another branch (`ledger.following`) looks the same at first. But a lag passes, so the
question is asked again.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from typing import Any, Final

from ledgerfed.errors import NotFoundError
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.ledger.rpc_errors import RpcError
from ledgerfed.protocol.replay.events import BlockHeader

BRIEFLY: Final = (0.0, 0.05, 0.2)
"""The pauses in seconds of a reader that will look again anyway."""
AT_LENGTH: Final = (*BRIEFLY, 0.5, 1.0, 2.0, 4.0)
"""The pauses of a reader whose work is lost if it gives up."""


def patiently[T](ask: Callable[[], T | None], wanted: str, pauses: tuple[float, ...] = BRIEFLY) -> T:
    """Return what `ask` returns; while that is None or a transient error, ask again after each pause.

    Raises:
        NotFoundError: the last answer was None; the message names what was `wanted`.
    """
    for pause in pauses:
        try:
            if (answer := ask()) is not None:
                return answer
        except RpcError as error:
            if not error.passing:
                raise
        time.sleep(pause)
    if (answer := ask()) is None:
        raise NotFoundError(f"the chain has no {wanted}: it has changed branch, or the endpoint lags")
    return answer


def all_of(
    rpc: JsonRpc, calls: Sequence[tuple[str, Sequence[object]]], wanted: str, pauses: tuple[float, ...]
) -> list[Any]:
    """Return the results of calls, none of which is null: those are asked again. Raises as `patiently`."""
    results: list[Any] = [None] * len(calls)

    def ask() -> list[Any] | None:
        unanswered = [position for position, result in enumerate(results) if result is None]
        answers = rpc.batch([calls[position] for position in unanswered])
        for position, result in zip(unanswered, answers, strict=True):
            results[position] = result
        return None if None in results else results

    return patiently(ask, wanted, pauses) if calls else []


def is_behind(head: BlockHeader, last: BlockHeader, known: bytes | None) -> bool:
    """Return whether an endpoint's `head` is an earlier block of the branch that was read up to `last`.

    `known` is the hash that was read at the head's height, if any. A lower block with a later time is of
    another branch: the chain was set back, and has gone on.
    """
    return head.number < last.number and head.timestamp <= last.timestamp and known in (None, head.hash)
