"""A store: one directory with blobs and locks, and the database, inside it or elsewhere."""

from __future__ import annotations

from pathlib import Path
from typing import Self

from ledgerfed.errors import StoreError
from ledgerfed.files import disk_full
from ledgerfed.store.blobs import BlobStore
from ledgerfed.store.database import Database, damaged_database, sqlite_url
from ledgerfed.store.directory_version import mark_current, require_known
from ledgerfed.store.heard_log import HeardLog
from ledgerfed.store.journal import Journal
from ledgerfed.store.kept_history import FILE as HISTORY
from ledgerfed.store.migrated_copy import MigratedCopy, is_read_only
from ledgerfed.store.migrations import upgrade
from ledgerfed.store.outbox import Outbox
from ledgerfed.store.shares import SHARES, ShareStore
from ledgerfed.store.states import States

DATABASE_FILE = "ledgerfed.sqlite"
LOCKS = "locks"


class Store:
    """A program's permanent data: `database`, `blobs`, `outbox` and `journal`, under `directory`.

    `states` has the indexed federations as they are now, `shares` the secrets of the present secure sum.
    `heard` is the part of the journal with what others have signed in this round.
    """

    def __init__(self, directory: Path, database: Database) -> None:
        self.directory = directory
        self.database = database
        self.blobs = BlobStore(directory / "blobs")
        self.outbox = Outbox(database, directory / LOCKS)
        self.journal = Journal(database)
        self.heard = HeardLog(directory)
        self.shares = ShareStore(directory / SHARES)
        self.states = States()

    def close(self) -> None:
        """Close the database; the store is not usable afterwards."""
        self.database.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def is_emptied(database: Path) -> bool:
    """Return whether a node that has run has a database of no bytes, which SQLite takes for a new one."""
    return database.is_file() and not database.stat().st_size and database.with_name(HISTORY).exists()


def open_store(directory: Path, database_url: str | None = None) -> Store:
    """Open the store under `directory`; create it, or update its schema, if necessary.

    A read-only SQLite file of an earlier schema stays as it is, and is read through a copy.

    Parameters
    ----------
    directory : path
        A node's directory, or a workspace.
    database_url : str, optional
        `sqlite:///path` or `postgresql://user@host/name`; by default a file in the directory.

    Returns
    -------
    Store
        The open store, which the caller closes.

    Raises
    ------
    NewerVersionError
        A later release has written to the directory or the database; nothing was changed.
    StoreError
        The directory cannot be created, or the database is of an unknown version, another program's, not
        reachable or not a database at all.
    """
    require_known(directory)
    try:
        directory.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise disk_full(error, directory) or StoreError(
            f"the directory {directory} cannot be made: {error.strerror}; choose another"
        ) from error
    if database_url is None and is_emptied(directory / DATABASE_FILE):
        raise damaged_database(directory / DATABASE_FILE, "it is empty")
    database = Database(database_url or sqlite_url(directory / DATABASE_FILE))
    try:
        try:
            upgrade(database)
        except StoreError as error:
            if not is_read_only(error):
                raise
            original, database = database, MigratedCopy(database)
            original.close()
        else:
            mark_current(directory)
        return Store(directory, database)
    except BaseException:
        database.close()
        raise
