"""Reads a read-only SQLite database of an earlier schema through a migrated, temporary copy."""

from __future__ import annotations

import logging
import sqlite3
from contextlib import closing
from pathlib import Path
from tempfile import TemporaryDirectory

from sqlalchemy import event

from ledgerfed.errors import StoreError
from ledgerfed.files import disk_full
from ledgerfed.store.database import Database, sqlite_url
from ledgerfed.store.migrations import upgrade

_log = logging.getLogger(__name__)


def is_read_only(error: StoreError) -> bool:
    """Return whether SQLite has refused because nobody may write to the file."""
    refusal = getattr(error.__cause__, "orig", None)
    return isinstance(refusal, sqlite3.Error) and refusal.sqlite_errorcode & 0xFF == sqlite3.SQLITE_READONLY


class MigratedCopy(Database):
    """What `original` holds now, in this program's schema. It refuses writes, as the original does.

    Raises:
        StoreError: the original cannot be read, or the copy cannot be made.
    """

    def __init__(self, original: Database) -> None:
        self._place = TemporaryDirectory(prefix="ledgerfed-")
        path = Path(self._place.name, "copy.sqlite")
        super().__init__(sqlite_url(path))
        try:
            _copy(original, path)
            upgrade(self)
        except BaseException:
            self.close()
            raise
        self.engine.dispose()
        event.listen(self.engine, "connect", lambda made, _: made.execute("PRAGMA query_only = ON"))
        _log.warning(
            "%s is read-only and has an earlier schema; reading a copy of it as it is now",
            original.engine.url.database,
        )

    def close(self) -> None:
        """Close every connection, and remove the copy."""
        super().close()
        self._place.cleanup()


def _copy(original: Database, path: Path) -> None:
    with original.read() as connection:
        try:
            with closing(sqlite3.connect(path)) as target:
                connection.connection.backup(target)
        except sqlite3.Error as error:
            raise disk_full(error, path) or StoreError(
                f"the read-only database cannot be copied to {path.parent}: {error}"
            ) from error
