"""Chooses among the endpoints of one chain, so that a node goes on when one of them fails.

A member may list several endpoints (`ledger.endpoint`), the preferred one first. `Failover` is a web3.py
provider that sends each request to one of them. Calls are not spread: endpoints differ in their head, and a
head that goes back looks like a reorganisation of the chain.

Rules:
1. The endpoint in use stays while it answers. The next one takes over when it is away, no longer speaks
   JSON-RPC, has been busy BUSY_TIMES in a row, or asks for a pause of more than BUSY_SECONDS.
2. No endpoint is asked before the time that its `Retry-After` header has named.
3. An endpoint takes over only if it *qualifies*: it has the expected chain id, and has reached the highest
   block seen so far. If none gets there in CATCH_UP_SECONDS, the chain itself has gone back, and a lagging
   one is taken.
4. Every RETURN_SECONDS a thread tries the endpoints that are listed before the one in use, and returns to the
   first that qualifies. No call waits for that.
5. A single endpoint is asked nothing but the calls themselves.

A failure is a ChainUnreachableError. Its subclass NoAnswerError is one that may pass: its `wait` is the
seconds that the server wants to be left alone (infinite after a timeout), and `busy` marks a server that is
up but overloaded.
"""

from __future__ import annotations

import logging
import math
import time
from collections.abc import Callable, Sequence
from functools import lru_cache, partial
from itertools import takewhile
from threading import Lock, Thread
from typing import Any, Final

from web3.providers import JSONBaseProvider

from ledgerfed.errors import PIN, ChainUnreachableError, shown_url
from ledgerfed.ledger.middleware import BatchLimit, Calls, Checked, KnownBlocks, Patience, Retry, stacked
from ledgerfed.ledger.providers import provider_for
from ledgerfed.ledger.rpc_errors import NoAnswerError, RequestRefusedError, error_in, number_in

BUSY_TIMES: Final = 3
"""An endpoint that was busy so often in a row is left (rule 1)."""
BUSY_SECONDS: Final = 2.0
"""A busy endpoint that asks for no longer a pause is waited for (rule 1)."""
CATCH_UP_SECONDS: Final = 60.0
"""So long endpoints that lag are refused when no other answers (rule 3)."""
RETURN_SECONDS: Final = 60.0
"""The time between two attempts to return to a preferred endpoint (rule 4)."""
_log = logging.getLogger(__name__)
_warn_once = lru_cache(maxsize=64)(_log.warning)
"""Logs each warning once: a node makes many connections, and each finds that its first endpoint is away."""


class Connection:
    """The way of a request to the chain: three layers of middleware, and then `Failover`.

    Attributes:
        failover: the provider that chooses among the `urls`.
        request: sends one method with its parameters, and returns the JSON-RPC response.
        batch: sends a list of such calls, at most `batch_size` in a request, and returns their responses.
    """

    def __init__(self, urls: Sequence[str], timeout: float, patience: Patience, batch_size: int) -> None:
        """`timeout` is the seconds for one request, and `patience` says how often it is repeated."""
        self.failover = Failover([Endpoint(url, timeout) for url in urls])
        split_batches = partial(BatchLimit, size=batch_size, single=lambda *call: self.request(*call))
        ask_again_for_blocks = partial(KnownBlocks, head=lambda: self.failover.head)
        retry_failures = partial(Retry, patience=patience)
        request, self.batch = stacked(self.failover, split_batches, ask_again_for_blocks, retry_failures)
        self.request: Callable[[Any, Any], Any] = request


