"""uvicorn with a time limit for requests and a limit on connections, for public web pages.

uvicorn waits for the rest of a request for ever, so a client that sends half of one keeps a connection, and a
thousand of them use up all that a process may open. Rules:
- a request must be complete within REQUEST_SECONDS of its first byte, and a new connection must send one
  within that time;
- when MAX_CONNECTIONS are open, the oldest without a complete request is closed, else the oldest of all.
"""

from __future__ import annotations

import asyncio
import os
import socket
import ssl
import time
from typing import Any

import h11
import uvicorn
from uvicorn.protocols.http.h11_impl import H11Protocol

from ledgerfed.errors import ConfigurationError

REQUEST_SECONDS = 10.0
MAX_CONNECTIONS = 256


class BoundedProtocol(H11Protocol):
    """One connection, opened at the time `opened`."""

    opened = 0.0
    _deadline: asyncio.TimerHandle | None = None

    @property
    def is_waiting(self) -> bool:
        """Whether the client has yet to send a complete request."""
        return self.conn.their_state in (h11.IDLE, h11.SEND_BODY)

    def connection_made(self, transport: asyncio.Transport) -> None:  # type: ignore[override]
        """Accept a connection; close another one if there are too many."""
        others = [
            other
            for other in self.connections
            if isinstance(other, BoundedProtocol) and not other.transport.is_closing()
        ]
        if len(others) >= MAX_CONNECTIONS:
            min(others, key=lambda other: (not other.is_waiting, other.opened)).transport.abort()
        self.opened = time.monotonic()
        super().connection_made(transport)
        self._watch()

    def data_received(self, data: bytes) -> None:
        super().data_received(data)
        self._watch()

    def connection_lost(self, exc: Exception | None) -> None:
        super().connection_lost(exc)
        self._unwatch()

    def _watch(self) -> None:
        """Start the time limit while a request is incomplete; cancel it once it is complete."""
        if not self.is_waiting:
            self._unwatch()
        elif self._deadline is None:
            self._deadline = self.loop.call_later(REQUEST_SECONDS, self.transport.abort)

    def _unwatch(self) -> None:
        if self._deadline is not None:
            self._deadline.cancel()
            self._deadline = None


def web_server(app: Any, tls: ssl.SSLContext | None = None, **settings: Any) -> uvicorn.Server:
    """Return a uvicorn server for an ASGI application, with these `settings` and the rules above."""
    config = uvicorn.Config(app, http=BoundedProtocol, ws="none", access_log=False, **settings)
    if tls is not None:
        config.load()  # it would make a context from files
        config.ssl = tls
    return uvicorn.Server(config)


def listen(host: str, port: int, remedy: str) -> socket.socket:
    """Return a socket that listens on `host` and `port`; 0 takes a free port.

    Clients that connect before a server accepts wait, so the address can be announced at once. An error ends
    with the `remedy`.
    """
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    # asyncio turns Nagle's delay off only where the protocol is named
    listener = socket.socket(family, socket.SOCK_STREAM, socket.IPPROTO_TCP)
    if os.name == "posix":  # on Windows the option lets two programs share a port
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    try:
        if host == "::":  # IPv4 too, whatever the system's default is
            listener.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 0)
        listener.bind((host, port))
        listener.listen(128)
    except (OSError, OverflowError) as error:
        listener.close()
        raise ConfigurationError(f"cannot listen on {host}:{port} ({error}); {remedy}") from error
    listener.setblocking(False)
    return listener
