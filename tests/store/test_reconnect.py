"""A database server may end its connections between two requests, as it does at a restart."""

from contextlib import closing

import psycopg
import pytest
from sqlalchemy import text

from ledgerfed.store.database import Database


@pytest.mark.integration
@pytest.mark.parametrize("use", [Database.read, Database.write, Database.session])
def test_the_first_request_after_postgresql_has_ended_the_connections_is_answered(postgres_url, use) -> None:
    with closing(Database(postgres_url)) as database, psycopg.connect(postgres_url) as admin:
        with use(database) as connection:
            before = connection.scalar(text("SELECT pg_backend_pid()"))
        assert admin.execute("SELECT pg_terminate_backend(%s, 240000)", [before]).fetchone() == (True,)
        with use(database) as connection:
            assert connection.scalar(text("SELECT pg_backend_pid()")) != before
