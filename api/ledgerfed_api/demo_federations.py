"""The demo's federations on one server: one is served at the top, and the others under /studies/TASK/."""

from __future__ import annotations

from pathlib import Path
from typing import Final

from starlette.types import Scope

from ledgerfed.node.runtime.storage.showcase import demo_workspaces

TOP: Final = "ledgerfed.top"
"""In the scope of a request that was handed to a study's application: the directory served at the top."""


def other_federations(scope: Scope, directory: Path) -> dict[str, Path]:
    """Return, by task, the workspaces that a directory's application serves below itself."""
    found = {} if TOP in scope else demo_workspaces(directory)
    return {task: place for task, place in found.items() if place != directory}


def name_below(scope: Scope, directory: Path) -> str | None:
    """Return the name under which a workspace is served below another; None if it is not."""
    found = demo_workspaces(scope[TOP]) if TOP in scope else {}
    return next((task for task, place in found.items() if place == directory), None)
