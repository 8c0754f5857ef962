"""The layers of web3.py middleware that a JSON-RPC request passes on its way to the chain.

Hosted Ethereum endpoints limit rates and batches, and may hide several nodes behind a load balancer, some of
which lag. These layers absorb that. A *call* is a method with its parameters, a *batch* a list of calls in
one request, and a *response* a dict with a `result` or an `error`. From the outside in:

1. `BatchLimit` halves a batch that is refused, down to single calls, and remembers the size that passed.
2. `KnownBlocks` asks again for a block that the endpoint has reported before, and now denies.
3. `Retry` repeats what got no answer, met a rate limit, or named a block that the node lacks.
4. `Checked`, one for each endpoint, turns whatever the libraries raise or the server says into a response or
   an error of this project, without the secrets of the URL.

Between 3 and 4, `ledger.failover` chooses the endpoint. web3.py calls a layer's `wrap_make_request` and
`wrap_make_batch_request` with the function of the next inner layer, and uses the function that they return.

Three errors travel outwards, all of them ChainUnreachableErrors:
- NoAnswerError: one attempt has failed. Its `wait` is the seconds until the next may be made, and infinite if
  none should be; `busy` marks a server that is up but overloaded.
- ChainAwayError: `Retry` has given up.
- RequestRefusedError: the server refuses the request's form or size.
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
"""A call fails at once if the header `Retry-After` asks for more seconds."""
_BATCH_TOO_LARGE: Final = re.compile(r"batch|response too large", re.IGNORECASE)
"""The words by which a server refuses a batch as too large."""
_REPORTED_WAIT: Final = 2
"""A server's request for a pause of more seconds is logged as a warning."""
_log = logging.getLogger(__name__)

Calls = list[tuple[Any, Any]]
Request = Callable[[Any, Any], Any]
Batch = Callable[[Calls], Any]


def stacked(provider: JSONBaseProvider, *layers: Any) -> tuple[Request, Batch]:
    """Return the functions that send a call and a batch through middleware, the first layer outermost."""
    named_layers: Any = [(layer, str(position)) for position, layer in enumerate(layers)]
    w3 = Web3(provider, middleware=named_layers, modules={}, ens=None)
    send_call = provider.request_func(w3, w3.middleware_onion)
    send_batch = provider.batch_request_func(w3, w3.middleware_onion)
    return send_call, send_batch


class BatchLimit(Web3Middleware):
    """Sends a batch in parts of the largest size that the server accepts.

    `size` is the most calls in a part at first, and `single` sends a lone call, which needs no batch.
    """

    def __init__(self, w3: Web3, size: int, single: Request) -> None:
        super().__init__(w3)
        self._size, self._single = size, single

    def wrap_make_batch_request(self, make_batch_request: Batch) -> Batch:
        def send_in_parts(calls: Calls) -> list[Any]:
            responses: list[Any] = []
            size = self._size
            while part := calls[len(responses) : len(responses) + size]:
                part_responses: list[Any] | None
                if len(part) == 1:
                    method, params = part[0]
                    part_responses = [self._single(method, params)]
                else:
                    part_responses = _try_batch(make_batch_request, part)
                if part_responses is None:
                    size = (len(part) + 1) // 2
                    continue
                # If every call fails in a smaller part too, size was not the fault, and is not remembered.
                if any(response.get("error") is None for response in part_responses):
                    self._size = min(self._size, size)
                responses += part_responses
            return responses

        return send_in_parts


def _try_batch(send: Batch, calls: Calls) -> list[Any] | None:
    """Return a response for each call, or None if the server refuses so many at once."""
    try:
        responses = send(calls)
    except RequestRefusedError:
        return None
    if not _answers_each_call(responses, calls):
        return None
    for response in responses:
        error = error_in("batch", response)
        if error and _BATCH_TOO_LARGE.search(error.message):
            return None
    return list(responses)


def _answers_each_call(responses: Any, calls: Calls) -> bool:
    """Return whether there is a response for each call; a refusal of the whole batch is a single one."""
    return isinstance(responses, list) and len(responses) == len(calls)


def _send_as_batch_of_one(
    layer: Callable[[Batch, Calls], Any], make_request: Request, method: Any, params: Any
) -> Any:
    """Return the response to a single call from a layer that is written for batches."""
    responses = layer(lambda _: [make_request(method, params)], [(method, params)])
    return responses[0]


