"""A table that a command writes holds the same in each kind of file."""

from datetime import date, datetime, timedelta
from pathlib import Path
from tempfile import TemporaryDirectory

import pandas as pd
import polars as pl
import pytest
from hypothesis import assume, example, given, settings
from hypothesis import strategies as st
from openpyxl import load_workbook
from support.written_tables import written

from ledgerfed.errors import InvalidValueError
from ledgerfed.tables.dialect import Writing
from ledgerfed.tables.read import read_table, written_like
from ledgerfed.tables.write import plain, write_table

COLUMNS = {
    "unique_id": ["a", "b"],
    "ds": [datetime(2026, 1, 1), datetime(2026, 1, 1, 12)],
    "ledgerfed": [0.5, 2.0],
}


@pytest.mark.parametrize(
    ("ending", "read"),
    [
        ("csv", lambda path: pd.read_csv(path, parse_dates=["ds"])),
        ("xlsx", pd.read_excel),
        ("json", lambda path: pd.read_json(path).astype({"ds": "datetime64[us]"})),
        ("parquet", lambda path: pd.DataFrame(pl.read_parquet(path).to_dict(as_series=False))),
    ],
)
def test_what_is_written_is_read_again(tmp_path, ending, read):
    path = tmp_path / "new" / f"table.{ending}"
    write_table(path, COLUMNS)
    pd.testing.assert_frame_equal(read(path), pd.DataFrame(COLUMNS), check_dtype=False)


def test_days_are_written_without_a_clock():
    assert plain({"ds": [datetime(2026, 1, 1)]}) == {"ds": ["2026-01-01"]}
    assert plain(COLUMNS)["ds"] == ["2026-01-01T00:00:00", "2026-01-01T12:00:00"]


def test_an_ending_that_nobody_knows_is_refused_with_those_that_there_are(tmp_path):
    with pytest.raises(InvalidValueError, match=r"table.xls must end in .csv, .xlsx, .json or .parquet"):
        write_table(tmp_path / "table.xls", COLUMNS)


def test_a_table_is_written_as_the_members_own_was_so_that_its_spreadsheet_reads_it(tmp_path):
    own, new = tmp_path / "umsatz.csv", tmp_path / "week.csv"
    own.write_text("Datum;Umsatz €\n01.09.2026;311,90\n02.09.2026;1.292,60\n", "cp1252")
    forecast = {
        "Datum": [datetime(2026, 9, 3)] * 3,
        "Café": ["Süd"] * 3,
        "ledgerfed": [1299.7774028553125, 0.012345, 0.0],
    }
    write_table(new, forecast, written_like(str(own), "Umsatz €"))
    rows = ["Datum;Café;ledgerfed", "03.09.2026;Süd;1299,78", "03.09.2026;Süd;0,0123", "03.09.2026;Süd;0"]
    assert new.read_text("cp1252").splitlines() == rows
    write_table(new, {"Café": ["Łódź"]}, written_like(str(own)))
    assert new.read_text("utf-8-sig").splitlines() == ["Café", "Łódź"]


@pytest.mark.parametrize(
    ("cells", "written"),
    [
        (["2026-08-31", "2026-09-01"], "2026-09-03"),
        (["8/31/2026", "9/1/2026"], "9/3/2026"),
        (["31/08/26", "01/09/26"], "03/09/26"),
        (["31 Aug 2026", "1 Sep 2026"], "3 Sep 2026"),
        (["20260831", "20260901"], "20260903"),
        (["2026-08-31 00:00:00", "2026-09-01 00:00:00"], "2026-09-03 00:00:00"),
        (["8/31/2026 12:00 AM", "9/1/2026 12:00 AM"], "9/3/2026 12:00 AM"),
        (["2026-08-31T00:00:00+00:00", "2026-09-01T00:00:00+00:00"], "2026-09-03"),
    ],
)
def test_times_are_written_as_in_the_members_own_table(cells, written):
    own = Writing(cells={"Datum": cells})
    assert plain({"Datum": [datetime(2026, 9, 3)]}, own) == {"Datum": [written]}


def test_no_way_of_writing_is_taken_that_loses_the_hour():
    own = Writing(cells={"Datum": ["31.08.2026", "31.08.2026"], "Stunde": ["10:00", "11:00"]})
    hours = [datetime(2026, 8, 31, 12), datetime(2026, 8, 31, 13)]
    assert plain({"Datum": hours}, own) == {"Datum": ["2026-08-31T12:00:00", "2026-08-31T13:00:00"]}


