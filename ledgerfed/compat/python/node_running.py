"""The released `own` of a `Running` node.

Internal: it may change in any release.
"""

from __future__ import annotations

from typing import Any

from ledgerfed.compat.notes import warn
from ledgerfed.compat.python.calls import amends, besides
from ledgerfed.node.runtime.node_setup import NodeSetup
from ledgerfed.node.runtime.running import Running


@amends(Running)
class _Running:
    @besides(Running.__init__, "Running(own=)", "setup=", lambda *_, **named: "own" in named)
    def __init__(self: Any, *args: Any, own: Any, **others: Any) -> None:
        Running.__init__(self, *args, **{**others, "setup": own})  # `replace` gives both

    @property
    def own(self: Any) -> Any:
        """The released form of `setup`."""
        from ledgerfed.compat.python.equipment import Equipment

        warn("Running.own", "setup")
        return Equipment.from_setup(self.setup) if isinstance(self.setup, NodeSetup) else self.setup
