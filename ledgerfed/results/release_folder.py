"""Keeps a folder with a release free of exact figures, and of results that are not released.

A release lists its files with their hashes in LIST, as `sha256sum` does. Rules:
1. nothing but a release is written into a folder that has this list;
2. a release is refused if the folder has a table or a bundle that no release has written;
3. it is refused if an earlier release has left a file of a result that has no such file now, as a held one;
4. no file is removed.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from hashlib import sha256
from pathlib import Path
from typing import Final

from ledgerfed.errors import ConflictError
from ledgerfed.limits import some_of
from ledgerfed.outputs import write_output

LIST: Final = "release.sha256"
_MAY_BE_EXACT: Final = (".csv", ".warnings.txt", ".zip")
"""The endings of the files in which ledgerfed writes exact figures."""


def require_no_release(folder: Path) -> None:
    """Raise ConflictError if a folder has a release (rule 1)."""
    if (folder / LIST).exists():
        raise ConflictError(
            f"{folder} has a release, as its {LIST} says, and this is not one; choose another folder"
        )


def begin_release(folder: Path, files: Mapping[Path, bytes], stems: Collection[str]) -> None:
    """List the `files` that a release will write of the results with these `stems`.

    Raises:
        ConflictError: rule 2 or 3 refuses it; nothing has been written.
    """
    listed = (
        {*(folder / LIST).read_text("utf-8", "replace").splitlines()} if (folder / LIST).exists() else set()
    )
    listed |= {_list_line(path, content) for path, content in files.items()}
    present = sorted(path for path in folder.glob("*") if path.name.lower().endswith(_MAY_BE_EXACT))
    present = [path for path in present if path.is_file()]

    # Rule 2.
    foreign = [path.name for path in present if _list_line(path, path.read_bytes()) not in listed]
    if foreign:
        raise ConflictError(
            f"{folder} has files that are of no release, and may be exact: {some_of(foreign)}; move them "
            "away, or choose a new folder"
        )

    # Rule 3. A stem has no dot.
    outdated = [path.name for path in present if path.name.partition(".")[0] in stems and path not in files]
    if outdated:
        raise ConflictError(
            f"{folder} has files that this release no longer has: {some_of(outdated)}; move them away, or "
            "choose a new folder"
        )

    kept = {path: path.read_bytes() for path in present} | dict(files)
    folder.mkdir(parents=True, exist_ok=True)
    write_output(folder / LIST, "".join(f"{_list_line(*file)}\n" for file in sorted(kept.items())).encode())


def _list_line(path: Path, content: bytes) -> str:
    return f"{sha256(content).hexdigest()}  {path.name}"
