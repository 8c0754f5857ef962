"""Keeps keys, and what lies beside them, out of git, by a `.gitignore` in their folder.

Rules:
1. A folder that holds only our files is hidden whole.
2. In a user's folder only our names are hidden. It is the user's if it has other files, a repository or a
   `.gitignore` of theirs, or if the command runs in it.
3. Lines are only ever added to a `.gitignore`, and none below a folder that is hidden whole.
4. A `.gitignore` that cannot be written gives a warning, and stops no node and no backup.
"""

from __future__ import annotations

import logging
import os
import re
from collections.abc import Collection
from fnmatch import fnmatchcase
from functools import cache
from pathlib import Path
from typing import Final

GITIGNORE: Final = ".gitignore"
_HEADING: Final = b"# ledgerfed keeps its keys and data out of git."
_ALL: Final = b"*"


def hide_from_git(folder: Path, names: Collection[str], *, is_ours: bool = False) -> None:
    """Hide a folder, or in a user's folder the `names`, which are glob patterns.

    If the folder `is_ours`, other files in it do not make it the user's.
    """
    folder = Path(os.path.realpath(folder))
    try:
        if _is_hidden(folder):
            return
        entries = os.listdir(folder)
        has_only_ours = is_ours or all(any(fnmatchcase(entry, name) for name in names) for entry in entries)
        is_project = ".git" in entries or bool(_read_lines(folder)) or Path.cwd().is_relative_to(folder)
        if has_only_ours and not is_project:
            _add_lines(folder, [_ALL])
        else:
            _add_lines(folder, [os.fsencode(f"/{name}") for name in names])
    except OSError as error:
        _warn_once(f"{folder} is not hidden from git ({error.strerror}); commit no key or table from it")


def hide_file_from_git(file: Path) -> None:
    """Hide a single file with a key, such as a backup, if it lies in a repository."""
    file = Path(os.path.realpath(file))
    if any(os.path.exists(folder / ".git") for folder in file.parents):
        hide_from_git(file.parent, [re.sub(r"[*?[ ]", r"[\g<0>]", file.name)])


def _is_hidden(folder: Path) -> bool:
    for above in (folder, *folder.parents):
        if os.access(above / GITIGNORE, os.R_OK) and _read_lines(above) == {_HEADING, _ALL}:
            return True
        if os.path.exists(above / ".git"):  # a repository obeys no `.gitignore` above it
            break
    return False


def _read_lines(folder: Path) -> set[bytes]:
    path = folder / GITIGNORE
    return set(path.read_bytes().splitlines()) - {b""} if path.exists() else set()


def _add_lines(folder: Path, lines: list[bytes]) -> None:
    present = _read_lines(folder)
    if missing := [line for line in (_HEADING, *lines) if line not in present]:
        with (folder / GITIGNORE).open("ab") as file:
            file.write(b"\n".join([b"", *missing, b""]))  # the user's last line may have no end


@cache
def _warn_once(warning: str) -> None:
    logging.getLogger(__name__).warning(warning)
