"""The roles of a table's columns are checked in a simulation and at a node. The tables are generated."""

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf
from ledgerfed.data.modalities.cases.later_columns import find_later_columns
from ledgerfed.data.modalities.patients.patient_table import Roles, open_patients
from ledgerfed.data.modalities.patients.repeated_patients import find_repeated_patients
from ledgerfed.display.notes import Weight, weight_of
from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.risk.model.cases.cohort import read_cohort
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.cases.one_table import attributes_settings
from ledgerfed.tasks.risk.model.cases.own_settings import OwnSettings
from ledgerfed.tasks.risk.model.features.founding import propose_basis
from ledgerfed.tasks.risk.model.features.options import RiskOptions

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")
RNG, N = np.random.default_rng(0), 200
LIFE, END = RNG.exponential(200, N), RNG.uniform(100, 300, N)
Y, TIME = (LIFE < END).astype(int), np.ceil(np.minimum(LIFE, END))
TRIAL = pd.DataFrame({"age": RNG.integers(40, 90, N), "sbp": RNG.normal(140, 15, N).round(), "died": Y})
PATIENT = np.repeat(np.arange(40), 6)
VISITS = pd.DataFrame(RNG.normal(50, 9, (40, 8)).round(1)).add_prefix("lab")
VISITS = VISITS.assign(died=RNG.permutation([0, 1] * 20)).iloc[PATIENT].reset_index(drop=True)
VISITS["pulse"] = RNG.integers(60, 99, len(VISITS))
RECORDINGS = VISITS[["died", "pulse"]].assign(jitter=RNG.random(len(VISITS)))


def cohort_at_a_node(founders, own, horizon="", columns=None, outcome="died", **names):
    """Return the cohort of a member with the table `own`, in a study that was founded on another."""
    options = RiskOptions(outcome=outcome, horizon=horizon, encoders=attributes_settings({}))
    tables = [RiskData(table, {}, **names) for table in (founders, own)]
    basis, _ = propose_basis(OwnSettings.of(tables[0], columns).applied(tables[0]), options)
    return read_cohort(tables[1], basis)


def alarms(notes):
    return [note for note in notes if weight_of(note) is Weight.ALARM]


