"""A member's call for a round in which its removed or corrected cases leave the model.

New outcomes start a round only if more than f members have some (`node.rounds.round_trigger`). A withdrawal
cannot wait for that. Rules:
- a call names the open round by its transcript, and says nothing else;
- a node follows the calls of each member in at most MOST_ROUNDS rounds a day, which is one longest fit. So a
  hostile member costs the others a bounded amount of gas.
"""

from __future__ import annotations

import time
from collections import defaultdict
from collections.abc import Callable
from typing import Final

from ledgerfed.node.rounds.context import NodeContext
from ledgerfed.node.rounds.messages import REFIT
from ledgerfed.node.rounds.reporting import EVER
from ledgerfed.tasks.risk.model.task import MOST_ROUNDS

DAY: Final = 86_400.0


class RefitCalls:
    """Sends this member's calls, and keeps count of the rounds that it has joined for the others'."""

    def __init__(self, node: NodeContext, clock: Callable[[], float] = time.monotonic) -> None:
        self._node = node
        self._chain = node.chain
        self._clock = clock
        self._heard: dict[int, bytes] = {}
        self._followed = defaultdict[int, dict[bytes, float]](dict)
        node.ports.transport.subscribe(REFIT, node.index)

    def call(self) -> None:
        """Ask the others to take part in the open round."""
        if self._node.publisher.publish_with_backoff(REFIT, REFIT, self._chain.view.opened_at):
            said = "the last model has cases that were corrected or removed since; asking for a refit"
            self._node.reporter.note("refit", said, EVER)

    def listen(self) -> None:
        """Keep each member's newest call; it may name a round that this node has yet to see."""
        for message in self._node.ports.transport.receive(REFIT, self._node.index):
            self._heard[message.sender] = message.data[:32]

    def are_followed(self) -> bool:
        """Return whether the node takes part in the open round because another member calls for it."""
        opened_at = self._chain.view.opened_at
        now = self._clock()
        for member in sorted(member for member, subject in self._heard.items() if subject == opened_at):
            rounds = {subject: at for subject, at in self._followed[member].items() if now - at < DAY}
            if opened_at in rounds or len(rounds) < MOST_ROUNDS:
                self._followed[member] = {opened_at: now} | rounds
                return True
            who = self._chain.name(member)
            said = f"{who} has asked for {MOST_ROUNDS} rounds within a day; its next refit waits"
            self._node.reporter.note("refit", said, opened_at)
        return False
