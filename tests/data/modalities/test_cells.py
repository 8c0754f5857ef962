"""Cells as clinics and statistics programs write them: letters, dots, limits, codes, and long tables."""

import numpy as np
import pandas as pd
import pytest

from ledgerfed.data.modalities.cases.outcomes import read_cases, read_outcomes
from ledgerfed.data.modalities.encode import encode, settle
from ledgerfed.data.modalities.reading.read import read_modality
from ledgerfed.data.tables.values.numbers import NOT_AVAILABLE, read_numbers
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.encoding import Encoding

AGES = [45, 999, 63, 70, 58, 999, 81, 52]


def units(**columns):
    return pd.DataFrame(columns).rename_axis("unique_id").reset_index()


def settled(rows, **chosen):
    return settle("t", read_modality("t", rows), chosen)


def features(rows, encoding=None, cases=None):
    table = read_modality("t", rows)
    cases = pd.DataFrame({"unique_id": pd.unique(table.units)}) if cases is None else cases
    found = encode(encoding or settled(rows), table, read_cases(cases)[0])
    return pd.DataFrame(found.values, columns=[f.name for f in found.features]), "\n".join(found.notes)


@pytest.mark.parametrize(
    ("yes", "no"),
    [
        ("Y", "n"),
        ("T", "F"),
        ("J", "N"),
        ("Oui", "Non"),
        ("1_yes", "0_no"),
        ("1 - Yes", "0=No"),
        ("Yes (1)", "No (0)"),
    ],
)
def test_yes_and_no_in_other_spellings_are_outcomes(yes, no):
    found = read_outcomes(units(y=[no, yes, ".a", yes, "Unknown", "0"]))
    assert found.y.tolist() == [0, 1, 1, 0]
    notes = "\n".join(found.notes)
    for said in (f"{yes!r} as 1", f"{no!r} as 0", "'.a' as unknown", "left out 2 rows"):
        assert said in notes


@pytest.mark.parametrize(
    "y",
    [
        ("dead", "alive"),
        ("F", "N"),
        ("M", "F"),
        ("0_yes", "1_no"),
        ("1_yes", "2_no"),
        ("<1", "0"),
        ("1", "-"),
    ],
)
def test_which_word_is_the_event_is_never_guessed(y):
    with pytest.raises(InvalidValueError, match="write 1 for an event"):
        read_outcomes(units(y=y))


def test_dots_and_marks_among_numbers_are_missing(tmp_path):
    hb = ["13.7", ".", ".a", ".Z", "._", "12.5", "?", ".5"]
    units(hb=hb).to_csv(tmp_path / "t.csv", index=False)
    values, notes = features(tmp_path / "t.csv")
    np.testing.assert_array_equal(values.hb, [13.7, *[np.nan] * 4, 12.5, np.nan, 0.5])
    assert "'hb': '.', '.a', '.Z', '._', '?' stands for a missing value in 5 rows" in notes
    series = read_numbers({"hb": hb}, hb, ",", year_first=True, missing=NOT_AVAILABLE)["hb"]
    np.testing.assert_array_equal(series.values, values.hb)


def test_a_dot_is_no_level_unless_it_was_pinned():
    rows = units(sex=["f", "m", "."] * 5)
    values, notes = features(rows)
    np.testing.assert_array_equal(values[:3], [[0], [1], [np.nan]])
    assert "'.' stands for a missing value in 5 rows" in notes
    values, notes = features(rows, settled(rows, levels={"sex": ["f", "."]}))
    assert values["sex=."][2] == 1
    assert "stands for" not in notes


def test_the_limit_stands_in_also_for_a_single_case():
    rows = units(x=["<0.01", "0.5", "> 89", "3", "≥7", "4", "5"])
    values, notes = features(rows)
    assert values.x.tolist() == [0.01, 0.5, 89, 3, 7, 4, 5]
    assert "in 3 rows with '<0.01', '> 89', '≥7'; so '<0.01' counts as 0.01" in notes
    values, notes = features(rows[2:3], settled(rows))
    assert values.x.tolist() == [89]
    assert "'> 89' counts as 89" in notes


@pytest.mark.parametrize("levels", [["30-50", "<30", ">50"], ["0", ">0"], ["+", "-"]])
def test_classes_stay_categories(levels):
    rows = units(x=levels * 5)
    assert settled(rows).settings["levels"] == {"x": levels}
    assert not features(rows)[1]


