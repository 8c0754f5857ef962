"""Extracts tar archives safely, and packs them without an owner, on every supported Python.

The extraction filters of `tarfile` and `TarInfo.replace` (PEP 706) came with Python 3.11.4, and Debian 12 has
3.11.2. So nothing else calls them.
"""

from __future__ import annotations

import copy
import os
import tarfile
from pathlib import Path

KEPT_MODE = 0o755
"""No set-user-ID, set-group-ID or sticky bit, and only the owner may write."""


def extract(archive: tarfile.TarFile, place: Path) -> None:
    """Write an archive's files and directories into `place`, with their modes and times, as this user's.

    Raises:
        tarfile.TarError: an entry is a link or a device, or would lie outside `place`.
    """
    root, directories = place.resolve(), []
    for entry in archive:
        path = (root / entry.name).resolve()
        if not path.is_relative_to(root):
            raise tarfile.TarError(f"{entry.name!r} would lie outside {place}")
        if entry.isdir():
            path.mkdir(parents=True, exist_ok=True)
            directories.append((path, entry))
        elif entry.isfile():
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(archive.extractfile(entry).read())
            _set_mode_and_time(path, entry)
        else:
            raise tarfile.TarError(f"{entry.name!r} is neither a file nor a directory")
    for path, entry in reversed(directories):  # last, since writing a file changes its directory's time
        _set_mode_and_time(path, entry)


def _set_mode_and_time(path: Path, entry: tarfile.TarInfo) -> None:
    os.utime(path, (entry.mtime, entry.mtime))
    path.chmod(entry.mode & KEPT_MODE)


def without_owner(entry: tarfile.TarInfo) -> tarfile.TarInfo:
    """Return an entry that names no user and no group; a filter for `TarFile.add`."""
    changed = copy.copy(entry)
    changed.uid, changed.gid, changed.uname, changed.gname = 0, 0, "", ""
    return changed


def without_owner_and_time(entry: tarfile.TarInfo) -> tarfile.TarInfo:
    """Return an entry as `without_owner` does, and with the time 0."""
    changed = without_owner(entry)
    changed.mtime = 0
    return changed
