"""Generated lists of codes, MEDS datasets and REDCap exports give the features that their rows mean."""

import numpy as np
import pandas as pd
import pytest

from ledgerfed.data.modalities.cases.outcomes import read_cases, read_outcomes
from ledgerfed.data.modalities.encode import encode, settle
from ledgerfed.data.modalities.reading.read import read_modality
from ledgerfed.data.modalities.table_encoders.event_settings import MOST_CODES
from ledgerfed.data.tables.read import files_of
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.encoding import Encoding

IDS = [*range(1, 13)]
DAY = pd.Timestamp("2024-03-01")
HOUR = pd.Timedelta("1h")


def features(data, ds=None, encoding=None, **chosen):
    """Return the features of all ids, the notes as one text, and the encoding."""
    table = read_modality("t", data)
    cases = read_cases(pd.DataFrame({"unique_id": IDS} | ({} if ds is None else {"ds": ds})))[0]
    if encoding is None:
        encoding = settle("t", table, chosen, cases.units)
        assert settle("t", table, {"encoder": encoding.encoder, **encoding.settings}) == encoding
    found = encode(encoding, table, cases)
    frame = pd.DataFrame(found.values, IDS, [feature.name for feature in found.features])
    return frame, "\n".join(found.notes), encoding


def having(flags):
    assert flags.isin([0, 1]).all()
    return [*flags.index[flags == 1]]


LISTED = pd.DataFrame({"unique_id": [*range(1, 7), *range(4, 9)], "x": ["I10"] * 6 + ["E11"] * 5})
WORDS = LISTED.replace({"I10": "high pressure", "E11": "leak, left"})


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "table",
    [
        LISTED,
        WORDS,
        WORDS.assign(ds=np.arange(11) / 10),
        LISTED.rename(columns={"x": "variable"}).assign(ds=3, value=1),
        LISTED.rename(columns={"x": "diagnosis"}).assign(ds=3, doctor=[*"ababababcde"]),
        LISTED.rename(columns={"x": "code"}).assign(value=np.nan),
        LISTED.rename(columns={"x": "icd_code"}).assign(seq_num=range(11), description=WORDS["x"]),
        LISTED[["unique_id"]].assign(alarm=[4711] * 6 + [815] * 5, severity="high", ds=range(11)),
        *(LISTED.groupby("unique_id")["x"].agg(sign.join).reset_index() for sign in (";", ", ", " ", "|")),
    ],
)
def test_a_row_means_present_and_no_row_absent(table, tmp_path):
    table.to_csv(tmp_path / "t.csv", index=False)
    for data in (table, tmp_path / "t.csv"):
        found, notes, _ = features(data, ds=10)
        assert [having(found[code]) for code in found] == [[1, 2, 3, 4, 5, 6], [4, 5, 6, 7, 8]]
        assert "is read as a list" in notes


def test_a_category_that_everybody_has_stays_one():
    found = features(pd.DataFrame({"unique_id": IDS, "diagnosis": ["bleed"] * 5 + ["clot"] * 7}))[0]
    assert [*found] == ["diagnosis=bleed"]


def test_a_long_table_of_too_few_units_keeps_its_counts():
    alarms = pd.DataFrame({"unique_id": [1, 1, 2], "ds": [1, 2, 3], "variable": "A17", "value": 1})
    np.testing.assert_allclose(features(alarms, ds=5)[0]["A17.count"][:2], np.log1p([2, 1]))


def test_a_code_counts_from_its_time_and_within_the_window():
    alarms = pd.DataFrame({"unique_id": IDS, "ds": IDS, "alarm": "A17"})
    assert having(features(alarms, ds=8)[0]["A17"]) == [*range(1, 9)]
    assert having(features(alarms, ds=8, window=3, delay=1)[0]["A17"]) == [5, 6, 7]


def test_a_member_may_deny_a_code_or_head_the_list_otherwise():
    encoding = features(LISTED)[2]
    denied = pd.DataFrame({"unique_id": [1, 2, 3], "code": "i10", "value": ["2", "0", "N"]})
    assert having(features(denied, encoding=encoding)[0]["I10"]) == [1]
    assert having(features(LISTED.rename(columns={"x": "dx"}), encoding=encoding)[0]["E11"]) == [
        4,
        5,
        6,
        7,
        8,
    ]


