"""Tables of series are read in the shapes in which they are published."""

from __future__ import annotations

import re
import sqlite3
from contextlib import closing
from zipfile import ZipFile

import numpy as np
import pandas as pd
import pytest
from openpyxl import Workbook
from support.forecast.written_tables import DAYS, VALUES, daily_rows, written

from ledgerfed.data.tables.dates.spellings import Spelling
from ledgerfed.data.tables.dates.timing import Timing
from ledgerfed.data.tables.formats.simulation_files import read_files
from ledgerfed.data.tables.read import read_dated, read_table, written_like
from ledgerfed.data.tables.table import Kind
from ledgerfed.errors import InvalidValueError, NotFoundError

MONTHS = pd.date_range("2021-01-01", periods=36, freq="MS")
HOURS = pd.date_range("2025-01-06", periods=72, freq="h")


@pytest.fixture
def read(tmp_path):
    return lambda rows, **options: read_files([written(tmp_path / "a.csv", rows)], **options)


def rows_of(header, times, form):
    return [header, *(f"{time.strftime(form)},{100 + at}" for at, time in enumerate(times))]


def holds(found, times, values=None):
    assert found.frame[found.names.time].tolist() == [pd.Timestamp(time) for time in times]
    np.testing.assert_array_equal(found.frame[found.names.target], values or range(100, 100 + len(times)))
    return True


def said(found):
    return "\n".join(found.notes)


@pytest.mark.parametrize(
    ("header", "form", "times", "spelling"),
    [
        ("Month,#Passengers", "%Y-%m", MONTHS, Spelling.MONTH),
        ("when,sales", "%b %Y", MONTHS, Spelling.MONTH),
        ("period,sales", "%Y%m", MONTHS, Spelling.MONTH),
        ("year,month,sales", "%Y,%B", MONTHS, Spelling.MONTH),
        ("Year,Period,Value", "%Y,M%m", MONTHS, Spelling.MONTH),
        ("year,month,decimal date,sales", "%Y,%m,%Y.%m", MONTHS, Spelling.MONTH),
        ("year,sales", "%Y", pd.date_range("1980", periods=45, freq="YS"), Spelling.YEAR),
        ("date,sales", "%G-W%V", pd.date_range("2020-01-06", periods=80, freq="7D"), Spelling.ISO_WEEK),
        ("Jahr,KW,Umsatz", "%G,%V", pd.date_range("2020-01-06", periods=80, freq="7D"), Spelling.ISO_WEEK),
        ("year,month,day,sales", "%Y,%m,%d", DAYS, Spelling.DATE),
        ("year,doy,sales", "%Y,%j", DAYS, Spelling.DATE),
        ("day,month,year,hour,sales", "%d,%m,%y,%H", HOURS, Spelling.DATE),
        ("date,hour,sales", "%d/%m/%Y,%H", HOURS, Spelling.DATE),
        ("Date,Time,sales", "%d/%m/%Y,%H.%M.%S", HOURS, Spelling.DATE),
        ("when,sales", "%Y-%m-%dT%H:%M", HOURS, Spelling.DATE),
        ("date,month,year,sales", "%Y-%m-%d,%m,%Y", DAYS, Spelling.DATE),
        ("updated,year,month,sales", "2026-01-31,%Y,%m", MONTHS, Spelling.MONTH),
        ("YYYY,MM,DD,hh,minute,wind", "%Y,%m,%d,%H,%M", HOURS + pd.Timedelta("10min"), Spelling.DATE),
    ],
    ids=lambda given: given if isinstance(given, str) else "",
)
def test_times_are_found_without_an_option(read, header, form, times, spelling):
    found = read(rows_of(header, times, form))
    assert holds(found, times)
    assert found.writing.spelling is spelling


def test_quarters_stand_beside_a_year_that_is_written_once(read):
    rows = [
        "year,quarter,gdp",
        *(f"{2020 + n // 4 if n % 4 == 0 else ''},Q{n % 4 + 1},{100 + n}" for n in range(12)),
    ]
    assert holds(read(rows), pd.date_range("2020", periods=12, freq="QS"))


def test_unix_times_are_in_utc_which_shows_once_a_zone_is_named(read):
    rows = ["timestamp,sales", *(f"{int(hour.timestamp())},{100 + n}" for n, hour in enumerate(HOURS))]
    assert holds(read(rows), HOURS)
    zoned = read(rows, timing=Timing(timezone="Asia/Tokyo"))
    assert zoned.frame["timestamp"][1] == "2025-01-06T01:00:00+00:00"


