"""Keeps a query from writing, and from running without end.

Rules:
- PostgreSQL and SQLite refuse to write, and stop the query themselves. Any other database is rolled back;
- the caller waits no longer than the limit, whatever the database, the driver or the network does.
"""

from __future__ import annotations

import math
import os
import sqlite3
import threading
import time
from collections.abc import Callable
from concurrent.futures import Future
from typing import Any, Final

from sqlalchemy import Connection, text

from ledgerfed.errors import ConfigurationError

VARIABLE: Final = "LEDGERFED_SQL_SECONDS"
DEFAULT_SECONDS, MOST_SECONDS = 600, 86_400
READ_ONLY_BACKENDS: Final = ("postgres", "postgresql", "sqlite")
_SQLITE_STEPS: Final = 100_000
"""SQLite looks at the clock after so many instructions, a few milliseconds."""
_SHORTEN_TIMEOUT: Final = text(
    "SELECT set_config(name, CAST(:limit AS text), true) FROM pg_settings WHERE CASE "
    "WHEN name = 'statement_timeout' THEN CAST(setting AS bigint) NOT BETWEEN 1 AND :limit END"
)
"""Leaves a stricter limit of the database's administrator in force."""


def time_limit() -> float:
    """Return the seconds that a query may take; ConfigurationError: the variable holds no such number."""
    written = os.environ.get(VARIABLE) or DEFAULT_SECONDS
    try:
        seconds = float(written)
    except ValueError:
        seconds = math.nan
    if not 0 < seconds <= MOST_SECONDS:
        raise ConfigurationError(
            f"{VARIABLE} is {written!r:.40}; give seconds above 0, at most {MOST_SECONDS}"
        )
    return seconds


def restrict(connection: Connection, seconds: float) -> None:
    """Make a new connection read-only, and have the database stop its work after so many seconds."""
    if connection.dialect.name == "postgresql":
        connection.exec_driver_sql("SET TRANSACTION READ ONLY")
        connection.execute(_SHORTEN_TIMEOUT, {"limit": math.ceil(seconds * 1000)})
    elif connection.dialect.name == "sqlite":
        connection.exec_driver_sql("PRAGMA query_only = ON")
        deadline = time.monotonic() + seconds
        driver: Any = connection.connection.driver_connection
        driver.set_authorizer(_authorize)
        driver.set_progress_handler(lambda: time.monotonic() > deadline, _SQLITE_STEPS)


def call_within[Answer](seconds: float, ask: Callable[[], Answer]) -> Answer:
    """Return or raise what `ask` does; TimeoutError: it has not answered in time."""
    answer, deadline = Future[Answer](), time.monotonic() + seconds

    def work() -> None:
        try:
            answer.set_result(ask())
        except Exception as error:  # noqa: BLE001  # the waiting thread raises it
            answer.set_exception(error if time.monotonic() < deadline else TimeoutError())

    threading.Thread(target=work, name="query", daemon=True).start()  # a pool would hold up the exit
    return answer.result(seconds)


def _authorize(action: int, name: str | None, *_: str | None) -> int:
    """Deny what changes files in spite of `query_only`: ATTACH, VACUUM INTO, and another journal."""
    changes_journal = action == sqlite3.SQLITE_PRAGMA and str(name).lower() == "journal_mode"
    return sqlite3.SQLITE_DENY if changes_journal or action == sqlite3.SQLITE_ATTACH else sqlite3.SQLITE_OK
