"""Moves long answers in pieces, which the receiver asks for one after the other.

A zenoh router that passes a message to a full link reads nothing else from its sender meanwhile, and ends
that link after some seconds. So receivers keep the links from filling. Rules:
- a request says how many bytes its first piece may have. A request to all does not, and gets whole answers;
- a piece is sized to wait about PIECE_SECONDS on the way, so other messages wait no longer behind it;
- the transfers to one node share WINDOW_BYTES, for which a router's queue has room;
- both sides keep an unfinished transfer for KEPT_SECONDS, and the same request continues it;
- each side keeps at most KEPT_BYTES for a member.
"""

from __future__ import annotations

import struct
import threading
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from math import inf
from typing import Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.transport.lanes import MAX_SEALED_BYTES
from ledgerfed.transport.peer_tracker import MAX_A_SECOND

PIECE: Final = "piece"
"""The request for a further piece. The answer is empty if the transfer is not known any more."""
PIECE_SECONDS: Final = 0.5
FIRST_BYTES: Final = 1 << 15
STEP_BYTES: Final = 1 << 13
"""Added to each piece, so that transfers on one line come to equal shares."""
MOST_GROWTH: Final = 4
WINDOW_BYTES: Final = 1 << 20
IDLE_SECONDS: Final = 2.0
"""After such a pause, pieces start small again: others may use the line by now."""
KEPT_SECONDS: Final = 120.0
KEPT_BYTES: Final = 2 * MAX_SEALED_BYTES
MOST_KEPT: Final = 64
_GAP_SECONDS: Final = 2 / MAX_A_SECOND
"""Requests for pieces take at most half of the messages that a member accepts."""
_QUESTION: Final = struct.Struct(">32sII")
"""The transfer's name, and the piece's offset and size."""


@dataclass(slots=True)
class Transfer:
    """What has been `received` of the `total` bytes that a member keeps under a `name`."""

    name: bytes
    total: int
    received: bytearray

    @property
    def missing(self) -> int:
        """The number of bytes that are still to come."""
        return max(0, self.total - len(self.received))

    def question(self, size: int) -> bytes:
        """Return the request for the next `size` bytes."""
        return _QUESTION.pack(self.name, len(self.received), size)


class Unfinished[Value]:
    """The state of transfers between two pieces, by a member's address and a name; for several threads."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock, self._lock = clock, threading.Lock()
        self._kept: defaultdict[bytes, dict[bytes, tuple[float, int, Value]]] = defaultdict(dict)

    def keep(self, member: bytes, name: bytes, value: Value, size: int) -> None:
        """Keep a value of `size` bytes; the member's oldest ones make room."""
        with self._lock:
            kept = self._kept[member]
            kept[name] = self._clock(), size, value
            while len(kept) > MOST_KEPT or sum(taken for _, taken, _ in kept.values()) > KEPT_BYTES:
                del kept[next(iter(kept))]

    def take(self, member: bytes, name: bytes) -> Value | None:
        """Remove and return a value; None if there is none."""
        with self._lock:
            entry = self._kept[member].pop(name, None)
        return None if entry is None else entry[2]

    def expire(self) -> None:
        """Drop what nobody has asked for in KEPT_SECONDS."""
        oldest = self._clock() - KEPT_SECONDS
        with self._lock:
            for member, kept in self._kept.items():
                self._kept[member] = {name: entry for name, entry in kept.items() if entry[0] > oldest}


def serve_piece(offered: Unfinished[bytes], member: bytes, question: bytes) -> bytes:
    """Return the piece that a member asks for; InvalidValueError: the question is malformed."""
    if len(question) != _QUESTION.size:
        raise InvalidValueError(f"a request for a piece has {_QUESTION.size} bytes, got {len(question)}")
    name, start, size = _QUESTION.unpack(question)
    whole = offered.take(member, name) or b""
    end = start + min(size, WINDOW_BYTES)
    if end < len(whole):
        offered.keep(member, name, whole, len(whole))
    return whole[start:end]


@dataclass(slots=True)
class _Path:
    """The way to a member: the next piece's `size`, the shortest round trip, and two monotonic times."""

    size: int = FIRST_BYTES
    round_trip: float = inf
    last_piece: float = -inf
    next_request: float = -inf


class FlowControl:
    """Sizes and paces the pieces that one node asks for; safe to use from several threads."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock, self._lock = clock, threading.Lock()
        self._paths: defaultdict[int, _Path] = defaultdict(_Path)
        self._transfers = 0

    @property
    def is_busy(self) -> bool:
        """Whether transfers are under way, behind which other answers may wait."""
        return self._transfers > 0

    @contextmanager
    def transferring(self) -> Iterator[None]:
        """Take a share of the window while the `with` block lasts."""
        with self._lock:
            self._transfers += 1
        try:
            yield
        finally:
            with self._lock:
                self._transfers -= 1

    def size(self, peer: int) -> int:
        """Return how many bytes to ask a member for."""
        path = self._paths[peer]
        if self._clock() - path.last_piece > IDLE_SECONDS:
            return min(path.size, FIRST_BYTES)
        share = WINDOW_BYTES // max(1, self._transfers)
        return min(path.size, max(FIRST_BYTES, share))

    def reserve_turn(self, peer: int) -> float:
        """Return the seconds to wait before a member is asked for a piece."""
        with self._lock:
            path, now = self._paths[peer], self._clock()
            turn = max(now, path.next_request)
            path.next_request = turn + _GAP_SECONDS
        return turn - now

    def note_round_trip(self, peer: int, seconds: float) -> None:
        """Record how long any answer of a member has taken."""
        path = self._paths[peer]
        path.round_trip = min(path.round_trip, seconds)

    def note_piece(self, peer: int, *, asked: int, received: int, seconds: float) -> None:
        """Size the next piece by this one. A short last piece that was quick says nothing of the line."""
        self.note_round_trip(peer, seconds)
        path = self._paths[peer]
        aim = PIECE_SECONDS + path.round_trip
        if received >= asked or seconds > aim:
            path.size = int(asked * aim / max(seconds, aim / MOST_GROWTH)) + STEP_BYTES
        else:
            path.size = asked
        path.last_piece = self._clock()
