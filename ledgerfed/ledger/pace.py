"""Says when a reader should poll the chain again: about once a block, whatever the chain's block time.

Providers count every call, and a chain may make a block each second or each minute. So the reader reports the
number of each head, and the block time is estimated from the last few. While no block comes, the pauses grow.
"""

from __future__ import annotations

from collections import deque
from typing import Final

LONGEST_PAUSE: Final = 10.0
"""In seconds. A chain that cannot be reached is noticed so soon, however slow its blocks are."""
_SIGHTINGS: Final = 5
"""The block time is averaged over so many different heads."""
_LONGEST_LAG: Final = 8
"""A head that is up to so many blocks too low is from a provider's node that lags, not from a new chain."""


class Pace:
    """Learns a chain's block time from the heads that a reader sees.

    Polls are at least `shortest` seconds apart. Times are seconds on one monotonic clock. Only polls that
    succeed are reported; after one that fails, the reader must pause by itself.
    """

    def __init__(self, shortest: float) -> None:
        self._shortest = shortest
        # Each new head, with the time when it was first seen; the newest last.
        self._sightings: deque[tuple[int, float]] = deque(maxlen=_SIGHTINGS)
        self._polled_at = 0.0

    def saw(self, head: int, now: float) -> None:
        """Note a poll, and the number of the newest block that it found."""
        self._polled_at = now
        if self._sightings:
            highest_head, _ = self._sightings[-1]
            if head < highest_head - _LONGEST_LAG:  # a new chain, whose block time is unknown
                self._sightings.clear()
            elif head <= highest_head:
                return
        self._sightings.append((head, now))

    def pause(self, now: float) -> float:
        """Return the seconds until the next poll is due, 0 if it is.

        While no block comes, each pause is as long as all since the last block together.
        """
        if not self._sightings:
            return 0.0
        first_head, first_seen_at = self._sightings[0]
        last_head, last_seen_at = self._sightings[-1]
        block_seconds = 0.0
        if last_head > first_head:
            block_seconds = (last_seen_at - first_seen_at) / (last_head - first_head)
        seconds_without_block = self._polled_at - last_seen_at
        interval = min(max(block_seconds, seconds_without_block), LONGEST_PAUSE)
        interval = max(self._shortest, interval)
        return max(0.0, self._polled_at + interval - now)
