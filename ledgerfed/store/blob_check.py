"""Finds the damaged files of a blob store, also those that nobody reads.

Rules:
1. A pass visits every file, and hashes only those that are new or have changed since the pass before.
2. A look works on a pass for WORK_SECONDS, and the next look goes on from there: a store may have gigabytes.
3. A blob is damaged until an intact file has its name again, whoever has put that there.
"""

from __future__ import annotations

import time
from collections.abc import Iterator
from pathlib import Path
from threading import Lock
from typing import Final

from ledgerfed.errors import NotFoundError, StoreError
from ledgerfed.store.blobs import BlobStore, damaged_blobs

WORK_SECONDS: Final = 0.2
REST_SECONDS: Final = 30.0
"""Between the end of a pass and the start of the next."""
_FILES: Final = "??/??/" + "[0-9a-f]" * 64


class BlobCheck:
    """Checks the store `blobs`, which is in `directory`."""

    def __init__(self, blobs: BlobStore, directory: Path) -> None:
        self._blobs, self._directory = blobs, directory
        self._lock = Lock()
        self._unvisited: Iterator[Path] = directory.glob(_FILES)
        self._resume_at = 0.0
        self._stamps: dict[bytes, tuple[int, ...]] = {}
        self._failed: set[bytes] = set()  # a read-only store cannot set them aside

    def find_damaged(self) -> list[bytes]:
        """Check some more files, and return the digests of all blobs that are known to be damaged, sorted."""
        with self._lock:
            if time.monotonic() >= self._resume_at:
                self._continue_pass()
            set_aside = damaged_blobs(self._directory)
            for digest in set_aside | self._failed:
                self._check(digest)
            still_missing = {digest for digest in set_aside if not self._blobs.has(digest)}
            return sorted(still_missing | self._failed)

    def _continue_pass(self) -> None:
        deadline = time.monotonic() + WORK_SECONDS
        for path in self._unvisited:
            self._check(bytes.fromhex(path.name))
            if time.monotonic() >= deadline:
                return
        self._unvisited = self._directory.glob(_FILES)
        self._resume_at = time.monotonic() + REST_SECONDS

    def _check(self, digest: bytes) -> None:
        stamp = self._blobs.stamp(digest)
        if stamp is None:  # deleted, or set aside
            self._failed.discard(digest)
        elif self._stamps.get(digest) != stamp:
            self._stamps[digest] = stamp
            try:
                self._blobs.get(digest)
                self._failed.discard(digest)
            except NotFoundError, StoreError:
                self._failed.add(digest)