THOUSANDS = st.sampled_from(["", ".", ",", " ", "'"])
SIZES = st.lists(st.floats(0.001, 3e6), min_size=1, max_size=4)
DAY = date(2026, 9, 28)


@given(
    separator=st.sampled_from(";,\t|"),
    decimal=st.sampled_from(".,"),
    thousands=THOUSANDS,
    decimals=st.integers(0, 3),
    days=st.sampled_from(["%Y-%m-%d", "%d.%m.%Y", "%m/%d/%Y"]),
    own=SIZES,
    new=SIZES,
)
@example(";", ",", ".", 0, "%d.%m.%Y", [1126.0, 987.0], [434.77])
@example(";", ".", ",", 0, "%Y-%m-%d", [1126.0, 987.0], [84.1234])
@example(";", ",", "", 3, "%d.%m.%Y", [0.375], [434.77])
@settings(max_examples=200)
def test_numbers_are_read_back_as_they_were_written_however_the_members_own_table_has_them(
    separator, decimal, thousands, decimals, days, own, new
):
    assume(thousands != decimal)
    signs = str.maketrans({",": thousands, ".": decimal})
    cells = [f'"{value:,.{decimals}f}"'.translate(signs) for value in own]
    rows = [f"{DAY + timedelta(at):{days}}{separator}{cell}" for at, cell in enumerate(cells)]
    with TemporaryDirectory() as folder:
        table = written(Path(folder) / "own.csv", [f"day{separator}riders", *rows])
        before = read_table(str(table)).columns["riders"]
        assume(before.doubt is None)
        to_come = [datetime(2026, 10, 10) + timedelta(at) for at in range(len(new))]
        forecast = table.with_name("week.csv")
        write_table(forecast, {"day": to_come, "riders": new}, written_like(str(table), "riders"))
        assert read_table(str(forecast)).columns["riders"].values == pytest.approx(new, rel=0.0051)
        table.write_text(table.read_text() + "".join(forecast.read_text().splitlines(keepends=True)[1:]))
        pasted = read_table(str(table)).columns["riders"]
        assert (pasted.doubt, pasted.values) == (None, pytest.approx([*before.values, *new], rel=0.0051))


@pytest.mark.parametrize(
    ("rows", "text"),
    [
        (["Datum;Besucher", "2026-09-01;84", "2026-09-02;91"], "94,1"),
        (["Datum\tBesucher", "01.09.2026\t84", "02.09.2026\t91"], "94,1"),
        (["Datum;Besucher", "01.09.2026;84", "02.09.2026;1'091"], "94.1"),
        (["day,visitors", "2026-09-01,84", "2026-09-02,91"], "94.1"),
    ],
)
def test_where_no_number_shows_a_decimal_sign_it_is_that_of_the_spreadsheet(tmp_path, rows, text):
    assert written_like(str(written(tmp_path / "own.csv", rows))).number(94.12) == text


def test_forecasts_of_an_excel_table_have_its_decimals_and_days(tmp_path):
    own, new = tmp_path / "own.xlsx", tmp_path / "new.xlsx"
    pd.DataFrame({"day": pd.date_range("2026-01-01", periods=3), "guests": [812, 790, 1034]}).to_excel(
        own, index=False
    )
    like = written_like(str(own), "guests")
    assert like.number(888.1858) == "888"
    write_table(new, {"day": [datetime(2026, 1, 4)], "ledgerfed": [888.1858]}, like)
    sheet = load_workbook(new).active
    assert sheet["B2"].value == 888
    assert sheet["A2"].number_format == "yyyy-mm-dd"


def test_times_with_a_zone_are_written_by_the_same_clock_again(tmp_path):
    own = tmp_path / "own.csv"
    hours = "".join(f"2026-12-23T{hour:02}:00:00+01:00,{hour}\n" for hour in range(20))
    own.write_text("time,kwh\n" + hours, "utf-8")
    to_come = [datetime.fromisoformat(f"2026-12-23T{hour}:00:00+01:00") for hour in (20, 21)]
    like = written_like(str(own), "kwh")
    assert like.times("time", to_come) == ["2026-12-23T20:00:00+01:00", "2026-12-23T21:00:00+01:00"]


def test_a_name_that_looks_like_a_formula_stays_text_in_excel(tmp_path):
    from openpyxl import load_workbook

    from ledgerfed.tables.write import encode_table

    (tmp_path / "t.xlsx").write_bytes(encode_table(".xlsx", {"=A1": ["=1+1"]}))
    cells = [row[0] for row in load_workbook(tmp_path / "t.xlsx").active]
    assert [(cell.value, cell.data_type) for cell in cells] == [("=A1", "s"), ("=1+1", "s")]
