"""A table is read as people, spreadsheets and databases save it, and nothing is guessed."""

from __future__ import annotations

import sqlite3
from datetime import date, datetime, timedelta
from decimal import Decimal

import numpy as np
import polars as pl
import pytest
from openpyxl import Workbook
from sqlalchemy import Column, Date, MetaData, Numeric, create_engine, make_url
from sqlalchemy import Table as SqlTable
from support.forecast.written_tables import DAYS, VALUES, daily_rows, written

from ledgerfed.data.tables.read import read_table
from ledgerfed.data.tables.table import Kind
from ledgerfed.errors import InvalidValueError, NotFoundError

TIMES = np.array(DAYS, dtype="datetime64[s]")


def holds_the_rows(table, time="day", target="riders"):
    np.testing.assert_array_equal(table.values(time, Kind.TIME), TIMES)
    np.testing.assert_array_equal(table.values(target, Kind.NUMBER), VALUES)
    return True


def european(value):
    return f"{value:,.1f}".translate({ord(","): ".", ord("."): ","})


@pytest.mark.parametrize(
    "rows",
    [
        daily_rows(";", lambda d: d.strftime("%d.%m.%Y"), lambda v: str(v).replace(".", ",")),
        daily_rows(";", lambda d: d.strftime("%d/%m/%Y 00:00"), european),
        daily_rows("\t", lambda d: f"{d.month}/{d.day}/{d.year}"),
        daily_rows("|", lambda d: f"{d}T00:00:00Z"),
        daily_rows(",", lambda d: f"{d:%Y%m%d}", lambda v: f'"{v:,.1f}"'),
        daily_rows(";", lambda d: f"{d.day} {d:%b %Y}", lambda v: f"{v:,.1f}".replace(",", "\u00a0")),
        daily_rows(",", lambda d: f"{d}T00:00:00+01:00", lambda v: f"{v:e}"),
        ["sep=;", *daily_rows(";")],
        ["Ridership report,", ",", *daily_rows(), ","],
        ["# exported 2026-02-20", *daily_rows()],
        [row + "," for row in daily_rows()],
        [daily_rows()[0], ",persons", *daily_rows()[1:], "  "],
    ],
    ids=lambda rows: rows[1],
)  # fmt: skip
def test_what_spreadsheets_and_people_write_is_read_alike(tmp_path, rows):
    assert holds_the_rows(read_table(str(written(tmp_path / "a.csv", rows))))


def test_the_first_sheet_of_an_excel_file_is_read_like_text(tmp_path):
    book = Workbook()
    for row in (["Ridership report"], [], ["day", "riders"], *zip(DAYS, VALUES, strict=True)):
        book.active.append(row)
    book.create_sheet("notes").append(["nothing"])
    book.create_sheet("empty")
    book.save(tmp_path / "north.xlsx")
    table = read_table(str(tmp_path / "north.xlsx"))
    assert holds_the_rows(table)
    assert table.notes[0].endswith("north.xlsx: only the sheet 'Sheet' is read, not notes")
    (tmp_path / "north.xlsx").write_bytes(b"PK")
    with pytest.raises(InvalidValueError, match=r"north.xlsx cannot be read as Excel"):
        read_table(str(tmp_path / "north.xlsx"))


def test_a_number_of_an_excel_file_is_never_taken_for_thousands(tmp_path):
    book = Workbook()
    for row in (["day", "kwh"], *zip(DAYS, [987, 1.234, 850, 912], strict=False)):
        book.active.append(row)
    book.save(tmp_path / "meter.xlsx")
    assert read_table(str(tmp_path / "meter.xlsx")).columns["kwh"].values.tolist() == [987, 1.234, 850, 912]


@pytest.mark.parametrize("kind", ["csv", "xlsx", "parquet"])
def test_series_that_are_named_by_numbers_keep_their_names_in_every_kind_of_file(tmp_path, kind):
    path = tmp_path / f"meters.{kind}"
    table = pl.DataFrame(
        {"day": DAYS[:2] * 2, "meter": [1.125] * 2 + [12.5] * 2, "kwh": [1.5, 2.25, 3.0, 4.0]}
    )
    book = Workbook()
    for row in (table.columns, *table.rows()):
        book.active.append(row)
    {"csv": table.write_csv, "xlsx": book.save, "parquet": table.write_parquet}[kind](path)
    assert list(read_table(str(path)).names("meter")) == ["1.125", "1.125", "12.5", "12.5"]


