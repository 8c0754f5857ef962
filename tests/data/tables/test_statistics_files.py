"""Generated files of Stata, SPSS and SAS are read with what they declare, for risk and for forecasts."""

import datetime as dt

import numpy as np
import pandas as pd
import pyreadstat
import pytest

from ledgerfed.data.modalities.cases.outcomes import read_outcomes
from ledgerfed.data.modalities.encode import encode, settle
from ledgerfed.data.modalities.encoder import Cases, Clock
from ledgerfed.data.modalities.reading.read import read_modality
from ledgerfed.data.tables.formats import statistics_files
from ledgerfed.data.tables.formats.statistics_times import SAS, SPSS, STATA, time_reading
from ledgerfed.data.tables.read import read_dated, read_table
from ledgerfed.errors import InvalidValueError

IDS = np.arange(132501.0, 132513.0)
WRITERS = {
    "dta": pyreadstat.write_dta,
    "sav": pyreadstat.write_sav,
    "zsav": lambda frame, path: pyreadstat.write_sav(frame, path, compress=True),
    "por": pyreadstat.write_por,
    "XPT": pyreadstat.write_xport,
}


def features(data, encoding=None):
    table = read_modality("t", data)
    encoding = encoding or settle("t", table)
    cases = Cases(table.units, np.full(len(table.units), np.inf), Clock.NONE)
    found = encode(encoding, table, cases)
    return pd.DataFrame(found.values, columns=[f.name for f in found.features]), found.notes, encoding


def saved(path, labels, write=pyreadstat.write_sav, **columns):
    size = len(next(iter(columns.values())))
    write(pd.DataFrame({"unique_id": IDS[:size], **columns}), str(path), variable_value_labels=labels)
    return path


@pytest.mark.parametrize("ending", WRITERS)
def test_ids_times_and_numbers_are_those_that_were_saved(tmp_path, ending):
    times = pd.date_range("2024-03-01 08:30", periods=3, freq="7h")
    frame = pd.DataFrame({"id": IDS[:3], "ds": times, "hb": [13.125, np.nan, 9.5]})
    WRITERS[ending](frame, str(tmp_path / f"t.{ending}"))
    table = read_modality("t", tmp_path / f"t.{ending}", id_col="id")
    assert [*table.units] == ["132501", "132502", "132503"]
    np.testing.assert_array_equal(table.times, read_modality("t", frame, id_col="id").times)
    np.testing.assert_array_equal(table.frame.iloc[:, 0], frame["hb"])


def test_what_spss_declares_or_labels_as_missing_is_missing(tmp_path):
    frame = pd.DataFrame({"unique_id": IDS[:5], "age": [40.0, 88, 97, 98, 77]})
    declared = {"missing_ranges": {"age": [{"lo": 97, "hi": 99}]}}
    labels = {"age": {77: "Refused", 97: "Too ill", 98: "Absent"}}
    pyreadstat.write_sav(frame, str(tmp_path / "t.sav"), variable_value_labels=labels, **declared)
    found, notes, _ = features(tmp_path / "t.sav")
    np.testing.assert_array_equal(found["age"], [40, 88, np.nan, np.nan, np.nan])
    assert "declared as missing in 2 rows: 97, 98" in notes[0]
    assert "77 = 'Refused'" in notes[1]


def test_statas_letters_are_missing_and_its_floats_are_as_typed(tmp_path):
    frame = pd.DataFrame({"unique_id": IDS[:3], "hb": pd.Series([13.5, "a", 12.0], dtype=object)})
    pyreadstat.write_dta(frame, str(tmp_path / "t.dta"), missing_user_values={"hb": ["a"]})
    found, notes, _ = features(tmp_path / "t.dta")
    np.testing.assert_array_equal(found["hb"], [13.5, np.nan, 12])
    assert notes[0].endswith("declared as missing in 1 row: .a")
    single = pd.DataFrame({"unique_id": [2.0**25], "hb": [13.1]}, dtype=np.float32)
    single.to_stata(tmp_path / "single.dta", write_index=False)
    found, notes, _ = features(tmp_path / "single.dta")
    assert found["hb"][0] == 13.1
    assert "'unique_id': stored in single precision" in notes[0]


@pytest.mark.parametrize("ending", ["sav", "dta"])
def test_levels_match_by_their_labels_and_not_by_their_codes(tmp_path, ending):
    write, ward = WRITERS[ending], [1] * 7 + [2] * 5
    one = saved(tmp_path / f"a.{ending}", {"ward": {1: "surgical", 2: "Übrige"}}, write, ward=ward)
    other = saved(tmp_path / f"b.{ending}", {"ward": {1: "Übrige", 2: "surgical"}}, write, ward=[1, 2])
    assert features(other, features(one)[2])[0].to_dict("list") == {"ward=Übrige": [1, 0]}