def test_times_with_offsets_reach_the_frame_as_they_were_written(read):
    cells = [
        hour.isoformat() for hour in pd.date_range("2025-03-08", periods=48, freq="h", tz="America/St_Johns")
    ]
    assert read(["ds,y", *(f"{cell},1" for cell in cells)]).frame["ds"].tolist() == cells


def test_rows_are_counted_by_a_column_that_says_so_or_is_named(read):
    rows = [f"{step},{step % 7}" for step in range(30)]
    assert read(["step,y", *rows]).frame["step"].tolist() == list(range(30))
    assert read(["batch,y", *rows], time="batch").frame["batch"].dtype == np.int64
    with pytest.raises(InvalidValueError, match=r"no column of times .* name it with --time"):
        read(["batch,y", *rows])


def test_a_count_is_not_taken_in_place_of_dates_that_cannot_be_read(read):
    with pytest.raises(InvalidValueError, match="'date' holds 'day 0 of spring'"):
        read(["index,date,y", *(f"{n},day {n} of spring,5" for n in range(30))])


def test_parts_of_a_date_may_be_named(read):
    assert holds(read(rows_of("a,b,c,sales", DAYS, "%Y,%m,%d"), time="a,b,c"), DAYS)
    assert holds(read(rows_of("year,month,sales", MONTHS, "%Y,%m"), time="month"), MONTHS)


def test_hours_that_are_named_as_the_series_stay_the_series(read):
    found = read(rows_of("date,hour,sales", HOURS, "%Y-%m-%d,%H"), series="hour")
    assert found.frame["hour"].nunique() == 24


def test_row_numbers_are_no_series(read):
    rows = ["rownames,time,value", *(f"{n + 1},{2021 + n / 12:.6f},{100 + n}" for n in range(36))]
    assert holds(read(rows), MONTHS)


def test_numbers_stay_numbers_in_other_tables_and_beside_dates(tmp_path):
    path = str(written(tmp_path / "a.csv", rows_of("year,month,age", MONTHS, "%Y,%Y-%m")))
    assert [column.kind for column in read_table(path).columns.values()] == [
        Kind.NUMBER,
        Kind.TEXT,
        Kind.NUMBER,
    ]
    path = str(written(tmp_path / "b.csv", rows_of("day,timestamp,y", DAYS, "%Y-%m-%d,17000000%d")))
    assert read_dated(path).columns["timestamp"].kind is Kind.NUMBER


def test_times_that_differ_only_below_a_second_are_refused_unless_they_are_averaged(read):
    rows = ["date,sales", *(f"2025-01-06 00:00:{n / 10:06.3f},20" for n in range(100))]
    with pytest.raises(InvalidValueError, match="the smallest step is a second"):
        read(rows)
    assert len(read(rows, timing=Timing("s", "mean")).frame) == 100


@pytest.mark.parametrize(
    "footer",
    [
        ["", "Passengers: monthly totals in thousands. Jan 21 ? Dec 23"],
        ["Total,4230", "Source: generated, not measured, for a test"],
        [f"Note {n}: provisional" for n in range(50)],
    ],
    ids=["text", "total", "long"],
)
def test_titles_and_footers_are_named_and_left_out(read, footer):
    found = read(
        ["Passengers", "Exported,2026-01-31", *rows_of("Month,Passengers", MONTHS, "%Y-%m"), *footer]
    )
    assert holds(found, MONTHS)
    assert found.names.target == "Passengers"
    assert f"is not used: {footer[-1].replace(',', ' ')[:5]!r}"[:-1] in said(found)


def test_titles_may_stand_above_years(read):
    years = pd.date_range("1980", periods=20, freq="YS")
    assert holds(read(["Unit,tonnes", "Release date,2026-01-31", *rows_of("Year,Catch", years, "%Y")]), years)


def test_the_totals_of_years_between_their_months_are_left_out(read):
    rows = rows_of("month,sales", MONTHS, "%Y %b")
    found = read([*rows[:13], "2021,1266", *rows[13:25], "2022,1410", *rows[25:], "2023,1554"])
    assert holds(found, MONTHS)
    assert "line 14 is not used: '2021 1266'" in said(found)


