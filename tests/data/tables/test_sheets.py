"""A file that is too large is refused before its cells are read."""

from __future__ import annotations

from zipfile import ZIP_DEFLATED, ZipFile

import pandas as pd
import pytest
from support.forecast.written_tables import daily_rows, written

from ledgerfed import limits
from ledgerfed.data.tables.read import read_dated, read_table
from ledgerfed.errors import InvalidValueError


def test_a_file_above_the_limit_is_not_opened(tmp_path):
    with (tmp_path / "a.csv").open("wb") as file:
        file.truncate(limits.MOST_BYTES + 1)
    with pytest.raises(InvalidValueError, match="takes 1,073,741,825 bytes unpacked, and the limit is"):
        read_dated(str(tmp_path / "a.csv"))


def test_rows_are_counted_before_they_are_split(tmp_path):
    (tmp_path / "a.csv").write_bytes(b"ds,y\n" + b'"\n' * (limits.MOST_ROWS + 1))
    with pytest.raises(InvalidValueError, match="has 20,000,001 rows, and the limit is 20,000,000"):
        read_dated(str(tmp_path / "a.csv"))


@pytest.mark.parametrize("quote", ["", '"'])
def test_too_many_columns_are_refused(tmp_path, quote):
    header = ",".join(f"{quote}s{n}{quote}" for n in range(limits.MOST_COLUMNS + 1))
    with pytest.raises(InvalidValueError, match="has 16,385 columns, and the limit is 16,384"):
        read_table(str(written(tmp_path / "a.csv", [header, header])))


@pytest.mark.parametrize("quote", ["", '"'])
def test_each_value_of_a_wide_table_counts_as_a_row(tmp_path, quote):
    header = ",".join(["ds", *(f"{quote}s{n}{quote}" for n in range(5000))])
    with pytest.raises(InvalidValueError, match="has 25,000,000 values, and the limit is 20,000,000"):
        read_dated(str(written(tmp_path / "a.csv", [header, *["2026-01-01,1"] * 5000])))


def test_a_workbook_is_not_unpacked_if_it_would_be_too_large(tmp_path, monkeypatch):
    monkeypatch.setattr(limits, "MOST_BYTES", 100_000)
    with ZipFile(tmp_path / "a.xlsx", "w", ZIP_DEFLATED) as archive:
        archive.writestr("xl/sharedStrings.xml", " " * 200_000)
    with pytest.raises(InvalidValueError, match="takes 200,000 bytes unpacked"):
        read_dated(str(tmp_path / "a.xlsx"))


def test_a_parquet_file_is_judged_by_its_metadata(tmp_path, monkeypatch):
    pd.DataFrame({"ds": range(500), "y": [f"{n:1000}" for n in range(500)]}).to_parquet(
        tmp_path / "a.parquet"
    )
    monkeypatch.setattr(limits, "MOST_BYTES", 400_000)
    with pytest.raises(InvalidValueError, match=r"takes 5\d\d,\d+ bytes unpacked"):
        read_dated(str(tmp_path / "a.parquet"))
    monkeypatch.setattr(limits, "MOST_ROWS", 499)
    with pytest.raises(InvalidValueError, match="has 500 rows"):
        read_dated(str(tmp_path / "a.parquet"))


def test_lines_keep_their_numbers_when_quotes_begin_late_in_a_file(tmp_path):
    rows = [*daily_rows(), *["", *daily_rows()[1:]] * 100, '2026-03-01,"many"']
    table = read_table(str(written(tmp_path / "a.csv", rows)))
    assert len(table) == 101 * 40 + 1
    assert table.columns["riders"].doubt.startswith(f"line {len(rows)}: 'many'")
