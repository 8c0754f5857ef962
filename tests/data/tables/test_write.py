"""A table that a command writes holds the same in each kind of file."""

import json
from datetime import date, datetime, timedelta
from io import BytesIO
from pathlib import Path
from tempfile import TemporaryDirectory

import numpy as np
import pandas as pd
import polars as pl
import pytest
from hypothesis import assume, example, given, settings
from hypothesis import strategies as st
from openpyxl import load_workbook
from support.forecast.written_tables import written

from ledgerfed.data.series.frequency import Rule
from ledgerfed.data.series.zones import Zone
from ledgerfed.data.tables.dates.spellings import Spelling
from ledgerfed.data.tables.formats.dialect import PLAIN, Writing
from ledgerfed.data.tables.formats.write import encode_table, plain, write_table
from ledgerfed.data.tables.read import read_table, written_like
from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.forecast.model.frame import forecast_columns
from ledgerfed.tasks.forecast.model.result import Forecast, Forecasts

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


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-32"])
def test_a_table_is_written_with_a_mark_if_the_members_own_has_one(tmp_path, encoding):
    own, new = tmp_path / "umsatz.csv", tmp_path / "week.csv"
    own.write_text("Datum;Umsatz €\n01.09.2026;311,90\n02.09.2026;1.292,60\n", encoding)
    write_table(new, {"Café": ["Süd"]}, written_like(str(own)))
    assert new.read_bytes() == "Café\r\nSüd\r\n".encode(encoding)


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
    assert plain({"Datum": hours[:1]}, own) == {"Datum": ["2026-08-31T12:00:00"]}


THOUSANDS = st.sampled_from(["", ".", ",", " ", "'"])
SIZES = st.lists(st.floats(0.001, 3e6), min_size=1, max_size=4)
DAY = date(2026, 9, 28)


@pytest.mark.slow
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
    (tmp_path / "t.xlsx").write_bytes(encode_table(".xlsx", {"=A1": ["=1+1"]}))
    cells = [row[0] for row in load_workbook(tmp_path / "t.xlsx").active]
    assert [(cell.value, cell.data_type) for cell in cells] == [("=A1", "s"), ("=1+1", "s")]


def test_no_name_is_a_formula_in_csv_and_negative_numbers_stay_numbers():
    names = ["=1+1", "+A1", "-2+3", "@SUM(A1)", "\t=A1", "\r=A1", " =A1", "\x1b[31mred", "-5"]
    text = encode_table(".csv", {"=id": names, "y": [-1.5] * len(names)}).decode()
    shown = ["'=1+1", "'+A1", "'-2+3", "'@SUM(A1)", r"\t=A1", r"\r=A1", "' =A1", r"\x1b[31mred", "-5"]
    assert text.splitlines() == ["'=id,y", *(f"{name},-1.50000" for name in shown)]


def test_json_and_parquet_hold_names_as_they_are():
    columns = {"=id": ["=1+1", "\x1b[31mred"]}
    assert [row["=id"] for row in json.loads(encode_table(".json", columns))] == columns["=id"]
    assert pl.read_parquet(BytesIO(encode_table(".parquet", columns))).to_dict(as_series=False) == columns


def sheet_of(columns, like=PLAIN):
    return [*load_workbook(BytesIO(encode_table(".xlsx", columns, like))).active.values]


def test_a_control_code_is_shown_in_excel():
    assert sheet_of({"a\x00": ["\x1b[31mred\uffff"]}) == [(r"a\x00",), (r"\x1b[31mred\uffff",)]


def test_more_rows_than_a_sheet_holds_are_refused():
    with pytest.raises(InvalidValueError, match=r"1,048,576 rows, and the limit is 1,048,575; write \.csv"):
        encode_table(".xlsx", {"y": range(1_048_576)})


def test_tiny_and_huge_numbers_have_an_exponent_and_are_read_again(tmp_path):
    like, values = Writing(";", ",", decimals=2), [1.04e-9, -2.5e20, 0.5]
    write_table(tmp_path / "o.csv", {"id": ["a"] * 3, "y": values}, like)
    assert (tmp_path / "o.csv").read_text().split() == ["id;y", "a;1,04000e-09", "a;-2,50000e+20", "a;0,500"]
    assert read_table(str(tmp_path / "o.csv")).columns["y"].values.tolist() == values
    assert sheet_of({"y": values}, like)[1:] == [(value,) for value in values]


