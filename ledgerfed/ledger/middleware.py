"""web3.py middleware: what becomes of a request between `JsonRpc` and an endpoint, from the outside in.

1. `BatchLimit` halves a batch that is refused, down to single calls, and remembers the size that passed.
2. `KnownBlocks` asks again for a block that the endpoint has told of, and now denies.
3. `Retry` repeats what got no answer, met a rate limit, or named a block that the node lacks.
4. `Checked`, one for each endpoint, turns whatever the libraries raise or the server says into a JSON-RPC
   response or an error of this project, without the secrets of the URL.
"""

from __future__ import annotations

import logging
import math
import re
import ssl
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any, Final

import requests
from urllib3.exceptions import HTTPError as TransportError
from urllib3.exceptions import InvalidHeader
from urllib3.util import Retry as HttpRetry
from web3 import Web3
from web3._utils.threads import Timeout as SocketTimeout
from web3.middleware import Web3Middleware
from web3.providers import JSONBaseProvider
from websockets.exceptions import InvalidStatus, InvalidURI, WebSocketException

from ledgerfed.errors import (
    PIN,
    ChainAwayError,
    ChainUnreachableError,
    WrongServerError,
    shown_url,
    without_secrets,
)
from ledgerfed.ledger.endpoint import discreet
from ledgerfed.ledger.rpc_errors import NoAnswerError, RequestRefusedError, error_in, number_in
from ledgerfed.transport.tunnel.failures import DialError

LONGEST_WAIT: Final = 120.0
"""A call fails at once if `Retry-After` asks for more."""
_TOO_MUCH: Final = re.compile(r"batch|response too large", re.IGNORECASE)
_log = logging.getLogger(__name__)

Calls = list[tuple[Any, Any]]
Request = Callable[[Any, Any], Any]
Batch = Callable[[Calls], Any]


def stacked(provider: JSONBaseProvider, *layers: Any) -> tuple[Request, Batch]:
    """Return the functions that send a call and a batch through middleware, the first layer outermost."""
    named: Any = [(layer, str(place)) for place, layer in enumerate(layers)]
    w3 = Web3(provider, middleware=named, modules={}, ens=None)
    return provider.request_func(w3, w3.middleware_onion), provider.batch_request_func(
        w3, w3.middleware_onion
    )


class BatchLimit(Web3Middleware):
    """Sends a batch in parts of the largest size that passes; `single` sends a call by itself."""

    def __init__(self, w3: Web3, size: int, single: Request) -> None:
        super().__init__(w3)
        self._size, self._single = size, single

    def wrap_make_batch_request(self, make_batch_request: Batch) -> Batch:
        def in_parts(calls: Calls) -> list[Any]:
            responses: list[Any] = []
            size = self._size
            while part := calls[len(responses) : len(responses) + size]:
                told = [self._single(*part[0])] if len(part) == 1 else _accepted(make_batch_request, part)
                if told is None:
                    size = (len(part) + 1) // 2
                    continue
                if any(response.get("error") is None for response in told):  # else size was not the fault
                    self._size = min(self._size, size)
                responses += told
            return responses

        return in_parts


def _accepted(send: Batch, calls: Calls) -> list[Any] | None:
    """Return a response for each call, or None if the server refuses so many at once."""
    try:
        told = send(calls)
    except RequestRefusedError:
        return None
    if not _is_whole(told, calls):
        return None
    errors = filter(None, (error_in("batch", response) for response in told))
    return None if any(_TOO_MUCH.search(error.message) for error in errors) else list(told)


def _is_whole(told: Any, calls: Calls) -> bool:
    return isinstance(told, list) and len(told) == len(calls)


class KnownBlocks(Web3Middleware):
    """Behind a load balancer, a node that lags answers null for a block up to `head`; the next one has it.

    It asks twice more without a pause: after a reorganisation to a shorter chain, null is the truth.
    """

    def __init__(self, w3: Web3, head: Callable[[], int]) -> None:
        super().__init__(w3)
        self._head = head

    def wrap_make_request(self, make_request: Request) -> Request:
        return lambda *call: self._insisting(lambda _: [make_request(*call)], [call])[0]

    def wrap_make_batch_request(self, make_batch_request: Batch) -> Batch:
        return partial(self._insisting, make_batch_request)

    def _insisting(self, send: Batch, calls: Calls) -> Any:
        told = send(calls)
        for _ in range(2):
            if not _is_whole(told, calls) or not any(map(self._is_denied, calls, told)):
                break
            told = send(calls)
        return told

    def _is_denied(self, call: tuple[Any, Any], response: Any) -> bool:
        method, params = call
        if method != "eth_getBlockByNumber" or response != {"result": None}:
            return False
        number = number_in(params[0])
        return number is not None and number <= self._head()


