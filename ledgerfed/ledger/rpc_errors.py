"""What the errors of a JSON-RPC server mean; clients and providers word and number them differently."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from ledgerfed.errors import ChainAwayError, ChainUnreachableError, LedgerFedError

METHOD_NOT_FOUND = -32601
_METHOD_OFF = -32604  # Besu: "Method not enabled"
_NO_METHOD = re.compile(
    r"method\b.*\b(not (found|enabled|available|supported|allowed|whitelisted)|does not exist)"
    r"|(unsupported|unknown) (rpc )?method",
    re.IGNORECASE,
)
_LIMITS = (-32005, -32016, 429)  # EIP-1474, Nethermind, Alchemy
"""Numbers of limits of any kind. QuickNode's -32007 is not among them: in Besu it refuses an account."""
_RATE = re.compile(r"rate.?limit|request (rate|limit|count)|too many requests|per second", re.IGNORECASE)
_SIZE = re.compile(
    r"range|results|response size|too (large|big|many (logs|blocks))|batch|max(imum)? logs|\bgas\b"
    r"|number of active|more than \d+ logs",
    re.IGNORECASE,
)
_INDEXING = re.compile(r"indexing is in progress", re.IGNORECASE)
_NO_BLOCK = re.compile(
    r"unknown block|(header|block)\b.*\bnot found|beyond (the )?current head", re.IGNORECASE
)
_SYNCING = re.compile(r"syncing|not yet in sync|sync is still in progress", re.IGNORECASE)
_NO_STATE = re.compile(r"world state unavailable", re.IGNORECASE)
_SLOW = re.compile(r"timeout|timed out|try again", re.IGNORECASE)


class RpcError(LedgerFedError):
    """The chain answered with a JSON-RPC error object."""

    code = "rpc"

    def __init__(self, method: str, number: int, message: str, data: object) -> None:
        super().__init__(f"{method}: {message} (code {number})")
        self.method = method
        self.number = number
        self.message = message
        self.data = data

    @property
    def unavailable(self) -> bool:
        """Whether the endpoint lacks the method, or has switched it off."""
        return self.number in (METHOD_NOT_FOUND, _METHOD_OFF) or self._says(_NO_METHOD)

    @property
    def limited(self) -> bool:
        """Whether the endpoint is asked too often; not if one request asks for too much."""
        return self._says(_RATE) or (self.number in _LIMITS and not _SIZE.search(self.message))

    @property
    def indexing(self) -> bool:
        """Whether geth cannot tell yet if it has a transaction, because it still builds its index."""
        return self._says(_INDEXING)

    @property
    def lagging(self) -> bool:
        """Whether the node that answered lacks the block that the call names."""
        return self._says(_NO_BLOCK)

    @property
    def syncing(self) -> bool:
        """Whether the node still catches up with the chain, as after its start.

        Estimates are for the newest block; the state of an older one may be gone for good.
        """
        return self._says(_SYNCING) or (self.method == "eth_estimateGas" and self._says(_NO_STATE))

    @property
    def passing(self) -> bool:
        """Whether the same call may succeed later: a rate limit, a node that catches up, an unknown block."""
        return self.limited or self.indexing or self.lagging or self.syncing or self._says(_SLOW)

    def _says(self, words: re.Pattern[str]) -> bool:
        """A contract's reason may have any words."""
        return "revert" not in self.message.lower() and bool(words.search(self.message))


class NoAnswerError(ChainAwayError):
    """One attempt got no answer; the message says how.

    `wait` is how many seconds the server wants to be left alone, infinite if it let the time limit pass.
    A `busy` server works, but is asked too often. A message that `has_remedy` needs no further advice.
    """

    def __init__(
        self, message: str, *, wait: float = 0.0, busy: bool = False, has_remedy: bool = False
    ) -> None:
        super().__init__(message)
        self.has_remedy = has_remedy
        self.wait = wait
        self.busy = busy


class RequestRefusedError(ChainUnreachableError):
    """The server refuses a request by its form or size, without a JSON-RPC error."""


def error_in(method: str, response: Mapping[str, Any]) -> RpcError | None:
    """Return the error of a response, however malformed it is; None if it has none."""
    if (error := response.get("error")) is None:
        return None
    told = error if isinstance(error, dict) else {"message": error}
    number = told["code"] if isinstance(told.get("code"), int) else 0
    return RpcError(method, number, str(told.get("message", "")), told.get("data"))


def number_in(value: Any) -> int | None:
    """Return the number that a JSON-RPC quantity stands for; None for any other value."""
    try:
        return int(value, 16)
    except (TypeError, ValueError):
        return None