class Endpoint:
    """One server, and how busy it has said it is.

    Attributes:
        url: its URL, which may hold a key.
        shown: the URL for messages, without secrets and without the pinned hash of the server's TLS key.
        busy_times: how often it has been busy since its last answer.
        request: sends one call; whatever goes wrong on the way is raised as ChainUnreachableError.
        batch: the same for a list of calls.
        close: closes its connections.
    """

    def __init__(self, url: str, timeout: float) -> None:
        self.url, self.shown = url, shown_url(PIN.sub("", url))
        self.busy_times = 0
        provider, self.close = provider_for(url, timeout)
        self.request, self.batch = stacked(provider, partial(Checked, url=url))
        self._quiet_until = -math.inf

    def ask(self, send: Callable[[Endpoint], Any]) -> Any:
        """Return `send(self)`, unless the server has asked for a pause that still lasts (rule 2)."""
        if (wait := self._quiet_until - time.monotonic()) > 0:
            raise NoAnswerError(
                f"{self.shown} has asked for a pause, {wait:.0f} s more", wait=wait, busy=True
            )
        try:
            answer = send(self)
        except NoAnswerError as error:
            if error.busy:
                self.busy_times += 1
                self._quiet_until = time.monotonic() + error.wait
            raise
        self.busy_times = 0
        return answer

    def number(self, method: str) -> int:
        """Return the integer that a method without parameters gives, such as `eth_chainId`."""
        response = self.ask(lambda endpoint: endpoint.request(method, ()))
        if (error := error_in(method, response)) and error.passing:  # such as a rate limit
            raise NoAnswerError(f"{self.shown} refuses {error}")
        if (number := number_in(response.get("result"))) is None:
            raise ChainUnreachableError(f"{self.shown} refuses {error or method}")
        return number


class Failover(JSONBaseProvider):
    """Sends each request to the endpoint in use, and if that fails, once to each of the others.

    Attributes:
        in_use: the endpoint that gets the next request; at first the first one `listed`.
        answered_at: the Unix time of the last answer; None before the first.
        switches: how often another endpoint has taken over.
    """

    def __init__(self, listed: Sequence[Endpoint]) -> None:
        super().__init__()
        self.in_use = listed[0]
        self.answered_at: float | None = None
        self.switches = 0
        self._endpoints = listed
        self._is_qualified = (
            len(listed) == 1
        )  # of the endpoint in use; a single one is never checked (rule 5)
        self._chain_id: int | None = None
        self._head = 0
        self._lagging_since: float | None = None  # since when only endpoints that lag have been on offer
        self._return_tried_at = time.monotonic()
        self._lock = Lock()

    def expect(self, chain_id: int) -> None:
        """Use only endpoints of this chain from now on."""
        with self._lock:
            if chain_id != self._chain_id and len(self._endpoints) > 1:
                self._is_qualified, self._head = False, 0
            self._chain_id = chain_id  # also with one endpoint, since more may be listed later

    def relist(self, urls: Sequence[str], timeout: float, head: int) -> None:
        """Replace the endpoints, and turn to the first. No block above `head` counts as seen any more."""
        known = {endpoint.url: endpoint for endpoint in self._endpoints}
        listed = [known.pop(url) if url in known else Endpoint(url, timeout) for url in urls]
        with self._lock:
            self._endpoints, self._head = listed, min(self._head, head)
            if self.in_use is not listed[0]:
                self.in_use, self._is_qualified = listed[0], False
                self.switches += 1
        for endpoint in known.values():
            endpoint.close()

    def close(self) -> None:
        """Close all connections."""
        for endpoint in self._endpoints:
            endpoint.close()

    def make_request(self, method: Any, params: Any) -> Any:
        response = self._ask_any_endpoint(lambda endpoint: endpoint.request(method, params))
        self._note_head(method, response)
        return response

    @property
    def head(self) -> int:
        """The number of the highest block that the endpoint in use has reported."""
        return self._head

    def make_batch_request(self, requests: Calls) -> Any:
        responses = self._ask_any_endpoint(lambda endpoint: endpoint.batch(requests))
        for (method, _), response in zip(requests, responses, strict=False):
            self._note_head(method, response)
        return responses

    def _ask_any_endpoint(self, send: Callable[[Endpoint], Any]) -> Any:
        """Return the first answer that `send` gets, beginning with the endpoint in use (rule 1)."""
        first = self.in_use
        others = [endpoint for endpoint in self._endpoints if endpoint is not first]
        faults: list[ChainUnreachableError] = []
        for endpoint in (first, *others):
            try:
                if endpoint is not self.in_use or not self._is_qualified:
                    self._switch_to(endpoint, f": {faults[0]}" if faults else "", may_lag=True)
                answer = endpoint.ask(send)
            except ChainUnreachableError as fault:
                if endpoint is self.in_use and _is_briefly_busy(endpoint, fault):
                    raise  # the layer above waits, and asks the same endpoint again
                faults.append(fault)
            else:
                self.answered_at, self._lagging_since = time.time(), None
                self._start_return_if_due()
                return answer
        raise _combine_faults(faults)

    def _switch_to(self, endpoint: Endpoint, why: str, *, may_lag: bool) -> None:
        """Use an endpoint from now on (rule 3); ChainUnreachableError: it does not qualify.

        `why` ends the warning about the switch. One that `may_lag` is taken after CATCH_UP_SECONDS even if it
        is behind.
        """
        chain_id = endpoint.number("eth_chainId")
        if self._chain_id not in (None, chain_id):
            raise ChainUnreachableError(
                f"{endpoint.shown} is chain {chain_id}, expected chain {self._chain_id}; check the URL"
            )
        head = endpoint.number("eth_blockNumber")
        with self._lock:
            if head < self._head and not (may_lag and self._has_waited_for_laggards()):
                raise NoAnswerError(f"{endpoint.shown} is at block {head}, behind block {self._head}")
            if endpoint is not self.in_use:
                self.switches += 1
                warn = _warn_once if self.answered_at is None else _log.warning
                warn("using the chain's endpoint %s%s", endpoint.shown, why)
            self.in_use, self._is_qualified, self._chain_id, self._head = endpoint, True, chain_id, head
            self._return_tried_at = time.monotonic()

    def _has_waited_for_laggards(self) -> bool:
        """Return whether CATCH_UP_SECONDS have passed; the first call after an answer starts that wait."""
        self._lagging_since = self._lagging_since or time.monotonic()
        return time.monotonic() - self._lagging_since >= CATCH_UP_SECONDS

    def _note_head(self, method: str, response: Any) -> None:
        """Raise the highest block seen, if a response names a higher one."""
        result = response.get("result")
        if method == "eth_getBlockByNumber" and isinstance(result, dict) and result.get("hash"):
            number = result.get("number")  # a pending block has no hash, and does not count
        elif method == "eth_blockNumber":
            number = result
        else:
            return
        with self._lock:
            self._head = max(self._head, number_in(number) or 0)

    def _start_return_if_due(self) -> None:
        """Start the thread of rule 4, unless the first endpoint is in use or was tried lately."""
        with self._lock:
            if self.in_use is self._endpoints[0] or time.monotonic() - self._return_tried_at < RETURN_SECONDS:
                return
            self._return_tried_at = time.monotonic()
        Thread(target=self._return_to_preferred, name="chain-failback", daemon=True).start()

    def _return_to_preferred(self) -> None:
        """Switch to the first endpoint that qualifies among those listed before the one in use."""
        for endpoint in takewhile(lambda listed: listed is not self.in_use, self._endpoints):
            try:
                self._switch_to(endpoint, " again", may_lag=False)
            except ChainUnreachableError as fault:
                _log.debug("%s", fault)
            else:
                return


