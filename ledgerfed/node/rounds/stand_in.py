"""Replaces a node's task while its member's data must not be used, or cannot be.

A *stand-in* makes neither updates nor scores. The node goes on with all that needs no data: it follows the
chain, checks and signs the outcomes of rounds, and votes.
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
    """Reads no file of the member, and sends no update and no scores, for the reason `why`.

    One that `is_final` is never replaced by the member's task again.
    """

    def __init__(self, node: NodeContext, why: str, *, is_final: bool = False) -> None:
        self._node, self._why, self._is_final = node, why, is_final
        # Members that train a network (its updates have shards) tell each other how long to wait for them.
        self.pacing = Pacing(node) if scheme_of(node.chain.config).has_shards else None
        node.consenting.is_withheld = lambda: True  # the node then skips all that would disclose data

    def follow(self) -> None:
        """Keep the reason in the node's status, and tell the others not to wait for training or scores."""
        self._node.reporter.hindered(NO_UPDATE, self._why)
        if self.pacing is not None:
            self.pacing.follow(Pace(is_out=True), Pace(is_out=True))

    def update(self, start: RoundStart) -> NoReturn:
        """Raise NotFoundError, which the node reports as a reason to wait."""
        del start
        raise NotFoundError(self._why)

    def scores(self, index: int, given: RoundInput, held: frozenset[int]) -> NoReturn:
        """Raise NotFoundError, as `update` does."""
        del index, given, held
        raise NotFoundError(self._why)

    def news(self) -> None:
        """Return None: there are no new data that could start a round."""
        return

    def may_send(self) -> bool:
        return False

    def may_score(self) -> bool:
        return False

    def is_finished(self) -> bool:
        return self._is_final


class _HiddenStandIn(StandIn, ModeSteps):
    """The stand-in under secure aggregation. Its extra steps do nothing: it holds no secret shares."""


def stand_in(node: NodeContext, why: str, *, is_final: bool = False) -> StandIn:
    """Return the stand-in that fits the node's privacy mode."""
    kind = _HiddenStandIn if mode_of(node.chain.config).hides_updates else StandIn
    return kind(node, why, is_final=is_final)
