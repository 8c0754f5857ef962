"""Tells a stuck link from a slow one, which zenoh cannot: it only knows how long a message has waited.

A link is stuck if its send buffer stays full while the neighbour acknowledges not one byte. Only Linux tells
that; elsewhere such a link ends with its lease, or when a message has waited too long (`wire`).
"""

from __future__ import annotations

import logging
import select
import sys
import threading
import time
from collections.abc import Callable, Collection
from typing import Final

from ledgerfed.network.connections import Connection, acknowledged, descriptors, shut_down

LOOK_SECONDS: Final = 0.2
_log = logging.getLogger(__name__)


class StallWatch:
    """A thread that ends those of the `linked` connections that are stuck for `seconds`."""

    def __init__(self, linked: Callable[[], Collection[Connection]], seconds: float) -> None:
        self._linked, self._seconds = linked, seconds
        self._changed, self._closed = threading.Event(), threading.Event()
        self._thread = threading.Thread(target=self._watch, daemon=True)
        self._thread.start()

    def links_changed(self) -> None:
        """Have the connections looked up again."""
        self._changed.set()

    def close(self) -> None:
        """Stop watching."""
        self._closed.set()
        self._thread.join()

    def _watch(self) -> None:
        watched: dict[int, Connection] = {}
        since: dict[tuple[int, int], float] = {}
        while sys.platform == "linux" and not self._closed.wait(LOOK_SECONDS):
            if self._changed.is_set():
                self._changed.clear()
                watched = descriptors(self._linked().__contains__)
            now = time.monotonic()
            full = [(one, sent) for one in _full(watched) if (sent := acknowledged(one)) is not None]
            since = {state: since.get(state, now) for state in full}
            for (descriptor, _), began in since.items():
                if now - began >= self._seconds:
                    stuck = watched.pop(descriptor)
                    _log.warning("the neighbour at %s takes no data; its link is ended", stuck.there[0])
                    shut_down(stuck.__eq__)


def _full(watched: Collection[int]) -> set[int]:
    """Return the descriptors that cannot be written to now."""
    asking = select.poll()
    for descriptor in watched:
        asking.register(descriptor, select.POLLOUT)
    return {*watched} - {descriptor for descriptor, _ in asking.poll(0)}
