"""When an idle reader should look at the chain again: about once a block, whatever the chain's block time."""

from __future__ import annotations

from collections import deque
from typing import Final

LONGEST_PAUSE: Final = 10.0
"""Seconds: a chain that is away is noticed so soon, however slow its blocks are."""
_SIGHTINGS: Final = 5
_LAG: Final = 8
"""A head that is up to so many blocks too low is from a provider's node that lags, not from a new chain."""


class Pace:
    """Learns a chain's block time from the heads that a reader sees.

    Looks are at least `shortest` seconds apart. Times are seconds on one monotonic clock.
    """

    def __init__(self, shortest: float) -> None:
        self._shortest = shortest
        self._heads: deque[tuple[int, float]] = deque(maxlen=_SIGHTINGS)
        self._polled = 0.0

    def saw(self, head: int, now: float) -> None:
        """Note a poll, and the number of the newest block that it found."""
        self._polled = now
        if self._heads and head < self._heads[-1][0] - _LAG:
            self._heads.clear()
        if not self._heads or head > self._heads[-1][0]:
            self._heads.append((head, now))

    def pause(self, now: float) -> float:
        """Return the seconds until the next poll is due, 0 if it is.

        While no block comes, each pause is as long as all since the last block together.
        """
        if not self._heads:
            return 0.0
        (first, began), (last, found) = self._heads[0], self._heads[-1]
        usual = (found - began) / (last - first) if last > first else 0.0
        between = max(self._shortest, min(max(usual, self._polled - found), LONGEST_PAUSE))
        return max(0.0, self._polled + between - now)
