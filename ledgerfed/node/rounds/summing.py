"""Makes the task of a node whose rounds add up the members' vectors, in the federation's privacy mode.

The member's side, its `Summands`, is the same in both modes: it turns the member's data into a vector. Under
secure aggregation `NodeSums` hides that vector, and otherwise `OpenSums` publishes it. Each is imported only
when a node needs it.
"""

from __future__ import annotations

from collections.abc import Callable

from ledgerfed.node.rounds.context import NodeContext
from ledgerfed.node.rounds.privacy import mode_of
from ledgerfed.node.rounds.task import NodeTask, Summands, TaskMaker


def summing(summands: Callable[[NodeContext], Summands]) -> TaskMaker:
    """Return a function that makes a node's task from its shared parts; it calls `summands` once."""

    def make_task(node: NodeContext) -> NodeTask:
        if mode_of(node.chain.config).hides_updates:
            from ledgerfed.node.rounds.secure.sums import NodeSums

            return NodeSums(node, summands(node))
        from ledgerfed.node.rounds.open_sums import OpenSums

        return OpenSums(node, summands(node))

    return make_task
