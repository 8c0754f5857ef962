"""What the roles of a node ask of its task: updates, scores, and when a round is due.

`tasks.forecast.learner` and `tasks.risk.learner` are the implementations for a member's own files,
`node.secure.sums` that for hidden updates, and `tasks.network.learner` that for a network.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Protocol

from ledgerfed.consensus import RoundInput
from ledgerfed.node.chain_view import ChainView
from ledgerfed.protocol.entry import Entry
from ledgerfed.protocol.payload import Update
from ledgerfed.protocol.vector import VectorUpdate
from ledgerfed.training.self_check import unless_refused
from ledgerfed.training.task import RoundStart, Task, is_honest

if TYPE_CHECKING:
    from ledgerfed.node.context import NodeContext


class NodeTask(Protocol):
    """A task whose data change while the node runs, and which may have too few of them to send anything."""

    def update(self, start: RoundStart) -> Update | Entry | VectorUpdate:
        """Return the member's update, or the entry that hides it; errors: PendingError, `Task.update`'s."""

    def scores(self, index: int, given: RoundInput, held: frozenset[int]) -> tuple[int, ...]:
        """Return what `Task.scores` does; PendingError: not yet."""

    def renew(self) -> None:
        """Read the member's data again if that is due; an error is reported, and the old data stay."""

    def may_send(self) -> bool:
        """Return whether the member has data enough for an update; a shortage is reported once."""

    def may_score(self) -> bool:
        """Return whether the member has data enough to score the others' updates."""

    def news(self) -> object | None:
        """Return None unless a round is worth its gas; else a value that changes with further news."""

    def without_news(self) -> str:
        """Return what a member is told when it joins a round without news of its own."""

    def is_finished(self) -> bool:
        """Return whether further rounds would add nothing, so that a node with a last round may end early."""


TaskMaker = Callable[["NodeContext"], NodeTask]


@dataclass(frozen=True, slots=True)
class EveryRound:
    """A task whose data never change, and which takes part in every round, as in a simulation."""

    _chain: ChainView
    _task: Task

    def update(self, start: RoundStart) -> Update | VectorUpdate:
        update = self._task.update(start)
        return unless_refused(start, update) if is_honest(self._task) else update

    def scores(self, index: int, given: RoundInput, held: frozenset[int]) -> tuple[int, ...]:
        return self._task.scores(index, given, held)

    def renew(self) -> None:
        pass

    def may_send(self) -> bool:
        return True

    def may_score(self) -> bool:
        return True

    def news(self) -> object:
        return self._chain.view.opened_at

    def without_news(self) -> str:
        return ""

    def is_finished(self) -> bool:
        return False
