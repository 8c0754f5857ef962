"""Connects to a database, SQLite or PostgreSQL, with one way to read and one way to write.

SQLite runs in write-ahead mode and a writer begins IMMEDIATE: a transaction that starts to read and then
writes fails when another writer is active, instead of waiting. `synchronous` is NORMAL, which survives the
death of the process; durable transactions raise it to FULL, which survives the loss of power too.

Before SQLite 3.51.3, a checkpoint that meets another connection's write can corrupt the file
(https://sqlite.org/wal.html#walresetbug). A commit makes its checkpoint after it has given up SQLite's write
lock. So a process has its own lock for each file, which a writer holds until its commit has returned. Closing
needs no lock: it makes a checkpoint only when no other connection is open.
"""

from __future__ import annotations

import os
import sqlite3
import threading
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from functools import cache
from importlib import import_module
from pathlib import Path
from weakref import WeakValueDictionary

from sqlalchemy import URL, Connection, Engine, Insert, Table, create_engine, event, make_url
from sqlalchemy.exc import ArgumentError, DBAPIError, NoSuchModuleError
from sqlalchemy.exc import TimeoutError as PoolTimeoutError
from sqlalchemy.pool import ConnectionPoolEntry

from ledgerfed.display.shell import shell_words
from ledgerfed.errors import RESTORE, StoreError, shown_url, without_secrets
from ledgerfed.files import disk_full, is_damage
from ledgerfed.store.study_folders import consortium_home

BUSY_MILLISECONDS = 30_000
_POOL = {"pool_size": 8, "max_overflow": 40}  # a FastAPI thread pool has 40 threads
_WRITE_LOCKS: WeakValueDictionary[str, threading.Lock] = WeakValueDictionary()
"""The lock of each open SQLite file, by its real path; several `Database`s may have the same file."""
_WRITE_LOCKS_GUARD = threading.Lock()


def sqlite_url(path: Path) -> URL:
    """Return the URL of a SQLite file; as text, a `?` or `%` in the path would mean something else."""
    return URL.create("sqlite", database=str(path))


def damaged_database(path: Path, finding: object) -> StoreError:
    """Return the error for a damaged SQLite file. A node's has the journal, which must not just be moved."""
    home, what = consortium_home(path.parent), f"the database {path} is damaged ({finding})"
    if not (home / "key.json").exists():
        return StoreError(f"{what}; put a copy of it back, or move it away to begin with an empty one")
    place = shell_words("--dir", home)
    return StoreError(
        f"{what}; with the node stopped, run `ledgerfed backup FILE {place}` with a new FILE, which leaves "
        f"it out, move {home} away, and run {RESTORE} FILE {place}`"
    )


class Database:
    """A database engine and its transactions. Safe to share between threads; not across a fork."""

    def __init__(self, url: str | URL) -> None:
        """Prepare the engine; no connection is opened yet.

        Raises:
            StoreError: the URL is not one, names another engine, or its driver is not installed.
        """
        self.engine = _engine(url)
        self._write_lock = _write_lock_of(self.engine.url) if self.is_sqlite else None

    @property
    def is_sqlite(self) -> bool:
        """Whether the engine is SQLite (else PostgreSQL)."""
        return self.engine.dialect.name == "sqlite"

    @contextmanager
    def read(self) -> Iterator[Connection]:
        """Yield a connection that sees one snapshot; writes are refused or rolled back."""
        options = {"readonly": True} if self.is_sqlite else _POSTGRES_READ
        with _explained(self.engine), self.engine.connect() as connection:
            connection = connection.execution_options(**options)
            with connection.begin() as transaction:
                yield connection
                transaction.rollback()

    @contextmanager
    def write(self, *, durable: bool = False) -> Iterator[Connection]:
        """Yield a connection in a transaction that commits at the end, or rolls back on any exception.

        `durable`: the commit survives a power failure, not just the death of the process. Writes to one
        SQLite file do not nest: the inner one waits for the outer one, and fails after `BUSY_MILLISECONDS`.
        """
        with _explained(self.engine), self.engine.connect() as connection:
            connection = connection.execution_options(durable=durable)
            # The lock comes after the connection, so that its holder never waits for the pool.
            with self._only_writer(), connection.begin():
                yield connection

    @contextmanager
    def session(self) -> Iterator[Connection]:
        """Yield a connection without a transaction, for locks that outlive statements (PostgreSQL)."""
        with _explained(self.engine), self.engine.connect() as connection:
            yield connection.execution_options(isolation_level="AUTOCOMMIT")

    def close(self) -> None:
        """Close every pooled connection."""
        self.engine.dispose()

    @contextmanager
    def _only_writer(self) -> Iterator[None]:
        """Keep the process's other threads from writing to the SQLite file; PostgreSQL needs no lock."""
        if self._write_lock is None:
            yield
            return
        seconds = BUSY_MILLISECONDS / 1000
        if not self._write_lock.acquire(timeout=seconds):
            raise StoreError(
                f"the database {self.engine.url.database} is busy: other writes have taken over {seconds:g} "
                "seconds; try again"
            )
        try:
            yield
        finally:
            self._write_lock.release()


