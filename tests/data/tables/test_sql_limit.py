"""The limit on rows applies before a database has sent them all."""

import pytest

from ledgerfed import limits
from ledgerfed.data.tables.formats.sql import run_query
from ledgerfed.errors import InvalidValueError

pytestmark = pytest.mark.integration


def test_postgresql_computes_no_rows_far_beyond_the_limit(postgres_url, monkeypatch) -> None:
    """Row 5,000 would divide by zero."""
    monkeypatch.setattr(limits, "MOST_ROWS", 10)
    with pytest.raises(InvalidValueError, match="answers with 11 rows or more"):
        run_query(postgres_url, "SELECT 1 / (5000 - n) AS y FROM generate_series(1, 9000) AS n")


@pytest.mark.parametrize(
    "query",
    [
        "SELECT n FROM generate_series(1, 3000) AS n;",
        "-- 100 %\nWITH a AS (SELECT generate_series(1, 3000) AS n) TABLE a -- all",
    ],
)
def test_all_rows_within_the_limit_arrive(postgres_url, query) -> None:
    assert run_query(postgres_url, query)[2] == {"n": list(range(1, 3001))}