class KnownBlocks(Web3Middleware):
    """Asks again for a block that must exist; `head` returns the number of the highest block seen.

    Behind a load balancer, a node that lags answers null for such a block, and the next one has it. It is
    asked for only twice more, without a pause: after a reorganisation to a shorter chain, null is the truth.
    """

    def __init__(self, w3: Web3, head: Callable[[], int]) -> None:
        super().__init__(w3)
        self._head = head

    def wrap_make_request(self, make_request: Request) -> Request:
        return partial(_send_as_batch_of_one, self._send_until_found, make_request)

    def wrap_make_batch_request(self, make_batch_request: Batch) -> Batch:
        return partial(self._send_until_found, make_batch_request)

    def _send_until_found(self, send: Batch, calls: Calls) -> Any:
        responses = send(calls)
        for _ in range(2):
            if not _answers_each_call(responses, calls) or not any(map(self._is_denied, calls, responses)):
                break
            responses = send(calls)
        return responses

    def _is_denied(self, call: tuple[Any, Any], response: Any) -> bool:
        """Return whether the response is null for a block that was seen before."""
        method, params = call
        if method != "eth_getBlockByNumber" or response != {"result": None}:
            return False
        number = number_in(params[0])
        return number is not None and number <= self._head()


@dataclass(frozen=True, slots=True)
class Patience:
    """How long a request is repeated.

    Attributes:
        attempts: how often it is tried at most.
        first_pause: the seconds before the second attempt; each later pause is twice as long.
        waited: waits for so many seconds and returns True, or declines and returns False, which ends the
            attempts.
    """

    attempts: int
    first_pause: float
    waited: Callable[[float], bool]


class Retry(Web3Middleware):
    """Repeats a request with growing pauses, or after the time that the server names."""

    def __init__(self, w3: Web3, patience: Patience) -> None:
        super().__init__(w3)
        self._patience = patience

    def wrap_make_request(self, make_request: Request) -> Request:
        return partial(_send_as_batch_of_one, self._send_with_retries, make_request)

    def wrap_make_batch_request(self, make_batch_request: Batch) -> Batch:
        return partial(self._send_with_retries, make_batch_request)

    def _send_with_retries(self, send: Batch, calls: Calls) -> Any:
        """Return the last response to each call. Only the calls that have failed are sent again.

        Raises:
            ChainAwayError: the last attempt got no answer at all.
        """
        response_by_position: dict[int, Any] = {}
        open_positions = list(range(len(calls)))
        attempt = 0
        while True:
            attempt += 1
            open_calls = [calls[position] for position in open_positions]
            try:
                responses = send(open_calls)
            except NoAnswerError as error:
                if not self._wait_before_retry(attempt, error):
                    raise ChainAwayError(_explain_giving_up(error, attempt)) from None
                continue
            if not _answers_each_call(responses, open_calls):
                return responses  # `BatchLimit` tries a smaller batch
            response_by_position.update(zip(open_positions, responses, strict=True))
            open_positions = [
                position for position in open_positions if _is_worth_repeating(response_by_position[position])
            ]
            if len(open_positions) < len(open_calls):  # attempts count from the last progress
                attempt = 1
            if not open_positions or not self._wait_before_retry(attempt, None):
                return list(response_by_position.values())

    def _wait_before_retry(self, attempt: int, error: NoAnswerError | None) -> bool:
        """Wait after a failed attempt; return False, without waiting, if there is to be no further one."""
        requested_pause = 0.0 if error is None else error.wait
        if attempt >= self._patience.attempts or requested_pause > LONGEST_WAIT:
            return False
        if requested_pause > _REPORTED_WAIT:
            _log.warning("%s", error)
        backoff = self._patience.first_pause * 2 ** (attempt - 1)
        return self._patience.waited(max(requested_pause, backoff))


def _is_worth_repeating(response: Mapping[str, Any]) -> bool:
    """Return whether a response says that the rate is limited, or that the node lacks the block."""
    error = error_in("", response)
    return error is not None and (error.limited or error.lagging)


def _explain_giving_up(error: NoAnswerError, attempts: int) -> str:
    """Return the last error's message with advice, unless it has some already."""
    if error.has_remedy:
        return f"{error}."
    tries = f"{attempts} attempts" if attempts > 1 else "one attempt"
    if error.busy:
        return f"{error} ({tries}); try again later, or name further endpoints, separated by commas"
    return f"{error} ({tries}); is the chain running, and is the URL right?"


