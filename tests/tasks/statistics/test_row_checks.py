"""Repeated rows never count as patients, in a simulation and at a site. All tables are generated."""

import tomllib
from dataclasses import replace

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf
from ledgerfed.data.modalities.patients.patient_column import Evidence, PatientColumn, find_patients
from ledgerfed.data.modalities.patients.repeated_patients import find_repeated_patients
from ledgerfed.data.modalities.patients.withdrawn import Withdrawn
from ledgerfed.data.tables.read import read_table
from ledgerfed.data.tables.source import Source
from ledgerfed.sdk.codebook.entries import OUTCOMES, Codebook
from ledgerfed.sdk.codebook.suggestion import suggest_codebook
from ledgerfed.tasks.statistics.plans.plan_file import WrittenPlan
from ledgerfed.tasks.statistics.plans.planning import make_plan
from ledgerfed.tasks.statistics.site_file import id_headings, read_rows
from ledgerfed.tasks.table_patients import table_patients

PATIENTS = 120
COLUMNS = {name: {"range": [0, 10_000]} for name in ("age", "bp", "stop")} | {
    name: {"range": [0, 1]} for name in ("drug", "dead")
}
TABLE_ONE = {"kind": "describe", "columns": ["age"]}
COX = {"kind": "cox", "formula": "stop ~ drug", "event": "dead"}


def visits(heading, each=4):
    rng, patient = np.random.default_rng(0), np.repeat(np.arange(PATIENTS), each)
    return pd.DataFrame(
        {
            "site": patient % 4,
            "bp": rng.normal(130, 12, len(patient)).round(),
            "age": rng.integers(40, 90, PATIENTS)[patient],
            "drug": rng.integers(0, 2, PATIENTS)[patient],
            heading: patient,
        }
    )


def intervals(start="a"):
    """Return follow-up that is split where a patient begins a drug without any effect."""
    rng = np.random.default_rng(1)
    death, switch = rng.exponential(300, 200).round() + 1, rng.exponential(200, 200).round() + 0.5
    patients, is_treated = pd.DataFrame({"site": np.arange(200) % 4, "who": range(200)}), switch < death
    before = patients.assign(**{start: 0.0}, stop=np.minimum(death, switch), dead=1 * ~is_treated, drug=0)
    after = patients.assign(**{start: switch}, stop=death, dead=1, drug=1)[is_treated]
    return pd.concat([before, after], ignore_index=True)


@pytest.fixture
def at_site(tmp_path):
    def read(table, analysis, **controls):
        table.drop(columns="site").to_csv(tmp_path / "s.csv", index=False)
        columns = {name: entry for name, entry in COLUMNS.items() if name in table}
        return read_rows(Source(str(tmp_path / "s.csv")), make_plan([analysis], columns, **controls))

    return read


@pytest.mark.parametrize(
    ("table", "name", "evidence"),
    [
        (visits("PATIENT"), "PATIENT", Evidence.HEADING),
        (visits("Subject").sample(frac=1, random_state=0).assign(id=range(480)), "Subject", Evidence.HEADING),
        (visits("Subject").assign(patient_id=range(480)), "patient_id", Evidence.KEY),
        (visits("Pig"), "Pig", Evidence.LIKENESS),
        (visits("Pig").assign(week=np.arange(480) % 4).sort_values("week"), "Pig", Evidence.LIKENESS),
        (visits("Engine No"), "Engine No", Evidence.LIKENESS),
        (visits("PT").assign(PT=np.random.default_rng(0).integers(60, 99, 480)), "PT", Evidence.HINT),
        (visits("Pig").assign(Patient=range(480)), "Patient", Evidence.HEADING),
        (visits("PATIENT")[:12].assign(site=0), "PATIENT", Evidence.HEADING),
        (visits("x", 1)[:40].assign(subject=["math", "art"] * 20, patient=[0, 1] * 20), None, None),
        (visits("school"), None, None),
        (visits("year"), None, None),
        (visits("x", 1).drop(columns="x").sort_values("bp").eval("high = bp > 140"), None, None),
        (visits("x", 1).assign(x=[[1, 2]] * PATIENTS), None, None),
    ],
)
def test_patients_are_found_by_heading_and_by_nesting(table, name, evidence):
    assert find_patients(table, member="site") == (name and PatientColumn(name, evidence))


