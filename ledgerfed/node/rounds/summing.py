"""Makes a node's task from its member's summands; `node.rounds.secure` is imported only then.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Callable

from ledgerfed.node.rounds.context import NodeContext
from ledgerfed.node.rounds.privacy import mode_of
from ledgerfed.node.rounds.task import NodeTask, Summands, TaskMaker


def summing(summands: Callable[[NodeContext], Summands]) -> TaskMaker:
    """Return what makes the task of a node that adds these summands to sums, in its privacy mode."""

    def make_task(node: NodeContext) -> NodeTask:
        if mode_of(node.chain.config).hides_updates:
            from ledgerfed.node.rounds.secure.sums import NodeSums

            return NodeSums(node, summands(node))
        from ledgerfed.node.rounds.open_sums import OpenSums

        return OpenSums(node, summands(node))

    return make_task
