"""The list of blobs that may be needed only for a while, each with the last round that used it.

It is the text file `loose` among the blobs, a line for each. A line that a crash loses leaves a blob behind,
and nothing more: whoever deletes a blob of the list first checks that nothing needs it.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from ledgerfed.errors import StoreError
from ledgerfed.files import disk_full, write_whole

LOOSE: Final = "loose"
_LINE: Final = re.compile(rb"([0-9a-f]{64}) ([0-9]{1,10})\n")


class LooseBlobs:
    """The list in a store's `directory`, for one thread of one node; StoreError: the disk refuses."""

    def __init__(self, directory: Path) -> None:
        self._path = directory / LOOSE
        self._rounds: dict[bytes, int] | None = None

    def rounds(self) -> Mapping[bytes, int]:
        """Return the last round of each listed blob, by its digest."""
        return self._read()

    def note(self, digests: Iterable[bytes], round_number: int) -> None:
        """List blobs as used in a round, unless a later one has used them."""
        rounds = self._read()
        new = {digest: round_number for digest in digests if rounds.get(digest, -1) < round_number}
        if new:
            with self._on_disk(), self._path.open("ab") as file:
                file.write(_lines(new))
            rounds |= new

    def forget(self, digests: Collection[bytes]) -> None:
        """Take blobs off the list."""
        if digests:
            rounds = self._read()
            for digest in digests:
                rounds.pop(digest, None)
            with self._on_disk():
                write_whole(self._path, _lines(rounds))

    def _read(self) -> dict[bytes, int]:
        if self._rounds is None:
            with self._on_disk():
                lines = _LINE.findall(self._path.read_bytes()) if self._path.exists() else []
            self._rounds = {bytes.fromhex(name.decode()): int(number) for name, number in lines}
        return self._rounds

    @contextmanager
    def _on_disk(self) -> Iterator[None]:
        try:
            yield
        except OSError as error:
            refused = StoreError(f"{self._path} cannot be used: {error.strerror}; correct its rights")
            raise disk_full(error, self._path) or refused from error


def _lines(rounds: Mapping[bytes, int]) -> bytes:
    return "".join(f"{digest.hex()} {number}\n" for digest, number in rounds.items()).encode()
