"""The messages by which members agree that a model is fitted by descent again.

Each fit uses every member's patients once more (`risk.model.secure.fit_patients`), so faulty members must not
be able to ask for many. Rules:
- a member with enough new outcomes sends a *wish*. A fit follows the wishes of as many members as a sum
  needs, since the new patients of all of them hide each other;
- one member's *call* is enough, but a node follows calls once in PAUSE_DAYS. Every refit that it answers
  without those wishes counts, also if it has only followed the others' leaves. The journal has the times;
- both name the open round by its transcript, and say nothing else. No answer is made before a fit is agreed,
  since it would wait in the round and grow stale.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from datetime import UTC, datetime
from typing import Final

from ledgerfed.node.rounds.context import NodeContext
from ledgerfed.node.rounds.messages import REFIT
from ledgerfed.node.rounds.reporting import EVER
from ledgerfed.tasks.risk.refit_calls import DAY

PAUSE_DAYS: Final = 28
WISH, CALL = b"wish", b"call"
_CALLED: Final = "called fit"
"""The journal's step for the Unix time of a refit that rested on a call, under the number of the fit."""


class FitCalls:
    """Sends this member's wishes and calls, and says whether the others' are followed."""

    def __init__(self, node: NodeContext, clock: Callable[[], float] = time.time) -> None:
        self._node = node
        self._chain = node.chain
        self._clock = clock
        self._heard: dict[bytes, dict[int, bytes]] = {WISH: {}, CALL: {}}
        node.ports.transport.subscribe(REFIT, node.index)

    def listen(self) -> None:
        """Keep each member's newest wish and call; they may name a round that this node has yet to see."""
        for message in self._node.ports.transport.receive(REFIT, self._node.index):
            opened_at, kind = message.data[:32], message.data[32:]
            if kind in self._heard:
                self._heard[kind][message.sender] = opened_at

    def wish(self, why: str) -> None:
        """Tell the others that this member has enough new outcomes."""
        needed = self._chain.config.min_updates
        self._send(WISH, f"{why}; a refit begins once {needed} members have as many new outcomes")

    def call(self, why: str) -> None:
        """Ask the others for a refit."""
        self._send(CALL, f"{why}; asking for a refit, which the others grant once in {PAUSE_DAYS} days")

    def is_agreed(self, fit: int) -> bool:
        """Return whether the node begins the fit with this number; a caller waits for the others to."""
        if self._is_wished():
            return True
        if not self._senders(CALL) - {self._chain.index}:
            return False
        called = (self._node.signing.recalled(_CALLED, b"", earlier) for earlier in range(1, fit))
        not_before = max(map(int.from_bytes, filter(None, called)), default=0) + PAUSE_DAYS * DAY
        if self._clock() >= not_before:
            return True
        day = datetime.fromtimestamp(not_before, UTC).strftime("%Y-%m-%d %H:%M UTC")
        said = f"a member asks for a refit; each one uses all patients again, so this node waits until {day}"
        self._node.reporter.note("refit", said, EVER)
        return False

    def answering(self, fit: int) -> None:
        """Note that the member answers the first sum of a refit."""
        signing = self._node.signing
        if not self._is_wished() and signing.recalled(_CALLED, b"", fit) is None:
            signing.record(_CALLED, b"", int(self._clock()).to_bytes(8), fit)

    def _is_wished(self) -> bool:
        return self._chain.view.epoch.enough_updates.is_met(self._senders(WISH))

    def _senders(self, kind: bytes) -> set[int]:
        opened_at = self._chain.view.opened_at
        return {member for member, subject in self._heard[kind].items() if subject == opened_at}

    def _send(self, kind: bytes, said: str) -> None:
        opened_at = self._heard[kind][self._chain.index] = self._chain.view.opened_at
        if self._node.publisher.publish_with_backoff(REFIT, f"{REFIT} {kind.decode()}", opened_at + kind):
            self._node.reporter.note("refit", said, EVER)
