"""Reads tables from any database that SQLAlchemy supports, within `sql_limits`."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any, Final

from sqlalchemy import URL, create_engine, make_url, select, table, text
from sqlalchemy.exc import ArgumentError, NoSuchModuleError, SQLAlchemyError

from ledgerfed import limits
from ledgerfed.data.tables.consistent_read import read_once
from ledgerfed.data.tables.formats.sql_limits import (
    READ_ONLY_BACKENDS,
    VARIABLE,
    call_within,
    restrict,
    time_limit,
)
from ledgerfed.errors import InvalidValueError, NotFoundError, shown_url, without_secrets

_REMEDY: Final = {"postgresql": '; pip install "psycopg[binary]"'}
_ESCAPED_COLON: Final = re.compile(r"\\(:\w*)(?![:\w])")


def sqlite_files(url: str) -> list[Path]:
    """Return the file of a SQLite database with its logs; none for any other URL, or a malformed one."""
    try:
        parsed = make_url(url)
    except ArgumentError, ValueError:
        return []
    if parsed.get_backend_name() != "sqlite" or not parsed.database:
        return []
    return [Path(parsed.database + ending) for ending in ("", "-wal", "-shm", "-journal")]


def run_query(url: str, query: str | None) -> tuple[str, str, dict[str, list[Any]]]:
    """Run a query; return the database's name for messages, a name for the table, and its columns.

    `query` is a SELECT, or the name of a table. Messages hold neither the URL's password nor its query.
    Raises:
        NotFoundError: there is no such SQLite file.
        InvalidValueError: the URL or the query is wrong, or the database does not answer in time.
    """
    files = sqlite_files(url)
    database = files[0].resolve() if files else url
    return read_once((database, query), lambda: _ask_database(url, query))


def preview_query(url: str, query: str, rows: int) -> tuple[str, str, dict[str, list[Any]]]:
    """Return and raise as `run_query`, but stop after so many rows; with 0, the columns are empty."""
    return _ask_database(url, query, rows)


def _ask_database(
    url: str, query: str | None, first_rows: int | None = None
) -> tuple[str, str, dict[str, list[Any]]]:
    try:
        parsed = make_url(url)
    except ArgumentError, ValueError:
        raise InvalidValueError(
            "the data is no file and no URL such as postgresql://user:***@host/database"
        ) from None
    if parsed.drivername in ("postgres", "postgresql"):  # the driver that `ledgerfed[postgresql]` installs
        parsed = parsed.set(drivername="postgresql+psycopg")
    place = shown_url(url)
    if not query:
        raise InvalidValueError(
            f"{place} is a database; say what to read with --query, a SELECT or a table's name"
        )
    if parsed.get_backend_name() == "sqlite" and not Path(parsed.database or "").is_file():
        raise NotFoundError(f"there is no database {parsed.database}")
    seconds = time_limit()
    most_rows = limits.MOST_ROWS + 1 if first_rows is None else first_rows
    try:
        names, rows = call_within(seconds, lambda: _fetch(parsed, query, most_rows, seconds))
    except TimeoutError:
        raise InvalidValueError(
            f"{place} has not answered within {seconds:g} s; make the query faster, or raise {VARIABLE}"
        ) from None
    except (ImportError, NoSuchModuleError) as error:
        remedy = _REMEDY.get(parsed.get_backend_name(), "")
        raise InvalidValueError(f"{place} needs a driver that is not installed: {error}{remedy}") from error
    except (SQLAlchemyError, ValueError) as error:  # ValueError: an option in the URL's query is malformed
        reason = without_secrets(str(getattr(error, "orig", None) or error), url).partition("\n")[0]
        raise InvalidValueError(f"{place} does not answer {query!r}: {reason}") from None
    limits.require_at_most(
        f"{place} answers with {{}} rows or more", len(rows), limits.MOST_ROWS, "select fewer"
    )
    if len(set(names)) < len(names):
        raise InvalidValueError(f"{query!r} names two columns alike, {', '.join(names)}; rename one with AS")
    columns = {column: [row[at] for row in rows] for at, column in enumerate(names)}
    name = query.rpartition(".")[2] if _is_name(query) else Path(parsed.database or "rows").stem
    return place, name, columns


def _fetch(url: URL, query: str, most_rows: int, seconds: float) -> tuple[list[str], list[Any]]:
    """Return the names of a query's columns, and its first rows. Nothing is committed."""
    # Without a cursor at the server, a driver loads all rows before the limit can apply.
    streamed = {"stream_results": True}
    verbatim = streamed | {"no_parameters": True}  # neither :I21 nor %s is a placeholder
    only_plans = not most_rows and url.get_backend_name() in READ_ONLY_BACKENDS  # others may lack LIMIT
    engine = create_engine(url)
    try:
        with engine.connect() as connection:
            restrict(connection, seconds)
            if _is_name(query):
                schema, _, name = query.rpartition(".")
                whole = select(text("*")).select_from(table(name, schema=schema or None))
                result = connection.execute(
                    whole.limit(0) if only_plans else whole, execution_options=streamed
                )
            else:
                statement = query.rstrip("; \t\r\n")
                if only_plans and ";" not in statement:
                    query = f"SELECT * FROM ({statement}\n) AS answer LIMIT 0"
                result = connection.exec_driver_sql(_unescaped(query), execution_options=verbatim)
            with result:
                return [*result.keys()], [*result.fetchmany(most_rows)] if most_rows else []
    finally:
        engine.dispose()


def _is_name(query: str) -> bool:
    return len(query.split()) == 1


def _unescaped(query: str) -> str:
    """Return a query without the backslashes that earlier releases needed before a colon."""
    return _ESCAPED_COLON.sub(r"\1", query)
