"""A file whose first line holds values keeps that row; one whose names are numbers keeps these."""

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf
from ledgerfed.data.modalities.reading.source import open_source
from ledgerfed.data.tables.layout.headers import NO_HEADER
from ledgerfed.data.tables.layout.new_study import new_study
from ledgerfed.data.tables.read import read_dated, read_table
from ledgerfed.display.notes import Weight, kind_of, weight_of
from ledgerfed.errors import InvalidValueError

ROWS = 60


def generated(columns, separator=","):
    """Return lines with the columns that these words name."""
    rng = np.random.default_rng(0)
    cells = {
        "age": lambda: rng.integers(40, 90, ROWS),
        "count": lambda: rng.integers(0, 5000, ROWS),
        "flag": lambda: rng.integers(0, 2, ROWS),
        "real": lambda: rng.normal(2, 1, ROWS).round(3),
        "sex": lambda: rng.choice(["male", "female"], ROWS),
        "died": lambda: rng.choice(["died", "survived"], ROWS),
        "vote": lambda: rng.choice(["y", "n", "?"], ROWS),
        "mrn": lambda: [f"MRN-{4712 + n}" for n in range(ROWS)],
        "name": lambda: ["".join(rng.choice([*"abcdefgh"], 7)) for _ in range(ROWS)],
        "day": lambda: pd.date_range("2026-01-02", periods=ROWS).strftime("%Y-%m-%d"),
    }
    rows = zip(*(cells[column]() for column in columns.split()), strict=True)
    return [separator.join(map(str, row)) for row in rows]


def written(tmp_path, *lines):
    path = tmp_path / "table.csv"
    path.write_text("\n".join([*lines, ""]), encoding="utf-8")
    return str(path)


@pytest.mark.parametrize("timed", [False, True])
@pytest.mark.parametrize(
    ("first", "columns", "separator"),
    [
        ("63,145,died", "age count died", ","),
        ("63,1,1,2.5", "age flag flag real", ","),
        ("?,male,?,died", "age sex real died", ","),
        (",male,2.5", "age sex real", ","),
        ("63,,,,1", "age real real sex flag", ","),
        ("male,died", "sex died", ","),
        ("y,n,y,died", "vote vote vote died", ","),
        ("MRN-4711,2026-01-01,other,61", "mrn day sex age", ","),
        ("Alice,63,2.5", "name age real", ";"),
        ("63,9999999,2.5,1", "age count real flag", ","),
        ("63,2.5,1", "age real flag", " "),
        ("AAT_ECOLI,2.5,1.5,died", "name real real died", "  "),
    ],
)
def test_a_first_line_of_values_is_a_row(tmp_path, first, columns, separator, timed):
    path = written(tmp_path, first.replace(",", separator), *generated(columns, separator))
    table = read_table(path, timed=timed, named=["unique_id", "y"])
    assert [*table.columns] == [f"column{n}" for n in range(1, first.count(",") + 2)]
    assert [column.cells[0] for column in table.columns.values()] == first.split(",")
    assert len(table) == ROWS + 1
    assert [(kind_of(note), weight_of(note)) for note in table.notes] == [(NO_HEADER, Weight.DECISIVE)]


@pytest.mark.parametrize(
    ("first", "columns"),
    [
        ("age,male,died", "age sex died"),
        ("sex,died", "sex died"),
        ("No,x", "count real"),
        ("0,1,2", "real real real"),
        ("0,1,2,3", "flag flag real real"),
        ("2019,2020,2021", "real real real"),
        ("Land,2019,2020,2021", "name count count count"),
        ("country,2020", "name count"),
        ("400.5,402.1,404.9,407.0", "real real real real"),
        ("id,400,410,420,430", "mrn count count count count"),
        ("date,4711,1203,877,3100", "day count count count count"),
        ("patient,4711,1203,877,3100", "count count count count count"),
        ("age,1,2,3,died", "age real real real died"),
    ],
)
def test_names_that_look_like_values_stay_names(tmp_path, first, columns):
    table = read_table(written(tmp_path, first, *generated(columns)), timed=False)
    assert (",".join(table.columns), len(table), table.notes) == (first, ROWS, ())


@pytest.mark.parametrize(
    ("first", "columns"),
    [
        ("101,102,103", "count count count"),
        ("UNK,2.5,male,died", "age real sex died"),
        ("63,500,1", "age real flag"),
    ],
)
def test_an_unclear_first_line_is_refused_unless_a_column_is_named_by_it(tmp_path, first, columns):
    path = written(tmp_path, first, *generated(columns))
    with pytest.raises(
        InvalidValueError, match=r"line 1 could hold column names or values.*Add a line of names"
    ):
        read_table(path, timed=False)
    assert ",".join(read_table(path, timed=False, named=first.split(",")[:1]).columns) == first


