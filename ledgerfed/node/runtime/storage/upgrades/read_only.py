"""Gives an upgrade a place to write to, also for a directory that is read-only."""

from __future__ import annotations

import atexit
import logging
import os
import shutil
from functools import cache
from pathlib import Path
from tempfile import mkdtemp

from ledgerfed.errors import StoreError
from ledgerfed.files import disk_full

_log = logging.getLogger(__name__)


def writable_directory(home: Path, *names: str) -> Path:
    """Return `home`; if that is read-only, a temporary directory with copies of its entries of these names.

    A process makes the copy once, and removes it when it ends.

    Raises:
        StoreError: the copy cannot be made.
    """
    if os.access(home, os.W_OK):
        return home
    return _temporary_copy(home.resolve(), names)


@cache
def _temporary_copy(home: Path, names: tuple[str, ...]) -> Path:
    copy = Path(mkdtemp(prefix="ledgerfed-"))
    atexit.register(shutil.rmtree, copy, ignore_errors=True)
    try:
        for name in names:
            _copy_contents(home / name, copy / name)
    except OSError as error:
        raise disk_full(error, copy) or StoreError(f"{home} cannot be copied to {copy}: {error}") from error
    _log.warning("%s is read-only and has an earlier layout; reading a copy of it as it is now", home)
    return copy


def _copy_contents(source: Path, target: Path) -> None:
    """Copy a file or a folder if it exists. `shutil.copytree` would make the new folders read-only too."""
    if source.is_dir():
        target.mkdir()
        for entry in source.iterdir():
            _copy_contents(entry, target / entry.name)
    elif source.exists():
        shutil.copyfile(source, target)