def test_rare_codes_and_those_beyond_the_width_are_named_and_not_published():
    rows = [(unit, f"A{code:03}") for code in range(MOST_CODES + 20) for unit in IDS[: 5 + (code >= 20)]]
    found, notes, encoding = features(pd.DataFrame([*rows, (1, "B20")], columns=["unique_id", "dx"]))
    assert sorted(found) == [f"A{code:03}" for code in range(20, MOST_CODES + 20)]
    assert "left out 21 codes in 101 rows" in notes
    assert "B20" not in str(encoding.settings)
    with pytest.raises(InvalidValueError, match="no code that 5 units have"):
        features(LISTED.iloc[3:8])


def meds():
    rows = []
    for i in IDS:
        rows += [(i, None, "SEX//F" if i > 5 else "SEX//M", None, None), (i, None, "HEIGHT", 160 + i, None)]
        rows += [(i, DAY - pd.Timedelta(days=365.25 * (40 + i)), "MEDS_BIRTH", None, None)]
        rows += [(i, DAY - HOUR, "LAB//hb", 10 + i, None), (i, DAY + HOUR, "LAB//hb", 0, None)]
        rows += [(i, DAY - HOUR, "RHYTHM", None, "AF" if i <= 5 else "sinus")]
        rows += [(i, DAY + (i - 6) * HOUR, "DX//I10, essential", None, None)]
        rows += [(i, DAY + 9 * HOUR, "MEDS_DEATH", None, None)] * (i % 2)
    frame = pd.DataFrame(rows, columns=["subject_id", "time", "code", "numeric_value", "text_value"])
    return frame.astype({"numeric_value": np.float32})


@pytest.mark.parametrize("form", ["frame", "csv", "parquet", "dataset"])
def test_meds_gives_each_code_its_own_feature(tmp_path, form):
    frame = meds()
    data = frame if form == "frame" else tmp_path / f"t.{form}"
    if form == "dataset":
        for name, part in {
            "data/train/0": frame[:40],
            "data/tuning/0": frame[40:],
            "metadata/codes": LISTED,
        }.items():
            (data / name).parent.mkdir(parents=True)
            part.to_parquet(data / f"{name}.parquet", index=False)
        assert data / "data/tuning/0.parquet" in files_of(str(data))
    elif form != "frame":
        getattr(frame, f"to_{form}")(data, index=False)
    found, notes, _ = features(data, ds=DAY, statistics=["last"])
    assert sorted(found) == [
        "DX//I10, essential",
        "HEIGHT",
        "LAB//hb.last",
        "MEDS_BIRTH.age",
        "RHYTHM=AF",
        "SEX=M",
    ]
    np.testing.assert_allclose(
        found[["HEIGHT", "LAB//hb.last", "MEDS_BIRTH.age"]], np.add.outer(IDS, [160, 10, 40])
    )
    assert having(found["SEX=M"]) == having(found["RHYTHM=AF"]) == [1, 2, 3, 4, 5]
    assert having(found["DX//I10, essential"]) == [1, 2, 3, 4, 5, 6]
    assert "MEDS_DEATH is never a feature" in notes


@pytest.mark.parametrize("ds", [None, DAY + 24 * HOUR])
def test_a_death_changes_no_feature(ds):
    found, notes, encoding = features(meds(), ds, window="10h")
    alive = meds().query("code != 'MEDS_DEATH'")
    pd.testing.assert_frame_equal(found, features(alive, ds, encoding)[0])
    assert ("6 cases, such as one of '1', are at or after the death" in notes) == (ds is not None)
    with pytest.raises(InvalidValueError, match="no death"):
        features(meds(), codes=["MEDS_DEATH"])


