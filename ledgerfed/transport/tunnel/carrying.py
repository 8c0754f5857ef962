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
from websockets.frames import DATA_OPCODES, Frame
from websockets.protocol import Event, State

from ledgerfed.transport.tunnel.carriers import BUFFER_BYTES, carried

MAX_FRAME_BYTES: Final = 1 << 16
SENT_FRAME_BYTES: Final = 1 << 14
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


class Outer(Connection):
    """A WebSocket whose frames can go straight to a socket, and back.

    Most messages are small, and a coroutine for each direction would cost as much as TLS and framing do.
    """

    _inner: asyncio.Transport | None = None
    _held: list[bytes] | None = None

    def divert(self) -> None:
        """Keep all further frames for `attach`, and give none to `recv`."""
        if self._held is None:
            self._held = []
            self.transport.pause_reading()

    def attach(self, inner: asyncio.Transport) -> None:
        """Write what has come since `divert`, and all that follows, to a socket."""
        self._inner = inner
        if not self.transport.is_closing():
            self.transport.resume_reading()
        inner.write(b"".join(self._held or ()))

    def pass_on(self, data: bytes) -> None:
        """Send bytes without waiting; the attached socket is not read while too many are unsent."""
        if self.protocol.state is State.OPEN and not self.transport.is_closing():
            for start in range(0, len(data), SENT_FRAME_BYTES):
                self.protocol.send_binary(data[start : start + SENT_FRAME_BYTES])
            self.transport.write(b"".join(self.protocol.data_to_send()))

    def process_event(self, event: Event) -> None:
        if self._held is None or not isinstance(event, Frame) or event.opcode not in DATA_OPCODES:
            super().process_event(event)
        elif self._inner is None:
            self._held.append(bytes(event.data))
        elif not self._inner.is_closing():
            self._inner.write(event.data)

    def pause_writing(self) -> None:
        super().pause_writing()
        if self._inner is not None:
            self._inner.pause_reading()

    def resume_writing(self) -> None:
        super().resume_writing()
        if self._inner is not None:
            self._inner.resume_reading()


class _Inner(asyncio.Protocol):
    """The socket of this machine; `ended` is set when it has been closed."""

    def __init__(self, outer: Outer) -> None:
        self._outer = outer
        self.ended = asyncio.Event()

    def connection_made(self, transport: asyncio.Transport) -> None:  # type: ignore[override]
        self._outer.attach(transport)

    def data_received(self, data: bytes) -> None:
        self._outer.pass_on(data)

    def connection_lost(self, _: Exception | None) -> None:
        self.ended.set()

    def pause_writing(self) -> None:
        if not self._outer.transport.is_closing():
            self._outer.transport.pause_reading()

    def resume_writing(self) -> None:
        if not self._outer.transport.is_closing():
            self._outer.transport.resume_reading()


async def carry(outer: Outer, inner: socket.socket) -> None:
    """Copy both ways until either side ends; then close both."""
    carrier = outer.transport.get_extra_info("socket")
    if carrier is not None and hasattr(socket, "TCP_NOTSENT_LOWAT"):
        with suppress(OSError):  # it has ended already
            carrier.setsockopt(socket.IPPROTO_TCP, socket.TCP_NOTSENT_LOWAT, BUFFER_BYTES)
    try:
        with carried(inner, carrier):
            if not outer.transport.is_closing():
                await _copy(outer, inner)
    finally:
        inner.close()
        await hang_up(outer)


async def _copy(outer: Outer, inner: socket.socket) -> None:
    outer.divert()
    near, protocol = await asyncio.get_running_loop().create_connection(lambda: _Inner(outer), sock=inner)
    ends = [asyncio.create_task(end()) for end in (outer.wait_closed, protocol.ended.wait)]
    try:
        await asyncio.wait(ends, return_when=asyncio.FIRST_COMPLETED)
        near.close()
        await asyncio.wait(ends[1:], timeout=SETTINGS["close_timeout"])
    finally:
        near.abort()
        for end in ends:
            end.cancel()


async def hang_up(outer: Connection, code: int = 1000) -> None:
    """Close a WebSocket; in a bounded time, also if the other side reads nothing any more."""
    try:
        with suppress(TimeoutError):
            async with asyncio.timeout(SETTINGS["close_timeout"]):
                await outer.close(code)
    finally:
        outer.transport.abort()
