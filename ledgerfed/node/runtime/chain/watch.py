"""Finds out whether a chain is away: it does not answer, hangs, or makes no blocks.

Rules:
- whoever reads the chain anyway tells the watch what it saw. The watch asks the chain itself only when a
  block is overdue, so it costs nothing while the chain works, and takes no busy reader for a dead chain;
- the chain is away if it has never answered and a poll has failed, if all polls have failed for
  GRACE_SECONDS, or if no new block has come within its patience;
- the patience is STILL_SECONDS, or two and a half block times of a slower chain, which may skip a slot.
  A crowd's embedded chain gets more;
- an embedded chain makes no blocks while it rests. It only has to answer, unless somebody `expects` blocks.
"""

from __future__ import annotations

import threading
import time
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import lru_cache
from statistics import median_low
from typing import Final

from ledgerfed.errors import LedgerFedError
from ledgerfed.transport.crowd import slack

STILL_SECONDS: Final = 20.0
GRACE_SECONDS: Final = 5.0
ASK_SECONDS: Final = 3.0
"""The watch waits so long for an answer, and so long between two questions."""
_BLOCKS_MISSED: Final = 2.5


@dataclass(frozen=True, slots=True)
class ChainSight:
    """What is known of a chain at one moment; times are Unix seconds.

    `looked` is the last good look, None before the first. The newest `block` was first seen at `moved`.
    `error` is that of the last poll, empty if it was good.
    """

    looked: float | None
    block: int | None
    moved: float
    patience: float
    error: str
    is_away: bool


class ChainWatch:
    """Watches the chain at `url`, which may be changed; safe to use from several threads.

    A chain that mines `on_demand` makes blocks only for transactions, so it just has to answer. One that
    `is_embedded` skips no slot.
    """

    def __init__(
        self,
        url: str | None,
        *,
        is_embedded: bool = False,
        on_demand: bool = False,
        clock: Callable[[], float] = time.time,
    ) -> None:
        self.url = url
        self._is_embedded, self._on_demand, self._clock = is_embedded, on_demand, clock
        self._lock = threading.Lock()
        self._gaps = deque[float](maxlen=15)
        self._block: int | None = None
        self._polled: float | None = None
        self._moved = self._failing_since = clock()
        self._error = ""
        self._expecting: set[object] = set()

    def expects(self, reader: object, *, blocks: bool) -> None:
        """Record whether one reader of an embedded chain counts blocks."""
        with self._lock:
            (self._expecting.add if blocks else self._expecting.discard)(reader)

    def saw(self, block: int) -> None:
        """Record that the chain has just answered, with the number of its newest block."""
        with self._lock:
            now, before = self._clock(), self._block
            if before is not None and block > before:
                self._gaps.append((now - self._moved) / (block - before))
            if block != before or self._on_demand or (self._is_embedded and not self._expecting):
                self._block, self._moved = block, now
            self._polled, self._error = now, ""

    def failed(self, error: LedgerFedError) -> None:
        """Record that a poll of the chain has failed."""
        with self._lock:
            if not self._error:
                self._failing_since = self._clock()
            self._error = str(error)

    def sight(self) -> ChainSight:
        """Return what is known of the chain now."""
        with self._lock:
            now, patience = self._clock(), self._patience()
            is_failing = self._polled is None or now - self._failing_since >= GRACE_SECONDS
            is_away = (bool(self._error) and is_failing) or now - self._moved > patience
            return ChainSight(
                looked=self._polled,
                block=self._block,
                moved=self._moved,
                patience=patience,
                error=self._error,
                is_away=is_away,
            )

    def block_seconds(self) -> float:
        """Return the usual time between the last blocks; 0 until two have been seen."""
        with self._lock:
            return self._pace()

    def is_due(self) -> bool:
        """Return whether the watch must ask the chain itself."""
        seen = self.sight()
        is_overdue = self._clock() - seen.moved > seen.patience - ASK_SECONDS
        return is_overdue or seen.looked is None or bool(seen.error)

    @contextmanager
    def running(self) -> Iterator[None]:
        """Ask the chain from a thread whenever that is due."""
        over = threading.Event()
        threading.Thread(target=self._watch, args=(over,), name="chain watch", daemon=True).start()
        try:
            yield
        finally:
            over.set()  # it is not waited for: it may hang with the chain, and it holds nothing

    def _watch(self, over: threading.Event) -> None:
        from ledgerfed.ledger.chain import block_number
        from ledgerfed.ledger.rpc import JsonRpc

        @lru_cache(maxsize=1)  # a busy host pays far more for a new connection than for an answer
        def connect(url: str) -> JsonRpc:
            return JsonRpc(url, attempts=1, timeout=ASK_SECONDS * slack())

        pause = ASK_SECONDS
        while not over.wait(pause):
            seen = self.sight()
            pause = max(ASK_SECONDS / 6, seen.moved + seen.patience - ASK_SECONDS - self._clock())
            url = self.url
            if url is not None and self.is_due():
                pause = ASK_SECONDS
                try:
                    self.saw(block_number(connect(url)))
                except LedgerFedError as error:
                    self.failed(error)

    def _pace(self) -> float:
        return median_low(self._gaps) if self._gaps else 0.0

    def _patience(self) -> float:
        pace = self._pace()
        if self._is_embedded and pace < STILL_SECONDS:
            return STILL_SECONDS * slack()
        return max(STILL_SECONDS, _BLOCKS_MISSED * pace)