def test_meds_labels_are_outcomes_at_their_prediction_time(tmp_path):
    for shard in (1, 2):
        labels = pd.DataFrame({"subject_id": [shard], "prediction_time": DAY, "boolean_value": shard == 1})
        labels.to_parquet(tmp_path / f"{shard}.parquet")
    found = read_outcomes(tmp_path)
    assert ([*found.cases.units], [*found.y], found.cases.times[0]) == (["1", "2"], [1, 0], DAY.timestamp())
    LISTED.to_parquet(tmp_path / "3.parquet")
    with pytest.raises(InvalidValueError, match="parts of one table"):
        read_outcomes(tmp_path)


def test_an_earlier_encoding_still_leaves_out_rows_without_a_time():
    table = pd.DataFrame({"unique_id": 1, "ds": [None, 2], "code": ["a", "b"], "numeric_value": [5, 7]})
    earlier = Encoding("t", "window", {"variables": ["numeric_value"], "statistics": ["mean"]})
    found, notes, _ = features(table, 3, earlier)
    assert found["numeric_value.mean"][1] == 7
    assert "left out 1 row without a time" in notes


RAW = (
    "study_id,redcap_event_name,redcap_repeat_instrument,redcap_repeat_instance,redcap_data_access_group,"
    "age,risk___1,entry_complete,hb,lab_complete\n"
)
LABELLED = (
    "Study ID,Event Name,Repeat Instrument,Repeat Instance,Data Access Group,"
    "Age,Risks (choice=Smoking),Complete?,Hb,Complete?\n"
)


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    ("head", "ticks", "done"),
    [
        (RAW, "01", "2"),
        (RAW.replace("___", "").replace("_", " ").title(), "01", "2"),
        (LABELLED, ("Unchecked", "Checked"), "Complete"),
    ],
)
def test_a_records_rows_are_joined_and_different_values_are_named(tmp_path, head, ticks, done):
    rows = (
        f"{i},entry,,,north,{50 + i},{ticks[i % 2]},{done},,\n"
        f"{i},entry,lab,2,north,,,,{'.' if i > 2 else 7},{done}\n"
        f"{i},entry,lab,1,north,,,,{10 + i},{done}\n"
        f"{i},month_3,,,north,,,,,\n"
        for i in IDS
    )
    (tmp_path / "t.csv").write_text(head + "".join(rows), encoding="utf-8-sig")
    for data in (tmp_path / "t.csv", pd.read_csv(tmp_path / "t.csv")):
        found, notes, _ = features(data)
        np.testing.assert_array_equal(found, [[50 + i, i % 2, 10 + i] for i in IDS])
        assert "48 rows are joined into 12 records" in notes
        assert "different values in 2 records, and the first is used: for '1' 11, not 7" in notes
        assert "all its events are used: 'entry', 'month_3'" in notes


def test_two_values_for_one_event_and_instance_are_refused():
    export = pd.DataFrame({"record_id": 1, "redcap_event_name": "entry", "age": [50, 60]})
    with pytest.raises(InvalidValueError, match="'1' has the 'age' '50' and '60' for the same event"):
        features(export)


def test_with_times_a_records_first_row_is_known_from_the_start():
    rows = [(i, None, None, 50 + i, i % 2, None) for i in IDS]
    rows += [(i, k, ds, None, None, i + k) for i in IDS[:-1] for k, ds in ((1, 1), (2, 9), (3, None))]
    export = pd.DataFrame(rows, columns=["record_id", "redcap_repeat_instance", "ds", "age", "male", "hb"])
    found, notes, _ = features(export, ds=5, statistics=["last"])
    expected = [[50 + i, i % 2, i + 1 if i < 12 else np.nan] for i in IDS]
    np.testing.assert_array_equal(found[["age", "male", "hb.last"]], expected)
    assert "left out 11 rows without 'ds'" in notes


def test_an_export_has_outcomes_too():
    export = pd.DataFrame({"record_id": [1, 1, 2, 2], "redcap_event_name": [*"abab"], "y": [None, 1, 0, 0]})
    assert [*read_outcomes(export).y] == [1, 0]
    with pytest.raises(InvalidValueError, match="both the outcomes 0 and 1"):
        read_outcomes(export.fillna(0))
