"""A TCP relay on loopback that puts each site behind a line with a bandwidth and a delay (Linux).

Rules:
- what arrives at a line's `port` goes to its `inner_port`, where the site listens;
- a site dials from its line's `source` address. Any other caller counts as the called site itself, and a
  site's connections to itself use no line;
- a byte occupies the sender's uplink and the receiver's downlink, which all their connections share;
- there is no packet loss, no slow start and no TCP/IP header, so a real line is slower.
"""

from __future__ import annotations

import asyncio
import math
import socket
import threading
import time
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass, field

from support.harness.ports import reserved_port

LOOPBACK = "127.0.0.1"
SEGMENT_BYTES = 1448
"""As on Ethernet. With the segments of loopback, a sender's kernel would buffer megabytes."""
BUFFER_BYTES = 65_536
CHUNK_SECONDS = 0.01
"""Connections take turns on a line in chunks of about this length."""
BACKLOG_SECONDS = 0.05
"""How far a connection reads ahead of its line, so that the line stays busy if the relay wakes late."""
CHUNKS_IN_FLIGHT = 64
OUTAGE_POLL_SECONDS = 0.05


@dataclass
class Direction:
    """An uplink or a downlink, which has `carried` so many bytes."""

    carried: int = 0
    busy_until: float = 0

    def reserve(self, size: int, mbit: float) -> float:
        """Queue `size` bytes, and return when the last of them has passed."""
        self.carried += size
        self.busy_until = max(self.busy_until, time.monotonic()) + 8 * size / (mbit * 1e6)
        return self.busy_until


@dataclass(eq=False)
class Line:
    """One site's line; a test may change it at any time.

    Attributes:
        mbit: Mbit/s in each direction.
        round_trip_ms: between two sites with such a line.
        is_down: nothing passes meanwhile; connections stay open, and go on afterwards.
        dialled: the number of connections that the site has made to others.
    """

    source: str
    port: int = field(default_factory=reserved_port)
    inner_port: int = field(default_factory=reserved_port)
    mbit: float = math.inf
    round_trip_ms: float = 0
    is_down: bool = False
    dialled: int = 0
    uplink: Direction = field(default_factory=Direction)
    downlink: Direction = field(default_factory=Direction)
    forgotten_at: float = -math.inf

    def forget_connections(self) -> None:
        """Act as a firewall that loses its state: open connections fall silent for good, new ones work."""
        self.forgotten_at = time.monotonic()


class Relay:
    """The `lines` of so many sites, served by a thread within `with`; at first they have no limit."""

    def __init__(self, sites: int) -> None:
        self.lines = [Line(f"127.0.0.{10 + site}") for site in range(sites)]
        self._loop, self._stop = asyncio.new_event_loop(), asyncio.Event()
        self._listeners = {line: _listen(line.port) for line in self.lines}
        self._thread = threading.Thread(target=self._run, name="the relay", daemon=True)

    def __enter__(self) -> Relay:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._loop.call_soon_threadsafe(self._stop.set)
        self._thread.join()
        for listener in self._listeners.values():
            listener.close()

    def throttle(self, mbit: float, round_trip_ms: float, only: Iterable[int] | None = None) -> None:
        """Set the bandwidth and the delay of all lines, or `only` of some sites."""
        for site in range(len(self.lines)) if only is None else only:
            self.lines[site].mbit, self.lines[site].round_trip_ms = mbit, round_trip_ms

    def _run(self) -> None:
        with asyncio.Runner(loop_factory=lambda: self._loop) as runner:
            runner.run(self._serve())

    async def _serve(self) -> None:
        async with asyncio.TaskGroup() as group:
            tasks = [group.create_task(self._accept(line)) for line in self.lines]
            await self._stop.wait()
            for task in tasks:
                task.cancel()

    async def _accept(self, called: Line) -> None:
        callers = {line.source: line for line in self.lines}
        async with asyncio.TaskGroup() as connections:
            while True:
                incoming, (source, _) = await self._loop.sock_accept(self._listeners[called])
                connections.create_task(_connect(incoming, callers.get(source, called), called))


class _Stream:
    """One direction of a connection."""

    def __init__(self, sender: Line, receiver: Line) -> None:
        self._sender, self._receiver, self._opened_at = sender, receiver, time.monotonic()
        self._in_flight: asyncio.Queue[tuple[float, bytes]] = asyncio.Queue(CHUNKS_IN_FLIGHT)

    @property
    def delay(self) -> float:
        """Seconds of one way; each of the two lines adds a quarter of its round trip."""
        return (self._sender.round_trip_ms + self._receiver.round_trip_ms) / 4 / 1000

    async def wait_for_lines(self) -> None:
        while self._sender.is_down or self._receiver.is_down:
            await asyncio.sleep(OUTAGE_POLL_SECONDS)
        if self._opened_at < max(self._sender.forgotten_at, self._receiver.forgotten_at):
            await asyncio.Future()  # until the relay ends

    async def read(self, source: socket.socket) -> None:
        """Put chunks on the lines; an empty one ends the stream."""
        sender, receiver = self._sender, self._receiver
        while True:
            turn_bytes = min(sender.mbit, receiver.mbit) * 1e6 / 8 * CHUNK_SECONDS
            size = int(min(max(turn_bytes, SEGMENT_BYTES), BUFFER_BYTES))
            try:
                chunk = await asyncio.get_running_loop().sock_recv(source, size)
            except ConnectionError:
                chunk = b""
            await self.wait_for_lines()
            passed_at = max(
                sender.uplink.reserve(len(chunk), sender.mbit),
                receiver.downlink.reserve(len(chunk), receiver.mbit),
            )
            await self._in_flight.put((passed_at + self.delay, chunk))
            if not chunk:
                return
            await asyncio.sleep(passed_at - BACKLOG_SECONDS - time.monotonic())

    async def deliver(self, target: socket.socket) -> None:
        with suppress(OSError):  # the target is gone; the opposite stream reads that, and passes it on
            while chunk := await self._next_arrival():
                await asyncio.get_running_loop().sock_sendall(target, chunk)
            target.shutdown(socket.SHUT_WR)

    async def _next_arrival(self) -> bytes:
        due_at, chunk = await self._in_flight.get()
        await asyncio.sleep(due_at - time.monotonic())
        await self.wait_for_lines()
        return chunk


async def _connect(incoming: socket.socket, caller: Line, called: Line) -> None:
    address = LOOPBACK, called.inner_port
    if caller is called:
        caller = called = Line(LOOPBACK, port=0, inner_port=0)
    caller.dialled += 1
    forward, backward = _Stream(caller, called), _Stream(called, caller)
    with incoming, _new_socket() as outgoing:
        await forward.wait_for_lines()
        await asyncio.sleep(forward.delay + backward.delay)  # TCP's handshake
        try:
            await asyncio.get_running_loop().sock_connect(outgoing, address)
        except ConnectionError:
            return  # the site does not listen, and the caller finds its connection closed
        async with asyncio.TaskGroup() as group:
            readers = group.create_task(forward.read(incoming)), group.create_task(backward.read(outgoing))
            await asyncio.gather(forward.deliver(outgoing), backward.deliver(incoming))
            for reader in readers:
                reader.cancel()


def _listen(port: int) -> socket.socket:
    listener = _new_socket()
    listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    listener.bind((LOOPBACK, port))
    listener.listen()
    return listener


def _new_socket() -> socket.socket:
    endpoint = socket.socket()
    endpoint.setblocking(False)
    endpoint.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, BUFFER_BYTES)
    endpoint.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, SEGMENT_BYTES)
    endpoint.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, True)
    return endpoint
