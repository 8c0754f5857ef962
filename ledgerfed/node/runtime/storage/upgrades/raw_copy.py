"""Executes a member's copy of the embedded chain of a release up to 0.4.0, which kept raw blocks.

Those are packed in a SQLite file, by number. They become today's copy (`chain.executed_copy`), which stores
its progress as it goes. Only a node then deletes their file: beside a reader, the old node may still run.
"""

from __future__ import annotations

import logging
import sqlite3
import time
import zlib
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Final

from ledgerfed.errors import NewerStoreError, StoreError
from ledgerfed.files import disk_full
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.node.runtime.chain.differences import InvalidBlockError
from ledgerfed.node.runtime.chain.embedded import known_place
from ledgerfed.node.runtime.chain.replica import shared_blocks
from ledgerfed.node.runtime.storage.upgrades.read_only import writable_directory
from ledgerfed.protocol.hashing import keccak
from ledgerfed.store.chain_place import CHAIN_COPY, PLACE

if TYPE_CHECKING:
    from ledgerfed.node.runtime.chain.executed_copy import ExecutedCopy

FILE: Final = Path(CHAIN_COPY, "blocks.sqlite")
UNEXECUTED: Final = Path(CHAIN_COPY, "blocks.unexecuted.sqlite")
"""The file is kept under this name if one of its blocks is invalid."""
VERSION: Final = 0
"""The file's `user_version`."""
EARLIER_GENESIS: Final = bytes.fromhex("782132ecb044898f3ec958993ba05ef32f35c2643f4cd34f44fcea49e9ef9caa")
"""The keccak-256 of the whole first block of an embedded chain with the id 31337."""
PROGRESS_SECONDS: Final = 5.0
_log = logging.getLogger(__name__)


def upgrade_raw_copy(
    home: Path, file: FederationFile, pause: Callable[[float], None] = time.sleep, *, is_node: bool = False
) -> Path:
    """Execute the raw blocks in a member's directory, if it has any; return the directory with the copy.

    Args:
        home: the member's directory.
        file: its federation.
        pause: is called between two batches of blocks, and may raise to stop the upgrade.
        is_node: the caller holds the directory, so no other node writes to the old file.

    Raises:
        NewerVersionError: a later release wrote the file.
        StoreError: the old or the new copy cannot be used.
    """
    if not (home / FILE).exists():
        return home
    from ledgerfed.node.runtime.chain.executed_copy import ExecutedCopy  # it loads the EVM

    home = writable_directory(home, CHAIN_COPY, PLACE)
    path = home / FILE
    is_valid = True
    with closing(RawBlocks(path)) as blocks:
        # The second release noted no place. There only the first block shows that the chain is embedded.
        has_embedded_genesis = keccak(b"".join(blocks.read(0, 1))) == EARLIER_GENESIS
        if known_place(home, file) is None and not has_embedded_genesis:
            return home
        with closing(ExecutedCopy(home, file.federation.chain_id)) as copy:
            try:
                _execute(blocks, copy, pause)
            except InvalidBlockError as error:
                is_valid = False
                _log.warning(
                    "block %d in %s is invalid, so this member's copy ends before it", error.number, path
                )
            copy.sync()
    if is_node and is_valid:
        path.unlink()
    elif is_node:
        path.replace(home / UNEXECUTED)
    return home


def _execute(blocks: RawBlocks, copy: ExecutedCopy, pause: Callable[[float], None]) -> None:
    """Execute those of the raw blocks that the copy lacks; InvalidBlockError: it ends before that one."""
    from ledgerfed.node.runtime.chain.executed_copy import AT_ONCE

    length = len(copy)
    shared = shared_blocks(blocks, length, lambda number: copy.read(number, 1)[0])
    if shared < min(length, len(blocks)):  # the old node has followed another branch since
        copy.switch(shared, (), lambda: True)
    told_at = time.monotonic()
    for first in range(shared, len(blocks), AT_ONCE):
        pause(0)
        batch = blocks.read(first, AT_ONCE)
        # The copy may also be longer by now, if another process extends it.
        if not copy.extend(batch) and len(copy) < first + len(batch):
            raise InvalidBlockError(len(copy))
        if time.monotonic() - told_at >= PROGRESS_SECONDS:
            told_at = time.monotonic()
            _log.warning("executing this member's copy of the chain: %d of %d blocks", first, len(blocks))


class RawBlocks:
    """The blocks in the file at `path`, from number 0 on and without gaps.

    Each is compressed by zlib, with the first block as the dictionary of all others.

    Raises:
        NewerVersionError: a later release wrote the file.
        StoreError: the file cannot be used; so do all methods.
    """

    def __init__(self, path: Path) -> None:
        self._path = path
        with self._using():
            self._sql = sqlite3.connect(path)
            self._require_known()
            # A node that was killed at its first start has left a file without the table.
            self._sql.execute("CREATE TABLE IF NOT EXISTS block (number INTEGER PRIMARY KEY, packed BLOB)")
            (newest,) = self._sql.execute("SELECT max(number) FROM block").fetchone()
        self._count = 0 if newest is None else int(newest) + 1
        self._first = b"".join(self.read(0, 1))

    def __len__(self) -> int:
        return self._count

    def read(self, first: int, count: int) -> list[bytes]:
        """Return up to `count` blocks from number `first` on."""
        query = "SELECT number, packed FROM block WHERE number >= ? AND number < ? ORDER BY number"
        with self._using():
            return [
                zlib.decompressobj(zdict=self._first if number else b"").decompress(packed)
                for number, packed in self._sql.execute(query, (first, first + count))
            ]

    def close(self) -> None:
        """Release the file."""
        with self._using():
            self._sql.close()

    def _require_known(self) -> None:
        (version,) = self._sql.execute("PRAGMA user_version").fetchone()
        if version > VERSION:
            self._sql.close()
            raise NewerStoreError(
                f"the copy of the chain in {self._path.parent} has version {version}, and this program knows "
                f"versions up to {VERSION}; upgrade ledgerfed"
            )

    @contextmanager
    def _using(self) -> Iterator[None]:
        try:
            yield
        except (OSError, sqlite3.Error, zlib.error) as error:
            if (full := disk_full(error, self._path)) is not None:
                raise full from error
            # It may be the only copy of the newest blocks, if the founder has lost them.
            raise StoreError(
                f"{self._path.parent} cannot be used: {error}; look at its rights and the free space; "
                "if it is damaged, move it away, and the node copies the chain again"
            ) from error
