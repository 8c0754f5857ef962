"""The part of a validator's journal with what it has heard members sign in the current round.

It is a file beside the database, since the journal's table never forgets a row. Its entries are separated by
empty lines, so a torn one spoils no other. They are signed, and whoever reads them checks that.
"""

from __future__ import annotations

from pathlib import Path
from typing import Final

from ledgerfed.errors import StoreError
from ledgerfed.files import disk_full, sync_file

FILE: Final = "journal.heard"
_BETWEEN: Final = b"\n\n"


class HeardLog:
    """The file in a directory; only its node writes it. Methods raise StoreError if it cannot be used."""

    def __init__(self, directory: Path) -> None:
        self.path = directory / FILE

    def entries(self) -> list[bytes]:
        """Return the entries, oldest first."""
        try:
            return [entry for entry in self.path.read_bytes().split(_BETWEEN) if entry]
        except FileNotFoundError:
            return []
        except OSError as error:
            raise StoreError(f"{self.path} cannot be read: {error.strerror}; make it accessible") from error

    def add(self, entry: bytes, *, is_first: bool) -> None:
        """Write an entry to disk; one that `is_first` of its round replaces all others."""
        try:
            self.path.touch(mode=0o600)
            with self.path.open("wb" if is_first else "ab") as file:
                file.write(_BETWEEN + entry)
                sync_file(file)
        except OSError as error:
            raise disk_full(error, self.path) or StoreError(
                f"{self.path} cannot be written: {error.strerror}; make it accessible"
            ) from error
