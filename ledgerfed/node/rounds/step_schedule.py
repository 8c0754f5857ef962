"""When an agent takes its next step, unless a message wakes it: at a block that may give it something to do.

Rules:
- a block with a transaction wakes every agent. In a round, a validator also counts the empty ones; any other
  member only those of a window to object, and enough to repeat a lost message;
- in a challenge window, every block wakes a member that could not check the certificate, or holds a proof;
- timers are for what no event announces: a step is due after IN_ROUND seconds, or else after AT_REST polls,
  and the member's files are looked at once a poll;
- on a connection that cannot tell of blocks, each poll is a step.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import Final

from ledgerfed.consensus import scheme_of
from ledgerfed.membership.defaults import WINDOWS
from ledgerfed.node.rounds.agent import NodeAgent
from ledgerfed.node.rounds.publishing import PARTS
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.transcript import Phase
from ledgerfed.released import keep_released
from ledgerfed.transport.crowd import crowd_factor

SHORTEST_PAUSE: Final = 0.1
POLLS_A_BLOCK: Final = 3
IN_ROUND: Final = 1.0
AT_REST: Final = 5
GATHERING_SECONDS: Final = 15.0
"""A round counts as under way for so long after a leaf has come: too few members may have new data."""
QUIET_PARTS: Final = 6
"""With shards, phases can be long: there the pause grows to this part of the time since anything happened."""
FAR: Final = 48
"""After so many blocks an agent reads the chain in any case, while its connection still has them."""


def hurried_pause(config: FederationConfig, poll: float) -> float:
    """Return the seconds between two polls during a round, `poll` at most.

    The block time follows from the commit window, which the founding has made 40 seconds long.
    """
    return min(poll, max(SHORTEST_PAUSE, WINDOWS.commit / config.windows.commit / POLLS_A_BLOCK))


class StepSchedule:
    """Says when the next step of an agent is due; `has_news` asks the member's files."""

    def __init__(
        self,
        agent: NodeAgent,
        poll: float,
        has_news: Callable[[], bool] = lambda: False,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._agent, self._has_new_data, self._clock = agent, has_news, clock
        self._poll, self._hurried = poll, hurried_pause(agent.node.chain.config, poll)
        self._heard: list[int] = []
        self._heard_at = self._stepped = self._seen_at = clock()
        self._seen = self._happened()
        self._watched = self._woken_after = -1
        self.has_unsent_data = self.is_watching = False

    def record_step(self) -> None:
        """Note that the agent has taken a step, and have the chain wake it for the next."""
        agent, view = self._agent, self._agent.view
        self._stepped, heard = self._clock(), agent.heard()
        self.has_unsent_data = self._has_new_data()  # such as a node whose last round is over
        if heard != self._heard:
            self._heard, self._heard_at = heard, self._stepped
        if (happened := self._happened()) != self._seen:
            self._seen, self._seen_at = happened, self._stepped
        has_got_on = view.block != self._woken_after  # else the same block would wake it over and over
        self._watched, self._woken_after, ports = view.block, -1, agent.node.ports
        is_in_round = self._is_in_round()
        self.is_watching = has_got_on and ports.ledger.watch(
            view.block, self._due_block(), self._wake, is_idle=not is_in_round
        )
        ports.transport.let_repeats_wait(agent.index, wait=self.is_watching and is_in_round)

    looked = record_step
    """Its name in the release 55f9e6c."""

    def pause(self) -> float:
        """Return the seconds until the next step is due, 0 if it is."""
        node, is_in_round = self._agent.node, self._is_in_round()
        crowd = crowd_factor(len(self._agent.view.members))
        if not is_in_round and not self.has_unsent_data and self._has_new_data():
            return 0.0
        if not self.is_watching:
            between = min(max(self._hurried, self._quiet()), self._poll) if is_in_round else self._poll
        elif is_in_round or node.signing.silent:
            between = min(IN_ROUND, self._poll) * crowd
        else:
            between = AT_REST * self._poll * crowd
        return max(0.0, self._stepped + between - self._clock())

    def _due_block(self) -> int:
        agent, view = self._agent, self._agent.view
        if view.contestable(view.block + 1) is not None and not agent.is_content():
            return view.block + 1
        if not self._is_in_round():
            is_counting = bool(self._heard) or self.has_unsent_data or not view.is_idle(view.block)
            has_rounds = agent.node.chain.config.has_rounds
            return view.block + (max(1, view.window // PARTS) if is_counting and has_rounds else FAR)
        if agent.only_awaits_end():
            return view.end
        if agent.node.chain.is_validator or (view.phase is not Phase.SCORED and view.block < view.end):
            return view.block + max(1, int(min(self._quiet(), self._poll) / (POLLS_A_BLOCK * self._hurried)))
        return view.block + max(1, view.window // PARTS)

    def _wake(self) -> None:
        self._woken_after = self._watched
        self._agent.node.ports.transport.wake(self._agent.index)

    def _is_in_round(self) -> bool:
        view = self._agent.view
        patience = GATHERING_SECONDS * crowd_factor(len(view.members))
        gathers = bool(self._heard) and self._clock() - self._heard_at < patience
        return gathers or view.phase is not Phase.OPEN or view.next_epoch is not None

    def _quiet(self) -> float:
        """Return the pause that a long phase allows; none while a window to object is open: it is short."""
        view = self._agent.view
        may_object = view.phase is not Phase.SCORED and view.block < view.end
        return 0.0 if self._seen is None or may_object else (self._stepped - self._seen_at) / QUIET_PARTS

    def _happened(self) -> object | None:
        """Return a value that changes with each piece of a round; None for a scheme without shards."""
        node = self._agent.node
        if not scheme_of(node.chain.config).has_shards:
            return None
        notebook = node.inbox.notebook
        pieces = len(notebook.leaves) + len(notebook.openings) + len(notebook.commitments)
        return node.chain.view.transcript, pieces, len(notebook.reveals), len(notebook.certificates)


keep_released(__name__)
