"""Decides how long a validator waits for the updates of a network, before it scores those that it has.

Such an update is large, and travels in shards within the score window (`node.rounds.timing`). A slow line
cannot be told from a member that trickles on purpose, so both get time, and both a bound. Rules:
1. The wait ends after TRANSFER_EIGHTHS eighths of the score window, which is sized by the round's bytes when
   a study is proposed.
2. While at most half of the updates are here, nothing else ends it: the slow line may be this validator's.
3. From then on, an update is awaited while its shards arrive, and through a silence shorter than OUTAGE.
4. A member has *stalled* if none of its shards came for a *pause*: PAUSE for each validator. In the next
   MEMORY rounds its update is given up after such a pause. So is that of a member whose update in the last
   certified round did not arrive, or was rejected because of an earlier proven fault (quarantine).
5. If the wait of rule 1 is too short to sit out an OUTAGE, a member that has long been silent gets no time.

OUTAGE and the pauses are in sixteenths of the commit window. By default a sixteenth is 2.5 s.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import TYPE_CHECKING, Final

from ledgerfed.protocol.manifest import Reason

if TYPE_CHECKING:
    from ledgerfed.node.rounds.context import NodeContext

TRANSFER_EIGHTHS: Final = 6
"""The rest of the window is for scoring."""
OUTAGE: Final = 36
"""By default 90 s: a line that is down for a minute, and half a minute to connect again."""
PAUSE: Final = 1
"""A line of 1 Mbit/s carries one shard in it, and every validator pulls from the same author."""
SHORTEST_PAUSE: Final = 4
"""The pause in a committee of up to four."""
MEMORY: Final = 8
"""For so many rounds a member that has stalled gets only a pause, and cannot cost an OUTAGE again."""


class UpdateWait:
    """Follows the progress of the missing updates, in blocks. Members are named by their index."""

    def __init__(self, node: NodeContext) -> None:
        self._node = node
        self._opened_at = b""  # the hash that identifies the round which the next two are about
        self._progress: dict[int, tuple[int, int]] = {}  # by member: shards here, and the last one's block
        self._stalled_before: set[int] = set()  # the members that get only a pause
        self._stalled_in: dict[int, int] = {}  # the last round in which each member has stalled

    def goes_on(self, due: Collection[int], held: Collection[int]) -> bool:
        """Return whether to go on waiting.

        Args:
            due: the members that have committed to an update which counts in this round.
            held: the members whose updates are here in full.

        Raises:
            NotFoundError: the outcome of the last certified round has not arrived.
        """
        node, missing = self._node, set(due) - set(held)
        if not missing or not node.timing.should_wait(eighths=TRANSFER_EIGHTHS, spare=8):  # rule 1
            return False
        if 2 * len(held) <= len(due):  # rule 2
            return True
        if self._opened_at != node.chain.view.opened_at:
            self._begin_round()
        config = node.chain.config
        pause = max(1, config.windows.commit * max(SHORTEST_PAUSE, PAUSE * len(config.committee)) // 16)
        outage = max(pause, config.windows.commit * OUTAGE // 16)
        if node.chain.view.window * TRANSFER_EIGHTHS // 8 < outage:  # rule 5
            missing -= node.timing.away()
        is_awaited = False
        for index in missing:
            silence = self._measure_silence(index)
            if silence >= pause:
                self._stalled_in[index] = node.chain.view.round
            patience = pause if index in self._stalled_before else outage  # rules 4 and 3
            if silence < patience:
                is_awaited = True  # no early exit: the others' progress must be recorded too
        return is_awaited

    def _begin_round(self) -> None:
        """Forget the last round's progress, and find the members that get only a pause (rule 4)."""
        view = self._node.chain.view
        stalled = {index for index, its_round in self._stalled_in.items() if view.round - its_round <= MEMORY}
        last_outcome = self._node.archive.last(view)
        if last_outcome is not None:
            for verdict in last_outcome.verdicts:
                if verdict.reason in (Reason.WITHHELD, Reason.QUARANTINED):
                    stalled.add(verdict.index)
        self._opened_at = view.opened_at
        self._progress = {}
        self._stalled_before = stalled

    def _measure_silence(self, index: int) -> int:
        """Record a member's progress, and return for how many blocks no shard of its update has come.

        Blocks before this node and a quorum of validators could exchange updates do not count.
        """
        node = self._node
        arrived = node.fetcher.shards.arrived(index)
        if index not in self._progress or arrived > self._progress[index][0]:
            self._progress[index] = arrived, node.chain.head
        _, last_shard_block = self._progress[index]
        return node.chain.head - max(last_shard_block, node.timing.waits_since())
