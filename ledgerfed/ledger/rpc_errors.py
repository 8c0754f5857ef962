"""Classifies the errors of a JSON-RPC server, so that a caller knows whether to wait, ask for less, or stop.

Ethereum clients (geth, Besu, Nethermind) and hosted providers word and number the same error differently. So
`RpcError` has a property for each meaning, which matches the error's number and the known wordings. The other
two errors here are for a request that got no JSON-RPC answer at all.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from ledgerfed.errors import ChainAwayError, ChainUnreachableError, LedgerFedError

METHOD_NOT_FOUND = -32601  # JSON-RPC 2.0
_METHOD_OFF = -32604  # Besu: "Method not enabled"
_NO_METHOD_WORDS = re.compile(
    r"method\b.*\b(not (found|enabled|available|supported|allowed|whitelisted)|does not exist)"
    r"|(unsupported|unknown) (rpc )?method",
    re.IGNORECASE,
)
_LIMIT_NUMBERS = (-32005, -32016, 429)  # EIP-1474, Nethermind, Alchemy
"""Numbers of limits of any kind. QuickNode's -32007 is not among them: in Besu it refuses an account."""
_RATE_WORDS = re.compile(
    r"rate.?limit|request (rate|limit|count)|too many requests|per second", re.IGNORECASE
)
_SIZE_WORDS = re.compile(
    r"range|results|response size|too (large|big|many (logs|blocks))|batch|max(imum)? logs|\bgas\b"
    r"|number of active|more than \d+ logs",
    re.IGNORECASE,
)
_INDEXING_WORDS = re.compile(r"indexing is in progress", re.IGNORECASE)
_NO_BLOCK_WORDS = re.compile(
    r"unknown block|(header|block)\b.*\bnot found|beyond (the )?current head", re.IGNORECASE
)
_SYNCING_WORDS = re.compile(r"syncing|not yet in sync|sync is still in progress", re.IGNORECASE)
_NO_STATE_WORDS = re.compile(r"world state unavailable", re.IGNORECASE)
_SLOW_WORDS = re.compile(r"timeout|timed out|try again", re.IGNORECASE)


class RpcError(LedgerFedError):
    """The chain answered with a JSON-RPC error object.

    Attributes:
        method: the method that was called.
        number: the error object's `code`; 0 if it has none.
        message: the server's own words.
        data: the error object's `data`, such as a contract's encoded reason for refusing a call.
    """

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
        return self.number in (METHOD_NOT_FOUND, _METHOD_OFF) or self._message_matches(_NO_METHOD_WORDS)

    @property
    def limited(self) -> bool:
        """Whether the endpoint is asked too often; not if one request asks for too much."""
        if self._message_matches(_RATE_WORDS):
            return True
        return self.number in _LIMIT_NUMBERS and not _SIZE_WORDS.search(self.message)

    @property
    def indexing(self) -> bool:
        """Whether geth cannot tell yet if it has a transaction, because it still builds its index."""
        return self._message_matches(_INDEXING_WORDS)

    @property
    def lagging(self) -> bool:
        """Whether the node that answered lacks the block that the call names."""
        return self._message_matches(_NO_BLOCK_WORDS)

    @property
    def syncing(self) -> bool:
        """Whether the node still catches up with the chain, as after its start.

        A missing state shows that only in a gas estimate, which is for the newest block. The state of an
        older block may be gone for good.
        """
        return self._message_matches(_SYNCING_WORDS) or (
            self.method == "eth_estimateGas" and self._message_matches(_NO_STATE_WORDS)
        )

    @property
    def passing(self) -> bool:
        """Whether the same call may succeed later: a rate limit, a node that catches up, an unknown block."""
        return (
            self.limited
            or self.indexing
            or self.lagging
            or self.syncing
            or self._message_matches(_SLOW_WORDS)
        )

    def _message_matches(self, words: re.Pattern[str]) -> bool:
        """Return whether the server says these words; never for a revert, whose reason may have any."""
        return "revert" not in self.message.lower() and bool(words.search(self.message))


class NoAnswerError(ChainAwayError):
    """One attempt got no answer, but a later one may; the message says what happened.

    Attributes:
        wait: the seconds that the server wants to be left alone. Infinite if another attempt should not be
            made now, as after a timeout.
        busy: the server is up, but limits requests or still syncs.
        has_remedy: the message already says what to do, and needs no further advice.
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
    fields = error if isinstance(error, dict) else {"message": error}
    number = fields["code"] if isinstance(fields.get("code"), int) else 0
    return RpcError(method, number, str(fields.get("message", "")), fields.get("data"))


def number_in(value: Any) -> int | None:
    """Return the number in a JSON-RPC quantity, a text such as "0x1f"; None for any other value."""
    try:
        return int(value, 16)
    except TypeError, ValueError:
        return None