def test_of_numbers_and_text_in_an_excel_column_the_text_is_what_is_in_doubt(tmp_path):
    book = Workbook()
    for row in (("day", "kwh"), *zip(DAYS, [848.807, 2.5, "467,20", 3.5], strict=False)):
        book.active.append(row)
    book.save(tmp_path / "meter.xlsx")
    with pytest.raises(InvalidValueError, match="line 4: '467,20' could have a decimal sign"):
        read_table(str(tmp_path / "meter.xlsx")).values("kwh", Kind.NUMBER)


def test_date_and_time_of_day_in_two_typed_columns_are_read_together(tmp_path):
    hours = [datetime(2026, 1, 1 + hour // 24, hour % 24) for hour in range(48)]
    columns = {"day": [h.date() for h in hours], "time": [h.time() for h in hours], "kwh": [1.5] * 48}
    pl.DataFrame(columns).write_parquet(tmp_path / "meter.parquet")
    table = read_table(str(tmp_path / "meter.parquet"))
    assert table.values("day", Kind.TIME).tolist() == hours


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "utf-32", "cp1252"])
def test_the_encoding_is_read_off_the_file_and_said_where_it_is_a_guess(tmp_path, encoding):
    rows = [row.replace("riders", "Fahrgäste") for row in daily_rows("\t")]
    table = read_table(str(written(tmp_path / "a.txt", rows, encoding)))
    assert holds_the_rows(table, target="Fahrgäste")
    assert bool(table.notes) == (encoding == "cp1252")


@pytest.mark.parametrize("encoding", ["cp1251", "gbk"])
def test_letters_that_would_be_misread_are_refused(tmp_path, encoding):
    rows = [row.replace("riders", "Пассажиры") for row in daily_rows()]
    with pytest.raises(InvalidValueError, match="letters in line 1 that are not in UTF-8"):
        read_table(str(written(tmp_path / "a.csv", rows, encoding)))


@pytest.mark.parametrize("encoding", ["utf-16-le", "utf-16-be"])
@pytest.mark.parametrize("target", ["riders", "Fahrgäste"])
def test_utf_16_without_a_mark_is_refused(tmp_path, encoding, target):
    rows = [row.replace("riders", target) for row in daily_rows()]
    with pytest.raises(InvalidValueError, match="UTF-16 without a byte-order mark; save the table as CSV"):
        read_table(str(written(tmp_path / "a.csv", rows, encoding)))


def test_lines_and_columns_that_are_not_used_are_named(tmp_path):
    rows = ["Ridership report", *daily_rows()[:1], "UTC,persons", *daily_rows()[1:]]
    notes = " ".join(read_table(str(written(tmp_path / "a.csv", rows))).notes)
    assert "line 1 is not used: 'Ridership report'" in notes
    assert "line 3 is not used: 'UTC persons'" in notes


@pytest.mark.parametrize(
    "below",
    [
        ["Summe;40.800,0"],
        ["Gesamt:;;"],
        [";40.800,0"],
        ["September 2026;40.800,0"],
        ["Summe;40.800,0", "Mittelwert;1.020,0"],
    ],
    ids=" ".join,
)
def test_a_last_row_that_sums_up_the_others_is_left_out_and_named(tmp_path, below):
    rows = [*daily_rows(";", lambda d: d.strftime("%d.%m.%Y"), european), *below]
    table = read_table(str(written(tmp_path / "a.csv", rows)))
    assert holds_the_rows(table)
    named = [f"line {42 + at} is not used: " for at in range(len(below))]
    assert all(any(name in note for note in table.notes) for name in named)


@pytest.mark.parametrize("last", [";1.041,0", "gestern;1.041,0"])
def test_a_last_row_without_a_time_that_sums_up_nothing_is_no_total(tmp_path, last):
    rows = [*daily_rows(";", lambda d: d.strftime("%d.%m.%Y"), european), last]
    with pytest.raises(InvalidValueError, match=r"line 42: .* (time is missing|is no time)"):
        holds_the_rows(read_table(str(written(tmp_path / "a.csv", rows))))


@pytest.mark.parametrize(
    ("rows", "said"),
    [
        ([], "is empty"),
        (["day,riders"], "and rows below it"),
        (["2026-01-01,5", "2026-01-02,6"], "no column names above its first row '2026-01-01 5'"),
        ([*daily_rows(), "2026-03-01"], "line 42 has 1 cells, not 2 as the column names: '2026-03-01'"),
        (["day,a,a", "2026-01-01,1,2"], "two columns 'a'"),
        (['day,a', '2026-01-01,"1', "2026-01-02,2"], "line 3: unexpected end of data"),
        (["PK\3\4 a spreadsheet"], "save the table as CSV, Excel (.xlsx) or Parquet"),
    ],
)  # fmt: skip
def test_what_is_no_table_is_refused_with_its_line(tmp_path, rows, said):
    with pytest.raises(InvalidValueError, match=r"a\.csv") as caught:
        read_table(str(written(tmp_path / "a.csv", rows)))
    assert said in str(caught.value)


