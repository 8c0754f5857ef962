"""When a backup of a node's directory was last written."""

from __future__ import annotations

import time
from pathlib import Path
from typing import Final

from ledgerfed.files import write_whole

FILE: Final = "last-backup"


def note_backup(directory: Path) -> None:
    """Record that a backup of the directory exists as of now."""
    write_whole(directory / FILE, f"{int(time.time())}\n".encode())


def last_backup(directory: Path) -> int | None:
    """Return the Unix time of the newest backup; None if none is known of."""
    try:
        return int((directory / FILE).read_bytes())
    except FileNotFoundError, ValueError:
        return None