class Checked(Web3Middleware):
    """Returns only well-formed responses of the endpoint at `url`.

    Its requests raise NoAnswerError if a later attempt may succeed, else ChainUnreachableError. The URL may
    hold a key: `discreet` keeps it out of logs and errors, and messages name the server without it.
    """

    def __init__(self, w3: Web3, url: str) -> None:
        super().__init__(w3)
        self._url, self._shown = url, shown_url(PIN.sub("", url))

    def wrap_make_request(self, make_request: Request) -> Request:
        def send_checked(method: Any, params: Any) -> Any:
            with discreet(self._url):
                response = self._clean_response(
                    self._send_and_translate(partial(make_request, method, params))
                )
                self._require_not_rate_limited([response])
                if method == "eth_sendRawTransaction":
                    self._require_synced(response)
                return response

        return send_checked

    def wrap_make_batch_request(self, make_batch_request: Batch) -> Batch:
        def send_checked(calls: Calls) -> Any:
            with discreet(self._url):
                answer = self._send_and_translate(partial(make_batch_request, calls))
                if not isinstance(answer, list):  # one error for the whole batch
                    answer = [answer]
                responses = [self._clean_response(response) for response in answer]
                self._require_not_rate_limited(responses)
                return responses

        return send_checked

    def _send_and_translate(self, send: Callable[[], Any]) -> Any:
        """Return what `send` returns, and turn the exceptions of HTTP, WebSocket and IPC into ours."""
        try:
            return send()
        except requests.HTTPError as error:
            http_response: Any = error.response
            return self._read_http_error(
                http_response.status_code, http_response.headers, http_response.content
            )
        except InvalidStatus as error:
            return self._read_http_error(error.response.status_code, error.response.headers, b"")
        except DialError as error:  # from the tunnel to a chain that a member hosts; it says what to do
            wait = 0.0 if error.passes else math.inf  # it passes if a try within seconds may succeed
            raise NoAnswerError(str(error), wait=wait, has_remedy=True) from error
        except WrongServerError as error:  # its TLS key is not the one that the URL pins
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
            raise self._make_not_json_rpc_error() from error

    def _read_http_error(self, status: int, headers: Mapping[str, str], body: bytes) -> Any:
        """Return the JSON-RPC error that came with an HTTP error status, as Besu sends them, or raise."""
        response = _parse_error_body(body)
        error = None if response is None else error_in("", response)
        is_transient = status in (408, 429) or status >= 500  # timeout, rate limit, or the server's fault
        if error is not None:
            is_about_the_call = status in (400, 408, 413, 500)  # invalid, too slow, too large, or failed
            lacks_method = error.unavailable and not is_transient
            if is_about_the_call or lacks_method:
                return response

        message = f"{self._shown} answers with HTTP status {status}"
        if error is not None:
            message += f": {error.message}"
        if is_transient:
            wait = _parse_retry_after(headers)
            if wait:
                message += f" and asks for a pause of {wait:.0f} s"
            raise NoAnswerError(message, wait=wait, busy=status == 429 or wait > 0)
        if status in (401, 403):  # unauthorised, forbidden
            raise ChainUnreachableError(f"{message}; check the key in the URL, or ask who runs the server")
        error_type = RequestRefusedError if status in (400, 413) else ChainUnreachableError
        raise error_type(f"{message}; is it the URL of an Ethereum node?")

    def _clean_response(self, response: Any) -> dict[str, Any]:
        """Return a response's result or error alone, without the URL's key, which a server may repeat."""
        if not isinstance(response, dict) or ("result" not in response and "error" not in response):
            raise self._make_not_json_rpc_error()
        if error := error_in("", response):
            message = " ".join(without_secrets(error.message, self._url).split())
            return {"error": {"code": error.number, "message": message, "data": error.data}}
        result = response.get("result")
        is_text = isinstance(result, str) and result[:2] != "0x"
        return {"result": without_secrets(str(result), self._url) if is_text else result}

    def _require_not_rate_limited(self, responses: list[dict[str, Any]]) -> None:
        """Raise NoAnswerError if every call has met a rate limit; some providers say so with status 200."""
        errors = [error_in("", response) for response in responses]
        first_error = errors[0] if errors else None
        if first_error and all(error and error.limited for error in errors):
            raise NoAnswerError(f"{self._shown} limits requests: {first_error.message}", busy=True)

    def _require_synced(self, response: dict[str, Any]) -> None:
        """Raise NoAnswerError if a node that still syncs refuses a transaction; another may take it."""
        if (error := error_in("", response)) and error.syncing:
            raise NoAnswerError(f"{self._shown} takes no transactions yet: {error.message}", busy=True)

    def _make_not_json_rpc_error(self) -> RequestRefusedError:
        return RequestRefusedError(
            f"{self._shown} answers, but not in JSON-RPC; is it the URL of an Ethereum node?"
        )


def _parse_error_body(body: bytes) -> Any:
    """Return the body as a response with a JSON-RPC error, or None."""
    try:
        response: Any = JSONBaseProvider.decode_rpc_response(body)
        response = response[0] if isinstance(response, list) else response
        return response if "message" in response["error"] and "code" in response["error"] else None
    except ValueError, TypeError, LookupError, RecursionError:
        return None


def _parse_retry_after(headers: Mapping[str, str]) -> float:
    """Return the seconds of the header `Retry-After`, a number or a date (RFC 9110); 0 if it names none."""
    try:
        return HttpRetry().parse_retry_after(headers.get("Retry-After", "0"))
    except InvalidHeader, LookupError, ValueError, OverflowError:
        return 0.0
