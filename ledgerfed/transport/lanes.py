"""Keeps apart the traffic that shares a node's links: the consortium's own, and a lane for each study.

Rules:
- the topic of an envelope names the lane. Whatever comes on a lane that is not open here is dropped unread;
- each lane has its own queue of messages to send, and the lanes take turns;
- each lane has its own threads and places for requests, so a slow answer in one delays none in another.
"""

from __future__ import annotations

import logging
import threading
from collections import Counter, defaultdict, deque
from collections.abc import Callable
from contextlib import suppress
from typing import Final, Protocol

from ledgerfed.transport.envelope import EVERYONE
from ledgerfed.transport.in_process import MAX_MESSAGE_BYTES, MAX_WAITING, Newest

OWN: Final = ""
"""The lane of all topics that name no other."""
MAX_SEALED_BYTES: Final = MAX_MESSAGE_BYTES + 48 * 1024
"""The largest message on a study's lane: the largest content, with its keys for 480 members."""
MAX_AT_ONCE: Final = 4
"""The most requests of one member on one lane that are answered at the same time; of all, ANSWERERS."""
ANSWERERS: Final = 16
_STUDY: Final = "study 0x"
Receivers = int | tuple[int, ...]
"""One member, EVERYONE, or some."""
_log = logging.getLogger(__name__)


def study_lane(contract: bytes) -> str:
    """Return the lane of the study with this contract, which is also the topic of all its envelopes."""
    return _STUDY + contract.hex()


def lane_of(topic: str) -> str:
    """Return the lane of an envelope's topic."""
    return topic if topic.startswith(_STUDY) else OWN


def largest_on(topic: str) -> int:
    """Return the most bytes that an envelope with this topic may carry."""
    return MAX_MESSAGE_BYTES if lane_of(topic) == OWN else MAX_SEALED_BYTES


class LaneEnd(Protocol):
    """Takes what comes on a lane; an `author` is the address that has signed the envelope."""

    def admits(self, author: bytes) -> bool:
        """Return whether this member may speak on the lane."""

    def deliver(self, author: bytes, data: bytes) -> None:
        """Take a published message."""

    def answer(self, author: bytes, data: bytes, *, is_to_all: bool) -> bytes | None:
        """Return the answer to a request, None for no answer."""


class Answerers:
    """Answers the requests of one lane; a thread lives only while requests wait."""

    def __init__(self, name: str, at_once: int = MAX_AT_ONCE, threads: int = ANSWERERS) -> None:
        self._name, self._at_once, self._most_threads = name, at_once, threads
        self._lock = threading.Lock()
        self._taken_places: Counter[int] = Counter()  # by sender
        self._waiting: deque[tuple[int, Callable[[], None]]] = deque()
        self._threads: set[threading.Thread] = set()
        self._is_closed = False

    def submit(self, sender: int, answer: Callable[[], None]) -> None:
        """Let a thread call `answer`, unless all places of this sender are taken, or the lane is closed."""
        with self._lock:
            if self._is_closed or self._taken_places[sender] >= self._at_once:
                return
            self._taken_places[sender] += 1
            self._waiting.append((sender, answer))
            if len(self._threads) < self._most_threads:
                thread = threading.Thread(target=self._answer_waiting, name=self._name, daemon=False)
                with suppress(RuntimeError):  # Python is ending
                    thread.start()
                    self._threads.add(thread)

    def close(self) -> None:
        """Wait for the answers that have begun, and drop the other requests."""
        with self._lock:
            self._is_closed = True
            self._waiting.clear()
            threads = tuple(self._threads)
        for thread in threads:
            thread.join()

    def _answer_waiting(self) -> None:
        while True:
            with self._lock:
                if not self._waiting:
                    self._threads.remove(threading.current_thread())
                    return
                sender, answer = self._waiting.popleft()
            try:
                answer()
            except BaseException:  # noqa: BLE001 - `Stopped` too: the other requests go on
                _log.debug("%s: an answer failed", self._name, exc_info=True)
            with self._lock:
                self._taken_places[sender] -= 1


class SendQueue:
    """The messages that wait to be published; safe to use from several threads."""

    def __init__(self) -> None:
        self._lanes: defaultdict[str, Newest[tuple[str, bytes, Receivers]]] = defaultdict(Newest)
        self._changed = threading.Condition()
        self._is_closed = False

    def put(self, topic: str, data: bytes, receiver: Receivers = EVERYONE) -> None:
        """Queue a message; if its lane is full, the oldest of that lane is dropped."""
        with self._changed:
            message = topic, data, receiver
            self._lanes[lane_of(topic)].keep(len(data), message, MAX_WAITING, 2 * MAX_SEALED_BYTES)
            self._changed.notify()

    def take(self) -> tuple[str, bytes, Receivers] | None:
        """Wait for the next topic, data and receiver, of the lane whose turn it is; None once closed."""
        with self._changed:
            self._changed.wait_for(lambda: self._lanes or self._is_closed)
            if self._is_closed:
                return None
            lane = next(iter(self._lanes))
            waiting = self._lanes.pop(lane)
            _, message = waiting.popleft()
            if waiting:
                self._lanes[lane] = waiting
            return message

    def close(self) -> None:
        with self._changed:
            self._is_closed = True
            self._changed.notify()
