"""A member's view of one study, for `lf.open` and for a consortium's studies."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from ledgerfed.node.runtime.results import open_member
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.protocol.task import STATISTICS


def open_study(home: Path, *, exact: bool) -> Any:
    """Return what the task of a directory shows its member; statistics are `exact` only if so asked."""
    member = open_member(home)
    if not exact or require_founded(home).config.task_name != STATISTICS:
        return member
    from ledgerfed.tasks.statistics.member import with_exact_figures

    return with_exact_figures(member)
