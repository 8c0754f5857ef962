"""The threads of a process write to a SQLite file one at a time, until the end of the commit's checkpoint."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing

import pytest
from support.harness.waiting import PATIENCE

from ledgerfed.errors import StoreError
from ledgerfed.store.database import Database, sqlite_url


@pytest.fixture
def connect(tmp_path):
    """Open a file by its name, with a table of numbers."""
    with ExitStack() as stack:

        def opened(name):
            database = stack.enter_context(closing(Database(sqlite_url(tmp_path / name))))
            with database.write() as connection:
                connection.exec_driver_sql("CREATE TABLE IF NOT EXISTS numbers (number INTEGER)")
            return database

        yield opened


@pytest.fixture
def impatient(monkeypatch):
    monkeypatch.setattr("ledgerfed.store.database.BUSY_MILLISECONDS", 20)


def add(database, number):
    with database.write() as connection:
        connection.exec_driver_sql("INSERT INTO numbers VALUES (?)", (number,))


def numbers(database):
    with database.read() as connection:
        return connection.exec_driver_sql("SELECT number FROM numbers ORDER BY number").scalars().all()


def in_a_thread(function, *arguments):
    with ThreadPoolExecutor(1) as pool:
        return pool.submit(function, *arguments).result(PATIENCE)


@pytest.mark.parametrize("name", ["node.sqlite", "link/node.sqlite"])
def test_no_thread_writes_until_another_threads_commit_has_returned(
    tmp_path, monkeypatch, impatient, connect, name
):
    """SQLite gives up its own write lock before the checkpoint that ends a commit."""
    (tmp_path / "link").symlink_to(tmp_path)
    first, second = connect("node.sqlite"), connect(name)

    def commit_and_checkpoint(connection):
        connection.commit()
        assert in_a_thread(numbers, second) == [1]
        with pytest.raises(StoreError, match=r"node\.sqlite is busy"):
            in_a_thread(add, second, 2)

    monkeypatch.setattr(first.engine.dialect, "do_commit", commit_and_checkpoint)
    add(first, 1)
    in_a_thread(add, second, 3)
    assert numbers(first) == [1, 3]


def test_threads_that_write_at_once_all_get_their_turn(connect):
    databases = [connect("node.sqlite") for _ in range(2)]
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(add, databases * 20, range(40)))
    assert numbers(databases[0]) == list(range(40))


def test_a_write_within_a_write_fails_and_leaves_the_file_usable(impatient, connect):
    database = connect("node.sqlite")
    with pytest.raises(StoreError, match="is busy"), database.write():
        add(database, 1)
    in_a_thread(add, database, 2)
    assert numbers(database) == [2]


def test_a_writer_holds_up_neither_another_file_nor_a_close(tmp_path, impatient, connect):
    writing, closed, other = connect("node.sqlite"), connect("node.sqlite"), connect("study.sqlite")
    with writing.write() as connection:
        connection.exec_driver_sql("INSERT INTO numbers VALUES (1)")
        add(other, 2)
        before = (tmp_path / "node.sqlite").stat().st_size
        in_a_thread(closed.close)
        assert (tmp_path / "node.sqlite").stat().st_size == before  # a checkpoint would add the table's page
    assert (numbers(writing), numbers(other)) == ([1], [2])
