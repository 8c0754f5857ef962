"""Moves bytes between a WebSocket and a socket of this machine.

Rules:
- nothing is read from one side while the other takes nothing, so a slow line slows its sender down;
- when one side ends, the other gets what was read, and is ended too;
- a ping every PING_SECONDS keeps an idle connection open at proxies, and finds one that is dead.
"""

from __future__ import annotations

import asyncio
import logging
import socket
from contextlib import suppress
from typing import Any, Final

from websockets.asyncio.connection import Connection
from websockets.exceptions import ConnectionClosed

from ledgerfed.tunnel.carriers import BUFFER_BYTES, carried

MAX_FRAME_BYTES: Final = 1 << 16
"""The receiver sees nothing of a frame before its end, and a link that is silent for 4 s counts as gone."""
PING_SECONDS: Final = 20.0
SETTINGS: Final[dict[str, Any]] = {
    "compression": None,
    "max_size": MAX_FRAME_BYTES,
    "max_queue": 4,
    "ping_interval": PING_SECONDS,
    "ping_timeout": 3 * PING_SECONDS,
    "close_timeout": 2.0,
    "logger": logging.Logger("websockets", logging.CRITICAL + 1),  # it would log each stranger's mistake
}
"""Of the WebSockets at both ends."""


def local_socket() -> socket.socket:
    """Return a socket for a tunnel's end on loopback; those that it accepts inherit its options."""
    made = socket.socket(socket.AF_INET, socket.SOCK_STREAM, socket.IPPROTO_TCP)
    made.setblocking(False)
    made.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    for buffer in (socket.SO_RCVBUF, socket.SO_SNDBUF):
        made.setsockopt(socket.SOL_SOCKET, buffer, BUFFER_BYTES)
    return made


async def carry(outer: Connection, inner: socket.socket) -> None:
    """Copy both ways until either side ends; then close both."""
    inner.setblocking(False)
    carrier = outer.transport.get_extra_info("socket")
    if carrier is not None and hasattr(socket, "TCP_NOTSENT_LOWAT"):
        with suppress(OSError):  # it has ended already
            carrier.setsockopt(socket.IPPROTO_TCP, socket.TCP_NOTSENT_LOWAT, BUFFER_BYTES)
    both = [asyncio.create_task(_outwards(outer, inner)), asyncio.create_task(_inwards(outer, inner))]
    try:
        with carried(inner, carrier):
            await asyncio.wait(both, return_when=asyncio.FIRST_COMPLETED)
    finally:
        for task in both:
            task.cancel()
        await asyncio.wait(both)
        inner.close()
        await hang_up(outer)


async def hang_up(outer: Connection, code: int = 1000) -> None:
    """Close a WebSocket; in a bounded time, also if the other side reads nothing any more."""
    try:
        with suppress(TimeoutError):
            async with asyncio.timeout(SETTINGS["close_timeout"]):
                await outer.close(code)
    finally:
        outer.transport.abort()


async def _outwards(outer: Connection, inner: socket.socket) -> None:
    loop = asyncio.get_running_loop()
    with suppress(OSError, ConnectionClosed):
        while data := await loop.sock_recv(inner, MAX_FRAME_BYTES):
            await outer.send(data)
            await asyncio.sleep(0)  # neither call yields while it need not wait, and other tunnels do


async def _inwards(outer: Connection, inner: socket.socket) -> None:
    loop = asyncio.get_running_loop()
    with suppress(OSError, ConnectionClosed):
        while True:
            await loop.sock_sendall(inner, await outer.recv(decode=False))
