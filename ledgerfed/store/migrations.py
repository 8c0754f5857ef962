"""Updates a database to this program's schema, or reports why that is impossible.

All steps run in one transaction, on SQLite too (`Database` begins it, not the driver, which would commit each
change of the schema by itself): after an error or a kill the database is as it was.

Alembic is imported only when there is something to migrate: that takes a quarter of a second. So a new SQLite
database, which every study and simulated member has, is made from a dump of the migrations' result.
"""

from __future__ import annotations

import threading
from pathlib import Path
from typing import TYPE_CHECKING

from sqlalchemy import Connection, inspect, text

from ledgerfed.errors import NewerStoreError, StoreError
from ledgerfed.store.database import Database

if TYPE_CHECKING:
    from alembic.config import Config

HEAD = "0007"
"""The revision that this program reads and writes."""
SQLITE_SCHEMA = "sqlite_schema.sql"
"""That dump, beside the migration scripts; an empty line ends each statement."""
_VERSION_TABLE = "alembic_version"
_LOCK = 0x6C667264
_ADVISORY_LOCK = text("SELECT pg_advisory_xact_lock(:key)")
_ALEMBIC = threading.Lock()
"""Alembic keeps the running migration in module globals, so a process migrates one database at a time."""


def upgrade(database: Database) -> None:
    """Create the schema, or bring an older one up to date; two programs may do it at once.

    Raises:
        NewerVersionError: a later release made the database.
        StoreError: another program made it, or it cannot be opened.
    """
    with database.read() as connection:
        if revision_of(connection) == HEAD:
            return
    with database.write(durable=True) as connection:
        _lock(connection)
        if database.is_sqlite and not inspect(connection).get_table_names():
            for statement in (scripts_directory() / SQLITE_SCHEMA).read_text("utf-8").split("\n\n"):
                connection.exec_driver_sql(statement)
        if revision_of(connection) != HEAD:
            from alembic import command

            with _ALEMBIC:
                command.upgrade(alembic_config(connection), HEAD)


def revision_of(connection: Connection) -> str | None:
    """Return the revision of the schema, None for an empty database.

    Raises:
        NewerVersionError: the revision is one of a later release.
        StoreError: the database holds tables of another program, or a revision that this one does not know.
    """
    found = set(inspect(connection).get_table_names())
    if _VERSION_TABLE not in found:
        if found:
            raise StoreError(
                f"the database {_name(connection)} holds tables of another program "
                f"({', '.join(sorted(found)[:3])}); give ledgerfed a database of its own"
            )
        return None
    revisions = connection.execute(text(f"SELECT version_num FROM {_VERSION_TABLE}")).scalars().all()
    if not revisions:
        return None
    if later := [revision for revision in revisions if revision.isdecimal() and int(revision) > int(HEAD)]:
        raise NewerStoreError(
            f"the database {_name(connection)} has schema version {later[0]}, and this program knows "
            f"versions up to {HEAD}; upgrade ledgerfed"
        )
    if len(revisions) > 1 or revisions[0] not in _known_revisions():
        raise StoreError(
            f"the database {_name(connection)} has schema version {', '.join(map(str, revisions))}, "
            f"this program knows versions up to {HEAD}; use the ledgerfed that wrote it, or another database"
        )
    return str(revisions[0])


def alembic_config(connection: Connection | None = None) -> Config:
    """Return the configuration of Alembic for a connection's transaction; there is no alembic.ini."""
    from alembic.config import Config

    config = Config()
    config.attributes["connection"] = connection
    config.set_main_option("script_location", str(scripts_directory()).replace("%", "%%"))
    return config


def scripts_directory() -> Path:
    """Return where the migration scripts are: inside the installed package, else in the repository.

    Raises:
        StoreError: the scripts are in neither place.
    """
    package = Path(__file__).resolve().parent
    for candidate in (package / "migrations", package.parents[1] / "migrations"):
        if (candidate / "env.py").is_file():
            return candidate
    raise StoreError(f"the migration scripts are missing beside {package}; reinstall ledgerfed")


def _known_revisions() -> set[str]:
    return {path.name.split("_")[0] for path in (scripts_directory() / "versions").glob("[0-9]*_*.py")}


def _lock(connection: Connection) -> None:
    if connection.dialect.name == "postgresql":
        connection.execute(_ADVISORY_LOCK, {"key": _LOCK})


def _name(connection: Connection) -> str:
    return connection.engine.url.render_as_string(hide_password=True)