def test_a_study_that_names_columns_by_the_first_line_finds_them_and_gains_the_row(tmp_path):
    path = written(tmp_path, "63,145,died", *generated("age count died"))
    source = open_source("outcomes", path, ("unique_id", None, "died"), "ds", timed=False)
    assert (source.frame.columns.tolist(), source.frame.iloc[0].tolist()) == (
        ["63", "145", "died"],
        [63, 145, "died"],
    )
    assert len(source.frame) == ROWS + 1
    assert "better use column1 to column3" in source.notes[0]


@pytest.mark.parametrize(
    ("name", "remedy"),
    [
        ("3", "write column3 for column number 3, or column2 for the column that begins with '3'$"),
        ("1", "write column1 for column number 1$"),
        ("died", "write column3 for the column that begins with 'died'$"),
    ],
)
def test_a_new_study_is_told_the_name_of_a_column(tmp_path, name, remedy):
    path = written(tmp_path, "63,3,died", *generated("age count died"))
    stored = read_table(path, named=[name])
    with new_study():
        with pytest.raises(InvalidValueError, match=remedy):
            read_table(path, named=[name])
        assert read_table(path, named=["column3"]).columns["column3"].cells[0] == "died"
    assert [*read_table(path, named=[name]).columns] == [*stored.columns]


def test_a_number_does_not_make_an_unclear_line_the_header_of_a_new_study(tmp_path):
    path = written(tmp_path, "63,500,1", *generated("age real flag"))
    with new_study():
        assert [*read_table(path, timed=False, named=["500"]).columns] == ["63", "500", "1"]
        with pytest.raises(InvalidValueError, match="could hold column names or values"):
            read_table(path, timed=False, named=["1"])


@pytest.mark.parametrize(
    "begin",
    [
        lambda path: lf.simulate_risk(path, outcome="3", n_members=4, privacy="open"),
        lambda path: lf.simulate_statistics(path, member_col="3"),
        lambda path: lf.init(path, task="risk", target="3", file=f"{path}.toml"),
        lambda path: lf.init(path, target="3", file=f"{path}.toml"),
    ],
)
def test_simulations_and_foundings_are_new_studies(tmp_path, begin):
    with pytest.raises(InvalidValueError, match="write column3 for column number 3"):
        begin(written(tmp_path, "63,3,died", *generated("age count died")))


def test_series_and_workbooks_need_no_header(tmp_path):
    lines = ["2026-01-01,17", *generated("day count")]
    pd.read_csv(written(tmp_path, *lines), header=None).to_excel(
        tmp_path / "t.xlsx", header=False, index=False
    )
    for path in (tmp_path / "t.xlsx", written(tmp_path, "Our visits,", *lines)):
        table = read_dated(str(path))
        assert (table.time, len(table), table.columns["column2"].values[0]) == ("column1", ROWS + 1, 17)


def test_figures_above_the_names_are_no_row(tmp_path):
    table = read_dated(written(tmp_path, "2026-03-05,60", "day,visits", *generated("day count")))
    assert ([*table.columns], len(table)) == (["day", "visits"], ROWS)


@pytest.mark.parametrize(
    ("second", "rows"),
    [
        (",years,,mmol/L", ROWS),
        (",-,-,-", ROWS),
        ("text,[a],M/F,10^9/L", ROWS),
        ("MRN-1,refused,,refused", ROWS + 1),
        (",UNK,male,", ROWS + 1),
    ],
)
def test_a_line_of_units_is_no_patient(tmp_path, second, rows):
    table = read_table(written(tmp_path, "id,age,sex,x", second, *generated("mrn age sex real")), timed=False)
    assert len(table) == rows
    assert ["line 2 is not used" in note for note in table.notes] == [True] * (rows == ROWS)


def test_a_row_without_a_date_is_not_taken_for_the_names(tmp_path):
    path = written(tmp_path, ",age,sex,died_on", "7,63,male,NA", *generated("count age sex day"))
    table = read_table(path)
    assert ([*table.columns][1:], len(table)) == (["age", "sex", "died_on"], ROWS + 1)


def test_a_column_that_stands_twice_is_read_once(tmp_path):
    table = read_table(written(tmp_path, "id,age,age", "1,50,50", "2,60,60"))
    assert [*table.columns] == ["id", "age"]
    assert "has the column 'age' twice" in table.notes[0]


def test_a_time_of_day_that_is_named_like_the_date_belongs_to_it(tmp_path):
    clocks = ["16:55:52", "21:45:29", "21:45:29", "03:01:10", "09:13:07"]
    rows = (f"2026-01-{13 + n // 3},{clock},{n}" for n, clock in enumerate(clocks))
    table = read_dated(written(tmp_path, "TxnDate,TxnTime,used", *rows))
    assert table.columns["TxnDate"].values[0] == np.datetime64("2026-01-13T16:55:52")
