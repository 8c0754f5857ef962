"""A wide file's series are counted from its first lines only where there is no doubt."""

import pytest

from ledgerfed.data.tables.formats.first_lines import series_in_columns


@pytest.mark.parametrize(
    ("text", "series"),
    [
        ("ds,a,b,c\n2025-01-01,2,0.5,\n2025-01-02,3,1,-4\n", 3),
        ("Tag;a;b;c\r\n1.1.2025;2,5;7;8\r\n", 3),
        ("ds,a,b\n2025-01-01,2,3\n", None),  # not more than the least
        ("ds,y,b,c\n2025-01-01,2,3,4\n", None),  # a target with covariates
        ("ds,a,b,open\n2025-01-01,2,3,1.0\n", None),
        ("ds,shop,b,c\n2025-01-01,2,3,4\n2025-01-01,3,3,4\n", None),  # a long table
        ("shop,2025-01,2025-02,2025-03\nnorth,2,3,4\n", None),
        ("ds,a,b,c\n2025-01-01,2\n", None),
        ("", None),
    ],
)
def test_only_plain_tables_are_counted(tmp_path, text, series):
    (tmp_path / "wide.csv").write_bytes(text.encode())
    assert series_in_columns(tmp_path / "wide.csv", 2) == series
