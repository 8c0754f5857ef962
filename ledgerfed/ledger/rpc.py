"""JSON-RPC over HTTP, with retries and readable errors."""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Sequence
from itertools import count
from typing import Any

import httpx

from ledgerfed.errors import (
    ChainAwayError,
    ChainUnreachableError,
    LedgerFedError,
    TransactionRevertedError,
    shown_url,
    without_secrets,
)
from ledgerfed.ledger.endpoint import discreet, require_endpoint

ATTEMPTS = 5
FIRST_PAUSE = 0.1
TIMEOUT = 30.0
BATCH = 100
METHOD_NOT_FOUND = -32601
_ERROR_SELECTOR = bytes.fromhex("08c379a0")  # keccak-256 of Error(string)
_BUSY = (429, 502, 503, 504)
_METHOD_OFF = -32604  # Besu: "Method not enabled"
_NO_METHOD = re.compile(
    r"method\b.*\b(not (found|enabled|available|supported|allowed|whitelisted)|does not exist)"
    r"|(unsupported|unknown) (rpc )?method",
    re.IGNORECASE,
)
_LIMITS = (-32005, -32007, -32016, 429)  # EIP-1474, QuickNode, Nethermind, Alchemy
_RATE = re.compile(r"rate.?limit|request (rate|limit|count)|too many requests|per second", re.IGNORECASE)
_SIZE = re.compile(
    r"range|results|response size|too (large|big|many (logs|blocks))|batch|max(imum)? logs", re.IGNORECASE
)
_NOT_YET = re.compile(
    r"indexing is in progress|unknown block|(header|block)\b.*\bnot found|beyond (the )?current head"
    r"|timeout|timed out|try again|syncing",
    re.IGNORECASE,
)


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
    def passing(self) -> bool:
        """Whether the same call may succeed later: a rate limit, an unfinished index, an unknown block."""
        return self.limited or self._says(_NOT_YET)

    def _says(self, words: re.Pattern[str]) -> bool:
        """A contract's reason may have any words."""
        return "revert" not in self.message.lower() and bool(words.search(self.message))


class JsonRpc:
    """A connection to one URL.

    Calls are repeated with growing pauses while nobody answers; every call made here may safely be repeated
    (a transaction is sent as the same bytes). A server that has kept a call waiting for the whole time limit
    is not asked again: whoever ends a node would wait for that, too.
    `url` may hold a key; messages name the server by `shown`.
    Raises:
        ConfigurationError: the URL is not one of HTTP.
    """

    def __init__(
        self,
        url: str,
        *,
        attempts: int = ATTEMPTS,
        timeout: float = TIMEOUT,
        sleep: Callable[[float], None] = time.sleep,
    ) -> None:
        self.url = require_endpoint(url)
        self.shown = shown_url(url)
        self._attempts = attempts
        self._sleep = sleep
        # Reading the certificates of authorities takes a twentieth of a second; plain HTTP needs none.
        self._client = httpx.Client(timeout=timeout, verify=url.startswith("https://"))
        self._ids = count(1)

    def call(self, method: str, *params: object) -> Any:
        """Return the result of one call.

        Raises:
            ChainAwayError: nobody answered after all attempts.
            ChainUnreachableError: the server does not speak JSON-RPC.
            RpcError: the chain answered with an error.
        """
        return _result(method, self._exchange(self._request(method, params)), self.url)

    def batch(self, calls: Sequence[tuple[str, Sequence[object]]]) -> list[Any]:
        """Return the results of many calls, in order, sent BATCH at a time; raises as `call`."""
        results = []
        for start in range(0, len(calls), BATCH):
            part = [self._request(method, params) for method, params in calls[start : start + BATCH]]
            responses = self._exchange(part)
            if not isinstance(responses, list):
                _result("batch", responses, self.url)
                raise ChainUnreachableError(f"{self.shown} does not answer batches of JSON-RPC calls")
            told = {r["id"]: r for r in responses if isinstance(r, dict) and isinstance(r.get("id"), int)}
            results += [_result(r["method"], told.get(r["id"]), self.url) for r in part]
        return results

    def _request(self, method: str, params: Sequence[object]) -> dict[str, Any]:
        return {"jsonrpc": "2.0", "id": next(self._ids), "method": method, "params": params}

    def _exchange(self, body: object) -> Any:
        with discreet(self.url):
            return self._patiently(body)

    def _patiently(self, body: object) -> Any:
        attempt = 0
        while True:
            try:
                return self._client.post(self.url, json=body).raise_for_status().json()
            except (httpx.HTTPError, httpx.InvalidURL) as error:
                attempt += 1
                if not _passing(error):
                    raise ChainUnreachableError(_unreachable(self.shown, attempt, error)) from error
                if attempt >= self._attempts or isinstance(error, httpx.TimeoutException):
                    raise ChainAwayError(_unreachable(self.shown, attempt, error)) from error
            except ValueError as error:
                raise ChainUnreachableError(
                    f"{self.shown} answers, but not in JSON-RPC; is it the URL of an Ethereum node?"
                ) from error
            self._sleep(FIRST_PAUSE * 2 ** (attempt - 1))


