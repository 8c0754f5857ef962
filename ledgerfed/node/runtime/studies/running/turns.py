"""Limits how many of a node's studies begin rounds at the same time, so that each round ends in its windows.

Rules:
- only the first leaf of a round waits for a turn. A node joins at once any round in which another member has
  committed, so nodes with different studies never wait for each other's turns, and no update is left out;
- the study whose round has been open longest goes first. All nodes see that on the chain, so they mostly
  choose alike, and a study with endless rounds goes last after each;
- each phase of a round keeps its place for LEASE_SECONDS at most: a round that trains for hours, or lacks
  members, holds the others up no longer.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Final

from ledgerfed.node.runtime.running import DutyStep, Running
from ledgerfed.protocol.transcript import Phase

AT_ONCE: Final = 3
LEASE_SECONDS: Final = 40.0
"""The usual length of a window."""


@dataclass(frozen=True, slots=True, order=True)
class Round:
    """The round of the study with this `contract`, whose commit window began in the block `since`."""

    since: int
    contract: bytes
    opened_at: bytes


@dataclass(frozen=True, slots=True)
class _Place:
    """The round that `opened_at` a transcript has been in a `phase` `since` that moment."""

    opened_at: bytes
    phase: Phase
    since: float


class Turns:
    """The rounds of one node's studies that wait or have begun; safe to use from several threads."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock, self._lock = clock, threading.Lock()
        self._waiting: dict[bytes, tuple[Round, Callable[[], None]]] = {}
        self._begun: dict[bytes, _Place] = {}

    def may_begin(self, wanted: Round, wake: Callable[[], None]) -> bool:
        """Return whether a round may begin; if not, `wake` is called when it may."""
        with self._lock:
            self._forget_others(wanted)
            if wanted.contract not in self._begun:
                self._waiting[wanted.contract] = wanted, wake
                self._hand_out(asking=wanted.contract)
            return wanted.contract in self._begun

    def saw(self, current: Round, phase: Phase | None) -> None:
        """Note a study's present round, and its phase; None while no member has committed in it."""
        with self._lock:
            self._forget_others(current)
            place = self._begun.get(current.contract)
            if phase is not None and (place is None or place.phase is not phase):
                self._waiting.pop(current.contract, None)
                self._begun[current.contract] = _Place(current.opened_at, phase, self._clock())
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

        def current() -> Round:
            return Round(agent.view.end, contract, agent.view.opened_at)

        def has_begun() -> bool:
            return agent.view.phase is not Phase.OPEN or bool(agent.node.inbox.pool.leaves)

        def wake() -> None:
            running.transport.wake(agent.index)

        agent.has_turn = lambda: has_begun() or self.may_begin(current(), wake)
        try:
            yield lambda: self.saw(current(), agent.view.phase if has_begun() else None)
        finally:
            self.leave(contract)

    def _forget_others(self, current: Round) -> None:
        """Forget the study's rounds before this one."""
        contract = current.contract
        if contract in self._begun and self._begun[contract].opened_at != current.opened_at:
            del self._begun[contract]
        if contract in self._waiting and self._waiting[contract][0].opened_at != current.opened_at:
            del self._waiting[contract]

    def _hand_out(self, asking: bytes = b"") -> None:
        """Begin the first rounds that have a place, and wake their studies, unless one is `asking`."""
        now = self._clock()
        free = AT_ONCE - sum(now - place.since < LEASE_SECONDS for place in self._begun.values())
        for first, wake in sorted(self._waiting.values(), key=lambda one: one[0])[: max(0, free)]:
            del self._waiting[first.contract]
            self._begun[first.contract] = _Place(first.opened_at, Phase.OPEN, now)
            if first.contract != asking:
                wake()
