"""Long messages are announced, and each receiver pulls them in `pieces`: pushed, they would fill slow links.

Rules:
- a member's long messages are pulled one at a time, in their order, so one that trickles delays only its own.
  Short messages overtake them;
- like any message, a long one may be lost with its link.
"""

from __future__ import annotations

import struct
from dataclasses import dataclass
from typing import Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.transport.envelope import MAX_TOPIC_BYTES
from ledgerfed.transport.lanes import largest_on
from ledgerfed.transport.pieces import WINDOW_BYTES

ANNOUNCEMENT: Final = "long message"
"""The topic of announcements."""
LONG_BYTES: Final = WINDOW_BYTES // 2
"""Shorter messages fit into a router's queue, and their sender transmits them only once."""
PULL_SECONDS: Final = 1200.0
"""The largest message takes so long at 112 kbit/s."""
_HEAD: Final = struct.Struct(">32sI")


@dataclass(frozen=True, slots=True)
class Announcement:
    """Says that its sender keeps a message of `size` bytes on a `topic`, under a `name` of 32 bytes."""

    name: bytes
    size: int
    topic: str

    def __post_init__(self) -> None:
        if not LONG_BYTES < self.size <= largest_on(self.topic):
            raise InvalidValueError(f"no long message on {self.topic!r} has {self.size} bytes")

    def to_bytes(self) -> bytes:
        return _HEAD.pack(self.name, self.size) + self.topic.encode()

    @classmethod
    def from_bytes(cls, data: bytes) -> Announcement:
        """Parse what `to_bytes` returns; InvalidValueError: it is malformed."""
        if not 0 < len(data) - _HEAD.size <= MAX_TOPIC_BYTES:
            raise InvalidValueError(f"no announcement has {len(data)} bytes")
        name, size = _HEAD.unpack_from(data)
        return cls(name, size, data[_HEAD.size :].decode("utf-8", "replace"))
