"""How long a validator waits for the shards of a round's updates.

A slow line cannot be told from a member that trickles on purpose, so both get time, and both a bound. Rules:
1. The wait ends after TRANSFER_EIGHTHS of the score window, which a proposal sizes by the round's bytes.
2. While at most half of the updates are here, nothing else ends it: the slow line may be this validator's.
3. From then on, an update is awaited while its shards arrive, and through an outage of OUTAGE.
4. A member has **stalled** if none of its shards came for a PAUSE for each seat. In the next MEMORY rounds
   its update is given up after such a pause. So is that of a member whose last update did not arrive, or that
   is in quarantine.

Pauses are in sixteenths of the commit window, which are 2.5 s by default.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import TYPE_CHECKING, Final

from ledgerfed.protocol.manifest import Reason

if TYPE_CHECKING:
    from ledgerfed.node.rounds.context import NodeContext

TRANSFER_EIGHTHS: Final = 6
OUTAGE: Final = 36
"""A minute, and half of one to connect again."""
PAUSE: Final = 1
"""A line of 1 Mbit/s carries one shard in it."""
SHORTEST_PAUSE: Final = 4
MEMORY: Final = 8


class UpdateWait:
    """Follows the progress of the missing updates, in blocks."""

    def __init__(self, node: NodeContext) -> None:
        self._node = node
        self._opened_at = b""
        self._progress: dict[int, tuple[int, int]] = {}
        self._stalled_in: dict[int, int] = {}
        self._stalled_before: set[int] = set()

    def goes_on(self, due: Collection[int], held: Collection[int]) -> bool:
        """Return whether to wait for more of the `due` updates; NotFoundError: a manifest has not arrived."""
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
        is_awaited = False
        for index in missing:
            silence = self._silence(index)
            if silence >= pause:
                self._stalled_in[index] = node.chain.view.round
            is_awaited |= silence < (pause if index in self._stalled_before else outage)  # rules 3 and 4
        return is_awaited

    def _begin_round(self) -> None:
        view = self._node.chain.view
        stalled = {index for index, number in self._stalled_in.items() if view.round - number <= MEMORY}
        if (last := self._node.archive.last(view)) is not None:
            stalled |= {v.index for v in last.verdicts if v.reason in (Reason.WITHHELD, Reason.QUARANTINED)}
        self._opened_at, self._progress, self._stalled_before = view.opened_at, {}, stalled

    def _silence(self, index: int) -> int:
        """Return for how many blocks no shard of a member's update has come."""
        node = self._node
        arrived = node.fetcher.shards.arrived(index)
        if index not in self._progress or arrived > self._progress[index][0]:
            self._progress[index] = arrived, node.chain.head
        return node.chain.head - max(self._progress[index][1], node.timing.waits_since())
