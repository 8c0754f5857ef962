"""A node's task while its member's data must not be used, or cannot be: the node still certifies and votes.

Internal: it may change in any release.
"""

from __future__ import annotations

from typing import NoReturn

from ledgerfed.consensus import RoundInput, scheme_of
from ledgerfed.errors import NotFoundError
from ledgerfed.node.rounds.context import NodeContext
from ledgerfed.node.rounds.pacing import Pace, Pacing
from ledgerfed.node.rounds.privacy import ModeSteps, mode_of
from ledgerfed.node.rounds.reporting import NO_UPDATE
from ledgerfed.node.rounds.task import NodeTask
from ledgerfed.node.training.task import RoundStart


class StandIn(NodeTask):
    """Reads no file of the member, and sends no update and no scores, for the reason `why`."""

    def __init__(self, node: NodeContext, why: str) -> None:
        self._node, self._why = node, why
        self.pacing = Pacing(node) if scheme_of(node.chain.config).has_shards else None
        node.consenting.is_withheld = lambda: True

    def follow(self) -> None:
        self._node.reporter.hindered(NO_UPDATE, self._why)
        if self.pacing is not None:
            self.pacing.follow(Pace(is_out=True), Pace(is_out=True))

    def update(self, start: RoundStart) -> NoReturn:
        del start
        raise NotFoundError(self._why)

    def scores(self, index: int, given: RoundInput, held: frozenset[int]) -> NoReturn:
        del index, given, held
        raise NotFoundError(self._why)

    def news(self) -> None:
        return None

    def may_send(self) -> bool:
        return False

    def may_score(self) -> bool:
        return False


class _HiddenStandIn(StandIn, ModeSteps):
    """Holds no shares."""


def stand_in(node: NodeContext, why: str) -> StandIn:
    """Return the stand-in that fits the node's privacy mode."""
    return (_HiddenStandIn if mode_of(node.chain.config).hides_updates else StandIn)(node, why)
