"""A query writes nothing and ends in time, and a look at its columns does not run all of it."""

import socket
import threading
from concurrent.futures import Future

import pytest
from sqlalchemy import create_engine
from support.harness.waiting import PATIENCE

from ledgerfed.data.tables.formats import sql_limits
from ledgerfed.data.tables.formats.sql import run_query
from ledgerfed.data.tables.formats.sql_limits import VARIABLE
from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.sdk.datasets import SiteData
from ledgerfed.store.site_setup import DataSet

ENDLESS = "WITH RECURSIVE a(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM a) SELECT {} FROM a"


def execute(url, *statements):
    engine = create_engine(url.replace("postgresql:", "postgresql+psycopg:"))
    with engine.begin() as connection:
        for statement in statements:
            connection.exec_driver_sql(statement)
    engine.dispose()


@pytest.fixture
def url(database_url):
    execute(database_url, "CREATE TABLE stays (days int)", "INSERT INTO stays VALUES (3)")
    return database_url


def test_a_query_writes_nothing(url, tmp_path):
    for query in (
        "DROP TABLE stays",
        "DELETE FROM stays RETURNING days",
        "SELECT 1; COMMIT; DROP TABLE stays",
        "PRAGMA JOURNAL_MODE = wal",
        f"VACUUM INTO '{tmp_path}/copy'",
    ):
        with pytest.raises(InvalidValueError):
            run_query(url, query)
        assert run_query(url, "stays")[2] == {"days": [3]}
    assert not (tmp_path / "copy").exists()


@pytest.mark.integration
def test_postgresql_refuses_what_no_rollback_undoes(postgres_url):
    execute(postgres_url, "CREATE SEQUENCE cases")
    with pytest.raises(InvalidValueError, match="read-only"):
        run_query(postgres_url, "SELECT nextval('cases')")


@pytest.mark.integration
@pytest.mark.parametrize(("own", "used"), [("0", "10min"), ("9s", "9s"), ("1h", "10min")])
def test_a_stricter_limit_of_the_database_stays(postgres_url, monkeypatch, own, used):
    monkeypatch.setenv("PGOPTIONS", f"-c statement_timeout={own}")
    assert run_query(postgres_url, "SELECT current_setting('statement_timeout') AS t")[2] == {"t": [used]}


def test_the_database_stops_an_endless_query(url, monkeypatch):
    monkeypatch.setenv(VARIABLE, "0.2")
    with pytest.raises(InvalidValueError, match=rf"within 0\.2 s; .*{VARIABLE}"):
        run_query(url, ENDLESS.format("max(n)"))
    for thread in threading.enumerate():
        if thread.name == "query":
            thread.join(PATIENCE)
            assert not thread.is_alive()


@pytest.mark.integration
def test_a_silent_server_holds_nobody_up(monkeypatch):
    monkeypatch.setenv(VARIABLE, "0.2")
    waits = []

    class NotedFuture(Future):
        def result(self, timeout=None):
            try:
                return super().result(timeout)
            finally:
                waits.append((timeout, self.done()))

    monkeypatch.setattr(sql_limits, "Future", NotedFuture)
    earlier = set(threading.enumerate())
    with socket.create_server(("127.0.0.1", 0)) as silent:
        with pytest.raises(InvalidValueError, match="within"):
            run_query(f"postgresql://me@127.0.0.1:{silent.getsockname()[1]}/a", "stays")
        still_running = [thread.name for thread in set(threading.enumerate()) - earlier]
    assert waits == [(0.2, False)]
    assert "query" in still_running


@pytest.mark.parametrize("seconds", ["0", "nan", "5 min"])
def test_a_malformed_limit_is_named(monkeypatch, tmp_path, seconds):
    (tmp_path / "a.db").touch()
    monkeypatch.setenv(VARIABLE, seconds)
    with pytest.raises(ConfigurationError, match=f"{VARIABLE} is '{seconds}'"):
        run_query(f"sqlite:///{tmp_path}/a.db", "stays")


def test_the_columns_of_an_endless_query_are_shown(url, tmp_path, monkeypatch):
    def data(query):
        return SiteData(tmp_path, "registry", DataSet(url=url, query=query))

    monkeypatch.setenv(VARIABLE, "10")
    query = ENDLESS.format("n, 'f' AS sex")
    assert data(query).columns() == {"outcomes": {"n": "number", "sex": "text"}}
    for ending in (" ORDER BY n DESC;\n", " -- all", "; -- all"):
        assert data(query + ending).headings("statistics") == ["n", "sex"]
    assert data("stays").headings("outcomes") == ["days"]
