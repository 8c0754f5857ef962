"""`run_node` takes the released `Equipment`, too.

Internal: it may change in any release.
"""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Any

from ledgerfed.compat.python.calls import besides
from ledgerfed.node.runtime import node
from ledgerfed.node.runtime.control import Control
from ledgerfed.node.runtime.node_setup import NodeSetup, Run
from ledgerfed.node.runtime.storage.directory import Startup

if TYPE_CHECKING:
    from ledgerfed.compat.python.equipment import Equipment


def _has_equipment(*args: Any, **named: Any) -> bool:
    return not any(isinstance(value, Startup | NodeSetup) for value in (*args, *named.values()))


@besides(node.run_node, "run_node(Equipment)", "a Startup or a NodeSetup", _has_equipment)
def _run_node(
    home: Path, startup: Equipment, run: Run, control: Control, chain: Any = None, duties: Any = ()
) -> None:
    node.run_node(home, startup.setup(home, control.tell), run, control, chain, duties)


vars(node)["run_node"] = _run_node
