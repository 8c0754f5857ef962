"""A study whose plan is complete needs no thread, until a member that was away asks for its documents.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from ledgerfed.transport.lanes import study_lane
from ledgerfed.transport.zenoh_transport import ZenohTransport


@dataclass(slots=True)
class Bell:
    """Stands in for the transport of a study with these `members`, and notes whether one `has_asked`."""

    members: Collection[bytes]
    ring: Callable[[], None] = lambda: None
    has_asked: bool = False

    def admits(self, author: bytes) -> bool:
        return author in self.members

    def deliver(self, author: bytes, data: bytes) -> None:
        """Drop a message, which no round needs."""

    def answer(self, author: bytes, data: bytes, *, is_to_all: bool) -> None:
        """Answer nothing; the member asks again."""
        del author, data, is_to_all
        self.has_asked = True
        self.ring()


@contextmanager
def bell_on(
    links: ZenohTransport, contract: bytes, members: Collection[bytes], ring: Callable[[], None]
) -> Iterator[Bell]:
    """Listen on the lane of the study with this contract, and `ring` at each request."""
    bell, lane = Bell(members, ring), study_lane(contract)
    links.open_lane(lane, bell)
    try:
        yield bell
    finally:
        links.close_lane(lane)
