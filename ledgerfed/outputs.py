"""Writes every file that a user has asked for, so that no command destroys another one.

Rules:
1. An output replaces its file in one step. After a full disk or a killed process, the older file is whole.
2. No output replaces a key, or a file of any node. Only a backup replaces a backup, and only a bundle
   a bundle; their writers also compare whose it is. `files.require_spared` keeps a command's inputs.
3. A file that exists keeps its mode and group, and a symbolic link stays one. A backup or a bundle is always
   its owner's alone.
4. What a killed process has left beside an output goes when that output is written again.
"""

from __future__ import annotations

import errno
import os
import shutil
import stat
import zipfile
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from enum import StrEnum
from glob import escape
from pathlib import Path
from typing import IO, Final

from ledgerfed.errors import ConfigurationError
from ledgerfed.files import DRAFT_DIGITS, draft_beside, drafted
from ledgerfed.node_files import is_nodes_file

_KEY_ENDINGS: Final = (".key", ".password")
_KEY_MARKS: Final = (b'"ciphertext"', b"PRIVATE KEY-----")
"""Those of an Ethereum keystore, and of PEM."""
_LONGEST_KEY: Final = 1 << 13


class Kept(StrEnum):
    """The kinds of file that are kept from other outputs."""

    KEY = "a key"
    OF_A_NODE = "a node's file"
    BACKUP = "a backup"
    BUNDLE = "an audit bundle"


def kind_of_file(path: Path) -> Kept | None:
    """Return what a file is; None for any other file, an empty one, or none at all."""
    if not path.is_file() or not (size := path.stat().st_size):
        return None
    if size <= _LONGEST_KEY:
        content = path.read_bytes()
        if path.suffix in _KEY_ENDINGS or any(mark in content for mark in _KEY_MARKS):
            return Kept.KEY
    if is_nodes_file(path):
        return Kept.OF_A_NODE
    with suppress(zipfile.BadZipFile), zipfile.ZipFile(path) as archive:
        names = set(archive.namelist())
        if "backup.json" in names:
            return Kept.BACKUP
        if {"manifest.json", "chain.json"} <= names:
            return Kept.BUNDLE
    return None


def require_replaceable(*paths: Path | None, kind: Kept | None = None) -> None:
    """Raise ConfigurationError unless outputs of this `kind` may replace what is at the paths (rule 2).

    Writing checks that too; a command that works for long asks first.
    """
    for path in paths:
        if path is not None and (found := kind_of_file(path)) not in (None, kind):
            raise ConfigurationError(f"{path} is {found}, which is never written over; choose another file")


def write_output(
    path: Path, data: bytes | Iterable[bytes], *, private: bool = True, kind: Kept | None = None
) -> None:
    """Write an output, whose `data` may come in pieces; the rest is as in `output_file`."""
    with output_file(path, private=private, kind=kind) as file:
        file.writelines([data] if isinstance(data, bytes) else data)


@contextmanager
def output_file(path: Path, *, private: bool = True, kind: Kept | None = None) -> Iterator[IO[bytes]]:
    """Yield a file that takes the place of `path` once the block has ended without an error.

    A new file that is `private` is its owner's alone from the first byte, since it may hold patients' rows.
    `kind` says that the output is a backup or a bundle.

    Raises:
        ConfigurationError: rule 2 keeps the file.
        OSError: the disk refuses; a DiskFullError if it has no room.
    """
    if path.exists() and not path.is_file():  # a pipe or a device has nothing to lose
        with path.open("wb") as stream:
            yield stream
        return
    require_replaceable(path, kind=kind)
    target = Path(os.path.realpath(path)) if path.is_symlink() else path
    if target.exists() and not os.access(target, os.W_OK):  # renaming would not ask
        raise PermissionError(errno.EACCES, os.strerror(errno.EACCES), str(path))
    _remove_leftovers(target)
    is_shared = not private and not target.exists()
    with drafted(target, 0o666 if is_shared else 0o600) as file:
        if kind is None and target.exists():
            _copy_rights(target, Path(file.name))
        yield file


@contextmanager
def scratch_beside(path: Path) -> Iterator[Path]:
    """Yield a private, hidden folder beside `path`, for what an output is made from (rule 4)."""
    place = path.with_name(f"{path.name}.scratch")
    _remove_leftovers(place)
    folder = draft_beside(place)
    folder.mkdir(mode=0o700)
    try:
        (folder / ".gitignore").write_bytes(b"*\n")  # for the time until a leftover is removed
        yield folder
    finally:
        shutil.rmtree(folder)


def _remove_leftovers(path: Path) -> None:
    for leftover in path.parent.glob(f".{escape(path.name)}.{DRAFT_DIGITS * '[0-9a-f]'}"):
        with suppress(PermissionError):  # another user's, in a folder that both write to
            if leftover.is_dir() and not leftover.is_symlink():
                shutil.rmtree(leftover)
            else:
                leftover.unlink(missing_ok=True)


def _copy_rights(older: Path, draft: Path) -> None:
    """Give a draft the older file's group, mode and access lists; no other group gains the group's rights."""
    status = older.stat()
    has_same_group = True
    if os.name == "posix":
        try:
            os.chown(draft, status.st_uid if os.geteuid() == 0 else -1, status.st_gid)
        except PermissionError:
            has_same_group = False
    shutil.copystat(older, draft)
    if not has_same_group:
        draft.chmod(stat.S_IMODE(status.st_mode) & ~stat.S_IRWXG)
