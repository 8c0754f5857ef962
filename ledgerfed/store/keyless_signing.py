"""Whether a node's page signs for its own account without a key, as earlier releases did.

A file turns that off. A new directory gets it before it has a federation, one of an earlier release lacks it,
and a backup keeps either state.
"""

from __future__ import annotations

from pathlib import Path
from typing import Final

from ledgerfed.files import write_whole
from ledgerfed.store.study_folders import consortium_home

FILE: Final = "signing.keyed"


def is_signing_keyless(directory: Path) -> bool:
    """Return whether the node's own account, and root, may sign on its page without a key."""
    return not (consortium_home(directory) / FILE).exists()


def set_signing(directory: Path, *, keyless: bool) -> None:
    """Allow that or forbid it; a running node follows at its next request."""
    path = consortium_home(directory) / FILE
    if keyless:
        path.unlink(missing_ok=True)
    else:
        write_whole(path, b"")