def _write_lock_of(url: URL) -> threading.Lock:
    path = os.path.realpath(url.database or "")
    with _WRITE_LOCKS_GUARD:
        return _WRITE_LOCKS.setdefault(path, threading.Lock())


def insert_new(connection: Connection, table: Table, values: Mapping[str, object]) -> bool:
    """Insert a row unless its key exists; return whether it was inserted."""
    return connection.execute(_insert_new(connection.dialect.name, table), dict(values)).first() is not None


@cache  # building a statement takes longer than running it
def _insert_new(dialect_name: str, table: Table) -> Insert:
    dialect = import_module(f"sqlalchemy.dialects.{dialect_name}")  # the other is slow to import
    statement: Insert = dialect.insert(table).on_conflict_do_nothing().returning(*table.primary_key.columns)
    return statement


_POSTGRES_READ = {"isolation_level": "REPEATABLE READ", "postgresql_readonly": True}


def _engine(url: str | URL) -> Engine:
    try:
        parsed = make_url(url)
        if parsed.drivername in ("postgres", "postgresql"):
            parsed = parsed.set(drivername="postgresql+psycopg")
        if parsed.drivername not in ("sqlite", "postgresql+psycopg"):
            raise StoreError(f"the database {parsed.drivername} is not supported; use sqlite or postgresql")
        is_server = parsed.drivername != "sqlite"  # a restart of it ends the connections in the pool
        engine = create_engine(parsed, pool_pre_ping=is_server, **_POOL)
    except ArgumentError, NoSuchModuleError, ValueError:
        raise StoreError(
            f"{shown_url(str(url))!r} is not a database URL; write sqlite:///path or postgresql://host/name"
        ) from None
    except ImportError as error:
        raise StoreError('PostgreSQL needs its driver: pip install "psycopg[binary]"') from error
    if engine.dialect.name == "sqlite":
        event.listen(engine, "connect", _prepare_sqlite)
        event.listen(engine, "begin", _begin_sqlite)
    return engine


def _prepare_sqlite(connection: sqlite3.Connection, _entry: ConnectionPoolEntry) -> None:
    connection.isolation_level = None  # BEGIN is ours, see _begin_sqlite
    cursor = connection.cursor()
    cursor.execute(f"PRAGMA busy_timeout = {BUSY_MILLISECONDS}")
    _write_ahead(cursor)
    cursor.execute("PRAGMA foreign_keys = ON")
    cursor.execute("PRAGMA fullfsync = ON")  # macOS leaves data in the drive's cache otherwise
    cursor.close()


def _write_ahead(cursor: sqlite3.Cursor) -> None:
    """Turn on write-ahead mode, with retries: SQLite refuses at once while others open the new database."""
    patient_until = time.monotonic() + BUSY_MILLISECONDS / 1000
    while True:
        try:
            cursor.execute("PRAGMA journal_mode = WAL")
            return
        except sqlite3.OperationalError as error:
            if error.sqlite_errorcode != sqlite3.SQLITE_BUSY or time.monotonic() > patient_until:
                raise
        time.sleep(0.01)


def _begin_sqlite(connection: Connection) -> None:
    options = connection.get_execution_options()
    if options.get("readonly"):
        connection.exec_driver_sql("BEGIN")
        return
    level = "FULL" if options.get("durable") else "NORMAL"
    connection.exec_driver_sql(f"PRAGMA synchronous = {level}")
    connection.exec_driver_sql("BEGIN IMMEDIATE")


@contextmanager
def _explained(engine: Engine) -> Iterator[None]:
    """Convert a driver's error to a StoreError of one line."""
    try:
        yield
    except DBAPIError as error:
        said, url = str(error.orig), engine.url.render_as_string(hide_password=False)
        if engine.dialect.name != "sqlite":
            said = without_secrets(said, url)
        elif error.orig and (full := disk_full(error.orig, Path(engine.url.database or ""))):
            raise full from error
        elif is_damage(error.orig):
            raise damaged_database(Path(engine.url.database or ""), said) from error
        cause = said.strip().splitlines() or [type(error.orig).__name__]
        raise StoreError(f"the database {shown_url(url)} refused: {cause[0]}") from error
    except PoolTimeoutError as error:
        raise StoreError("the database is busy: every connection is in use; try again") from error
