"""`NodeSums` takes a member's `SumTask` and its functions one by one, as in a release.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from ledgerfed.compat.python.calls import amends, besides
from ledgerfed.node.rounds.context import NodeContext
from ledgerfed.node.rounds.secure.sums import NodeSums
from ledgerfed.node.rounds.task import Summands
from ledgerfed.node.training.sum_task import SumTask


def _lacks_summands(*args: Any, **named: Any) -> bool:
    return not any(isinstance(value, Summands) for value in (*args, *named.values()))


@amends(NodeSums)
class _Sums:
    @besides(NodeSums.__init__, "NodeSums(node, task)", "Summands(task=task)", _lacks_summands)
    def __init__(
        self: Any,
        node: NodeContext,
        task: SumTask,
        renew: Callable[[], None] = lambda: None,
        has_withdrawn: Callable[[Sequence[str]], bool] = lambda _subjects: False,
    ) -> None:
        is_risk = node.chain.config.risk is not None
        summands = Summands(task=task, renew=renew, has_withdrawn=has_withdrawn, ends_without_batch=is_risk)
        NodeSums.__init__(self, node, summands)
