"""Lets a member ask the running host to take back blocks that its chain lacks.

A host asks the members at every start. One that was away then sends an *appeal* later: the hash of the newest
block of its copy. The host stops its chain, and asks all members as at a start. An appeal proves nothing, so
each member's pause between two that are heard doubles.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from contextlib import suppress
from math import inf
from typing import Final

from ledgerfed.errors import WaitTimeoutError
from ledgerfed.node.runtime.chain.raw_blocks import hash_of
from ledgerfed.node.runtime.chain.replica import Blocks
from ledgerfed.transport.zenoh_transport import ZenohTransport

APPEAL: Final = "chain lacks"
FIRST_PAUSE: Final = 30.0


class Appeals:
    """The appeals that a host has heard; `are_due` says that it should ask the members again."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._next: dict[int, tuple[float, float]] = {}  # by member: when it is heard again, and its pause
        self.are_due = False

    def hear(self, member: int) -> None:
        """Take the appeal of a member whose newest block the chain lacks."""
        heard_from, pause = self._next.get(member, (-inf, FIRST_PAUSE))
        if self._clock() >= heard_from:
            self._next[member] = self._clock() + pause, 2 * pause
            self.are_due = True


def appeal(links: ZenohTransport, host: bytes, copy: Blocks) -> None:
    """Tell the member with the address `host` the hash of the copy's newest block; callers repeat that."""
    addresses = [peer.address for peer in links.peers]
    if host in addresses and len(copy):
        newest = hash_of(copy.read(len(copy) - 1, 1)[0])
        with suppress(WaitTimeoutError):  # it is away, or asks already
            links.request(addresses.index(host), APPEAL, newest, links.index)