@pytest.mark.parametrize(
    ("old", "new", "said"),
    [
        ("2026-01-03", "yesterday", "'day', line 4: 'yesterday' is no time such as 2026-01-31"),
        ("2026-01-03", "", "'day', line 4: the time is missing"),
        ("2026-01-03", "2026-02-30", "'day', line 4: '2026-02-30' is no time"),
        ("1002.5", "many", "'riders', line 4: 'many' is no number; leave a missing cell empty"),
        ("1002.5", "inf", "'riders', line 4: 'inf' is no number"),
        (
            "2.5",
            "2.5O",
            "line 4: '1002.5O', line 14: '1012.5O', line 24: '1022.5O', line 34: '1032.5O' are no numbers",
        ),
    ],
)
def test_wrong_cells_are_named_when_its_column_is_used(tmp_path, old, new, said):
    rows = [row.replace(old, new) for row in daily_rows()]
    table = read_table(str(written(tmp_path / "a.csv", rows)))
    with pytest.raises(InvalidValueError) as caught:
        holds_the_rows(table)
    assert said in str(caught.value)


def days(first, count, form):
    return [(first + timedelta(place)).strftime(form) for place in range(count)]


def test_an_ambiguous_date_is_not_guessed(tmp_path):
    rows = ["day;riders", *(f"{day};5" for day in days(date(2026, 1, 1), 12, "%d/%m/%Y"))]
    table = read_table(str(written(tmp_path / "a.csv", rows)))
    with pytest.raises(InvalidValueError, match="is '01/01/2026' day/month or month/day"):
        table.values("day", Kind.TIME)


def test_regular_steps_decide_between_two_readings_of_a_date_and_a_note_says_so(tmp_path):
    hours = [datetime(2026, 2, 1) + timedelta(hours=hour) for hour in range(100)]
    rows = ["day;riders", *(f"{hour:%d/%m/%Y %H:%M};5" for hour in hours)]
    column = read_table(str(written(tmp_path / "a.csv", rows))).columns["day"]
    np.testing.assert_array_equal(column.values, np.array(hours, dtype="datetime64[s]"))
    assert column.doubt is None
    assert "were read as day/month" in column.note


def test_date_and_time_of_day_may_stand_in_two_columns(tmp_path):
    hours = [datetime(2026, 2, 1) + timedelta(hours=hour) for hour in range(100)]
    rows = ["date,time,riders", *(f"{hour:%d/%m/%Y},{hour:%H:%M},5" for hour in hours)]
    table = read_table(str(written(tmp_path / "a.csv", rows)))
    np.testing.assert_array_equal(table.values("date", Kind.TIME), np.array(hours, dtype="datetime64[s]"))
    assert list(table.columns) == ["date", "riders"]
    assert "read together with 'time'" in table.columns["date"].note
    sleep = ["date,asleep,awake", *(f"{day},{n % 3 + 6}:{n % 60:02},5" for n, day in enumerate(DAYS))]
    assert list(read_table(str(written(tmp_path / "b.csv", sleep))).columns) == ["date", "asleep", "awake"]


def test_a_year_of_two_digits_is_told_from_the_day(tmp_path):
    rows = ["day,riders", *(f"{day:%y-%m-%d},5" for day in DAYS)]
    table = read_table(str(written(tmp_path / "a.csv", rows)))
    np.testing.assert_array_equal(table.values("day", Kind.TIME), TIMES)


