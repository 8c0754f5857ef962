"""Opens a node's directory for its member, whatever the task.

Internal: it may change in any release.
"""

from __future__ import annotations

from pathlib import Path
from typing import Any

from ledgerfed.membership.federation_file import FOUNDED, read_federation_file
from ledgerfed.runtime.storage.member_record import remembered
from ledgerfed.runtime.task import task_for
from ledgerfed.store.directory_version import require_known


def open_member(directory: str | Path) -> Any:
    """Open a node's directory, whether the node runs or not; the result is its task's.

    docs/reference/python.md has what each task gives.
    Raises:
        NotFoundError: no node has run there.
        ConfigurationError: the directory's record is damaged.
    """
    home = Path(directory)
    require_known(home)
    if not (home / FOUNDED).is_file():
        remembered(home)  # it says what the directory lacks
    return task_for(read_federation_file(home / FOUNDED).config).open(home)