@pytest.mark.parametrize("row", [0, 7, 39])
@pytest.mark.parametrize("wrong", ["", "2026-02-30", "yesterday"])
def test_one_row_without_a_date_is_named_and_does_not_stop_the_others(read, row, wrong):
    found = read([line.replace(str(DAYS[row]), wrong) for line in daily_rows()])
    assert holds(found, np.delete(DAYS, row), np.delete(VALUES, row).tolist())
    assert f"line {row + 2} is not used: '{f'{wrong} {VALUES[row]}'.strip()}'" in said(found)


def test_many_rows_without_a_date_are_an_error(read):
    with pytest.raises(InvalidValueError, match=r"line 33: 'Feb 01' is no time .* and 8 more rows"):
        read([line.replace("2026-02-", "Feb ") for line in daily_rows()])


@pytest.mark.parametrize("mark", [".", "..", "-", ":", "n/a", "NA", "#N/A", "?", "…", "n.a."])
def test_marks_stand_for_missing_values(read, mark):
    found = read([line.replace("1002.5", mark) for line in daily_rows()])
    assert holds(found, DAYS, [np.nan if value == 1002.5 else value for value in VALUES])
    assert found.writing.decimals == 1


def test_a_column_of_ticks_and_dashes_stays_one_of_marks(read):
    rows = ["day,y,holiday", *(f"{day},5,{'-' if day.weekday() else 'x'}" for day in DAYS)]
    assert set(read(rows).frame["holiday"]) == {"-", "x"}


@pytest.mark.parametrize(("separator", "decimal"), [(",", "."), (";", ",")])
def test_the_cells_that_a_short_row_lacks_are_empty(read, separator, decimal):
    header, first, *rows = daily_rows(separator, number=lambda value: str(value).replace(".", decimal))
    found = read([f"{header}{separator}remark", f"{first}{separator}rain", *rows])
    assert holds(found, DAYS, VALUES)
    assert "line 3 and 38 more have fewer cells" in said(found)


def test_a_row_with_too_many_cells_is_still_an_error(read):
    with pytest.raises(InvalidValueError, match="line 4 has 3 cells, not 2"):
        read([line.replace("1002.5", "1002,5") for line in daily_rows()])


def test_an_event_between_the_rows_is_no_second_series(read):
    rows = [*rows_of("date,event,sales", HOURS, "%Y-%m-%d %H:%M,"), "2025-01-09 07:21,stopped,"]
    assert holds(read(rows), [*HOURS, "2025-01-09 07:21"], [*range(100, 172), np.nan])


@pytest.mark.parametrize(("form", "times"), [("%Y-%m-%d", DAYS), ("%m/%d/%y", DAYS), ("%b %Y", MONTHS)])
def test_dates_across_the_columns_give_a_series_in_each_row(read, form, times):
    header = ",".join(["shop", "floor", *(time.strftime(form) for time in times), "Total"])
    rows = [",".join([shop, "2", *(str(100 + n) for n in range(len(times))), "9999"]) for shop in "ab"]
    found = read([header, *rows])
    assert found.frame[found.names.series].tolist() == [shop for shop in "ab" for _ in times]
    assert holds(found, [*times, *times], [*range(100, 100 + len(times))] * 2)
    assert "not used beside them: Total" in said(found)


def test_rows_of_dates_across_are_named_by_their_labels_not_by_their_latitude(read):
    header = ",".join(["", "Lat", *map(str, DAYS[:3])])
    found = read([header, "north,51.2,1,2,3", "south,40.4,4,5,6"])
    assert found.frame[found.names.series].unique().tolist() == ["north", "south"]


def test_years_across_may_have_titles_and_several_labels(read):
    found = read(
        [
            '"Data Source","Generated",',
            '"Last Updated Date","2026-01-31",',
            "Country Name,Country Code,Indicator Name,2001,2002,2003,2004,",
            "Northland,NOR,Births,100,101,..,103,",
            "Nowhere,NOW,Births,,,,,",
            "Southland,SOU,Births,200,201,202,203,",
        ]
    )
    assert found.frame[found.names.series].unique().tolist() == ["Northland", "Southland"]
    assert holds(found, ["2001", "2002", "2003", "2004"] * 2, [100, 101, np.nan, 103, 200, 201, 202, 203])
    assert "line 5 is not used: 'Nowhere" in said(found)