def test_monthly_rows_are_not_taken_for_days(tmp_path):
    months = [date(2024 + month // 12, month % 12 + 1, 1) for month in range(24)]
    rows = ["day;riders", *(f"{month:%d/%m/%Y};5" for month in months)]
    values = read_table(str(written(tmp_path / "a.csv", rows))).values("day", Kind.TIME)
    np.testing.assert_array_equal(values, np.array(months, dtype="datetime64[s]"))


@pytest.mark.parametrize(
    ("numbers", "read"),
    [
        (["1.234", "987", "2.001"], [1234, 987, 2001]),
        (["1.234", "2,5", "2.001"], [1234, 2.5, 2001]),
        (["1.234", "2.5", "2.001"], [1.234, 2.5, 2.001]),
        (["1.234", "1.987", "2.001"], [1.234, 1.987, 2.001]),
        (["1,234", "1,987", "2,001"], None),
        (["1.234", "1,987", "2"], None),
        (["0,234", "1,987", "2,001"], [0.234, 1.987, 2.001]),
        (["1.5", "1,5", "2"], None),
        (["(12)", "12-", "\N{MINUS SIGN}12"], [-12, -12, -12]),
        (["True", "FALSE", "n/a"], [1, 0, np.nan]),
    ],
)
def test_a_number_that_could_mean_two_is_decided_by_the_others_or_refused(tmp_path, numbers, read):
    rows = ["day;riders", *(f"{day};{n}" for day, n in zip(DAYS, numbers, strict=False))]
    table = read_table(str(written(tmp_path / "a.csv", rows)))
    if read is None:
        with pytest.raises(InvalidValueError, match="decimal sign"):
            table.values("riders", Kind.NUMBER)
    else:
        np.testing.assert_array_equal(table.values("riders", Kind.NUMBER), read)


def test_where_thousands_are_separated_is_not_guessed_from_dates_with_the_day_first(tmp_path):
    rows = ["day;riders", *(f"{day:%d.%m.%Y};1.{n}" for n, day in enumerate(DAYS, start=100))]
    with pytest.raises(
        InvalidValueError, match=r"line 2: '1.100' could have a decimal sign or one for thous"
    ):
        read_table(str(written(tmp_path / "a.csv", rows))).values("riders", Kind.NUMBER)


@pytest.mark.slow
def test_a_line_that_is_still_being_written_is_no_row(tmp_path):
    path = written(tmp_path / "a.csv", daily_rows())
    whole = path.read_text()
    path.write_text(whole + "2026-02-10,10")
    assert len(read_table(str(path))) == 41  # nobody writes on: the last line only lacks its end
    rest = -len(whole) % 4096
    path.write_text(whole + "\n" * (rest - 13) + "2026-02-10,10")
    with pytest.raises(InvalidValueError, match="is being written"):
        read_table(str(path))


def test_rows_that_were_appended_are_read(tmp_path):
    path = written(tmp_path / "a.csv", daily_rows()[:-1])
    assert len(read_table(str(path))) == 39
    with path.open("a") as file:
        file.write(f"{daily_rows()[-1]}\n")
    assert holds_the_rows(read_table(str(path)))


def test_a_database_answers_a_query_or_gives_a_table(database_url):
    """With the types that the rows have there: days, and decimal numbers."""
    trips = SqlTable("trips", MetaData(), Column("day", Date), Column("riders", Numeric(10, 3)))
    url = make_url(database_url)
    engine = create_engine(url.set(drivername=url.drivername.replace("postgresql", "postgresql+psycopg")))
    with engine.begin() as connection:
        trips.create(connection)
        connection.execute(
            trips.insert(),
            [{"day": day, "riders": Decimal(str(value))} for day, value in zip(DAYS, VALUES, strict=True)],
        )
    engine.dispose()
    assert holds_the_rows(read_table(database_url, "trips"))
    assert holds_the_rows(read_table(database_url, "SELECT day, riders FROM trips ORDER BY day"))


def test_a_database_says_what_is_wrong(tmp_path):
    with sqlite3.connect(tmp_path / "a.db") as connection:
        connection.execute("CREATE TABLE trips (day TEXT, riders REAL)")
    url = f"sqlite:///{tmp_path / 'a.db'}"
    for place, query, said in (
        (url, None, "say what to read with --query"),
        (url, "absent", "no such table: absent"),
        (url, "SELECT * FROM trips WHERE 0", "holds no rows"),
        (url + "x", "trips", "there is no database"),
        ("oracle9://me:secret@host/x", "trips", "needs a driver"),
        ("://", "trips", "no URL such as postgresql://"),
    ):
        with pytest.raises((InvalidValueError, NotFoundError)) as caught:
            read_table(place, query)
        assert said in str(caught.value)
        assert "secret" not in str(caught.value)


def test_parquet_is_read_with_its_types(tmp_path):
    with_labels = {
        "day": DAYS,
        "riders": VALUES,
        "__index_level_0__": range(len(DAYS)),
    }
    pl.DataFrame(with_labels).write_parquet(tmp_path / "a.parquet")
    table = read_table(str(tmp_path / "a.parquet"))
    assert holds_the_rows(table)
    assert table.of(Kind.NUMBER) == ["riders"]
    (tmp_path / "a.parquet").write_bytes(b"PAR1 half")
    with pytest.raises(InvalidValueError, match="cannot be read as Parquet, or is being written"):
        read_table(str(tmp_path / "a.parquet"))