def reverted(error: RpcError, what: str) -> LedgerFedError:
    """Return the error to raise when an estimate or a call was refused, with the contract's reason."""
    reason = revert_reason(error.data)
    if reason is not None:
        return TransactionRevertedError(f"{what} was refused: {reason}")
    if "revert" in error.message.lower():
        return TransactionRevertedError(f"{what} was refused without a reason: {error.message}")
    return error


def revert_reason(data: object) -> str | None:
    """Return the text of Error(string) in the data of an RPC error, or None; nodes nest it differently."""
    if isinstance(data, dict):
        nested = (revert_reason(value) for value in data.values())
        return next((reason for reason in nested if reason is not None), None)
    if not isinstance(data, str) or "0x" not in data:
        return None
    try:
        raw = bytes.fromhex(data[data.index("0x") + 2 :])
    except ValueError:
        return None
    if raw[:4] != _ERROR_SELECTOR or len(raw) < 68:
        return None
    size = int.from_bytes(raw[36:68], "big")
    return raw[68 : 68 + size].decode("utf-8", "replace")


def quantity(value: str) -> int:
    """Parse a JSON-RPC quantity."""
    return int(value, 16)


def data(value: str) -> bytes:
    """Parse JSON-RPC data."""
    return bytes.fromhex(value[2:])


def _result(method: str, response: Any, url: str) -> Any:
    """Return the result of a response; a server's words lose the key of its `url`, which they may repeat."""
    if not isinstance(response, dict) or ("result" not in response and "error" not in response):
        raise ChainUnreachableError(
            f"{shown_url(url)} answers, but not in JSON-RPC; is it the URL of an Ethereum node?"
        )
    if (error := response.get("error")) is not None:
        told = error if isinstance(error, dict) else {"message": error}
        number = told["code"] if isinstance(told.get("code"), int) else 0
        raise RpcError(method, number, without_secrets(str(told.get("message", "")), url), told.get("data"))
    result = response.get("result")
    return without_secrets(result, url) if isinstance(result, str) and result[:2] != "0x" else result


def _passing(error: Exception) -> bool:
    """Return whether to try again: no connection, no answer in time, or a busy server."""
    if isinstance(error, httpx.HTTPStatusError):
        return error.response.status_code in _BUSY
    return isinstance(error, httpx.TransportError) and not isinstance(error, httpx.UnsupportedProtocol)


def _unreachable(url: str, attempts: int, error: Exception) -> str:
    if isinstance(error, httpx.HTTPStatusError):
        return (
            f"{url} answers with HTTP status {error.response.status_code}; is it the URL of an Ethereum node?"
        )
    kind = "did not answer in time" if isinstance(error, httpx.TimeoutException) else "cannot be reached"
    tries = f"{attempts} attempts" if attempts > 1 else "one attempt"
    return f"{url} {kind} ({tries}); is the chain running, and is the URL right?"
