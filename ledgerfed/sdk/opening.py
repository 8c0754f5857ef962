"""`ledgerfed.open`: what a node's directory holds for its member."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from ledgerfed.node.runtime.results import open_member
from ledgerfed.node.runtime.studies.choosing import is_bare, named_directory


def open_directory(directory: str | Path, study: str | None = None) -> Any:
    """Open a node's directory or one of its studies, whether the node runs or not; the result is the task's.

    Without a `study` that is the root study, or the `Consortium` if there is none. docs/reference/python.md
    has what each task gives.
    Raises:
        NotFoundError: no node has run there, or the study has not run at this site.
        ConfigurationError: the directory's record is damaged.
    """
    home = Path(directory) if study is None else named_directory(Path(directory), study)
    if not is_bare(home):
        return open_member(home)
    from ledgerfed.sdk.consortium import Consortium

    return Consortium(home)
