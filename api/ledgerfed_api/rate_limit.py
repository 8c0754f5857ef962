"""The limits on requests that change something: their size, and how many a sender makes in a minute.

Internal: it may change in any release.
"""

from __future__ import annotations

import threading
from collections import deque
from typing import Final

from ledgerfed_api.problems import TooManyError

MOST_REQUESTS, SECONDS, MOST_BYTES = 60, 60.0, 1 << 18
_MOST_KEPT: Final = 10_000


class RateLimit:
    """The newest requests of all senders; threads may share it."""

    def __init__(self) -> None:
        self._lock, self._newest = threading.Lock(), deque[tuple[float, str]](maxlen=_MOST_KEPT)

    def count(self, sender: str, now: float) -> None:
        """Count a request; TooManyError: it is one too many."""
        with self._lock:
            while self._newest and self._newest[0][0] <= now - SECONDS:
                self._newest.popleft()
            if sum(who == sender for _, who in self._newest) >= MOST_REQUESTS:
                raise TooManyError(
                    f"at most {MOST_REQUESTS} such requests are taken in a minute; wait a little"
                )
            self._newest.append((now, sender))