def columns_of(times, **calendar):
    ones = np.ones(len(times))
    found = Forecast("a", None, np.array(times, "datetime64[s]"), ones, ones, ones, {}, 1, **calendar)
    return {"ds": forecast_columns([found])["ds"]}, Forecasts((found,), ()).in_words()


SPRING = ["2025-03-30T00:00", "2025-03-30T01:00"]


def test_each_kind_of_file_has_the_right_times_across_a_clock_change():
    columns, words = columns_of(SPRING, zone=Zone("Europe/Berlin"))
    local = ["2025-03-30T01:00:00+01:00", "2025-03-30T03:00:00+02:00"]
    assert words == f"1 for {local[0]}"
    assert encode_table(".csv", columns).decode().split()[1:] == local
    assert [row["ds"] for row in json.loads(encode_table(".json", columns))] == local
    assert sheet_of(columns)[1:] == [(datetime(2025, 3, 30, 1),), (datetime(2025, 3, 30, 3),)]
    instants = pl.read_parquet(BytesIO(encode_table(".parquet", columns)))["ds"].to_list()
    assert instants == [datetime.fromisoformat(f"{time}Z") for time in SPRING]


@pytest.mark.parametrize(
    ("cell", "texts"),
    [
        ("2025-03-29 23:00+0100", ["2025-03-30 01:00+0100", "2025-03-30 03:00+0200"]),
        ("2025-03-29 23:00:00+01", ["2025-03-30 01:00:00+01", "2025-03-30 03:00:00+02"]),
        ("2025-03-29T22:00:00Z", ["2025-03-30T01:00:00+01:00", "2025-03-30T03:00:00+02:00"]),
        ("29.03.2025 23:00", ["30.03.2025 01:00", "30.03.2025 03:00"]),
    ],
)
def test_local_times_have_an_offset_as_the_members_table_has_one(cell, texts):
    columns, _ = columns_of(SPRING, zone=Zone("Europe/Berlin"))
    assert plain(columns, Writing(cells={"ds": [cell]})) == {"ds": texts}


def test_counted_rows_are_numbers_in_every_file():
    columns, words = columns_of([84, 85], rule=Rule.STEPS)
    assert (plain(columns), words) == ({"ds": [84, 85]}, "1 for row 84")
    assert sheet_of(columns)[1:] == [(84,), (85,)]


@pytest.mark.parametrize(
    ("cells", "day", "own", "iso"),
    [
        (["2024-11", "2024-12"], "2025-01-01", "2025-01", "2025-01"),
        (["Nov 2024", "Dec 2024"], "2025-01-01", "Jan 2025", "2025-01"),
        (["November 2024", "December 2024"], "2025-01-01", "January 2025", "2025-01"),
        (["2024Q3", "2024Q4"], "2025-01-01", "2025Q1", "2025-Q1"),
        (["Q3 2024", "Q4 2024"], "2025-01-01", "Q1 2025", "2025-Q1"),
        (["2025-W51", "2025-W52"], "2025-12-29", "2026-W01", "2026-W01"),
        (["31.12.2024", "31.01.2025"], "2025-02-28", "28.02.2025", "2025-02-28"),
        (["2025-01-01 09:12", "2025-01-01 17:40"], "2025-01-02", "2025-01-02", "2025-01-02"),
    ],
)
def test_periods_are_written_as_the_table_has_them_and_in_iso_for_programs(tmp_path, cells, day, own, iso):
    like = written_like(str(written(tmp_path / "own.csv", ["ds,y", *(f"{cell},1.5" for cell in cells)])), "y")
    columns, _ = columns_of([day])
    assert plain(columns, like) == {"ds": [own]}
    assert json.loads(encode_table(".json", columns, like)) == [{"ds": iso}]


def test_years_are_numbers_in_excel():
    assert sheet_of({"ds": [datetime(2025, 1, 1)]}, Writing(spelling=Spelling.YEAR)) == [("ds",), (2025,)]