@pytest.mark.parametrize(
    "table",
    [
        VISITS.assign(patient_id=PATIENT),
        VISITS.sample(frac=1, random_state=0),
        VISITS.drop(columns="pulse").assign(
            **{name: VISITS[name] // 6 for name in VISITS.filter(like="lab")}
        ),
        RECORDINGS.assign(**{"subject#": PATIENT, "died": RNG.integers(0, 2, len(VISITS))}),
        RECORDINGS.assign(Akte=RNG.permutation(40)[PATIENT]).sample(frac=1, random_state=0),
        RECORDINGS.assign(name=[f"S{patient}_{row % 6}" for row, patient in enumerate(PATIENT)]),
    ],
    ids=[
        "by a heading",
        "without ids",
        "copies",
        "with outcomes that change",
        "shuffled, under another heading",
        "by the names of recordings",
    ],
)
def test_the_rows_of_a_patient_are_found(table):
    patient = find_repeated_patients(table, "died").patient
    assert pd.Series(patient).groupby(PATIENT[table.index]).nunique().eq(1).all()
    assert len(set(patient)) >= 36


@pytest.mark.parametrize(
    "table",
    [
        TRIAL,
        TRIAL.sort_values(["died", "age"]),
        TRIAL.assign(score=RNG.integers(0, 20, N) + 20 * Y),
        TRIAL.assign(score=RNG.integers(0, 20, N) + 20 * Y, cause=np.where(Y, "stroke", "none")),
        TRIAL.assign(record=np.where(Y, RNG.integers(0, 25, N), np.nan)).eval("source = record * 2"),
        TRIAL.assign(unit=RNG.integers(0, 6, N), patient=Y, PID=RNG.integers(0, 7, N)),
        pd.DataFrame(RNG.integers(0, 2, (N, 5))).add_prefix("x").assign(died=Y),
    ],
    ids=["plain", "sorted", "a leak", "two leaks", "records of events", "wards", "few combinations"],
)
def test_different_patients_are_not_joined(table):
    assert find_repeated_patients(table, "died") is None
    assert open_patients("outcomes", table, Roles("died")).machine_log() is None


@pytest.mark.slow
def test_an_outcome_by_chance_is_not_learnt_from_a_patients_other_rows():
    rng = np.random.default_rng(1)
    patients = pd.DataFrame(rng.normal(size=(120, 30))).add_prefix("lab").assign(died=rng.integers(0, 2, 120))
    visits = patients.assign(patient_id=range(120)).iloc[np.repeat(range(120), 5)]
    fed = lf.simulate_risk(
        visits.assign(pulse=rng.normal(size=600)), outcome="died", id_col="rows", n_members=2
    )
    assert fed.compare().groupby("model")["auroc"].mean().max() < 0.65  # over 0.9 if rows are held out singly
    assert " 120 subjects" in fed.heading


def test_a_node_keeps_a_patient_in_one_fold():
    table = VISITS.assign(patient_id=PATIENT)
    cohort = cohort_at_a_node(table, table, id_col="rows")
    assert pd.Series(cohort.fold).groupby(PATIENT).nunique().eq(1).all()


@pytest.mark.parametrize(
    ("column", "values", "role"),
    [
        *((name, TIME, "times") for name in ("time", "futime", "OS_MONTHS", "days", "Survival (days)")),
        ("cause of death", np.where(Y, "stroke", ""), "others"),
        ("discharged_to", np.where(Y & (LIFE < 99), "morgue", "home"), "others"),
        ("overstrain", Y * (LIFE < 30), "others"),
        ("chapter", np.where(Y, "heart", None), "others"),
        ("dtime", TIME, "times"),
        ("year", 2020 - TIME // 20, None),
        ("days", RNG.integers(1, 30, N), None),
        ("discharged_to", RNG.choice(["care", "home"], N), None),
        ("mortality_score", TIME, None),
        ("heart_failure", Y ^ (RNG.random(N) < 0.2), None),
        ("time to treatment", TIME, None),
    ],
)
def test_later_columns_are_told_from_those_at_baseline(column, values, role):
    later = find_later_columns(TRIAL.assign(**{column: values}), "died")
    assert later.times == ((column,) if role == "times" else ())
    assert later.others == ((column,) if role == "others" else ())


def test_the_end_of_follow_up_and_an_event_with_its_own_time_are_later():
    start = RNG.integers(0, 900, N)
    infection = {"infection": RNG.integers(0, 2, N), "time to infection": RNG.integers(1, 99, N)}
    later = find_later_columns(TRIAL.assign(ini=start, fim=start + TIME, time=TIME, **infection), "died")
    assert later.others == ("fim", *infection)


def test_a_node_raises_an_alarm_on_a_follow_up_time_only_if_it_is_a_predictor():
    table = TRIAL.assign(time=TIME)
    founders = TRIAL.assign(time=np.random.default_rng(1).permutation(TIME))
    assert "'time' seems to be the follow-up time" in alarms(cohort_at_a_node(founders, table).notes)[0]
    assert not alarms(cohort_at_a_node(TRIAL, table).notes)


@pytest.mark.parametrize("name", ["CNSR", "censored", "cens"])
def test_censoring_is_refused_as_the_event_and_is_an_alarm_in_a_running_study(name):
    table = TRIAL.drop(columns="died").assign(ds=TIME, **{name: 1 - Y})
    with pytest.raises(InvalidValueError, match="seems to mean censoring"):
        lf.simulate_risk(table, outcome=name, horizon=400, n_members=2)
    recoded = {"outcomes": {name: {"values": {"0": 1, "1": 0}}}}
    partner = cohort_at_a_node(table, table, horizon="400", columns=recoded, outcome=name)
    assert "seems to mean censoring" in alarms(partner.notes)[0]


def test_a_column_of_censoring_with_1_for_the_event_is_read_as_it_stands():
    table = TRIAL.rename(columns={"died": "cens"}).assign(ds=TIME)
    assert cohort_at_a_node(table, table, horizon="400", outcome="cens").events == Y.sum()


def test_a_flag_that_is_y_or_empty_is_an_outcome():
    table = TRIAL.assign(died=np.where(Y, "Y", None))
    cases = lf.simulate_risk(table, outcome="died", event="Y", n_members=2).cases()
    assert (cases["cases"].sum(), cases["events"].sum()) == (N, Y.sum())


def test_a_node_keeps_the_units_that_it_confirmed_for_one_table():
    data = RiskData(TRIAL, {})
    data = OwnSettings.of(data, {"outcomes": {"sbp": {"unit_confirmed": True}}}).applied(data)
    basis, _ = propose_basis(data, RiskOptions(outcome="died", encoders=attributes_settings({})))
    assert len(read_cohort(data, basis).confirmed) == 1


@pytest.mark.parametrize(
    ("codes", "event"), [([1, 2], 1), ([1, 2], None), (["alive", "dead"], 1), (["alive", "dead"], "dead")]
)
def test_sites_with_unlike_codes_of_the_outcome_are_refused(codes, event):
    sites = {"north": TRIAL, "south": TRIAL.assign(died=np.array(codes)[Y])}
    with pytest.raises(InvalidValueError, match=r"'0', '1' at 'north', and .* at 'south'"):
        lf.simulate_risk(sites, outcome="died", event=event, privacy="open")


def test_sites_may_have_their_own_words_and_headings_of_ids():
    north, south = TRIAL[:100], TRIAL[100:].assign(died=np.where(Y[100:], "Dead", "Alive"))
    sites = {"north": north.assign(id=range(100)), "south": south.assign(PatientID=range(100))}
    cases = lf.simulate_risk(sites, outcome="died", event="1,dead", privacy="open").cases()
    assert cases["events"].tolist() == [Y[:100].sum(), Y[100:].sum()]
