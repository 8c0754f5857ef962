"""A port of loopback that leads to the links of a node's one port, for zenoh, which can only dial TCP.

Whoever else connects to it still needs a member's key for the inner TLS.
"""

from __future__ import annotations

import asyncio
import logging
import socket
import time
from contextlib import closing
from typing import Final

from ledgerfed.errors import LedgerFedError
from ledgerfed.transport.pins import split_pin
from ledgerfed.transport.tunnel.address import LINK, place_of
from ledgerfed.transport.tunnel.carrying import carry, local_socket
from ledgerfed.transport.tunnel.dial import dial
from ledgerfed.transport.tunnel.loop import in_loop, spawn
from ledgerfed.transport.tunnel.outer import Target
from ledgerfed.transport.tunnel.services import LOOPBACK, Key

TELL_SECONDS = 10.0
"""A link that has failed for so long is told of; nodes start and reconnect at different times."""
MAX_AT_ONCE: Final = 4
_log = logging.getLogger(__name__)


class Forwarder:
    """Listens at `port` until it is closed; `url` has a pin if the key of its node is known."""

    def __init__(self, url: str, key: Key) -> None:
        self._target, self._key = Target(place_of(url), LINK, split_pin(url)[1]), key
        self._listener = local_socket()
        self._listener.bind((LOOPBACK, 0))
        self._listener.listen()
        self.port: int = self._listener.getsockname()[1]
        self.failure = ""
        """Why the link has failed for TELL_SECONDS; empty if it has not."""
        self._failing_since: float | None = None
        self._tasks: set[asyncio.Task[None]] = set()
        self._accepting = in_loop(self._start())

    def close(self) -> None:
        """Stop listening, and end the connections."""
        in_loop(self._stop())

    async def _start(self) -> asyncio.Task[None]:
        return spawn(self._accept())

    async def _stop(self) -> None:
        for task in (self._accepting, *self._tasks):
            task.cancel()
        await asyncio.wait([self._accepting])
        self._listener.close()

    async def _accept(self) -> None:
        while True:
            try:
                inner, _ = await asyncio.get_running_loop().sock_accept(self._listener)
            except OSError as error:  # such as too many open files
                self._note_failure(f"no link to {self._target.place} can be opened: {error.strerror}")
                await asyncio.sleep(1)
                continue
            if len(self._tasks) >= MAX_AT_ONCE:
                inner.close()
                continue
            self._tasks.add(task := spawn(self._forward(inner)))
            task.add_done_callback(self._tasks.discard)

    async def _forward(self, inner: socket.socket) -> None:
        with closing(inner):
            try:
                outer = await dial(self._target, self._key)
            except LedgerFedError as error:
                self._note_failure(str(error))
                return
            self.failure, self._failing_since = "", None
            await carry(outer, inner)

    def _note_failure(self, why: str) -> None:
        now = time.monotonic()
        self._failing_since = self._failing_since or now
        if now - self._failing_since >= TELL_SECONDS and why != self.failure:
            self.failure = why
            _log.warning("no link: %s", why)