def _is_briefly_busy(endpoint: Endpoint, fault: ChainUnreachableError) -> bool:
    """Return whether the endpoint is worth waiting for, so that no other takes over (rule 1)."""
    is_brief = isinstance(fault, NoAnswerError) and fault.busy and fault.wait <= BUSY_SECONDS
    return is_brief and endpoint.busy_times < BUSY_TIMES


def _combine_faults(faults: Sequence[ChainUnreachableError]) -> ChainUnreachableError:
    """Return one error for the faults of all endpoints; it may pass if any of them may."""
    if len(faults) == 1 and isinstance(faults[0], NoAnswerError) and faults[0].has_remedy:
        return faults[0]  # its message already says what to do
    message = "; ".join(map(str, faults))
    transient_faults = [fault for fault in faults if isinstance(fault, NoAnswerError)]
    if any(math.isinf(fault.wait) for fault in transient_faults):  # another attempt would take as long again
        return NoAnswerError(message, wait=math.inf)
    if transient_faults:
        requested_pauses = [fault.wait for fault in transient_faults if fault.busy]
        return NoAnswerError(message, wait=min(requested_pauses, default=0.0), busy=bool(requested_pauses))
    if any(isinstance(fault, RequestRefusedError) for fault in faults):  # a smaller batch may be accepted
        return RequestRefusedError(message)
    return ChainUnreachableError(message)
