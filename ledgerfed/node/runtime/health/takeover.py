"""Finds out whether a round waits for a relayer that is not heard, and when the others take over."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ledgerfed.protocol.quorum import quorum
from ledgerfed.protocol.transcript import Phase

if TYPE_CHECKING:
    from ledgerfed.node.rounds.context import NodeContext
    from ledgerfed.protocol.replay.words import Names


@dataclass(frozen=True, slots=True)
class Takeover:
    """A `round` waits for its `relayer` until `block`, which comes in about so many `seconds`; 0: unknown."""

    round: int
    relayer: int
    block: int
    seconds: int

    def words(self, name: Names) -> str:
        """Return who is awaited, and until when."""
        soon = f", in about {self.seconds} s" if self.seconds else ""
        return (
            f"waits for its relayer {name(self.relayer)}, which is not heard; the others take over at "
            f"block {self.block}{soon}"
        )


def awaited_takeover(node: NodeContext, away: Collection[int], block_seconds: float) -> Takeover | None:
    """Return the takeover that the round waits for; None if its relayer is heard, or more is missing."""
    view = node.chain.view
    if not away or view.genesis is None or view.turns[0] not in away:
        return None
    if view.phase not in (Phase.OPEN, Phase.SEALED, Phase.SCORED):
        return None
    if view.phase is Phase.OPEN and not view.epoch.enough_updates.is_met(node.inbox.pool.leaves):
        return None
    heard = [index for index in view.active_validators if index not in away]
    if not quorum(view.committee).is_met(heard):
        return None
    acts_from = node.timing.proposes_from if view.phase is Phase.SCORED else node.timing.relays_from
    block = min(map(acts_from, heard))
    if block <= node.chain.head:
        return None
    return Takeover(view.round, view.turns[0], block, round((block - node.chain.head) * block_seconds))
