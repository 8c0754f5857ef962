"""Attributes: numbers, flags, and categories whose levels may be published."""

import numpy as np
import pandas as pd
import pytest

from ledgerfed.data.modalities.cases.outcomes import read_cases
from ledgerfed.data.modalities.encode import encode, settle
from ledgerfed.data.modalities.encoder import Scale
from ledgerfed.data.modalities.reading.read import read_modality
from ledgerfed.errors import InvalidValueError

PATIENTS = pd.DataFrame(
    {
        "unique_id": range(20),
        "age": np.arange(40.0, 60.0),
        "smoker": [True, False] * 10,
        "ward": ["surgical"] * 12 + ["cardiac"] * 7 + ["secret"],
        "type": [1] * 5 + [4] * 15,
        "name": [f"name {n}" for n in range(20)],
    }
)


def settled(rows=PATIENTS, **chosen):
    return settle("patients", read_modality("patients", rows), chosen)


def encoded(encoding, rows, cases=None):
    cases = rows[["unique_id"]] if cases is None else cases
    return encode(encoding, read_modality("patients", rows), read_cases(cases)[0])


def test_a_category_has_a_flag_for_each_common_level_but_the_most_frequent():
    found = encoded(settled(categories=["type"]), PATIENTS)
    assert [(f.name, f.scale) for f in found.features] == [
        ("age", Scale.MEASUREMENT),
        ("smoker", Scale.FLAG),
        ("ward=cardiac", Scale.FLAG),
        ("type=1", Scale.FLAG),
    ]
    np.testing.assert_array_equal(
        found.values[[0, 13, 19]], [[40, 1, 0, 1], [53, 0, 1, 0], [59, 0, np.nan, 0]]
    )
    assert "left out 'name'" in found.notes[0]


def test_a_pandas_categorical_of_numbers_is_a_category():
    assert settled(PATIENTS.astype({"type": "category"})) == settled(categories="type")
    assert settled(categories="type").settings["levels"]["type"] == ["4", "1"]


def test_rare_levels_and_free_text_are_not_published():
    names = ["Smith"] * 5 + ["Jones"] * 5 + [f"name {n}" for n in range(30)]
    rows = pd.concat([PATIENTS] * 2).assign(unique_id=range(40), name=names)
    published = str(settled(rows).settings)
    assert "cardiac" in published
    assert "secret" not in published
    assert "Smith" not in published


def test_levels_count_units_and_not_rows():
    rows = pd.DataFrame({"unique_id": [1, 2] * 10, "ds": range(20), "x": 1.5, "sex": ["f", "m"] * 10})
    assert settled(rows).settings["levels"] == {}
    with pytest.raises(InvalidValueError, match="'sex' has no two levels that 5 units have"):
        settled(rows, categories=["sex"])
    assert settled(rows, levels={"sex": ["f", "m"]}).settings["levels"] == {"sex": ["f", "m"]}


@pytest.mark.parametrize("kind", ["static", "window", "autoregression"])
def test_settled_settings_settle_to_themselves(kind):
    rows = PATIENTS.assign(ds=1)
    encoding = settled(rows, encoder=kind)
    assert settled(rows, encoder=kind, **encoding.settings) == encoding


def test_a_partners_other_levels_are_unknown_with_a_note():
    partner = PATIENTS[:3].drop(columns="name").assign(ward=["CARDIAC", "burns", None], smoker=[1, 2, 0])
    found = encoded(settled(), partner)
    np.testing.assert_array_equal(found.values[:, 1:3], [[1, 1], [np.nan, np.nan], [0, np.nan]])
    assert "in 1 row with 'burns'" in found.notes[0]
    assert "read 'CARDIAC' as 'cardiac' in 1 row" in found.notes[1]
    assert "'smoker' is 0 or 1" in found.notes[2]


def test_with_times_the_newest_known_row_counts():
    rows = pd.DataFrame({"unique_id": 1, "ds": [5, 1, 9], "weight": [71, 70, None]})
    found = encoded(settled(rows, encoder="static"), rows, pd.DataFrame({"unique_id": 1, "ds": [0, 4, 5, 9]}))
    np.testing.assert_array_equal(found.values[:, 0], [np.nan, 70, 71, np.nan])
    assert found.present.tolist() == [False, True, True, True]


def test_a_repeated_id_needs_the_same_values():
    assert encoded(settled(), pd.concat([PATIENTS, PATIENTS[:1]])).present.all()
    with pytest.raises(InvalidValueError, match="'0' has rows with the 'age' '40' and '41'; keep one"):
        encoded(settled(), pd.concat([PATIENTS, PATIENTS[:1].assign(age=41)]))


def test_a_table_with_none_of_the_variables_is_refused():
    with pytest.raises(InvalidValueError, match=r"none of the variables 'age'.*only 'other'"):
        encoded(settled(), pd.DataFrame({"unique_id": [1], "other": 2}))
