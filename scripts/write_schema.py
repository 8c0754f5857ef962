"""`python scripts/write_schema.py`: write the SQL that gives a new SQLite database the newest schema.

It is a dump of what the migrations make of an empty database. A test runs them again, and compares.
"""

from __future__ import annotations

from pathlib import Path
from tempfile import TemporaryDirectory

from alembic import command

from ledgerfed.store.database import Database, sqlite_url
from ledgerfed.store.migrations import HEAD, SQLITE_SCHEMA, alembic_config, scripts_directory

_HEADING = "-- What the migrations make of an empty database; scripts/write_schema.py writes this file.\n"


def dumped(database: Database) -> str:
    """Return the schema and the rows of a SQLite database, as statements with an empty line between them."""
    with database.read() as connection:
        _begin, *statements, _commit = connection.connection.iterdump()
    tables = [_ordered(one) for one in statements if one.startswith("CREATE TABLE")]
    others = sorted(one for one in statements if not one.startswith("CREATE TABLE"))
    return _HEADING + "\n\n".join([*tables, *others]) + "\n"


def _ordered(table: str) -> str:
    """Sort a table's constraints, which Alembic writes in a different order each time."""
    head, *body, end = (line.rstrip(", ") for line in table.splitlines())
    body.sort(key=lambda line: line if line.startswith("\tCONSTRAINT") else "")
    return "\n".join([head, ",\n".join(body), end])


def migrated() -> str:
    """Return the dump of an empty database after all migrations."""
    with TemporaryDirectory() as directory:
        database = Database(sqlite_url(Path(directory, "empty.sqlite")))
        try:
            with database.write() as connection:
                command.upgrade(alembic_config(connection), HEAD)
            return dumped(database)
        finally:
            database.close()


if __name__ == "__main__":
    (scripts_directory() / SQLITE_SCHEMA).write_text(migrated(), encoding="utf-8")
