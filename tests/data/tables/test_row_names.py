"""Rows with one cell more than the header have row names, unless that may mean something else."""

from __future__ import annotations

import pandas as pd
import pytest
from support.forecast.written_tables import written

from ledgerfed.data.tables.formats.simulation_files import read_files
from ledgerfed.data.tables.read import read_table
from ledgerfed.errors import InvalidValueError

MONTHS = pd.date_range("2021-01-01", periods=36, freq="MS")


@pytest.fixture
def read(tmp_path):
    return lambda rows, **options: read_files([written(tmp_path / "a.csv", rows)], **options)


def rows(header, form):
    return [header, *(form.format(n=at + 1, t=t, v=100 + at) for at, t in enumerate(MONTHS))]


@pytest.mark.parametrize(
    ("header", "form"),
    [
        ('"day","flow"', '"{n}","{t:%F}",{v}'),
        ('"day" "flow"', '"{n}" {t:%F} {v}'),
        ('"when";"flow"', '"{n}";"{t:%F}";{v},0'),
        ("flow\tdate", "r{n}\t{v}\t{t:%F}"),
        ("day,flow,", "{n},{t:%F},{v}"),
        ("day,flow,", "{n},{t:%F},{v},"),
        ("date flow", "{n} {t:%F} {v}"),
        ("year,month,flow", "{n},{t.year},{t.month},{v}"),
        ('"flow"', '"{t:%F}" {v}'),
        ("flow", "{t:%F},{v}"),
        ('"flow","rain"', '"{t:%F}",{v},3'),
    ],
)
def test_each_value_is_read_under_its_name(read, header, form):
    found = read(rows(header, form), target="flow")
    assert list(found.frame[found.names.time]) == list(MONTHS)
    assert list(found.frame["flow"]) == list(range(100, 136))
    assert "is read as a row name" in "\n".join(found.notes)


def test_row_names_are_no_series(read):
    found = read(rows('"day","flow"', '"{n}","{t:%F}",{v}'))
    assert (found.names.target, len(found.frame)) == ("flow", 36)


def test_the_row_names_of_a_matrix_name_its_series(read):
    found = read([",".join(MONTHS.strftime("%Y-%m")), "north" + ",5" * 36, "south" + ",7" * 36])
    assert found.frame.groupby(found.names.series)["value"].mean().to_dict() == {"north": 5, "south": 7}


@pytest.mark.parametrize(
    ("header", "form"),
    [
        ("id,date,flow", "{n},{t:%F},{v},5"),
        ("nr,when,flow", "{n},{t:%F},{v},5"),
        ("when,flow", "{t:%F},{v},5"),
        ('"date","flow"', '"{t:%F}",{v},5'),
        ("date,flow", "north,{t:%F},{v}"),
    ],
)
def test_what_may_be_a_decimal_comma_or_a_lost_name_is_refused(read, header, form):
    with pytest.raises(InvalidValueError, match="for row names, an empty one in front"):
        read(rows(header, form))


def test_row_names_are_not_forecast_in_place_of_an_empty_column(read):
    with pytest.raises(InvalidValueError, match="has no column of numbers beside 'day'"):
        read(rows("day,flow", "{n},{t:%F},"))


def test_a_separator_at_the_end_of_each_row_makes_no_row_names(read):
    found = read(rows('"when","flow"', '"{t:%F}",{v},'))
    assert list(found.frame["flow"]) == list(range(100, 136))


def test_first_cells_that_count_the_rows_are_row_names_unless_a_name_is_for_them(tmp_path):
    path, lines = tmp_path / "a.csv", [f"{n},{60 + n},{n % 2}\n" for n in range(1, 9)]
    path.write_text("".join(["age,died\n", *lines]))
    assert read_table(str(path), timed=False).columns["age"].values.tolist() == [*range(61, 69)]
    path.write_text("".join(["patient,age\n", *lines]))
    with pytest.raises(InvalidValueError, match="for row names, an empty one in front"):
        read_table(str(path), timed=False)
