"""A machine's log is no table of subjects, and a table of subjects is no log. The tables are generated."""

import re
import shlex

import numpy as np
import pandas as pd
import pytest
from scipy.special import expit

import ledgerfed as lf
from benchmarks.controls.logs import machine_log
from ledgerfed.cli.app import run
from ledgerfed.data.modalities.patients.patient_table import Roles, open_patients
from ledgerfed.display.notes import Weight, weight_of
from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.risk.model.cases.cohort import encode_cases, read_cohort
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.cases.one_table import attributes_settings
from ledgerfed.tasks.risk.model.features.founding import propose_basis
from ledgerfed.tasks.risk.model.features.options import RiskOptions
from ledgerfed.tasks.risk.model.measures.validation import validation
from ledgerfed.tasks.risk.model.personalisation.local import own_model
from ledgerfed.tasks.risk.model.personalisation.personal import own_comparison
from ledgerfed.tasks.risk.scoring.cases import scored_cases
from ledgerfed.tasks.risk.simulation.log_events import as_events

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")
LOG, IS_A_LOG = machine_log(np.random.default_rng(0)), "is a log in time, not a table of subjects"


def found_in(table, member=None):
    return open_patients("outcomes", table, Roles("alarm", "rows", member_col=member)).machine_log()


def machines(rng):
    return pd.concat([machine_log(rng).assign(line=name) for name in "ABC"], ignore_index=True)


LAYOUTS = {
    "plain": machine_log,
    "without times": lambda rng: machine_log(rng).drop(columns="timestamp"),
    "some rows again": lambda rng: (log := machine_log(rng)).iloc[np.sort(np.r_[log.index, log.index[::20]])],
    "every row three times": lambda rng: (log := machine_log(rng)).loc[log.index.repeat(3)],
    "days for times": lambda rng: machine_log(rng).assign(timestamp=lambda log: log.timestamp.dt.floor("D")),
    "reversed": lambda rng: machine_log(rng)[::-1],
    "shuffled": lambda rng: machine_log(rng).sample(frac=1, random_state=rng),
    "shuffled, times as text": lambda rng: LAYOUTS["shuffled"](rng).astype({"timestamp": str}),
    "with a row id": lambda rng: machine_log(rng).rename_axis("id").reset_index(),
    "noisy": lambda rng: (log := machine_log(rng)).assign(
        **log.filter(like="sensor") + rng.normal(size=(2000, 10))
    ),
    "stacked": machines,
    "interleaved": lambda rng: machines(rng).sort_values("timestamp"),
    "machines shuffled": lambda rng: machines(rng).sample(frac=1, random_state=rng),
}


@pytest.mark.parametrize("layout", LAYOUTS)
def test_a_log_is_found_with_its_alarms(layout):
    for seed in range(3):
        table = LAYOUTS[layout](np.random.default_rng(seed))
        assert found_in(table).begins.sum() == (15 if "line" in table else 5)


def patients(rng):
    """Return unlike sites' patients with closely related measurements, a drift and a follow-up time."""
    count = int(rng.choice([60, 200, 1000]))
    size, site, day = rng.normal(size=count), rng.integers(0, rng.choice([3, 30]), count), rng.random(count)
    values = size[:, None] + rng.choice([0.02, 0.3, 2]) * rng.normal(size=(count, 4))
    values += rng.choice([0, 3]) * rng.normal(size=(30, 4))[site] + rng.choice([0, 3]) * day[:, None]
    life = rng.exponential(300 * expit(-rng.choice([1, 8]) * size)) + 1
    return (
        pd.DataFrame(values.round(2))
        .add_prefix("x")
        .assign(site=site, beds=rng.integers(50, 900, 30)[site], alarm=1 * (life < 100))
        .assign(entered=pd.Timestamp("2020-01-01") + pd.to_timedelta((900 * day).round(), unit="D"))
        .assign(days=np.minimum(life, 100 + 50 * day).round())
    )


@pytest.mark.parametrize(
    "keys", ["alarm", "site", "entered", "days", "x0", "alarm x0", "site alarm", "site x0"]
)
def test_patients_are_no_log_however_they_are_sorted(keys):
    for seed in range(8):
        table = patients(np.random.default_rng(seed)).sort_values(keys.split())
        assert found_in(table, member="site" if seed % 2 else None) is None