def test_series_that_are_named_like_years_are_not_turned(read):
    found = read(["day,2001,2002,2003", *(f"{day},2010,2020,2030" for day in DAYS)])
    assert found.frame["series"].unique().tolist() == ["2001", "2002", "2003"]


def test_a_row_for_each_year_with_a_column_for_each_month_is_one_series(read):
    header = ",".join(["YEAR", *MONTHS[:12].strftime("%b"), "Annual"])
    rows = [",".join(map(str, [2021 + y, *range(100 + 12 * y, 112 + 12 * y), 0])) for y in range(3)]
    assert holds(read([header, *rows]), MONTHS)


def workbook(path, **sheets):
    book = Workbook()
    book.remove(book.active)
    for title, rows in sheets.items():
        sheet = book.create_sheet(title)
        for row in rows:
            sheet.append(row)
    book.save(path)
    return path


SALES = [("day", "riders", "remark"), *zip(DAYS, VALUES, strict=True)]


@pytest.mark.parametrize("stored", ["", '<dimension ref="A1:B20"/>', '<dimension ref="A1"/>'])
def test_all_rows_of_a_workbook_are_read_whatever_size_it_has_stored(tmp_path, stored):
    with ZipFile(workbook(tmp_path / "a.xlsx", Sales=SALES)) as old, ZipFile(tmp_path / "b.xlsx", "w") as new:
        for name in old.namelist():
            new.writestr(name, re.sub(rb"<dimension [^>]*>", stored.encode(), old.read(name)))
    assert holds(read_files([tmp_path / "b.xlsx"]), DAYS, VALUES)
    assert len(read_table(str(tmp_path / "b.xlsx"))) == len(DAYS)


def test_the_sheet_with_a_table_is_read_unless_another_is_named(tmp_path):
    cover = [("Report",), ("Created", DAYS[0]), ("Version", 2), ("Pages", 3), ("Owner", "sales")]
    path = workbook(tmp_path / "a.xlsx", Cover=cover, Sales=SALES, Old=SALES[:11])
    found = read_files([path])
    assert holds(found, DAYS, VALUES)
    assert "only the sheet 'Sales' is read, not Cover, Old; name another with --sheet" in said(found)
    assert holds(read_files([path], sheet="old"), DAYS[:10], VALUES[:10])
    with pytest.raises(NotFoundError, match="no sheet 'New', only Cover, Sales, Old"):
        read_files([path], sheet="New")
    with pytest.raises(InvalidValueError, match="is no Excel workbook; leave out --sheet"):
        read_files([written(tmp_path / "a.csv", daily_rows())], sheet="Sales")


def test_workbooks_parquet_files_and_databases_have_the_same_kinds_of_times(tmp_path):
    frame = pd.DataFrame({"year": MONTHS.year, "month": MONTHS.month, "kwh": np.arange(36) + 1.125})
    frame.to_parquet(tmp_path / "a.parquet")
    frame.to_excel(tmp_path / "a.xlsx", index=False)
    with closing(sqlite3.connect(tmp_path / "a.db")) as connection:
        frame.to_sql("meter", connection, index=False)
    files = [str(tmp_path / name) for name in ("a.parquet", "a.xlsx")]
    for table in (*map(read_dated, files), read_dated(f"sqlite:///{tmp_path / 'a.db'}", "meter")):
        np.testing.assert_array_equal(table.values(table.time, Kind.TIME), MONTHS)
        np.testing.assert_array_equal(table.values("kwh", Kind.NUMBER), frame["kwh"])
    assert {written_like(file).spelling for file in files} == {Spelling.MONTH}


@pytest.mark.parametrize(
    ("header", "form"),
    [
        ("month,a,b,c,d", "%Y-%m"),
        ("month,X2001,X2002,X2003,X2004", "%Y-%m"),
        ("date,T1,T2,T3,T4", "%Y-%m-%d"),
        ("year,month,Q1,Q2,Q3,Q4", "%Y,%m"),
        ("when,a,b,c,d", "%Y%m"),
    ],
)
def test_values_and_names_that_look_like_times_do_not_turn_a_table(read, header, form):
    found = read([header, *(f"{month.strftime(form)},2001,2002,2003,2004" for month in MONTHS)])
    assert found.frame["series"].unique().tolist() == header.split(",")[-4:]
    assert holds(found, [*MONTHS] * 4, np.repeat([2001, 2002, 2003, 2004], 36).tolist())
