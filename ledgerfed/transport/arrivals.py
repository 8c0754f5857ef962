"""The limits that a one port sets to connections before it has admitted them.

Rules:
- a connection has HANDSHAKE_SECONDS and MAX_UNADMITTED_BYTES for TLS, the WebSocket and its claim;
- MAX_WAITING wait at once, MAX_WAITING_OF_SOURCE of them from one source. A further one ends the oldest of
  its source, or of the source that has the most;
- a source may begin BURST connections, and RATE more in each second. One that is admitted does not count;
- a crowd's port gives more time, and more places to one source: members may share an address;
- a source is an IPv4 address, or the first 64 bits of an IPv6 address.
"""

from __future__ import annotations

import asyncio
import ssl
import time
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from ipaddress import IPv6Address, ip_address
from typing import Final

from ledgerfed.transport.crowd import slack
from ledgerfed.transport.tunnel.loop import spawn

HANDSHAKE_SECONDS = 10.0
MAX_UNADMITTED_BYTES: Final = 1 << 14
MAX_WAITING, MAX_WAITING_OF_SOURCE = 256, 64
BURST, RATE = 200, 20
_MOST_SOURCES: Final = 1 << 14


def source_of(host: str) -> bytes:
    """Return what the limits count a caller's IP address as."""
    address = ip_address(host.partition("%")[0])
    if isinstance(address, IPv6Address) and address.ipv4_mapped is not None:
        return address.ipv4_mapped.packed
    return address.packed[:8]


class Allowance:
    """How many connections each source may still begin: a token bucket for each."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._left: dict[bytes, tuple[float, float]] = {}

    def take(self, source: bytes) -> bool:
        """Count a connection, if the source may begin one."""
        now = self._clock()
        left, at = self._left.pop(source, (BURST, now))
        left = min(BURST, left + RATE * (now - at))
        self._left[source] = left - 1 if left >= 1 else left, now
        if len(self._left) > _MOST_SOURCES:
            del self._left[next(iter(self._left))]
        return left >= 1

    def give_back(self, source: bytes) -> None:
        """Do not count a connection after all."""
        if source in self._left:
            left, at = self._left[source]
            self._left[source] = left + 1, at


class Arrivals:
    """The connections of a port that wait to be admitted; `tls` returns its context at present."""

    def __init__(self, tls: Callable[[], ssl.SSLContext]) -> None:
        self.tls = tls
        self._allowance = Allowance()
        self._waiting: dict[asyncio.Protocol, Arrival] = {}

    def enter(self, arrival: Arrival) -> bool:
        """Let a connection wait if its source may begin one, and make room for it."""
        if not self._allowance.take(arrival.source):
            return False
        counts = Counter(one.source for one in self._waiting.values())
        if counts[arrival.source] >= MAX_WAITING_OF_SOURCE * slack():
            self._end_oldest(arrival.source)
        elif len(self._waiting) >= MAX_WAITING:
            self._end_oldest(counts.most_common(1)[0][0])
        self._waiting[arrival.served] = arrival
        return True

    def leave(self, arrival: Arrival) -> None:
        """Forget a connection that has ended."""
        self._waiting.pop(arrival.served, None)

    def admit(self, served: asyncio.Protocol) -> None:
        """Lift the limits of the connection that a protocol serves."""
        if (arrival := self._waiting.pop(served, None)) is not None:
            self._allowance.give_back(arrival.source)
            arrival.hand_over()

    def end_all(self) -> None:
        """End the connections that wait."""
        for arrival in [*self._waiting.values()]:
            arrival.end()

    def _end_oldest(self, source: bytes) -> None:
        next(one for one in self._waiting.values() if one.source == source).end()


class Arrival(asyncio.Protocol):
    """A connection until it is admitted: it sets up TLS, and then counts what it passes on to `served`.

    asyncio's own TLS servers show no connection before its handshake is over, so nothing could limit them.
    """

    _plain: asyncio.Transport
    _deadline: asyncio.TimerHandle | None = None

    def __init__(self, arrivals: Arrivals, served: asyncio.Protocol) -> None:
        self._arrivals, self.served = arrivals, served
        self.source = b""
        self._secured: asyncio.Transport | None = None
        self._early, self._received = b"", 0

    def connection_made(self, transport: asyncio.Transport) -> None:  # type: ignore[override]
        self._plain = transport
        peer = transport.get_extra_info("peername")
        self.source = b"" if peer is None else source_of(peer[0])
        if not self._arrivals.enter(self):
            transport.abort()
            return
        transport.pause_reading()
        self._deadline = asyncio.get_running_loop().call_later(HANDSHAKE_SECONDS * slack(), self.end)
        spawn(self._secure())

    def data_received(self, data: bytes) -> None:
        self._received += len(data)
        if self._received > MAX_UNADMITTED_BYTES:
            self.end()
        elif self._secured is None:
            self._early += data  # it came with the last message of the handshake
        else:
            self.served.data_received(data)

    def connection_lost(self, exc: Exception | None) -> None:
        self._leave()
        if self._secured is not None:
            self.served.connection_lost(exc)

    def hand_over(self) -> None:
        """Let `served` have the connection to itself."""
        self._leave()
        if self._secured is not None and not self._plain.is_closing():
            self._secured.set_protocol(self.served)

    def end(self) -> None:
        """End the connection at once."""
        self._leave()
        self._plain.abort()

    def _leave(self) -> None:
        self._arrivals.leave(self)
        if self._deadline is not None:
            self._deadline.cancel()

    async def _secure(self) -> None:
        secured, loop = None, asyncio.get_running_loop()
        with suppress(OSError):  # the caller speaks no TLS, or has gone
            if not self._plain.is_closing():
                tls = self._arrivals.tls()
                secured = await loop.start_tls(
                    self._plain, self, tls, server_side=True, ssl_shutdown_timeout=1
                )
        if secured is None or self._plain.is_closing():
            self.end()
            return
        self._secured = secured
        self.served.connection_made(secured)
        if self._early:
            self.served.data_received(self._early)
