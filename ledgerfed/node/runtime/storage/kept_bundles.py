"""The audit bundles that a member's reports name, which stay in its node until somebody exports one.

Rules:
- a bundle is kept under its SHA-256, by which a report names it, so no later report replaces it;
- the newest one stays, and so does every one with a time stamp, which cannot be made again. Of the others,
  the oldest go when they have more than MOST_BYTES together;
- an export has exactly the bytes of that hash, or nothing is written. Only its owner may read it.

A backup has them, since a report's bundle cannot be made again once the chain has gone on.
"""

from __future__ import annotations

import hashlib
import os
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from ledgerfed.display.shell import shell_words
from ledgerfed.errors import VerificationError
from ledgerfed.files import replace_file
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.outputs import Kept, write_output
from ledgerfed.store.study_folders import is_study, study_folders, study_name

FOLDER: Final = "bundles"
MOST_BYTES: Final = 10**9
"""A network's bundle has gigabytes, and a nightly report must not fill the node's disk."""
_PREFIX, _STAMP = "report-", ".tsr"
_PIECE_BYTES: Final = 1 << 20


@dataclass(frozen=True, slots=True)
class NamedBundle:
    """A bundle that a report names: its node's `directory` or study's folder, and the `file` of an export."""

    directory: Path
    sha256: bytes
    file: str

    def export_command(self) -> str:
        """Return the command that takes it out; it names no directory, since a report is for others."""
        study = []
        if is_study(self.directory):
            study = ["--study", study_name(self.directory)]
        elif study_folders(self.directory):  # the federation on the consortium's own contract
            study = ["--study", require_founded(self.directory).config.name]
        return shell_words(
            "ledgerfed", "audit", "export", *study, "--sha256", self.sha256.hex(), "-o", self.file
        )


def kept_path(directory: Path, sha256: bytes) -> Path:
    """Return where a node's directory, or a study's folder, keeps the bundle with this hash."""
    return directory / FOLDER / f"{_PREFIX}{sha256.hex()}.zip"


def kept_files(directory: Path) -> list[Path]:
    """Return the bundles that are kept, with their time stamps."""
    return sorted((directory / FOLDER).glob(f"{_PREFIX}*"))


def can_keep(directory: Path) -> bool:
    """Return whether a bundle can be kept; a report may also be written from a read-only mount."""
    folder = directory / FOLDER
    return os.access(folder if folder.exists() else directory, os.W_OK)


def keep_bundle(directory: Path, write: Callable[[Path], bytes]) -> Path:
    """Keep the bundle that `write` puts at a path, and whose SHA-256 it returns; return its `kept_path`."""
    (directory / FOLDER).mkdir(exist_ok=True)
    with TemporaryDirectory(prefix=".", dir=directory / FOLDER) as scratch:
        draft = Path(scratch, "bundle.zip")
        newest = kept_path(directory, write(draft))
        replace_file(draft, newest)
    _delete_oldest(newest)
    return newest


def _delete_oldest(newest: Path) -> None:
    older: list[tuple[int, int, Path]] = []
    for path in newest.parent.glob(f"{_PREFIX}*.zip"):
        if path != newest and not _stamp_of(path).exists():
            with suppress(FileNotFoundError):  # another report has just deleted it
                status = path.stat()
                older.append((status.st_mtime_ns, status.st_size, path))
    total_bytes = 0
    for _, size, path in sorted(older, reverse=True):
        total_bytes += size
        if total_bytes > MOST_BYTES:
            path.unlink(missing_ok=True)


def export_copy(bundle: Path, sha256: bytes, output: Path) -> Path | None:
    """Copy a bundle to `output`, and its time stamp beside it; return that copy if there is a stamp.

    Raises:
        VerificationError: the bundle has another hash; nothing is written.
    """

    def read_checked() -> Iterator[bytes]:
        digest = hashlib.sha256()
        with bundle.open("rb") as file:
            for piece in iter(partial(file.read, _PIECE_BYTES), b""):
                digest.update(piece)
                yield piece
        if digest.digest() != sha256:
            raise VerificationError(f"{bundle} is damaged; write a new report with `ledgerfed audit report`")

    write_output(output, read_checked(), kind=Kept.BUNDLE)
    if not _stamp_of(bundle).exists():
        return None
    write_output(_stamp_of(output), _stamp_of(bundle).read_bytes(), private=False)
    return _stamp_of(output)


def _stamp_of(bundle: Path) -> Path:
    """Return what `audit.time_stamp.stamp_of` does, whose module needs an optional library."""
    return bundle.with_name(bundle.name + _STAMP)
