"""Whether a node's directory is private: then other accounts need a reader key, and links need TLS.

The directories of new federations are; an earlier one is once its member has asked for it.
"""

from __future__ import annotations

from pathlib import Path
from typing import Final

from ledgerfed.files import write_whole
from ledgerfed.store.study_folders import consortium_home

FILE: Final = "private"


def is_private(directory: Path) -> bool:
    """Return whether the directory is private."""
    return (consortium_home(directory) / FILE).exists()


def keep_private(directory: Path) -> None:
    """Make the directory private from now on."""
    write_whole(directory / FILE, b"", private=True)
