"""Keeps what was computed from a recording or an image, so that a file is encoded once.

Rules:
- an entry belongs to one file and one recipe, and holds numbered rows, such as one for each window;
- an entry is a SHA-256 and then float64 numbers. The hash covers them and the size and time of change of the
  source's files, so an entry that is damaged or out of date is computed again;
- an entry's name begins with a hash of its file's path, so that a withdrawal can tell whose it is;
- a cache that cannot be written costs time only.
"""

from __future__ import annotations

import hashlib
import json
import os
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

import numpy as np
import numpy.typing as npt

from ledgerfed.data.series.arrays import Floats
from ledgerfed.files import write_whole

Numbers = npt.NDArray[np.int64]
_HASH: Final = 32


class Cache:
    """Rows of `width` numbers that were computed by a `recipe`: any JSON value that says how."""

    def __init__(self, folder: Path | None, recipe: object, width: int) -> None:
        self._folder = folder
        self._recipe = recipe
        self._width = width
        self.notes: tuple[str, ...] = ()

    def rows(self, files: Sequence[Path], wanted: Numbers, compute: Callable[[Numbers], Floats]) -> Floats:
        """Return the `wanted` rows [n, width] of the source in `files`.

        `compute` gets the numbers of those that are not kept, ascending and each once.
        """
        name = hashlib.sha256(json.dumps([str(files[0].resolve()), self._recipe], sort_keys=True).encode())
        entry = None
        if self._folder is not None:
            entry = self._folder / f"{_source(files[0])}-{name.hexdigest()}.features"
            with suppress(OSError):  # earlier releases named an entry by the second hash alone
                (self._folder / f"{name.hexdigest()}.features").replace(entry)
        stamp = repr([(state.st_size, state.st_mtime_ns) for state in map(Path.stat, files)]).encode()
        kept = self._read(entry, stamp)
        missing = np.setdiff1d(wanted, kept[:, 0].astype(np.int64))
        if len(missing):
            kept = np.concatenate([kept, np.column_stack([missing, compute(missing)])])
            kept = kept[np.argsort(kept[:, 0])]
            if entry is not None:
                self._write(entry, stamp, kept)
        return kept[np.searchsorted(kept[:, 0], wanted), 1:]

    def _read(self, entry: Path | None, stamp: bytes) -> Floats:
        try:
            data = b"" if entry is None else entry.read_bytes()
        except OSError:
            data = b""
        is_valid = hashlib.sha256(stamp + data[_HASH:]).digest() == data[:_HASH]
        return np.frombuffer(data[_HASH:] if is_valid else b"", "<f8").reshape(-1, 1 + self._width)

    def _write(self, entry: Path, stamp: bytes, rows: Floats) -> None:
        body = rows.astype("<f8").tobytes()
        try:
            entry.parent.mkdir(parents=True, exist_ok=True)
            write_whole(entry, hashlib.sha256(stamp + body).digest() + body, private=True)
        except OSError as error:
            self.notes = (
                f"the cache {entry.parent} cannot be written ({error.strerror}), so the files will be "
                "encoded again; choose another folder",
            )


def erase_all_but(folder: Path, kept: Iterable[Path], erased: Iterable[Path] = ()) -> int:
    """Delete all in a cache but the entries of the `kept` files that are not `erased`; return how many.

    Entries of unknown files go too, since the rows that named them may have been deleted.
    """
    found = [path for path in folder.rglob("*") if path.is_file() or path.is_symlink()]
    if not found:
        return 0
    sources = _sources(kept) - _sources(erased)
    doomed = [path for path in found if path.name.partition("-")[0] not in sources]
    for path in doomed:
        path.unlink(missing_ok=True)
    return len(doomed)


def _sources(files: Iterable[Path]) -> set[str]:
    """Return how entries of these files begin; a WFDB record goes by its header, however it is named."""
    named = ((file, Path(f"{file}.hea"), file.parent / f"{file.stem}.hea") for file in files)
    return {_source(path) for paths in named for path in paths}


def _source(file: Path) -> str:
    return hashlib.sha256(os.fsencode(os.path.realpath(file))).hexdigest()[:32]
