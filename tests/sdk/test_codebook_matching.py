"""A codebook converts only what is certain, and suggests what a custodian would. The tables are generated."""

import pandas as pd
import pytest

from ledgerfed.data.modalities.reading.column_settings import ColumnSetting
from ledgerfed.membership.wanted_columns import AN_EVENT, WantedColumn
from ledgerfed.sdk.codebook.entries import Codebook, ColumnKind, Entry
from ledgerfed.sdk.codebook.matching import match_column
from ledgerfed.sdk.codebook.units import find_conversion
from ledgerfed.sdk.datasets import SiteData
from ledgerfed.store.site_setup import DataSet


@pytest.mark.parametrize(
    ("own", "wanted", "value", "converted"),
    [
        ("weeks", "days", 3, 21),
        ("Months", "years", 18, 1.5),
        ("d", "years", 365.25, 1),
        ("lb", "kg", 100, 45.359237),
        ("in", "cm", 10, 25.4),
        ("°F", "°C", 98.6, 37),
        ("°C", "°F", 37, 98.6),
        ("kPa", "mm Hg", 13.3322387415, 100),
        ("g/dl", "g/L", 3.5, 35),
        ("umol/l", "mmol/L", 80, 0.08),
        ("mcg/L", "ng/ml", 4, 4),
        ("U/l", "U/L", 40, 40),
    ],
)
def test_units_of_one_quantity_are_converted(own, wanted, value, converted):
    conversion = find_conversion(own, wanted)
    assert conversion.factor * value + conversion.offset == pytest.approx(converted)


@pytest.mark.parametrize(
    ("own", "wanted"), [("µmol/L", "mg/dL"), ("m", "days"), ("G/L", "g/dL"), ("mM", "mm"), ("shifts", "days")]
)
def test_other_units_are_not_guessed(own, wanted):
    assert find_conversion(own, wanted) is None


def match(wanted, declared=None, **described):
    entry = Entry(column="OWN", name=wanted.name, **described)
    return match_column(Codebook(entries=(entry,), time=1), wanted, declared or {})


@pytest.mark.parametrize(
    ("codes", "levels", "read"),
    [
        ({"1": "Male", "2": "Female"}, ("female", "male"), {"1": "male", "2": "female"}),
        ({"1": "male", "2": "female"}, ("1", "2"), {}),
        ({"1": "1", "2": "2"}, ("0", "1"), {}),
        ({"N": "N", "Y": "Y"}, ("1", "0"), {"N": "0", "Y": "1"}),
        ({"F": "F", "M": "M"}, ("no", "yes"), {}),
        ({"0": "alive", "1": "dead"}, ("no", "yes"), {}),
    ],
)
def test_a_level_is_matched_by_its_meaning_and_never_by_its_code(codes, levels, read):
    matched = match(WantedColumn("statistics", "x", "levels", levels), kind=ColumnKind.CATEGORY, codes=codes)
    assert (matched.mapped.codes, bool(matched.question)) == (read, not read)


@pytest.mark.parametrize("expects", [AN_EVENT, "0 to 1"])
def test_which_level_is_the_event_is_asked(expects):
    wanted = WantedColumn("statistics", "x", expects)
    assert match(wanted, kind=ColumnKind.CATEGORY, codes={"0": "dead", "1": "alive"}).question
    assert match(wanted, kind=ColumnKind.CATEGORY, codes={"1": "yes", "2": "no"}).mapped.codes == {
        "1": "1",
        "2": "0",
    }


@pytest.mark.parametrize(
    ("name", "factor"), [("days", 7), ("follow_up_days", 7), ("visits_per_days", 1), ("time", 1)]
)
def test_a_column_without_a_unit_has_the_one_in_its_name(name, factor):
    wanted = WantedColumn("statistics", name, "0 to 1500")
    assert match(wanted, kind=ColumnKind.NUMBER, unit="weeks").mapped.factor == factor


def test_the_codebooks_unit_replaces_a_conversion_of_it():
    wanted = WantedColumn("statistics", "x", "0 to 200 weeks")
    mapped = match(wanted, {"OWN": ColumnSetting(factor=7)}, kind=ColumnKind.NUMBER, unit="weeks").mapped
    assert (mapped.factor, mapped.converts) == (1, True)


def test_each_kind_of_column_is_suggested(tmp_path):
    columns = {
        "patient_id": range(40),
        "Weight (kg)": [*range(60, 98), -999, "UNK"],
        "smokes": ["yes", "no", "unknown", "no"] * 10,
        "test": ["+", "-"] * 20,
        "ECOG": [0, 1, 2, 3] * 10,
        "born": [f"1950-01-{day % 28 + 1:02}" for day in range(40)],
        "notes": [f"seen by {'ab'[day % 2] * day}" for day in range(40)],
        "village": [*"abcdefghijklmnopqrst"] * 2,
        "class": [day / 3 for day in range(40)],
    }
    lines = [columns, *zip(*columns.values(), strict=True)]
    (table := tmp_path / "t.csv").write_text("".join(",".join(map(str, line)) + "\n" for line in lines))
    entries = SiteData(tmp_path, "t", DataSet(path=str(table))).suggest_codebook().entries
    assert [
        (entry.name, entry.kind, entry.unit, entry.levels, entry.missing, entry.is_listed)
        for entry in entries
    ] == [
        ("patient_id", "id", "", (), (), True),
        ("Weight_kg", "number", "kg", (), ("-999", "UNK"), True),
        ("smokes", "category", "", ("no", "unknown", "yes"), (), True),
        ("test", "category", "", ("+", "-"), (), True),
        ("ECOG", "category", "", ("0", "1", "2", "3"), (), True),
        ("born", "date", "", (), (), True),
        ("notes", "text", "", (), (), False),
        ("village", "category", "", tuple("abcdefghijklmnopqrst"), (), False),
        ("column_class", "number", "", (), (), True),
    ]


def test_labels_of_yes_and_no_are_suggested_whatever_the_files_codes(tmp_path):
    rows = pd.DataFrame({"dead": [0] * 6 + [1] * 14, "age": range(20)})
    rows.to_stata(table := tmp_path / "t.dta", write_index=False, value_labels={"dead": {0: "Yes", 1: "No"}})
    suggestion = SiteData(tmp_path, "t", DataSet(path=str(table))).suggest_codebook()
    counts = {
        level: suggestion.surveys[0].counts[code] for code, level in suggestion.entries[0].codes.items()
    }
    assert counts == {"no": 14, "yes": 6}
    assert suggestion.notes == ("'dead': yes is read as 1 and no as 0, by the labels 0 = 'Yes', 1 = 'No'",)