def test_the_visits_of_many_patients_are_no_log():
    rng = np.random.default_rng(0)
    visits = patients(rng)[:60].rename_axis("patient").reset_index().loc[np.repeat(range(60), 15)]
    visits[["x0", "x1", "x2", "x3"]] += rng.normal(0, 0.01, (900, 4)).cumsum(0)
    assert found_in(visits.drop(columns="patient").assign(pulse=rng.normal(size=900))) is None
    assert found_in(visits) is None


def test_a_simulation_and_a_new_study_refuse_a_log():
    with pytest.raises(InvalidValueError, match=f"{IS_A_LOG}.*--time 'timestamp'.*--horizon '20 hours'"):
        lf.simulate_risk(LOG, outcome="alarm", n_members=4, privacy="open")
    with pytest.raises(InvalidValueError, match=IS_A_LOG):
        propose_basis(RiskData(LOG, {}), RiskOptions(outcome="alarm", encoders=attributes_settings({})))


def test_a_log_for_each_site_is_refused_though_each_names_its_machine():
    sites = {f"site {n}": machine_log(np.random.default_rng(n)).assign(machine_id=n) for n in range(5)}
    with pytest.raises(InvalidValueError, match=IS_A_LOG):
        lf.simulate_risk(sites, outcome="alarm", id_col="rows", privacy="open")


@pytest.mark.slow
def test_named_ids_are_subjects_and_a_running_study_trains_on_a_log_but_measures_nothing():
    log = LOG[:800]
    fed = lf.simulate_risk(log.assign(part=range(800)), outcome="alarm", id_col="part", n_members=2)
    with pytest.raises(InvalidValueError, match=IS_A_LOG):
        fed.compare(log)

    basis, data = fed.basis, RiskData(log, {})
    cohort = read_cohort(data, basis)
    assert len(cohort) == 800
    assert weight_of(cohort.log_alarm) is Weight.ALARM
    local = own_model(cohort, basis)
    assert validation(cohort, basis, local.held_out, local) is None
    with pytest.raises(InvalidValueError, match=IS_A_LOG):
        own_comparison(cohort, basis, fed.trained.rounds.model, 1.0)
    with pytest.raises(InvalidValueError, match=IS_A_LOG):
        scored_cases(basis, encode_cases(data, basis), cohort, log_odds=local.held_out, kinds=[], columns=[])


def test_each_start_of_an_alarm_is_one_event_and_the_alarm_is_no_sensor():
    table = LAYOUTS["machines shuffled"](np.random.default_rng(0))
    roles = Roles("alarm", time_col="timestamp", survival=True)
    data = as_events(
        RiskData(table, {}, time_col="timestamp"), roles, {"ignore": "sensor_0,sensor_1,timestamp,line"}
    )
    ordered = table.sort_values(["line", "timestamp"])
    starts = ordered.timestamp[ordered.groupby("line").alarm.diff() == 1]
    events = data.outcomes.frame
    assert sorted(events.timestamp[events.alarm == 1]) == sorted(starts)
    assert len({*data.checks.owners.values()}) == 60
    assert len(data.modalities["sensors"].frame) == (ordered.groupby("line").head(-1).alarm == 0).sum()
    assert [*data.modalities["sensors"].frame][2:] == [f"sensor_{n}" for n in range(2, 10)]


@pytest.mark.slow
@pytest.mark.parametrize("layout", ["without times", "interleaved", "a file a site"])
def test_the_printed_command_runs(layout, tmp_path, capsys):
    rng = np.random.default_rng(0)
    tables = [machine_log(rng) for _ in "ABC"] if layout == "a file a site" else [LAYOUTS[layout](rng)]
    files = [str(tmp_path / f"log {number}.csv") for number in range(len(tables))]
    for table, file in zip(tables, files, strict=True):
        table.to_csv(file, index=False)
    members = ["--members", "4"] if len(files) == 1 else []
    assert run(["simulate", *files, "--task", "risk", "--target", "alarm", *members])
    refusal = capsys.readouterr()
    assert IS_A_LOG in refusal.err
    assert not refusal.out
    assert not run(shlex.split(refusal.err.splitlines()[-1])[1:])
    printed = capsys.readouterr().out
    assert re.search(r" periods \(\d+ with the event\) from 1 modality", printed)
    assert "Joining pays" not in printed


def test_no_command_is_printed_for_too_few_alarms(tmp_path, capsys):
    LOG[:800].to_csv(path := tmp_path / "log.csv", index=False)
    assert run(["simulate", str(path), "--task", "risk", "--target", "alarm", "--members", "2"])
    assert "It has 2 events, too few" in capsys.readouterr().err