@dataclass(frozen=True, slots=True)
class Patience:
    """How often a request is tried, and the first of the doubling pauses; `waited` may decline a pause."""

    attempts: int
    first_pause: float
    waited: Callable[[float], bool]


class Retry(Web3Middleware):
    """Repeats a request with growing pauses, or after the time that the server names."""

    def __init__(self, w3: Web3, patience: Patience) -> None:
        super().__init__(w3)
        self._patience = patience

    def wrap_make_request(self, make_request: Request) -> Request:
        return lambda method, params: self._repeated(
            lambda _: [make_request(method, params)], [(method, params)]
        )[0]

    def wrap_make_batch_request(self, make_batch_request: Batch) -> Batch:
        return partial(self._repeated, make_batch_request)

    def _repeated(self, send: Batch, calls: Calls) -> Any:
        """Of a batch only the calls that failed are sent again; attempts count from the last progress."""
        responses: dict[int, Any] = {}
        left, attempt = list(range(len(calls))), 0
        while True:
            attempt += 1
            asked = [calls[place] for place in left]
            try:
                told = send(asked)
            except NoAnswerError as error:
                if not self._paused(attempt, error):
                    raise ChainAwayError(_given_up(error, attempt)) from None
                continue
            if not _is_whole(told, asked):
                return told
            responses.update(zip(left, told, strict=True))
            left = [place for place in left if _is_worth_repeating(responses[place])]
            attempt = attempt if len(left) == len(asked) else 1
            if not left or not self._paused(attempt, None):
                return list(responses.values())

    def _paused(self, attempt: int, error: NoAnswerError | None) -> bool:
        asked = 0.0 if error is None else error.wait
        if attempt >= self._patience.attempts or asked > LONGEST_WAIT:
            return False
        if asked > 2:
            _log.warning("%s", error)
        return self._patience.waited(max(asked, self._patience.first_pause * 2 ** (attempt - 1)))


def _is_worth_repeating(response: Mapping[str, Any]) -> bool:
    error = error_in("", response)
    return error is not None and (error.limited or error.lagging)


def _given_up(error: NoAnswerError, attempts: int) -> str:
    if error.has_remedy:
        return f"{error}."
    tries = f"{attempts} attempts" if attempts > 1 else "one attempt"
    if error.busy:
        return f"{error} ({tries}); try again later, or name further endpoints, separated by commas"
    return f"{error} ({tries}); is the chain running, and is the URL right?"


