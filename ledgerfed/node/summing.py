"""Makes a node's task from its member's summands; `node.secure` is imported only then.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Callable

from ledgerfed.node.context import NodeContext
from ledgerfed.node.task import Summands, TaskMaker


def summing(summands: Callable[[NodeContext], Summands]) -> TaskMaker:
    """Return what makes the task of a node that hides these summands in secure sums."""
    from ledgerfed.node.secure.sums import NodeSums

    return lambda node: NodeSums(node, summands(node))
