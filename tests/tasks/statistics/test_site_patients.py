"""A site's table with several rows for each patient, words for missing numbers, labelled codes and dates."""

from dataclasses import replace

import numpy as np
import pandas as pd
import pyreadstat
import pytest
from support.statistics.visit_tables import AGE, DIED, WEIGHT, N, export, with_labels

from ledgerfed.data.modalities.patients.withdrawn import Withdrawn
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.protocol.statistics.analysis_plan import MILLION
from ledgerfed.tasks.statistics.plans.planning import make_plan
from ledgerfed.tasks.statistics.site_file import cells_by_variable, id_headings, read_rows
from ledgerfed.tasks.table_patients import table_patients

NAN = float("nan")
NUMBER = {"range": [0, 2000]}
DATE = {"is_date": True, "low": -25_567 * MILLION, "high": 84_006 * MILLION}


def plan_of(*names, own=None, levels=None, **keys):
    columns = dict.fromkeys(names, NUMBER) | {name: {"levels": one} for name, one in (levels or {}).items()}
    plan = make_plan([{"kind": "describe", "columns": [*columns]}], columns)
    variables = tuple(replace(one, **(own or {}).get(one.name, {})) for one in plan.variables)
    return replace(plan, variables=variables, **keys)


@pytest.fixture
def saved(tmp_path):
    def save(table, settings=None):
        pd.DataFrame(table).to_csv(tmp_path / "s.csv", index=False)
        if settings:
            (tmp_path / "s.columns.toml").write_text(f"[statistics]\n{settings}\n")
        return Source(str(tmp_path / "s.csv"))

    return save


@pytest.mark.parametrize(
    "table",
    [
        export("record_id"),
        export(),
        with_labels(export()),
        with_labels(export()).drop(columns="Complete?"),
        export().assign(mrn=lambda rows: (rows["study_number"] + 5).where(rows["age"].notna())),
        export().drop(columns="redcap_event_name"),
        export().rename_axis("id").reset_index(),
        export("patient_id").drop(columns=["redcap_event_name", "visit_complete"]).iloc[:, [2, 0, 4]],
    ],
)
def test_a_patients_rows_are_joined_whatever_the_id_is_called(saved, table):
    rows = read_rows(saved(table), plan_of("age", "died"))
    np.testing.assert_array_equal([*rows.values.values()], [AGE, DIED])
    assert "120 rows are joined into 40 patients" in rows.notes[0]


def test_different_values_are_refused_with_the_remedies(saved):
    with pytest.raises(InvalidValueError) as refusal:
        read_rows(saved(export()), plan_of("age", "weight"))
    named = ("'study_number'", "'1001'", "'weight'", "'month_6_arm_1'", 'visit = "baseline_arm_1"')
    assert all(one in str(refusal.value) for one in (*named, "visit_col", 'id_col = ""'))
    assert len(read_rows(saved(export()), plan_of("weight", id_col=""))) == 3 * N


@pytest.mark.parametrize("table", [export(), with_labels(export())])
def test_the_plans_visit_decides_only_what_differs_and_a_columns_own_always(saved, table):
    rows = read_rows(saved(table.drop(index=1)), plan_of("age", "weight", visit="month_3_arm_1"))
    np.testing.assert_array_equal([*rows.values.values()], [AGE, [NAN, *WEIGHT[1:] + 1]])
    own = {"age": {"visit": "month 3"}, "weight": {"visit": "Month 6"}}
    rows = read_rows(saved(table), plan_of("age", "weight", own=own, visit="baseline_arm_1"))
    np.testing.assert_array_equal([*rows.values.values()], [[NAN] * N, WEIGHT + 2])
    with pytest.raises(InvalidValueError, match=r"no visit 'month_9' in .*, only '.aseline"):
        read_rows(saved(table), plan_of("weight", visit="month_9"))


def test_a_repeating_instrument_needs_its_instance(saved):
    table = export().assign(
        redcap_event_name="baseline_arm_1", redcap_repeat_instance=np.resize([1, 2, 3], 120)
    )
    with pytest.raises(InvalidValueError, match=r"both at 'baseline' \(rows 1 and 2\).*instance = \{keep"):
        read_rows(saved(table), plan_of("weight", visit="baseline"))
    with pytest.raises(InvalidValueError, match='visit_col = "redcap_repeat_instance"'):
        read_rows(saved(table.drop(columns="redcap_event_name")), plan_of("weight"))
    rows = read_rows(saved(table), plan_of("weight", visit_col="redcap_repeat_instance", visit="2"))
    np.testing.assert_array_equal(rows.values["weight"], WEIGHT + 1)


def test_ids_under_an_unknown_heading_are_refused_and_found_by_the_visits(saved):
    source = saved({"nr": np.repeat(np.arange(N), 2), "etype": [1, 2] * N, "time": np.arange(2 * N)})
    with pytest.raises(InvalidValueError, match='id_col = "nr"'):
        read_rows(source, plan_of("time"))
    plan = plan_of("time", visit_col="etype", visit="2")
    np.testing.assert_array_equal(read_rows(source, plan).values["time"], np.arange(1, 2 * N, 2))
    assert len(table_patients(source, id_headings(source, plan)).names) == N
    with pytest.raises(NotFoundError, match="no column 'pnr', which is the plan's id_col"):
        read_rows(source, plan_of("time", id_col="pnr"))


def test_an_export_without_ids_is_not_joined_by_its_first_field(saved):
    assert len(read_rows(saved({"age": AGE, "risk___1": DIED}), plan_of("age"))) == N
    with pytest.raises(InvalidValueError, match="no column of ids was found"):
        read_rows(saved(export().assign(study_number=np.repeat(AGE, 3))), plan_of("age"))
    with pytest.raises(InvalidValueError, match="no column of ids was found"):
        read_rows(saved(export().iloc[:, ::-1].rename_axis("sample").reset_index()), plan_of("age"))


