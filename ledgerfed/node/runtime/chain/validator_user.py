"""Chooses the user as whom Besu runs, and lets it use the validator's folder.

Besu's image never runs it as root, but as a user of its own. A folder of root's stays root's, so that this
user cannot change the compose file that root starts.
"""

from __future__ import annotations

import os
import stat
from collections.abc import Iterable
from pathlib import Path
from typing import Final

from ledgerfed.membership.besu import DATA, KEY, OWN, PERMISSIONS

IMAGE_USER: Final = (1000, 1000)
_OWNED: Final = (KEY, DATA, PERMISSIONS)
"""What Besu alone may read, and what it writes: it saves its allowlists again when it starts."""


def validator_user(folder: Path) -> tuple[int, int]:
    """Return the uid and gid of the key's owner, or else the folder's; in place of root, the image's user."""
    for path in (folder / KEY, folder):
        if path.exists() and (found := path.stat()).st_uid != 0:
            return found.st_uid, found.st_gid
    return IMAGE_USER if _is_root() else (0, 0)  # Windows has no owners


def open_to_validator(folder: Path, names: Iterable[str] = ()) -> str | None:
    """Let the `validator_user` use what root has written; return what to tell, or None unless run by root."""
    if not _is_root():
        return None
    folder, (uid, gid) = folder.resolve(), validator_user(folder)
    told, has_folder = f"Besu will run as user {uid}:{gid}, not as root", folder.stat().st_uid == uid
    paths = [folder / name for name in (*_OWNED, OWN, *names)]
    try:
        for path in [*paths, folder]:
            if path.is_symlink() or not path.exists():
                continue
            if path == folder / KEY:
                path.chmod(0o600)
            if has_folder or (path != folder and path.name in _OWNED):
                _give(path, uid, gid)
            else:
                _let_read(path, gid)
    except OSError as error:
        return f"{told}, but {error.filename} could not be opened to it ({error.strerror}); do that yourself"
    return f"{told}: it may read {folder}, and owns {KEY}, {PERMISSIONS} and {DATA}/ there"


def _is_root() -> bool:
    return hasattr(os, "geteuid") and os.geteuid() == 0


def _give(path: Path, uid: int, gid: int) -> None:
    """Give the user a file, or a folder with all in it, unless it has it already; no link is followed."""
    if path.stat().st_uid == uid:
        return
    if path.is_dir():
        for _, folders, files, descriptor in os.fwalk(path, topdown=False):
            for name in (*folders, *files):
                os.chown(name, uid, gid, dir_fd=descriptor, follow_symlinks=False)
    os.chown(path, uid, gid, follow_symlinks=False)


def _let_read(path: Path, gid: int) -> None:
    mode, wanted = stat.S_IMODE(path.stat().st_mode), 0o055 if path.is_dir() else 0o044
    if mode & wanted != wanted:
        os.chown(path, -1, gid)
        path.chmod(mode & ~stat.S_IRWXG | wanted & stat.S_IRWXG)
