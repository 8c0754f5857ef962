"""A simulation's frames and files as one row for each patient."""

import datetime as dt

import narwhals as nw
import numpy as np
import pandas as pd
import polars as pl
import pyarrow as pa
import pyreadstat
import pytest
from support.statistics.visit_tables import AGE, DIED, GROUP, WEIGHT, N, export

from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.statistics.pooled_table import open_pooled

NAN = float("nan")
KINDS = [pd.DataFrame, pl.from_pandas, pa.Table.from_pandas]


def pooled(data, member_col="site", id_col=None, visit_col=None):
    return open_pooled(data, member_col=member_col, id_col=id_col, visit_col=visit_col)


def patients(table, *names, visit=None, dates=(), categories=(), **own):
    return table.patients(dict.fromkeys(names) | own, visit=visit, may_be_dates=dates, categories=categories)


def column(cells, **more):
    return patients(pooled(pd.DataFrame({"site": "a", "x": cells})), "x", **more)


@pytest.mark.parametrize("kind", [*KINDS, "csv", "parquet", "dta", "sav"])
def test_frames_and_files_give_the_same_patients(tmp_path, kind):
    data = kind(export()) if callable(kind) else tmp_path / f"t.{kind}"
    writers = {
        "csv": pd.DataFrame.to_csv,
        "parquet": pd.DataFrame.to_parquet,
        "dta": pyreadstat.write_dta,
        "sav": pyreadstat.write_sav,
    }
    if kind in writers:
        writers[kind](export(), str(data))
    table = pooled(data, GROUP)
    found = patients(table, "age", "died", weight="month_6_arm_1")
    np.testing.assert_array_equal(found.frame.to_numpy().T, [AGE, DIED, WEIGHT + 2])
    assert table.members.to_list() == ["a", "b"] * (N // 2)
    assert "study_number" in table.columns
    with pytest.raises(InvalidValueError, match="'1001' has the 'weight'"):
        patients(table, "weight")


def test_a_rare_disease_at_six_visits_is_one_patients():
    rows = pd.DataFrame(
        {"site": ["a", "b"] * 5, "record_id": range(10), "disease": ["rare"] + ["common"] * 9}
    )
    visits = pd.concat([rows.assign(redcap_event_name=f"visit_{n}_arm_1") for n in range(6)])
    assert patients(pooled(visits), "disease").frame["disease"].to_list() == [*rows["disease"]]


def test_the_same_id_at_two_members_is_two_patients_and_a_member_may_be_named_once():
    rows = pd.DataFrame({"site": ["a", "b", "a", "b", None], "id": [1, 1, 1, 2, 2], "x": [5, 6, NAN, NAN, 7]})
    found = patients(table := pooled(rows), "x")
    assert (table.members.to_list(), found.frame["x"].to_list()) == (["a", "b", "b"], [5, 6, 7])
    assert len(found.notes) == 3
    assert patients(pooled(rows[:2]), "x").notes == ()
    assert len(pooled(rows, id_col="").members) == 5


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("ids", [[1, 2, 3], [1, 2, 1]])
def test_types_and_the_order_of_levels_stay(kind, ids):
    stage = pd.Categorical(["low", "high", "low"], ["low", "high"], ordered=True)
    rows = pd.DataFrame(
        {"site": "a", "id": ids, "stage": stage, "n": [1, 2, 1], "flag": True, "code": [*"121"]}
    )
    data, names = kind(rows), ["stage", "n", "flag", "code"]
    if kind is pl.from_pandas:
        data = data.with_columns(pl.col("stage").cast(pl.Enum(["low", "high"])))
    found = patients(pooled(data), *names).frame
    if len({*ids}) == 3:
        assert found.schema == nw.from_native(data).select(names).schema
    elif kind is not KINDS[2]:
        assert [*found["stage"].to_native().cat.categories] == ["low", "high"]
    assert found["code"].to_list()[:2] == ["1", "2"]


@pytest.mark.parametrize("kind", KINDS)
def test_numbers_with_a_few_codes_are_numbers_unless_they_are_to_be_a_category(kind):
    table = pooled(kind(pd.DataFrame({"site": "a", "x": ["NASK", ".", *"0101010101"], "y": "UNK"})))
    found = patients(table, "x")
    np.testing.assert_array_equal(found.frame["x"].to_numpy(), [NAN, NAN, *[0, 1] * 5])
    assert "'NASK' as missing, '.' as missing in 2 rows" in found.notes[0]
    assert patients(table, "x", categories=["x"]).frame["x"].to_list()[2:4] == ["0", "1"]


@pytest.mark.parametrize(
    "cells",
    [
        ["negative"] * 10 + [*map(str, range(20))],
        ["no pain", "worst", *[*"123456789"] * 2],
        ["90 or older", *map(str, range(60, 90))],
        ["unknown", *(f"0{n}" for n in range(100, 130))],
        ["11A", *map(str, range(30))],
        ["dead"] + ["0"] * 30,
        ["Former"] + ["Yes", "No"] * 15,
        [">3", *"123" * 9],
    ],
)
def test_text_that_may_be_a_value_is_never_blanked(cells):
    found = column(cells)
    assert found.frame["x"].to_list() == cells
    assert not found.notes


def test_a_mistyped_number_is_named_with_its_row():
    assert "row 2: '1O5' is no number" in column(["UNK", "1O5", *map(str, range(30))]).doubts["x"]


@pytest.mark.parametrize(
    "cells",
    [
        pd.to_datetime(["1970-01-31", None]),
        [dt.date(1970, 1, 31), None],
        ["1970-01-31", "NA"],
        ["31.01.1970", None],
    ],
)
def test_dates_are_days_where_they_may_be(cells):
    found = column(cells, dates=["x"])
    np.testing.assert_array_equal(found.frame["x"].to_numpy(), [30, NAN])
    assert (found.dates, column(cells).dates, column([19700131, 5], dates=["x"]).dates) == (
        {"x"},
        set(),
        set(),
    )


def test_a_files_labels_settings_and_notes_are_those_of_the_wanted_columns(tmp_path):
    rows = pd.DataFrame({"site": [1, 2, 99, 1], "kg": [888, 61, 72, 83], "arm": [1, 2, 9, 1]})
    labels = {"site": {99: "Abroad"}, "kg": {888: "Not asked"}, "arm": {1: "b", 2: "a", 9: "Unknown"}}
    pyreadstat.write_dta(rows, str(tmp_path / "t.dta"), variable_value_labels=labels)
    (tmp_path / "t.columns.toml").write_text('[statistics]\nkg = "weight"\n')
    table = pooled(tmp_path / "t.dta")
    found = patients(table, "weight")
    np.testing.assert_array_equal(found.frame["weight"].to_numpy(), [NAN, 61, 72, 83])
    assert table.members.to_list() == ["1", "2", "99", "1"]
    assert not any("'arm'" in note for note in found.notes)
    arms = patients(table, "arm", categories=["arm"])
    assert [*arms.frame["arm"].to_native().cat.categories] == ["b", "a", "Unknown"]
    assert not any("'kg'" in note for note in arms.notes)


@pytest.mark.parametrize("option", ["member_col", "id_col", "visit_col"])
def test_a_missing_column_names_its_option(option):
    with pytest.raises(InvalidValueError, match=f"no column 'nope'.*say which it is with {option}"):
        pooled(export(), **{"member_col": GROUP, option: "nope"})


def test_a_few_ids_that_repeat_are_joined_or_refused_like_many():
    table = pd.DataFrame({"site": "a", "id": [*range(19), 0], "size": range(20)})
    assert len(patients(pooled(table.assign(size=table["id"])), "size").frame) == 19
    with pytest.raises(InvalidValueError, match="'id' repeats"):
        patients(pooled(table), "size")
