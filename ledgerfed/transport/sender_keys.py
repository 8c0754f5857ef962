"""The keys with which a study's members write to all others, so that a message need not name each reader.

Rules:
- a node draws a key for one set of readers, and keeps it in memory. Any change of the set makes a new key,
  so a removed member reads nothing new;
- a reader fetches the key when a message names it. Until it must have it, messages carry a sealed content
  key for it too;
- a message that comes before its key waits for it, within the limits of an inbox.
"""

from __future__ import annotations

import secrets
import threading
import time
from collections import defaultdict
from collections.abc import Callable, Collection
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from math import inf
from typing import Final

from ledgerfed.errors import LedgerFedError
from ledgerfed.transport.in_process import Newest
from ledgerfed.transport.lanes import Answerers
from ledgerfed.transport.study_cipher import name_of

SENDER_KEY: Final = "sender key"
"""The request for a member's present key."""
KEY_BYTES: Final = 32
ASK_SECONDS: Final = 0.5
"""The least time between two fetches from one member."""
TRIES: Final = 3
KEY_SECONDS = 3.0
"""How long a key may be on its way."""


class OwnKey:
    """This node's key, and the readers that it was given to; safe to use from several threads."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._key = b""
        self._readers: frozenset[bytes] | None = None
        self._given: dict[bytes, float] = {}

    def for_readers(self, present: Callable[[], Collection[bytes]]) -> tuple[bytes, frozenset[bytes]]:
        """Return the key for the `present` readers, and those of them that do not have it."""
        with self._lock:
            return self._renewed(present)

    def give(self, reader: bytes, present: Callable[[], Collection[bytes]]) -> bytes:
        """Return the key to one of the `present` readers, and nothing to another."""
        with self._lock:
            key, _ = self._renewed(present)
            if reader not in (self._readers or ()):
                return b""
            self._given.setdefault(reader, time.monotonic())
            return key

    def _renewed(self, present: Callable[[], Collection[bytes]]) -> tuple[bytes, frozenset[bytes]]:
        if (readers := frozenset(present())) != self._readers:
            self._key, self._readers, self._given = secrets.token_bytes(KEY_BYTES), readers, {}
        arrived = time.monotonic() - KEY_SECONDS
        return self._key, readers - {reader for reader, at in self._given.items() if at <= arrived}


@dataclass(slots=True)
class _Sender:
    key: bytes = field(default=b"", repr=False)
    name: bytes = b""
    asked: float = -inf
    is_asking: bool = False
    waiting: Newest[Callable[[], object]] = field(default_factory=Newest)


class OthersKeys:
    """The other members' keys; `ask` fetches one by its member's address, or raises LedgerFedError."""

    def __init__(self, ask: Callable[[bytes], bytes], name: str) -> None:
        self._ask = ask
        self._lock = threading.RLock()
        self._senders: defaultdict[bytes, _Sender] = defaultdict(_Sender)
        self._askers, self._is_closed = Answerers(name), False

    def get(self, author: bytes, name: bytes) -> bytes | None:
        """Return an author's key of this name; if it is not here, begin to fetch it and return None."""
        with self._lock:
            sender = self._senders[author]
            if sender.name == name:
                return sender.key
            if not sender.is_asking and (sender.waiting or time.monotonic() - sender.asked >= ASK_SECONDS):
                sender.is_asking = True
                self._askers.submit(int.from_bytes(author), partial(self._fetch, author))
            return None

    def hold(self, author: bytes, name: bytes, size: int, take: Callable[[], object]) -> None:
        """Call `take` once the author has told its key; messages under an older one are then lost."""
        with self._lock:
            self._senders[author].waiting.keep(size, take)
            if self.get(author, name) is not None:
                self._release(self._senders[author])

    def close(self) -> None:
        self._is_closed = True
        self._askers.close()

    def _fetch(self, author: bytes) -> None:
        key, sender = b"", self._senders[author]
        for _ in range(TRIES):
            with suppress(LedgerFedError):  # its next message begins another fetch
                key = b"" if self._is_closed else self._ask(author)
            if key or not sender.waiting:
                break
        with self._lock:
            if len(key) == KEY_BYTES:
                sender.key, sender.name = key, name_of(key)
                self._release(sender)
            sender.asked, sender.is_asking = time.monotonic(), False

    def _release(self, sender: _Sender) -> None:
        waiting, sender.waiting = sender.waiting, Newest()
        for _, take in waiting:
            take()