class Checked(Web3Middleware):
    """Returns only well-formed responses of the endpoint at `url`.

    Its requests raise NoAnswerError if a later attempt may succeed, else ChainUnreachableError.
    """

    def __init__(self, w3: Web3, url: str) -> None:
        super().__init__(w3)
        self._url, self._shown = url, shown_url(PIN.sub("", url))

    def wrap_make_request(self, make_request: Request) -> Request:
        def checked(method: Any, params: Any) -> Any:
            with discreet(self._url):
                response = self._cleaned(self._answer(partial(make_request, method, params)))
                self._require_served([response])
                if method == "eth_sendRawTransaction":
                    self._require_synced(response)
                return response

        return checked

    def wrap_make_batch_request(self, make_batch_request: Batch) -> Batch:
        def checked(calls: Calls) -> Any:
            with discreet(self._url):
                told = self._answer(partial(make_batch_request, calls))
                responses = [self._cleaned(one) for one in (told if isinstance(told, list) else [told])]
                self._require_served(responses)
                return responses

        return checked

    def _answer(self, send: Callable[[], Any]) -> Any:
        try:
            return send()
        except requests.HTTPError as error:
            refused: Any = error.response
            return self._refusal(refused.status_code, refused.headers, refused.content)
        except InvalidStatus as error:
            return self._refusal(error.response.status_code, error.response.headers, b"")
        except DialError as error:
            raise NoAnswerError(
                str(error), wait=0.0 if error.passes else math.inf, has_remedy=True
            ) from error
        except WrongServerError as error:
            raise ChainUnreachableError(str(error)) from error
        except (requests.Timeout, TimeoutError, SocketTimeout) as error:
            raise NoAnswerError(f"{self._shown} did not answer in time", wait=math.inf) from error
        except (requests.exceptions.InvalidURL, InvalidURI) as error:
            raise ChainUnreachableError(f"{self._shown} is malformed; check the URL") from error
        except (requests.exceptions.SSLError, ssl.SSLError) as error:
            untrusted = "CERTIFICATE_VERIFY_FAILED" in str(error)
            how = "shows no certificate that this machine trusts" if untrusted else "cannot be reached by TLS"
            raise NoAnswerError(f"{self._shown} {how}") from error
        except (OSError, EOFError, TransportError, WebSocketException) as error:
            raise NoAnswerError(f"{self._shown} cannot be reached") from error
        except (ValueError, TypeError, AttributeError, RecursionError) as error:  # from web3's decoding
            raise self._foreign() from error

    def _refusal(self, status: int, headers: Mapping[str, str], body: bytes) -> Any:
        """Return the JSON-RPC error that came with an HTTP status, as Besu sends them, or raise."""
        told = _error_object(body)
        error = None if told is None else error_in("", told)
        is_passing = status in (408, 429) or status >= 500
        if error is not None and (status in (400, 408, 413, 500) or (error.unavailable and not is_passing)):
            return told
        said = f"{self._shown} answers with HTTP status {status}" + (f": {error.message}" if error else "")
        if is_passing:
            wait = _retry_after(headers)
            asks = f" and asks for a pause of {wait:.0f} s" if wait else ""
            raise NoAnswerError(said + asks, wait=wait, busy=status == 429 or wait > 0)
        if status in (401, 403):
            raise ChainUnreachableError(f"{said}; check the key in the URL, or ask who runs the server")
        kind = RequestRefusedError if status in (400, 413) else ChainUnreachableError
        raise kind(f"{said}; is it the URL of an Ethereum node?")

    def _cleaned(self, response: Any) -> dict[str, Any]:
        """A server's words lose the key of its URL, which they may repeat."""
        if not isinstance(response, dict) or ("result" not in response and "error" not in response):
            raise self._foreign()
        if error := error_in("", response):
            words = " ".join(without_secrets(error.message, self._url).split())
            return {"error": {"code": error.number, "message": words, "data": error.data}}
        result = response.get("result")
        is_text = isinstance(result, str) and result[:2] != "0x"
        return {"result": without_secrets(str(result), self._url) if is_text else result}

    def _require_served(self, responses: list[dict[str, Any]]) -> None:
        """Some providers tell of their rate limit with HTTP status 200."""
        errors = [error_in("", response) for response in responses]
        if errors and errors[0] and all(error and error.limited for error in errors):
            raise NoAnswerError(f"{self._shown} limits requests: {errors[0].message}", busy=True)

    def _require_synced(self, response: dict[str, Any]) -> None:
        """A node that catches up takes no transactions; another endpoint may."""
        if (error := error_in("", response)) and error.syncing:
            raise NoAnswerError(f"{self._shown} takes no transactions yet: {error.message}", busy=True)

    def _foreign(self) -> RequestRefusedError:
        return RequestRefusedError(
            f"{self._shown} answers, but not in JSON-RPC; is it the URL of an Ethereum node?"
        )


def _error_object(body: bytes) -> Any:
    """Return the body as a response with a JSON-RPC error, or None."""
    try:
        told: Any = JSONBaseProvider.decode_rpc_response(body)
        told = told[0] if isinstance(told, list) else told
        return told if "message" in told["error"] and "code" in told["error"] else None
    except (ValueError, TypeError, LookupError, RecursionError):
        return None


def _retry_after(headers: Mapping[str, str]) -> float:
    """Return the seconds of the header `Retry-After`, a number or a date (RFC 9110); 0 if it names none."""
    try:
        return HttpRetry().parse_retry_after(headers.get("Retry-After", "0"))
    except (InvalidHeader, LookupError, ValueError, OverflowError):
        return 0.0
