"""Limits how many of a node's studies begin rounds at the same time, so that each round ends in its windows.

Rules:
- only the first leaf of a round waits for a turn. A node joins at once any round in which another member has
  committed, so nodes with different studies never wait for each other's turns, and no update is left out;
- the study whose round has been open longest goes first. All nodes see that on the chain, so they mostly
  choose alike, and a study with endless rounds goes last after each;
- a round takes a place for LEASE_SECONDS at most: one that trains for hours, or lacks members, blocks nobody.

Internal: it may change in any release.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Final

from ledgerfed.protocol.transcript import Phase
from ledgerfed.runtime.running import DutyStep, Running

AT_ONCE: Final = 3
LEASE_SECONDS: Final = 20.0


@dataclass(frozen=True, slots=True, order=True)
class OpenRound:
    """The round of the study with this `contract`, whose commit window began in the block `since`."""

    since: int
    contract: bytes
    opened_at: bytes


class Turns:
    """The rounds of one node's studies that wait or have begun; safe to use from several threads."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock, self._lock = clock, threading.Lock()
        self._waiting: dict[bytes, tuple[OpenRound, Callable[[], None]]] = {}
        self._begun: dict[bytes, tuple[bytes, float]] = {}

    def may_begin(self, wanted: OpenRound, wake: Callable[[], None]) -> bool:
        """Return whether a round may begin; if not, `wake` is called when it may."""
        with self._lock:
            self._forget_others(wanted)
            if wanted.contract not in self._begun:
                self._waiting[wanted.contract] = wanted, wake
                self._hand_out()
            return wanted.contract in self._begun

    def saw(self, current: OpenRound, *, has_begun: bool) -> None:
        """Note a study's present round, and whether members have committed in it."""
        with self._lock:
            self._forget_others(current)
            if has_begun:
                self._waiting.pop(current.contract, None)
                self._begun.setdefault(current.contract, (current.opened_at, self._clock()))
            self._hand_out()

    def leave(self, contract: bytes) -> None:
        """Forget a study that stops."""
        with self._lock:
            self._waiting.pop(contract, None)
            self._begun.pop(contract, None)
            self._hand_out()

    @contextmanager
    def duty(self, running: Running) -> Iterator[DutyStep]:
        """Let a study's agent wait for its turn."""
        agent, contract = running.agent, running.setup.file.federation.contract

        def current() -> OpenRound:
            return OpenRound(agent.view.end, contract, agent.view.opened_at)

        def has_begun() -> bool:
            return agent.view.phase is not Phase.OPEN or bool(agent.node.inbox.notebook.leaves)

        def wake() -> None:
            running.transport.wake(agent.index)

        agent.has_turn = lambda: has_begun() or self.may_begin(current(), wake)
        try:
            yield lambda: self.saw(current(), has_begun=has_begun())
        finally:
            self.leave(contract)

    def _forget_others(self, current: OpenRound) -> None:
        """Forget the study's rounds before this one."""
        contract = current.contract
        if contract in self._begun and self._begun[contract][0] != current.opened_at:
            del self._begun[contract]
        if contract in self._waiting and self._waiting[contract][0].opened_at != current.opened_at:
            del self._waiting[contract]

    def _hand_out(self) -> None:
        now = self._clock()
        free = AT_ONCE - sum(now - began < LEASE_SECONDS for _, began in self._begun.values())
        for first, wake in sorted(self._waiting.values(), key=lambda one: one[0])[: max(0, free)]:
            del self._waiting[first.contract]
            self._begun[first.contract] = first.opened_at, now
            wake()