def test_a_labelled_value_is_its_code_where_the_federation_has_numbers(tmp_path):
    ends = {"pain": {0: "none", 10: "worst"}}
    found, _, encoding = features(saved(tmp_path / "all.sav", ends, pain=[0, 3, 10]))
    assert [*found["pain"]] == [0, 3, 10]
    assert [*features(saved(tmp_path / "two.sav", ends, pain=[0, 10]), encoding)[0]["pain"]] == [0, 10]
    coded = read_modality("t", pd.DataFrame({"unique_id": IDS, "pain": [0] * 7 + [10] * 5}))
    by_code = settle("t", coded, {"categories": ["pain"]})
    assert [*features(tmp_path / "two.sav", by_code)[0]["pain=10"]] == [0, 1]


@pytest.mark.parametrize(
    ("labels", "y"),
    [
        ({1: "Yes", 2: "No", 9: "Unknown"}, [1, 2, 9]),
        ({0: "yes", 1: "no"}, [0, 1, np.nan]),
        ({0: "Alive", 1: "Dead"}, [1, 0, np.nan]),
    ],
)
def test_a_labelled_outcome_is_read_with_a_note(tmp_path, labels, y):
    found = read_outcomes(saved(tmp_path / "y.sav", {"y": labels}, y=y))
    assert [*found.y] == [1, 0]
    assert any(repr(labels[1]) in note for note in found.notes)


def test_the_event_among_other_labels_is_not_guessed(tmp_path):
    with pytest.raises(InvalidValueError, match="holds 'Dead'"):
        read_outcomes(saved(tmp_path / "y.sav", {"y": {1: "Alive", 2: "Dead"}}, y=[1, 2]))


def test_forecasts_read_statas_months_and_labelled_series(tmp_path):
    months = pd.date_range("2020-01-01", periods=6, freq="MS")
    frame = pd.DataFrame({"month": months, "shop": pd.Categorical([*"aaabbc"]), "sold": [1, 2, 1, 2, 1, 2]})
    labels = {"sold": {1: "one", 2: "two"}}
    frame.to_stata(tmp_path / "t.dta", write_index=False, convert_dates={"month": "tm"}, value_labels=labels)
    table = read_dated(str(tmp_path / "t.dta"), named=("sold",))
    assert [*table.columns[table.time].values] == [*months.to_numpy("datetime64[s]")]
    assert [*table.columns["shop"].cells] == [*"aaabbc"]
    assert [*table.columns["sold"].values] == [1, 2, 1, 2, 1, 2]


@pytest.mark.parametrize(
    ("program", "display", "value", "meant"),
    [
        (STATA, "%tdDD/NN/CCYY", 366, dt.date(1961, 1, 1)),
        (STATA, "%tq", -1, dt.date(1959, 10, 1)),
        (STATA, "%tw", 52 * 64 + 1, dt.date(2024, 1, 8)),
        (STATA, "%tcHH:MM", 3_660_000, "01:01:00"),
        (SPSS, "MOYR8", 86_400 * 18, dt.date(1582, 11, 1)),
        (SPSS, "TIME8", 30 * 3600, "30:00:00"),
        (SAS, "MONYY7.", 31, dt.date(1960, 2, 1)),
        (SAS, "E8601DT19.3", 90.5, dt.datetime(1960, 1, 1, 0, 1, 30, 500_000)),
    ],
)
def test_a_display_format_says_what_a_number_counts(program, display, value, meant):
    assert time_reading(program, display)(value) == meant


def test_text_of_a_western_code_page_is_read_with_a_note(tmp_path):
    path = tmp_path / "t.xpt"
    pyreadstat.write_xport(pd.DataFrame({"id": [1.0], "site": ["Zxrich"]}), str(path))
    path.write_bytes(path.read_bytes().replace(b"Zxrich", "Zürich".encode("cp1252")))
    table = read_table(str(path))
    assert [*table.columns["site"].cells] == ["Zürich"]
    assert "Windows-1252" in table.notes[0]


@pytest.mark.parametrize("ending", WRITERS)
def test_a_file_that_was_cut_is_refused_in_one_line(tmp_path, ending):
    path = tmp_path / f"t.{ending}"
    WRITERS[ending](pd.DataFrame({"id": np.arange(300.0), "x": np.arange(300) / 7}), str(path))
    path.write_bytes(path.read_bytes()[:-333])
    with pytest.raises(InvalidValueError, match=r"^[^\n]*cannot be read as a file of [^\n]*$"):
        read_table(str(path))


def test_without_the_extra_one_line_says_what_to_install(tmp_path, monkeypatch):
    monkeypatch.setattr(statistics_files, "find_spec", lambda name: None)
    (tmp_path / "t.sas7bdat").touch()
    with pytest.raises(
        InvalidValueError, match=r'file of SAS; to read it: pip install "ledgerfed\[statistics'
    ):
        read_modality("t", tmp_path / "t.sas7bdat")
