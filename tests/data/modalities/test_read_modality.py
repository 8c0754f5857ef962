"""Modalities from frames, files and databases: ids, clocks and numbers."""

import sqlite3
from contextlib import closing

import numpy as np
import pandas as pd
import polars as pl
import pytest

from ledgerfed.data.modalities.encode import settle
from ledgerfed.data.modalities.encoder import Clock
from ledgerfed.data.modalities.reading import parquet_frames, source
from ledgerfed.data.modalities.reading.read import read_modality
from ledgerfed.data.modalities.table_encoders.variables import variables_of
from ledgerfed.errors import InvalidValueError, NotFoundError

ROWS = pd.DataFrame(
    {
        "unique_id": ["007", "12", "a, b"] * 20,
        "ds": pd.date_range("2026-01-13 06:30", periods=60, freq="7h"),
        "variable": ["hr", "Süd"] * 30,
        "value": [1234.5, None, -0.25] * 20,
    }
)


def assert_is_rows(table):
    assert table.units.tolist() == ROWS.unique_id.tolist()
    assert table.times.tolist() == [time.timestamp() for time in ROWS.ds]
    assert table.frame["variable"].tolist() == ROWS.variable.tolist()
    np.testing.assert_array_equal(table.frame["value"], ROWS.value)


def written(tmp_path, text):
    path = tmp_path / "table.csv"
    path.write_text(text, encoding="utf-8")
    return path


@pytest.mark.parametrize(
    ("name", "write"),
    [
        ("t.csv", lambda path: ROWS.to_csv(path, index=False)),
        (
            "t.csv",
            lambda path: ROWS.to_csv(path, index=False, sep=";", decimal=",", date_format="%d.%m.%Y %H:%M"),
        ),
        ("t.xlsx", lambda path: ROWS.to_excel(path, index=False)),
        ("t.parquet", lambda path: ROWS.set_index("unique_id").to_parquet(path)),
    ],
)
def test_files_are_read_alike(tmp_path, name, write):
    write(tmp_path / name)
    table = read_modality("vitals", tmp_path / name)
    assert_is_rows(table)
    assert (table.folder, table.clock, table.zoned) == (tmp_path, Clock.DATES, False)


def test_polars_and_parquet_need_no_pyarrow(tmp_path, monkeypatch):
    frame = pl.from_pandas(ROWS).with_columns(
        pl.col("ds").dt.replace_time_zone("UTC").dt.convert_time_zone("Asia/Tokyo")
    )
    assert_is_rows(read_modality("vitals", frame))
    frame.write_parquet(tmp_path / "t.parquet")
    for module in (source, parquet_frames):
        monkeypatch.setattr(module, "find_spec", lambda name: name != "pyarrow")
    table = read_modality("vitals", tmp_path / "t.parquet")
    assert_is_rows(table)
    assert table.zoned


def test_a_database_gives_the_table_named_as_the_modality(tmp_path):
    with closing(sqlite3.connect(tmp_path / "d.db")) as connection:
        ROWS.to_sql("vitals", connection, index=False)
    assert_is_rows(read_modality("vitals", f"sqlite:///{tmp_path}/d.db"))
    assert_is_rows(read_modality("other", f"sqlite:///{tmp_path}/d.db", query="SELECT * FROM vitals"))


@pytest.mark.parametrize("dialect", [{}, {"sep": ";", "decimal": ","}, {"sep": "\t", "na_rep": "NA"}])
def test_a_text_file_is_read_in_any_dialect(tmp_path, dialect):
    assert_is_rows(read_modality("vitals", written(tmp_path, ROWS.to_csv(index=False, **dialect))))


@pytest.mark.parametrize("row", ["12,2026-02-01 00:00:00,hr", "12,2026-02-01 00:00:00,hr,1,5"])
def test_a_file_with_a_broken_row_names_its_line(tmp_path, row):
    text = f"{ROWS.to_csv(index=False)}{row}\n12,2026-02-02 00:00:00,hr,1\n"
    with pytest.raises(InvalidValueError, match="line 62 has"):
        read_modality("vitals", written(tmp_path, text))


def test_ids_match_whatever_their_type():
    for ids in ([132539], [132539.0], ["132539"], [" 132539.0"], pd.Categorical([132539])):
        assert read_modality("m", pd.DataFrame({"unique_id": ids, "x": 1})).units.tolist() == ["132539"]


def test_titles_and_totals_around_a_table_without_times_are_noted(tmp_path):
    table = read_modality("m", written(tmp_path, "Report,,\nunique_id,age,n\n1,50,2\n2,60,3\nTotal,110,5\n"))
    assert (table.units.tolist(), table.clock, len(table.notes)) == (["1", "2"], Clock.NONE, 2)
    assert np.isneginf(table.times).all()


def test_midnight_in_a_time_zone_is_an_instant(tmp_path):
    aware = pd.DataFrame({"unique_id": [1], "ds": pd.Timestamp("2026-01-02", tz="Europe/Berlin"), "x": 1})
    for data in (aware, written(tmp_path, aware.to_csv(index=False))):
        table = read_modality("m", data)
        assert (table.times[0], table.zoned) == (pd.Timestamp("2026-01-01 23:00").timestamp(), True)


def test_rows_without_id_or_time_are_left_out_with_a_note():
    table = read_modality("m", pd.DataFrame({"unique_id": [1, None, 3], "ds": [1, 2, None], "x": [7, 8, 9]}))
    assert (table.frame["x"].tolist(), table.clock) == ([7], Clock.NUMBERS)
    assert ["without 'unique_id', first row 2" in table.notes[0], "without 'ds'" in table.notes[1]] == [
        True
    ] * 2


def test_the_members_column_is_no_variable():
    rows = pd.DataFrame({"id": [1], "site": "a", "x": 1})
    assert list(variables_of(read_modality("m", rows, id_col="id", member_col="site")).named) == ["x"]


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ("unique_id,ds,x\n1,2026-01-01 10:00Z,1\n1,2026-01-01 11:00,1\n", "has a time zone and .* has none"),
        ("unique_id,ds,x\n1,2026-01-01,1\n1,2026-01-02,1\n1,soon,1\n", "row 3: 'soon' is no time"),
        ("unique_id,ds,x\n1,01/02/2026,1\n", "day/month or month/day"),
        ("unique_id;x\n1;1.234\n2;2.345\n", "'1.234' could have a decimal sign or one for thousands"),
        ("unique_id,ds\n1,2\n", "only ids and times"),
    ],
)
def test_a_doubtful_file_gets_one_line(tmp_path, text, said):
    with pytest.raises(InvalidValueError, match=f"table.csv.*{said}"):
        settle("m", read_modality("m", written(tmp_path, text)))


def test_a_missing_id_column_lists_the_columns():
    with pytest.raises(NotFoundError, match="no column 'unique_id', only 'patient', 'x'"):
        read_modality("m", pd.DataFrame({"patient": [1], "x": 1}))


@pytest.mark.parametrize("gap", ["", "NA", "/  /", "#VALUE!"])
def test_dates_that_some_patients_lack_are_dates(tmp_path, gap):
    path = written(tmp_path, f"id,died_on\n1,{gap}\n2,31/01/2026\n3,01/02/2026\n")
    opened = source.open_source("m", path, ["id"], "ds", timed=False)
    assert opened.frame["died_on"].tolist() == [
        pd.NaT,
        pd.Timestamp("2026-01-31"),
        pd.Timestamp("2026-02-01"),
    ]
    assert len(opened.notes) == gap.startswith("#")
