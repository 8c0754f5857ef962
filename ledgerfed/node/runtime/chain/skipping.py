"""Makes the rest of a window's blocks at once on the embedded chain, if every member has waived it.

Rules:
- all present members of the consortium count, whatever their studies. One that is away or silent has not
  waived;
- a waiver counts for VALID_SECONDS, longer in a crowd, while the blocks that it names are on the chain, and
  none of its contracts has had an event since;
- nothing is skipped while a transaction waits: it may be an objection;
- a node without a round sends no waiver by itself, so the host asks all. If all have sent one unasked lately,
  it first gives them UNASKED_SECONDS to do so again;
- each skip needs an event since the last, so no member can have blocks made without end.
"""

from __future__ import annotations

import logging
import threading
import time
from collections.abc import Callable, Collection, Iterable
from math import inf
from typing import Final

from chain_devnet.chain import Chain
from chain_devnet.store import LogFilter
from ledgerfed.errors import LedgerFedError
from ledgerfed.membership.settings import DEEPEST_FORK
from ledgerfed.node.runtime.chain.waiver import VALID_SECONDS, Seen, Waiver
from ledgerfed.protocol.quorum import at_least
from ledgerfed.transport.crowd import crowd_factor

Ask = Callable[[int], Iterable[tuple[bytes, Waiver]]]
"""Asks all members for a waiver up to a block; yields the addresses of those that give one, with it."""
UNASKED_SECONDS: Final = 1.0
"""Longer in a crowd."""
_log = logging.getLogger(__name__)


class Skipping:
    """Collects the waivers of the `members`, by address; safe to use from several threads."""

    def __init__(
        self,
        chain: Chain,
        members: Callable[[], Collection[bytes]],
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._chain, self._members, self._clock = chain, members, clock
        self._waivers: dict[bytes, tuple[Waiver, float]] = {}
        self._asked_for = self._skipped_to = 0
        self._asking = threading.Lock()
        self._has_skipped = threading.Event()
        self._unasked_at: dict[bytes, float] = {}

    def take(self, member: bytes, waiver: Waiver, *, was_asked: bool = False) -> None:
        """Keep a member's waiver, and make the blocks that all have waived."""
        with self._chain.lock:
            if not was_asked:
                self._unasked_at[member] = self._clock()
            present = self._present()
            if member in present and present[member].serial >= waiver.serial:
                return
            self._waivers[member] = waiver, self._clock()
            if (until := self._waived_until()) is not None:
                self._skip(until)

    def ask_the_others(self, until: int, ask: Ask) -> None:
        """Ask once for each window, in a thread."""
        with self._chain.lock:
            is_new = until != self._asked_for and self._is_ahead(until)
            if not is_new or not self._asking.acquire(blocking=False):
                return
            self._asked_for = until
            self._has_skipped.clear()
            patience = self._patience()

        def run() -> None:
            try:
                if not self._has_skipped.wait(patience):
                    for member, waiver in ask(until):
                        self.take(member, waiver, was_asked=True)
            finally:
                self._asking.release()

        threading.Thread(target=run, name="asking for waivers", daemon=True).start()

    def _patience(self) -> float:
        """Return the seconds to wait before all are asked."""
        members = self._members()
        crowd = crowd_factor(len(members))
        lately = self._clock() - VALID_SECONDS * crowd
        have_rounds = all(self._unasked_at.get(member, -inf) > lately for member in members)
        return UNASKED_SECONDS * crowd if have_rounds else 0.0

    def _skip(self, until: int) -> None:
        try:
            self._chain.mine(until - self._chain.head.header.number)
        except LedgerFedError as error:
            _log.error("the waived blocks were not made: %s; the window takes its time", error)
        self._skipped_to = until
        self._has_skipped.set()

    def _present(self) -> dict[bytes, Waiver]:
        now, members = self._clock(), self._members()
        kept, valid = self._waivers.items(), VALID_SECONDS * crowd_factor(len(members))
        return {key: waiver for key, (waiver, at) in kept if key in members and now - at < valid}

    def _is_ahead(self, until: int) -> bool:
        return (
            not self._chain.watches.have_ended and 0 < until - self._chain.head.header.number <= DEEPEST_FORK
        )

    def _waived_until(self) -> int | None:
        members = self._members()
        waivers = {member: one for member, one in self._present().items() if self._is_ahead(one.until)}
        if not waivers or not at_least(len(members), members).is_met(waivers):
            return None
        seen = {one for waiver in waivers.values() for one in waiver.seen}
        is_due = self._has_events_after(self._skipped_to) and not self._chain.pool_content().pending
        return min(one.until for one in waivers.values()) if is_due and all(map(self._stands, seen)) else None

    def _stands(self, seen: Seen) -> bool:
        is_known = seen.number <= self._chain.head.header.number
        block = self._chain.store.block(seen.number) if is_known else None
        is_on_chain = block is not None and block.hash == seen.hash
        return is_on_chain and not self._has_events_after(seen.number, seen.contract)

    def _has_events_after(self, number: int, *contracts: bytes) -> bool:
        return bool(
            self._chain.store.logs(LogFilter(number + 1, self._chain.head.header.number, contracts), 1)
        )
