"""Carries JSON-RPC requests to one Ethereum endpoint, over HTTP, WebSocket or an IPC socket.

These are web3.py's *providers*, its lowest layer, each adapted so that a call blocks, fails fast, and may
come from any thread:
- `_Http` sends a request a second time if a kept connection stays silent. It also reaches a chain that a
  member's node hosts, through a tunnel to that node's TLS port.
- `_Ipc` notices when the chain closes the socket.
- `_BlockingWebSocket` runs web3's asynchronous provider in a thread.

They raise the libraries' own exceptions. The layers above translate those, and repeat what has failed.
"""

from __future__ import annotations

import asyncio
import logging
import os
import socket
import time
from collections.abc import Callable
from concurrent.futures import Future, as_completed, wait
from contextvars import copy_context
from functools import cache
from threading import Lock, Thread
from typing import Any, Final

from web3 import HTTPProvider, IPCProvider, WebSocketProvider
from web3.providers import JSONBaseProvider
from web3.providers.ipc import PersistentSocket
from web3.types import RPCEndpoint

from ledgerfed.ledger.endpoint import is_socket
from ledgerfed.transport.crowd import slack
from ledgerfed.transport.pins import tls_context, usable_proxy_for
from ledgerfed.transport.tunnel.address import CHAIN, is_tunnelled
from ledgerfed.transport.tunnel.session import session_at

CONNECT_SECONDS: Final = 5.0
"""A machine that is switched off refuses no connection; the next endpoint should not wait long for that."""
SILENT_SECONDS: Final = 4.0
"""An HTTP call is *hedged*, sent once more, after so long a silence, or later by SLOW_FACTOR."""
SLOW_FACTOR: Final = 4
"""The hedge waits at least so many times as long as the last answer took."""
_REPEATABLE: Final = ("eth_", "debug_get", "net_", "web3_")
"""Prefixes of the methods that may arrive twice, but for eth_sendTransaction. Others mine or set the time."""
_MUTED_LOGGER: Final = logging.Logger("websockets", logging.CRITICAL + 1)
"""A logger that drops all: websockets logs path, password and pieces of frames, which no filter can clean."""


def provider_for(endpoint: str, timeout: float) -> tuple[JSONBaseProvider, Callable[[], None]]:
    """Return the provider for an endpoint, and the function that closes its connections.

    `endpoint` is a URL or the path of a socket, and `timeout` the most seconds for one request.
    """
    if is_socket(endpoint):
        ipc = _Ipc(endpoint, timeout)
        return ipc, ipc.close
    # The URL of a member's TLS port begins with wss:// too, but that WebSocket is a tunnel for HTTP.
    if endpoint.startswith("ws") and not is_tunnelled(endpoint):
        websocket = _BlockingWebSocket(endpoint, timeout)
        return websocket, websocket.close
    http = _Http(endpoint, timeout)
    return http, http.close


def _sort_by_id(responses: Any) -> Any:
    """Return a batch's responses in the order of its calls, whose ids ascend."""
    if not isinstance(responses, list):  # a refusal of the whole batch
        return responses
    return sorted(responses, key=lambda response: response.get("id") or 0)


class _Http(HTTPProvider):
    """Keeps connections open between calls. A firewall or proxy may forget them all, and tell neither end.

    So a call that meets silence is hedged: it is sent once more on a new connection, and the first answer
    counts. The first try is not given up, and slow answers put the hedge off, since a server that is only
    busy would get busier with each new connection.
    """

    def __init__(self, endpoint: str, timeout: float) -> None:
        self._session, self._url = session_at(endpoint, CHAIN)
        super().__init__(self._url, session=self._session, exception_retry_configuration=None)
        self._headers = self.get_request_headers()
        self._timeout = timeout
        self._hedge_after = timeout  # so no hedge before the first answer: a new connection is not forgotten

    def make_request(self, method: RPCEndpoint, params: Any) -> Any:
        return self._exchange(self.encode_rpc_request(method, params), [method])

    def make_batch_request(self, batch_requests: list[tuple[RPCEndpoint, Any]]) -> Any:
        methods = [method for method, _ in batch_requests]
        return _sort_by_id(self._exchange(self.encode_batch_rpc_request(batch_requests), methods))

    def close(self) -> None:
        self._hedge_after = self._timeout
        self._session.close()

    def _exchange(self, request: bytes, methods: list[RPCEndpoint]) -> Any:
        """Return the decoded answer to a request that calls these `methods`, hedged if that is safe."""
        self.logger.debug("URI: %s, Method: %s", self.endpoint_uri, ", ".join(dict.fromkeys(methods)))
        may_repeat = all(name.startswith(_REPEATABLE) and name != "eth_sendTransaction" for name in methods)
        hedge_after = self._hedge_after
        has_time_for_hedge = 2 * hedge_after <= self._timeout
        if not may_repeat or not has_time_for_hedge:
            return self._post(request, self._timeout)
        first = self._post_in_thread(request, self._timeout)
        if wait([first], hedge_after).done:
            return first.result()
        self.close()  # drops the idle connections, so that the hedge makes a new one
        second = self._post_in_thread(request, self._timeout - hedge_after)
        for attempt in as_completed([first, second]):
            if attempt.exception() is None:
                return attempt.result()
        return first.result()  # both have failed; this raises the first one's error

    def _post_in_thread(self, request: bytes, seconds: float) -> Future[Any]:
        """Post in a daemon thread: an executor's would keep the program from ending while it hangs."""
        answer: Future[Any] = Future()

        def post() -> None:
            try:
                answer.set_result(self._post(request, seconds))
            except Exception as error:  # noqa: BLE001 - the caller raises it
                answer.set_exception(error)

        Thread(target=copy_context().run, args=(post,), name="chain call", daemon=True).start()
        return answer

    def _post(self, request: bytes, seconds: float) -> Any:
        """Post once and wait up to `seconds` for the answer; its duration sets the time of the next hedge."""
        asked_at = time.monotonic()
        # `slack()` is 1 in a small federation, and grows in a large one, whose host is busy and not away.
        connect_seconds = min(CONNECT_SECONDS * slack(), self._timeout)
        response = self._session.post(
            self._url, request, headers=self._headers, timeout=(connect_seconds, seconds)
        )
        slow_seconds = min(SLOW_FACTOR * (time.monotonic() - asked_at), self._timeout / 2)
        self._hedge_after = max(SILENT_SECONDS * slack(), slow_seconds)
        response.raise_for_status()
        return self.decode_rpc_response(response.content)


