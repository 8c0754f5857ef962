"""Colons and percent signs in a query are no placeholders."""

import pytest

from ledgerfed.data.tables.formats.sql import run_query

CODES = "SELECT code FROM (SELECT 'ICD:I21.0' AS code UNION SELECT 'ICD:I50' UNION SELECT '5%') AS codes"
FOUND = {
    "code LIKE '%:I21%'": ["ICD:I21.0"],
    r"code LIKE '%\:I21%'": ["ICD:I21.0"],
    "code IN ('5%', '%s', '%(a)s', '?', '$1') -- :note": ["5%"],
}


@pytest.fixture
def sqlite_url(tmp_path):
    (tmp_path / "empty.db").touch()
    return f"sqlite:///{tmp_path / 'empty.db'}"


@pytest.mark.parametrize("url", ["sqlite_url", pytest.param("postgres_url", marks=pytest.mark.integration)])
def test_a_query_may_have_any_sign_and_a_colon_may_still_be_escaped(url, request):
    for condition, codes in FOUND.items():
        assert run_query(request.getfixturevalue(url), f"{CODES} WHERE {condition}")[2] == {"code": codes}
