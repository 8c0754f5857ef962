"""Raw blocks by number, packed, in a SQLite file: a member's copy of the chain in releases up to 0.4.0.

`node.runtime.chain.executed_copy` executes such a copy once, and replaces it.
"""

from __future__ import annotations

import sqlite3
import zlib
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from threading import Lock
from typing import Final

from ledgerfed.errors import NewerStoreError, StoreError
from ledgerfed.files import disk_full

FOLDER: Final = "founders-chain"
"""Where a node's directory has it."""
FILE: Final = "blocks.sqlite"
VERSION: Final = 0
"""The file's `user_version`; whoever changes its table, or how blocks are packed, raises it."""


class BlockCopy:
    """The blocks from number 0 on, without gaps; safe to use from several threads.

    An empty block has 614 bytes, and about 150 when it is packed: the rest stands in the first block, too.

    Raises:
        NewerVersionError: a later release wrote the file.
        StoreError: the file cannot be used; so do all methods.
    """

    def __init__(self, directory: Path) -> None:
        self._directory, self._lock = directory, Lock()
        with self._using():
            directory.mkdir(parents=True, exist_ok=True)
            self._sql = sqlite3.connect(directory / FILE, check_same_thread=False)
            self._require_known()
            self._sql.execute("PRAGMA journal_mode = WAL")
            self._sql.execute("CREATE TABLE IF NOT EXISTS block (number INTEGER PRIMARY KEY, packed BLOB)")
            (newest,) = self._sql.execute("SELECT max(number) FROM block").fetchone()
            self._count = 0 if newest is None else int(newest) + 1
            self._first = b"".join(self._rows(0, 1))

    def __len__(self) -> int:
        return self._count

    def append(self, blocks: Sequence[bytes], *, durable: bool = False) -> None:
        """Add the blocks that follow the newest one, as `replace_from` does."""
        self.replace_from(self._count, blocks, durable=durable)

    def replace_from(self, count: int, blocks: Sequence[bytes], *, durable: bool = False) -> None:
        """Put these blocks after the first `count`, in one step; if `durable`, it survives a power cut."""
        with self._using():
            first = self._first if count else b"".join(blocks[:1])
            rows = ((number, _pack(number, raw, first)) for number, raw in enumerate(blocks, count))
            self._sql.execute(f"PRAGMA synchronous = {'FULL' if durable else 'NORMAL'}")
            with self._sql:
                self._sql.execute("DELETE FROM block WHERE number >= ?", (count,))
                self._sql.executemany("INSERT INTO block VALUES (?, ?)", rows)
            self._count, self._first = count + len(blocks), first

    def read(self, first: int, count: int) -> list[bytes]:
        """Return up to `count` blocks from number `first` on."""
        with self._using():
            return list(self._rows(first, count))

    def cut(self, count: int) -> None:
        """Forget all but the first `count` blocks."""
        self.replace_from(min(self._count, count), ())

    def close(self) -> None:
        """Release the file."""
        with self._using():
            self._sql.close()

    def _require_known(self) -> None:
        (version,) = self._sql.execute("PRAGMA user_version").fetchone()
        if version > VERSION:
            self._sql.close()
            raise NewerStoreError(
                f"the copy of the chain in {self._directory} has version {version}, and this program knows "
                f"versions up to {VERSION}; upgrade ledgerfed"
            )

    def _rows(self, first: int, count: int) -> Iterator[bytes]:
        asked = (first, first + count)
        for number, packed in self._sql.execute(
            "SELECT number, packed FROM block WHERE number >= ? AND number < ? ORDER BY number", asked
        ):
            yield zlib.decompressobj(zdict=self._first if number else b"").decompress(packed)

    @contextmanager
    def _using(self) -> Iterator[None]:
        with self._lock:
            try:
                yield
            except (OSError, sqlite3.Error, zlib.error) as error:
                if (full := disk_full(error, self._directory / FILE)) is not None:
                    raise full from error
                # It may be the only copy of the newest blocks, if the founder has lost them.
                raise StoreError(
                    f"{self._directory} cannot be used: {error}; look at its rights and the free space; "
                    "if it is damaged, move it away, and the node copies the chain again"
                ) from error


def _pack(number: int, raw: bytes, first: bytes) -> bytes:
    packer = zlib.compressobj(zdict=first if number else b"")
    return packer.compress(raw) + packer.flush()
