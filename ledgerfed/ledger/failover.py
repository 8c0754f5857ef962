"""A web3.py provider that chooses among the endpoints of one chain.

Rules:
- the endpoint in use stays while it answers. The next one takes over when it is away, no longer speaks
  JSON-RPC, has been busy BUSY_TIMES in a row, or asks for a pause of more than BUSY_SECONDS;
- no endpoint is asked before the time that its `Retry-After` has named;
- an endpoint takes over only if it has the expected chain id and has reached the highest block that was told
  before, since an older head looks like a reorganisation. If none gets there in CATCH_UP_SECONDS, the
  chain itself has gone back, and a lagging one is taken;
- every RETURN_SECONDS a thread tries the endpoints that are listed before the one in use, and returns to the
  first that qualifies. No call waits for that;
- a single endpoint is asked nothing but the calls themselves.
"""

from __future__ import annotations

import logging
import math
import time
from collections.abc import Callable, Sequence
from functools import lru_cache, partial
from threading import Lock, Thread
from typing import Any, Final

from web3.providers import JSONBaseProvider

from ledgerfed.errors import PIN, ChainUnreachableError, shown_url
from ledgerfed.ledger.middleware import BatchLimit, Calls, Checked, KnownBlocks, Patience, Retry, stacked
from ledgerfed.ledger.providers import provider_for
from ledgerfed.ledger.rpc_errors import NoAnswerError, RequestRefusedError, error_in, number_in

BUSY_TIMES: Final = 3
BUSY_SECONDS: Final = 2.0
CATCH_UP_SECONDS: Final = 60.0
RETURN_SECONDS: Final = 60.0
_log = logging.getLogger(__name__)
_tell_once = lru_cache(maxsize=64)(_log.warning)
"""A node makes many connections, and each finds out anew that its first endpoint is away."""


class Connection:
    """The whole stack of middleware and providers: `request` and `batch` return JSON-RPC responses."""

    def __init__(self, urls: Sequence[str], timeout: float, patience: Patience, batch_size: int) -> None:
        self.failover = Failover([Endpoint(url, timeout) for url in urls])
        limit = partial(BatchLimit, size=batch_size, single=lambda *call: self.request(*call))
        again = partial(KnownBlocks, head=lambda: self.failover.head)
        request, self.batch = stacked(self.failover, limit, again, partial(Retry, patience=patience))
        self.request: Callable[[Any, Any], Any] = request


class Endpoint:
    """One server, and how busy it has said it is."""

    def __init__(self, url: str, timeout: float) -> None:
        self.url, self.shown = url, shown_url(PIN.sub("", url))
        self.busy_times = 0
        provider, self.close = provider_for(url, timeout)
        self.request, self.batch = stacked(provider, partial(Checked, url=url))
        self._quiet_until = -math.inf

    def ask(self, send: Callable[[Endpoint], Any]) -> Any:
        """Return what `send` gets from this endpoint; raises as `Checked`."""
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
        """Return the quantity that a method without parameters gives."""
        response = self.ask(lambda endpoint: endpoint.request(method, ()))
        if (error := error_in(method, response)) and error.passing:
            raise NoAnswerError(f"{self.shown} refuses {error}")
        if (number := number_in(response.get("result"))) is None:
            raise ChainUnreachableError(f"{self.shown} refuses {error or method}")
        return number