@pytest.mark.parametrize("copies", [1, 1500])
def test_marks_do_not_turn_thousands_into_decimals(tmp_path, copies):
    rows = units(hb=["13,7", "12,5", "<5,5", "9,1"] * copies, cost=["1.234", "987", ".", "2.500"] * copies)
    rows.to_csv(tmp_path / "t.csv", sep=";", index=False)
    with pytest.raises(InvalidValueError, match=r"'cost', '1\.234' could have a decimal sign"):
        features(tmp_path / "t.csv")
    values, _ = features(tmp_path / "t.csv", settled(tmp_path / "t.csv", variables="hb"))
    assert values.hb[:4].tolist() == [13.7, 12.5, 5.5, 9.1]


@pytest.mark.parametrize("code", [999, -999, -99, 999.9])
def test_a_code_for_missing_is_left_out_and_named_also_for_a_single_case(code):
    rows = units(age=AGES, smoker=[0, 1, 999, 0, 1, 1, 0, 0]).astype(np.float32).replace(999, code)
    encoding = settled(rows)
    assert encoding.settings["missing"] == {"age": [str(code)], "smoker": [str(code)]}
    assert encoding.settings["flags"] == ["smoker"]
    values, notes = features(rows)
    assert values.age.isna().tolist() == [age == 999 for age in AGES]
    assert f"'age': {code} stands for a missing value, and is left out in 2 rows" in notes
    np.testing.assert_array_equal(features(rows[1:2], encoding)[0], [[np.nan, 1]])


def test_a_code_that_is_not_pinned_is_named_and_no_other_patient_changes_a_case():
    encoding = settled(units(age=[45, 63, 70, 58]))
    assert "missing" not in encoding.settings
    values, notes = features(units(age=AGES), encoding)
    assert "999 in 2 rows seems to stand for a missing value, and the model's setting" in notes
    assert values.age[1] == features(units(age=[*AGES, 800]), encoding)[0].age[1] == 999


def test_the_setting_adds_codes_or_keeps_the_values():
    rows = units(age=AGES, pain=[1, 2, 9, 3, 1, 2, 3, 9], price=[999, 800, 950, 700] * 2)
    values, notes = features(rows, settled(rows, missing={"age": [], "pain": 9}))
    assert values.isna().sum().tolist() == [0, 2, 0]
    assert "999" not in notes
    for wrong in (999, {"age": ["old"]}, {"weight": [999]}):
        with pytest.raises(InvalidValueError, match="the setting 'missing' takes"):
            settled(rows, missing=wrong)


def laboratory(name="variable", value="value"):
    rng = np.random.default_rng(0)
    rows = [
        (unit, day, test, round(rng.normal(mean, mean / 20), 1))
        for unit in range(6)
        for day in (1, 2)
        for test, mean in (("sodium", 140), ("albumin", 4))
    ]
    return pd.DataFrame(rows, columns=["unique_id", "ds", name, value])


@pytest.mark.parametrize("encoder", ["window", "autoregression"])
def test_a_code_in_a_long_table_is_no_measurement(encoder):
    rows = laboratory()
    rows.loc[2, "value"] = -999
    values, notes = features(rows, settled(rows, encoder=encoder))
    without = rows.drop(index=2)
    pd.testing.assert_frame_equal(values, features(without, settled(without, encoder=encoder))[0])
    assert "'sodium': -999 stands for a missing value" in notes


@pytest.mark.parametrize("headings", [("test", "result"), ("Tag Name", "Value"), ("LBTESTCD", "LBSTRESN")])
def test_a_long_table_under_other_headings_has_a_variable_for_each_test(headings):
    rows = laboratory(*headings).assign(unit="g")
    values, notes = features(rows)
    pd.testing.assert_frame_equal(values, features(laboratory())[0])
    assert f"a variable for each {headings[0]!r}" in notes
    assert features(rows[:1], settled(rows))[0]["sodium.last"][0] == rows.iloc[0, 3]


def test_a_federation_that_pinned_the_headings_as_variables_keeps_them():
    rows = laboratory("test", "result")
    pinned = {"variables": ["result"], "statistics": ["last"]}
    assert features(rows, Encoding("t", "window", pinned))[0]["result.last"][0] == rows.result[3]


def test_a_long_table_under_unknown_headings_is_told_what_it_needs():
    rows = laboratory("Untersuchung", "Befund")
    assert "call it 'variable' and the measurements 'value'" in features(rows)[1]
    assert "call it" not in features(rows.assign(ds=range(len(rows))))[1]