def test_risk_models_and_the_codebook_find_the_same_patients(tmp_path):
    found = find_repeated_patients(visits("Pig").assign(y=np.arange(480) % 3 // 2), "y", "site")
    assert (found.column, found.patient.max() + 1) == ("Pig", PATIENTS)
    for name, table in {"PATIENT": visits("PATIENT").assign(id=range(480)), "Pig": visits("Pig")}.items():
        table.to_csv(path := str(tmp_path / "t.csv"), index=False)
        tables = {OUTCOMES: read_table(path, timed=False)}
        assert suggest_codebook(tables, {OUTCOMES: {}}, Codebook()).id_column == name


@pytest.mark.parametrize("table", [visits("PATIENT").assign(id=range(480)), visits("PATIENT", 1)])
def test_withdrawals_and_budgets_go_by_the_ids_that_join_the_rows(at_site, tmp_path, table):
    rows, source = (
        at_site(table.assign(PATIENT=table.PATIENT + 1000), TABLE_ONE),
        Source(str(tmp_path / "s.csv")),
    )
    nobody = Withdrawn(b"salt")
    assert len(rows.without(replace(nobody, marks=frozenset([nobody.mark("1007")])))) == PATIENTS - 1
    headings = id_headings(source, make_plan([TABLE_ONE], {"age": COLUMNS["age"]}))
    for known in (table_patients(source), table_patients(source, headings, by_heading=True)):
        assert known.names == {*map(str, range(1000, 1000 + PATIENTS))}


def test_a_simulation_counts_patients_as_its_sites_do_whatever_their_size_and_heading(at_site):
    tables = {
        "north": visits("patient_id", 1),
        "south": visits("PATIENT"),
        "small": visits("Subject")[8:20],
    }
    assert [len(at_site(table, TABLE_ONE)) for table in tables.values()] == [PATIENTS, PATIENTS, 3]
    assert lf.simulate_statistics(tables).describe("age").table["count"][0] == 2 * PATIENTS + 3


def test_table_one_counts_patients_and_the_written_plan_names_their_column(tmp_path):
    study = lf.simulate_statistics(visits("PATIENT"), "site")
    assert study.describe("age").release().table["count"].tolist() == [PATIENTS]
    written = tomllib.loads(study.write_plan(tmp_path / "plan.toml").read_text())
    assert WrittenPlan.taken_from(written).finished().id_col == "PATIENT"
    with pytest.raises(lf.InvalidValueError, match=r"'PATIENT' repeats.*visit_col.*cluster_col"):
        study.describe("bp")


def test_a_site_joins_them_too_and_knows_them_by_that_column(at_site, tmp_path):
    table = visits("PATIENT").drop(columns="bp")
    assert len(at_site(table, TABLE_ONE)) == PATIENTS
    source, plan = Source(str(tmp_path / "s.csv")), make_plan([TABLE_ONE], {"age": COLUMNS["age"]})
    assert len(table_patients(source, id_headings(source, plan)).names) == PATIENTS
    assert len(at_site(table, TABLE_ONE, rules=12)) == len(table)


@pytest.mark.parametrize("heading", ["Subject", "Pig"])
def test_a_regression_of_repeated_rows_is_refused_until_the_plan_says_what_they_are(at_site, heading):
    table, fit = visits(heading, 8), {"kind": "glm", "formula": "bp ~ drug"}
    for analyse in (
        lambda: lf.simulate_statistics(table, "site").glm("bp ~ drug"),
        lambda: at_site(table, fit),
    ):
        with pytest.raises(lf.InvalidValueError, match=r'cluster_col.*id_col = ""'):
            analyse()
    assert at_site(table, fit, cluster_col=heading).patients == PATIENTS
    assert at_site(table, fit, id_col="").patients == len(table)


def test_random_members_get_whole_patients():
    study = lf.simulate_statistics(visits("PATIENT").drop(columns="site"), n_members=4)
    assert f"{PATIENTS} rows" in repr(study)


def test_table_one_takes_one_row_of_each_cluster(at_site):
    with pytest.raises(lf.InvalidValueError, match="480 rows are of 120; keep one row of each"):
        at_site(visits("Pig"), TABLE_ONE, cluster_col="Pig")
    same_ids = visits("id", 1).assign(id=np.arange(PATIENTS) // 4)
    assert (
        lf.simulate_statistics(same_ids, "site", cluster_col="id").describe("age").table["count"][0]
        == PATIENTS
    )


@pytest.mark.parametrize("controls", [{"cluster_col": "who"}, {"id_col": ""}])
def test_a_site_refuses_intervals_without_entry_under_any_heading(at_site, controls):
    with pytest.raises(lf.InvalidValueError, match='entry = "a"'):
        at_site(intervals(), COX, **controls)
    assert len(at_site(intervals(), COX, rules=12, **controls)) == len(intervals())


def test_intervals_on_a_grid_are_known_by_their_heading(at_site):
    first = pd.DataFrame({"site": 0, "tstart": 0, "stop": [*range(1, 30), *[30] * 20], "drug": 0, "dead": 0})
    table = pd.concat([first, first[:20].assign(tstart=30, stop=range(31, 51))])
    with pytest.raises(lf.InvalidValueError, match='entry = "tstart"'):
        at_site(table, COX)


def test_two_eyes_are_no_intervals(at_site):
    eyes = visits("Subject", 2).assign(stop=lambda rows: rows.bp * 3, dead=1, drug=np.arange(240) % 2)
    assert at_site(eyes, COX, cluster_col="Subject").patients == PATIENTS


def test_a_code_that_only_the_censored_have_is_refused(at_site):
    table = visits("x", 1).assign(dead=np.arange(PATIENTS) % 2, stop=lambda rows: rows.bp)
    with pytest.raises(lf.InvalidValueError, match="only rows without an event have 9999"):
        at_site(table.assign(stop=table.stop.where(table.dead == 1, 9999)), COX)
    assert (
        np.isnan(at_site(table.assign(stop=table.stop.mask(table.x < 9, 9999)), COX).values["stop"]).sum()
        == 9
    )


def test_a_simulation_refuses_a_sites_row_of_means():
    table = pd.DataFrame({"name": ["Ada", "Ben", "Cem"], "age": [40, 60, 50]})
    with pytest.raises(lf.InvalidValueError, match="north: the last row begins with 'Mean'"):
        lf.simulate_statistics({"north": table.replace("Cem", "Mean"), "south": table})


def test_intervals_are_found_also_if_recurrent_events_leave_some_empty(at_site):
    table = intervals()
    again = table[table.dead == 1].head(40).assign(a=lambda rows: rows.stop)
    with pytest.raises(lf.InvalidValueError, match="intervals from 'a' to 'stop'"):
        at_site(pd.concat([table, again]), COX, cluster_col="who")


def test_the_day_on_which_follow_up_ends_is_no_patient():
    days = np.r_[np.arange(1, 61), [100] * 240]
    fate = np.where(days < 100, 1 + days % 2, 0)
    rows = pd.DataFrame({"days": days, "died": (fate == 1) * 1, "relapsed": (fate == 2) * 1})
    assert find_patients(rows.sample(frac=1, random_state=0)) is None


def test_a_patient_with_most_of_the_rows_hides_no_ids():
    rng, ids = np.random.default_rng(0), np.r_[np.repeat(np.arange(60), 4), [60] * 300]
    traits = {"age": rng.integers(40, 90, 61)[ids], "sex": rng.integers(0, 2, 61)[ids]}
    rows = pd.DataFrame({"code": ids, **traits, "bp": rng.normal(130, 9, len(ids))})
    assert find_patients(rows) == PatientColumn("code", Evidence.LIKENESS)


def test_a_first_column_is_found_where_only_two_patients_repeat():
    rng, ids = np.random.default_rng(0), np.r_[np.arange(700), [3] * 60, [400] * 55]
    traits = {"age": rng.integers(40, 90, 700)[ids], "sex": rng.integers(0, 2, 700)[ids]}
    rows = pd.DataFrame({"Fall": ids, **traits, "hdl": rng.normal(50, 9, len(ids)).round()})
    assert find_patients(rows) == PatientColumn("Fall", Evidence.LIKENESS)
    assert find_patients(rows.drop_duplicates("Fall")) is None


def test_one_trait_is_enough_for_a_first_column_in_blocks():
    rng = np.random.default_rng(0)
    ids = np.repeat(np.arange(100), rng.integers(1, 20, 100))
    rows = pd.DataFrame({"Fall": ids, "sex": rng.integers(0, 2, 100)[ids], "hdl": rng.normal(size=len(ids))})
    assert find_patients(rows) == PatientColumn("Fall", Evidence.LIKENESS)
    assert find_patients(rows.assign(sex=rng.integers(0, 2, len(ids)))) is None
