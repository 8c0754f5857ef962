"""Risk and forecasts get the same numbers from the same generated file."""

import numpy as np
import pandas as pd
import pytest

from ledgerfed.data.modalities.cases.outcomes import read_outcomes
from ledgerfed.data.modalities.reading.read import read_modality
from ledgerfed.data.modalities.table_encoders.variables import variables_of
from ledgerfed.data.tables.read import read_dated
from ledgerfed.data.tables.table import Kind
from ledgerfed.errors import InvalidValueError

VALUES = [12.5, 1300.25, 7.75, 19.5, 21.5, 8.25]
PLAIN = [*map(str, VALUES)]
COMMAS = [cell.replace(".", ",") for cell in PLAIN]


def written(path, cells, separator=",", *, row_names=False):
    quoted = (lambda cell: f'"{cell}"') if row_names else str
    days = pd.date_range("2020-01-01", periods=len(cells)).strftime("%Y-%m-%d")
    lines = [[*map(quoted, ("unique_id", "ds", "v"))]]
    for number, (day, cell) in enumerate(zip(days, cells, strict=True), 1):
        lines.append([*[quoted(number)] * row_names, quoted("a"), quoted(day), cell])
    path.write_text("".join(separator.join(line) + "\n" for line in lines), encoding="utf-8")
    return str(path)


def both(place):
    variable = variables_of(read_modality("m", place)).named["v"]
    assert not variable.is_category()
    return variable.numbers(), read_dated(place, named=("v",)).values("v", Kind.NUMBER)


@pytest.mark.slow_after_first
@pytest.mark.parametrize("repeats", [1, 400], ids=["short", "long"])
@pytest.mark.parametrize(
    ("cells", "separator", "row_names"),
    [
        (COMMAS, ";", False),
        ([f"{value:,.2f}" for value in VALUES], ";", False),
        ([f"{cell}%" for cell in PLAIN], ",", False),
        ([f"{cell} €" for cell in COMMAS], ";", False),
        (["12.5(P)", *PLAIN[1:]], ",", False),
        (["<12.5", *PLAIN[1:]], ",", False),
        (["<12.5%", *(f"{cell}%" for cell in PLAIN[1:])], ",", False),
        (PLAIN, " ", False),
        (PLAIN, ",", True),
        (PLAIN, " ", True),
        (COMMAS, "\t", True),
    ],
)
def test_both_read_the_same_numbers(tmp_path, cells, separator, row_names, repeats):
    for found in both(written(tmp_path / "a.csv", cells * repeats, separator, row_names=row_names)):
        np.testing.assert_array_equal(found, VALUES * repeats)


@pytest.mark.parametrize("mark", ["NA", ".", ":", "#NV", "n.d."])
def test_both_know_the_same_missing_values(tmp_path, mark):
    for found in both(written(tmp_path / "a.csv", [mark, *COMMAS[1:]], ";")):
        np.testing.assert_array_equal(found, [np.nan, *VALUES[1:]])


@pytest.mark.parametrize(
    "cells", [["12%", *PLAIN[1:]], ["12.3 p", *PLAIN[1:]], ["$1", "$2", "$3", "4 €"], ["1.234 €", "2.345 €"]]
)
def test_risk_takes_no_numbers_that_are_unlike_or_ambiguous(tmp_path, cells):
    variable = variables_of(read_modality("m", written(tmp_path / "a.csv", cells, ";"))).named["v"]
    with pytest.raises(InvalidValueError):
        variable.numbers()


def test_a_unit_and_a_limit_are_both_noted(tmp_path):
    place = written(tmp_path / "a.csv", ["5%", "<1%", "7%"])
    assert "'5%' were read as '5'" in variables_of(read_modality("m", place)).notes[0]
    assert read_dated(place, named=("v",)).columns["v"].note.count("were read as") == 2


def test_row_names_are_found_in_a_table_without_times(tmp_path):
    (tmp_path / "a.txt").write_text('"unique_id" "y"\n"1" "a" 0\n"2" "b" 1\n')
    found = read_outcomes(tmp_path / "a.txt")
    assert (list(found.cases.units), list(found.y)) == (["a", "b"], [0, 1])
