"""Generated attributes such as 0, 1, 2, 3+, at the founder and at members."""

import numpy as np
import pandas as pd
import pytest

from ledgerfed.data.modalities.cases.outcomes import read_cases
from ledgerfed.data.modalities.encode import encode, settle
from ledgerfed.data.modalities.reading.read import read_modality
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.encoding import Encoding

LEVELS = [
    ("0,1,2,3+", [0, 1, 2, 3]),
    ("1,2,3 or more", [1, 2, 3]),
    ("<1,1,2,3,>3", [0, 1, 2, 3, 4]),
    ("1,2,>=3", [1, 2, 3]),
    ("0,1+,2+,3+", [0, 1, 2, 3]),
    ("0,1+", [0, 1]),
]


def rows(cells):
    return pd.DataFrame({"unique_id": range(len(cells)), "x": cells})


def settled(cells, **chosen):
    return settle("patients", read_modality("patients", rows(cells)), chosen)


def read(encoding, cells, source=None):
    table = read_modality("patients", source or rows(cells))
    found = encode(encoding, table, read_cases(rows(cells)[["unique_id"]])[0])
    return found.values.ravel().tolist(), "\n".join(found.notes)


@pytest.mark.parametrize(("levels", "numbers"), LEVELS)
def test_ordered_levels_are_numbers_also_if_one_is_rare_or_stands_alone(levels, numbers, tmp_path):
    cells = levels.split(",")
    encoding = settled(cells[:-1] * 9 + cells[-1:])
    assert encoding.settings["ordered"] == ["x"]
    rows(cells).to_csv(tmp_path / "member.csv", index=False)
    assert read(encoding, cells, tmp_path / "member.csv")[0] == numbers
    values, notes = read(encoding, cells[-1:])
    assert values == numbers[-1:]
    assert f"read as numbers; in 1 row, {cells[-1]!r} counts as {numbers[-1]}" in notes


def test_a_member_may_write_open_ends_where_the_founder_has_plain_numbers_and_the_reverse():
    plain = settled([0, 1, 2, 3, 4])
    values, notes = read(plain, ["1+", "2+", "3 or more"])
    assert (values, "ordered" in plain.settings) == ([1, 2, 3], False)
    assert "'1+' counts as 1" in notes
    assert read(settled(["0", "1+"]), [0, 2, 5]) == ([0, 2, 5], "")


def test_missing_values_stand_among_ordered_levels():
    cells = ["0", "1+", "2+"] * 3 + ["?", "UNK", None]
    np.testing.assert_array_equal(read(settled(cells), cells)[0][-4:], [2, np.nan, np.nan, np.nan])


def test_measurements_with_a_limit_are_not_ordered():
    cells = ["54", "61", "70", ">89", "90+"]
    assert read(settled(cells), cells)[0] == [54, 61, 70, 89, 90]


@pytest.mark.parametrize("levels", ["0,1,2,3-4,5+", "none,1,2,3+", "neg,trace,1+,2+"])
def test_levels_of_which_some_are_no_numbers_are_a_category(levels):
    assert {*settled(levels.split(",") * 5).settings["levels"]["x"]} == {*levels.split(",")}


def test_the_founder_may_choose():
    assert settled(["0", "1+"] * 5, categories="x").settings["levels"] == {"x": ["0", "1+"]}
    assert read(settled([1, 2, 3], ordered="x"), [">3"])[0] == [4]
    with pytest.raises(InvalidValueError, match="'ordered' takes variables that hold numbers"):
        settled([1, 2, 3], ordered="y")


def test_earlier_federations_keep_their_features():
    def earlier(**levels):
        return Encoding("patients", "static", {"variables": ["x"], "levels": levels, "flags": []})

    assert read(earlier(), ["<1", "2", ">3"])[0] == [1, 2, 3]
    assert read(earlier(x=["0", "1+", "2+"]), ["0", "2+"])[0] == [0, 0, 0, 1]