class Failover(JSONBaseProvider):
    """Sends each request to the endpoint in use, and if that fails, once to each of the others."""

    def __init__(self, listed: Sequence[Endpoint]) -> None:
        super().__init__()
        self.in_use = listed[0]
        self.answered_at: float | None = None
        self.switches = 0
        self._listed = listed
        self._qualified = len(listed) == 1
        self._chain_id: int | None = None
        self._head = 0
        self._lagging_since: float | None = None
        self._tried_back = time.monotonic()
        self._lock = Lock()

    def expect(self, chain_id: int) -> None:
        """Use only endpoints of this chain from now on."""
        with self._lock:
            if chain_id != self._chain_id and len(self._listed) > 1:
                self._chain_id, self._qualified, self._head = chain_id, False, 0

    def close(self) -> None:
        """Close all connections."""
        for endpoint in self._listed:
            endpoint.close()

    def make_request(self, method: Any, params: Any) -> Any:
        response = self._ask(lambda endpoint: endpoint.request(method, params))
        self._note_head(method, response)
        return response

    @property
    def head(self) -> int:
        """The highest block that the endpoint in use has told of."""
        return self._head

    def make_batch_request(self, requests: Calls) -> Any:
        responses = self._ask(lambda endpoint: endpoint.batch(requests))
        for (method, _), response in zip(requests, responses, strict=False):
            self._note_head(method, response)
        return responses

    def _ask(self, send: Callable[[Endpoint], Any]) -> Any:
        first, faults = self.in_use, list[ChainUnreachableError]()
        for endpoint in (first, *(other for other in self._listed if other is not first)):
            try:
                if endpoint is not self.in_use or not self._qualified:
                    self._take(endpoint, f": {faults[0]}" if faults else "", in_need=True)
                answer = endpoint.ask(send)
            except ChainUnreachableError as fault:
                if endpoint is self.in_use and _is_briefly_busy(endpoint, fault):
                    raise
                faults.append(fault)
            else:
                self.answered_at, self._lagging_since = time.time(), None
                self._look_back()
                return answer
        raise _together(faults)

    def _take(self, endpoint: Endpoint, why: str, *, in_need: bool) -> None:
        """Use an endpoint from now on; ChainUnreachableError: it does not qualify."""
        chain_id = endpoint.number("eth_chainId")
        if self._chain_id not in (None, chain_id):
            raise ChainUnreachableError(
                f"{endpoint.shown} is chain {chain_id}, expected chain {self._chain_id}; check the URL"
            )
        head = endpoint.number("eth_blockNumber")
        with self._lock:
            if head < self._head and not (in_need and self._has_waited_for_laggards()):
                raise NoAnswerError(f"{endpoint.shown} is at block {head}, behind block {self._head}")
            if endpoint is not self.in_use:
                self.switches += 1
                tell = _tell_once if self.answered_at is None else _log.warning
                tell("using the chain's endpoint %s%s", endpoint.shown, why)
            self.in_use, self._qualified, self._chain_id, self._head = endpoint, True, chain_id, head
            self._tried_back = time.monotonic()

    def _has_waited_for_laggards(self) -> bool:
        self._lagging_since = self._lagging_since or time.monotonic()
        return time.monotonic() - self._lagging_since >= CATCH_UP_SECONDS

    def _note_head(self, method: str, response: Any) -> None:
        result = response.get("result")
        if method == "eth_getBlockByNumber" and isinstance(result, dict) and result.get("hash"):
            result = result.get("number")
        elif method != "eth_blockNumber":
            return
        with self._lock:
            self._head = max(self._head, number_in(result) or 0)

    def _look_back(self) -> None:
        with self._lock:
            if self.in_use is self._listed[0] or time.monotonic() - self._tried_back < RETURN_SECONDS:
                return
            self._tried_back = time.monotonic()
        Thread(target=self._return, name="chain-failback", daemon=True).start()

    def _return(self) -> None:
        for endpoint in self._listed[: self._listed.index(self.in_use)]:
            try:
                self._take(endpoint, " again", in_need=False)
            except ChainUnreachableError as fault:
                _log.debug("%s", fault)
            else:
                return


def _is_briefly_busy(endpoint: Endpoint, fault: ChainUnreachableError) -> bool:
    is_brief = isinstance(fault, NoAnswerError) and fault.busy and fault.wait <= BUSY_SECONDS
    return is_brief and endpoint.busy_times < BUSY_TIMES


def _together(faults: Sequence[ChainUnreachableError]) -> ChainUnreachableError:
    """Return one error for the faults of all endpoints; it passes if any of them does."""
    if len(faults) == 1 and isinstance(faults[0], NoAnswerError) and faults[0].has_remedy:
        return faults[0]
    said = "; ".join(map(str, faults))
    if passing := [fault for fault in faults if isinstance(fault, NoAnswerError)]:
        if any(math.isinf(fault.wait) for fault in passing):  # another attempt would take as long again
            return NoAnswerError(said, wait=math.inf)
        busy = [fault.wait for fault in passing if fault.busy]
        return NoAnswerError(said, wait=min(busy, default=0.0), busy=bool(busy))
    is_refused = any(isinstance(fault, RequestRefusedError) for fault in faults)
    return RequestRefusedError(said) if is_refused else ChainUnreachableError(said)