def test_a_patient_is_withdrawn_by_id_also_where_settings_leave_out_rows(saved):
    source = saved(export(), 'redcap_event_name = {keep = ["month_3_arm_1", "baseline_arm_1"]}')
    gone = Withdrawn(marks=frozenset({Withdrawn().mark("1008")}))
    rows = read_rows(source, plan_of("age")).without(gone)
    np.testing.assert_array_equal(rows.values["age"], np.delete(AGE, 1))
    assert "1008" in table_patients(source).names


@pytest.mark.parametrize("word", ["UNK", "nicht erhoben", "#VALUE!"])
def test_a_rare_word_among_numbers_is_missing_and_differs_from_no_value(saved, word):
    table = export().astype({"age": object, "died": object})
    table.loc[[0, 4], "age"], table.loc[2, "died"] = word, "NASK"
    rows = read_rows(saved(table), plan_of("age", levels={"died": [0, 1]}))
    np.testing.assert_array_equal([*rows.values.values()], [[NAN, *AGE[1:]], [NAN, *DIED[1:]]])
    said = (
        "'#VALUE!' is read as a missing value in 2"
        if word == "#VALUE!"
        else f"read {word!r} as missing in 2 rows"
    )
    assert any(said in note for note in rows.notes)


@pytest.mark.parametrize("cell", ["1O5", "7,,2", "l", "<LOD"])
def test_a_mistyped_number_is_refused_with_the_tables_own_row(saved, cell):
    table = export().astype({"age": object})
    table.loc[0, "age"], table.loc[30, "age"] = "UNK", cell
    with pytest.raises(InvalidValueError, match=f"row 31: '{cell}' is no number"):
        read_rows(saved(table), plan_of("age"))


def test_a_frequent_word_is_refused_with_a_setting_that_works(saved):
    table = {"id": range(40), "titre": [*range(10, 30), *["negative"] * 20]}
    with pytest.raises(InvalidValueError, match=r'titre = \{values = \{negative = ""\}\}'):
        read_rows(saved(table), plan_of("titre"))
    rows = read_rows(saved(table, 'titre = {values = {negative = ""}}'), plan_of("titre"))
    assert np.isnan(rows.values["titre"]).sum() == 20


def test_a_word_does_not_turn_thousands_into_decimals(tmp_path):
    cells = [*(f"{n};1.{n}00" for n in range(1, 9)), "1,5;UNK"]
    (tmp_path / "s.csv").write_text("\n".join(["hb;cost", *cells, ""]))
    with pytest.raises(InvalidValueError, match="could have a decimal sign"):
        read_rows(Source(str(tmp_path / "s.csv")), plan_of("cost"))


def test_a_labelled_code_is_missing_unless_it_is_a_level(tmp_path):
    table = pd.DataFrame({"weight": [888, 61, 72, 83], "ward": [1, 2, 99, 3], "arm": [1, 2, 9, 1]})
    labels = {"weight": {888: "Not asked"}, "ward": {99: "Other"}, "arm": {1: "a", 2: "b", 9: "Unknown"}}
    pyreadstat.write_sav(table, str(tmp_path / "s.sav"), variable_value_labels=labels)
    source, levels = Source(str(tmp_path / "s.sav")), {"ward": [1, 2, 3, 99], "arm": ["a", "b", "Unknown"]}
    rows = read_rows(source, plan_of("weight", levels=levels))
    np.testing.assert_array_equal([*rows.values.values()], [[NAN, 61, 72, 83], [0, 1, 3, 2], [0, 1, 2, 0]])
    assert "888 = 'Not asked'" in rows.notes[0]


@pytest.mark.parametrize(
    "cells",
    [["1970-01-31", "", "1969-12-31"], ["31.01.1970", "UNK", "31.12.1969"], ["19700131", "", "19691231"]],
)
def test_dates_are_days_since_1970(saved, cells):
    rows = read_rows(saved({"id": [1, 2, 3], "born": cells}), plan_of("born", own={"born": DATE}))
    np.testing.assert_array_equal(rows.values["born"], [30, NAN, -1])


@pytest.mark.parametrize(
    ("cells", "said"),
    [
        (["2024-01-31", "45000"], "row 2: '45000' is no date"),
        (["45000", "45001"], "row 1: '45000' is no date"),
        (["2024-01-31", "2024-02-30"], "row 2: '2024-02-30'"),
        (["2024-01-31", "9999-12-31"], "row 2: 9999-12-31 is not from 1900-01-01 to 2200-01-01"),
        (["01/02/2024", "03/04/2024", "07/05/2024"], "01/02/2024"),
    ],
)
def test_what_is_no_certain_date_is_refused(saved, cells, said):
    with pytest.raises(InvalidValueError, match=said):
        read_rows(saved({"id": range(len(cells)), "born": cells}), plan_of("born", own={"born": DATE}))


@pytest.mark.parametrize("time_format", ["%d%m%Y", "%m/%d/%Y", "%d %m %y"])
def test_a_sites_dates_are_read_by_its_time_format(saved, time_format):
    days = pd.date_range("2026-01-01", periods=12)
    cells = [day.lstrip("0") for day in days.strftime(time_format)]
    plan = plan_of("seen", own={"seen": DATE})
    expected = cells_by_variable(saved({"seen": days, "age": 50}), plan)["seen"].tolist()
    source = replace(saved({"seen": cells, "age": 50}), time_format=time_format)
    assert (
        pd.to_datetime(cells_by_variable(source, plan)["seen"]).tolist() == pd.to_datetime(expected).tolist()
    )
    assert len(read_rows(source, plan)) == len(days)
