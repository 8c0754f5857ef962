"""Where a node's directory keeps its studies, and which directory a study's folder belongs to.

A study's folder is a node's directory without key, lock, join endpoint, outbox and chain: those are the
consortium's.
"""

from __future__ import annotations

import os
from contextlib import AbstractContextManager
from pathlib import Path
from typing import Final

STUDIES: Final = "studies"
PROPOSAL: Final = "proposal.json"
"""Marks a study's folder."""
DRAFT: Final = ".draft-"
"""Begins the name of a study's folder until it is complete."""
LOCK: Final = "study.lock"


def is_study(directory: Path) -> bool:
    """Return whether a directory is the folder of a study."""
    return _has_place(directory) or _has_place(Path(os.path.realpath(directory)))


def _has_place(directory: Path) -> bool:
    """Return whether a path, as it is written, names a study's folder."""
    whole = Path(os.path.abspath(directory))
    return whole.parent.name == STUDIES and (whole.name.startswith(DRAFT) or (whole / PROPOSAL).exists())


def _in_place(folder: Path) -> Path:
    """Return a path of a study's folder that leads through its node's directory; `folder` may be a link."""
    return folder if _has_place(folder) else Path(os.path.realpath(folder))


def study_name(folder: Path) -> str:
    """Return what this site calls the study in a folder, however the path is written."""
    return Path(os.path.abspath(_in_place(folder))).name


def consortium_home(directory: Path) -> Path:
    """Return the node's directory that has a study's folder; any other directory is returned as it is."""
    return Path(os.path.normpath(_in_place(directory) / ".." / "..")) if is_study(directory) else directory


def study_held(folder: Path, *, wait: bool = True) -> AbstractContextManager[None]:
    """Return the lock of whoever runs a study, writes its final bundle or erases it; raises as `locked`."""
    from ledgerfed.store.lock import locked

    return locked(folder / LOCK, wait=wait)


def study_folders(home: Path) -> list[Path]:
    """Return the folders of all studies that a node's directory knows, by name."""
    try:
        folders = sorted((home / STUDIES).iterdir())
    except FileNotFoundError, NotADirectoryError:
        return []
    return [one for one in folders if not one.name.startswith(DRAFT) and (one / PROPOSAL).exists()]