class _Ipc(IPCProvider):
    """The provider for a chain on this machine, through a Unix socket or a named pipe of Windows."""

    _socket: Any

    def __init__(self, path: str, timeout: Any) -> None:
        super().__init__(path, timeout)
        self._socket = _EofRaisingSocket(os.path.expanduser(path))

    def make_batch_request(self, requests: list[tuple[RPCEndpoint, Any]]) -> Any:
        return _sort_by_id(self._make_request(self.encode_batch_rpc_request(requests)))

    def close(self) -> None:
        if self._socket.sock is not None:
            self._socket.sock.close()


class _EofRaisingSocket(PersistentSocket):
    """web3 reads a socket that the chain has closed over and over, until the time limit; this one raises."""

    class _Socket(socket.socket):
        def recv(self, size: int, flags: int = 0, /) -> bytes:
            # A megabyte at a time, since web3 copies all that it has at each read.
            if received := super().recv(max(size, 1 << 20), flags):
                return received
            raise ConnectionResetError("the chain has closed the socket")

    def _open(self) -> socket.socket:
        connection = super()._open()
        if not isinstance(connection, socket.socket):  # a named pipe
            return connection
        raising_socket = self._Socket(fileno=connection.detach())
        raising_socket.settimeout(0.5)
        return raising_socket


class _WebSocket(WebSocketProvider):
    """Reads each answer itself: web3's listener for subscriptions is polled in a busy loop."""

    async def exchange(self, request: bytes) -> Any:
        """Send a request and return its answer; connect first if there is no open connection."""
        try:
            async with asyncio.timeout(self.request_timeout):
                if self._ws is None or not self.is_open():
                    await self._provider_specific_connect()
                await self.socket_send(request)
                return await self.socket_recv()
        except BaseException:
            self.abort()  # a late answer would be taken for that of the next request
            raise

    def abort(self) -> None:
        """Drop the connection at once, without the closing handshake."""
        if self._ws is not None:
            self._ws.transport.abort()
            self._ws = None


class _BlockingWebSocket(JSONBaseProvider):
    """web3's provider for WebSocket is asynchronous; this one runs it in a thread, a request at a time."""

    def __init__(self, url: str, timeout: float) -> None:
        super().__init__()
        settings: dict[str, Any] = {
            "logger": _MUTED_LOGGER,
            "max_size": None,  # of an answer
            "open_timeout": min(CONNECT_SECONDS, timeout),
            "proxy": usable_proxy_for(url, "python_socks", "python-socks"),
        }
        if url.startswith("wss"):
            settings["ssl"] = tls_context()
        self._socket = _WebSocket(url, settings, use_text_frames=True, request_timeout=timeout)
        self._request_lock = Lock()
        self._loop = _get_event_loop(os.getpid())

    def make_request(self, method: RPCEndpoint, params: Any) -> Any:
        return self._exchange(self.encode_rpc_request(method, params))

    def make_batch_request(self, requests: list[tuple[RPCEndpoint, Any]]) -> Any:
        return _sort_by_id(self._exchange(self.encode_batch_rpc_request(requests)))

    def close(self) -> None:
        self._loop.call_soon_threadsafe(self._socket.abort)

    def _exchange(self, request: bytes) -> Any:
        with self._request_lock:
            answer = asyncio.run_coroutine_threadsafe(self._socket.exchange(request), self._loop)
            try:
                return answer.result()
            finally:
                answer.cancel()  # after Ctrl-C


@cache
def _get_event_loop(_process: int) -> asyncio.AbstractEventLoop:
    """Return the loop of all WebSockets of a process; it answers pings between calls.

    The process id is only the cache's key: a forked child has no thread of its parent's, and needs a new
    loop.
    """
    loop = asyncio.new_event_loop()
    Thread(target=loop.run_forever, name="chain-websockets", daemon=True).start()
    return loop
