"""The secrets of secure sums: a member's own dealing, and its shares of the others'.

They are written before the journal says anything that rests on them, and outlive a restart. Unlike the
journal they are erased after their batch, and no backup holds them.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from ledgerfed.errors import StoreError
from ledgerfed.files import disk_full, replace_file, sync_file, write_whole

SHARES: Final = "shares"


class ShareStore:
    """Files that only their owner reads, by kind, batch and the hash of what they belong to.

    Every method raises StoreError if the disk refuses.
    """

    def __init__(self, directory: Path) -> None:
        self._directory = directory

    def put(self, kind: str, batch: int, about: bytes, data: bytes) -> None:
        """Write a secret; it is on disk when this returns."""
        with self._explained():
            self._directory.mkdir(mode=0o700, exist_ok=True)
            write_whole(self._path(kind, batch, about), data, private=True)

    def has(self, kind: str, batch: int, about: bytes) -> bool:
        """Return whether a secret is here."""
        return self._path(kind, batch, about).exists()

    def get(self, kind: str, batch: int, about: bytes) -> bytes | None:
        """Return a secret; None if it is not here."""
        with self._explained():
            return self._path(kind, batch, about).read_bytes() if self.has(kind, batch, about) else None

    def erase(self, kind: str, before: int) -> None:
        """Overwrite and delete the secrets of a kind from earlier batches, and what a crash left of any."""
        with self._explained():
            for path in [*self._directory.glob(f"{kind}-*"), *self._directory.glob(f".{kind}-*")]:
                batch = path.name.split("-")[1]
                if batch.isdecimal() and int(batch) < before:
                    gone = path.with_name(f".{path.name.lstrip('.')}")  # nobody reads it there
                    replace_file(path, gone)
                    with gone.open("r+b") as file:
                        file.write(bytes(gone.stat().st_size))
                        sync_file(file)
                    gone.unlink()

    def _path(self, kind: str, batch: int, about: bytes) -> Path:
        return self._directory / f"{kind}-{batch}-{about.hex()}"

    @contextmanager
    def _explained(self) -> Iterator[None]:
        try:
            yield
        except OSError as error:
            refused = StoreError(f"the shares in {self._directory} cannot be used: {error.strerror}")
            raise disk_full(error, self._directory) or refused from error
