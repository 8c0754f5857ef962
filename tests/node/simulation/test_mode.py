"""A simulation runs in the mode that its study would get, names it, and never asks for one."""

import shlex

import numpy as np
import pandas as pd
import pytest
from scipy.special import expit
from support.forecast.daily_series import NAMES, daily
from support.harness.node_processes import called
from support.network.networks import tiny_clients

import ledgerfed as lf
from benchmarks.controls.logs import machine_log
from ledgerfed.node.simulation.mode import WhyOpen

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")

HIDDEN = "secure-sum"
HEADING = "Updates are hidden (secure-sum): only their sums are opened."


def subjects(sizes, cases_each=1, seed=0):
    """Return a table whose members have so many subjects, with one predictor of the outcome."""
    rng = np.random.default_rng(seed)
    member = np.repeat([f"site {place}" for place in range(len(sizes))], sizes).repeat(cases_each)
    rows = np.arange(len(member))
    wear = rng.normal(size=len(rows)).round(2)
    table = pd.DataFrame({"unique_id": rows // cases_each, "member": member, "wear": wear})
    table["y"] = rng.binomial(1, expit(2 * wear))
    return table if cases_each == 1 else table.assign(ds=rows % cases_each)


def fleet(sizes, seed=0):
    """Return the outcomes and the sensors of plants with so many machines, each read at 30 times."""
    table = subjects(sizes, cases_each=30, seed=seed)
    return table.drop(columns="wear"), {"sensors": table[["unique_id", "ds", "wear"]]}


def forecast(members=3, **options):
    return lf.simulate(daily(90, NAMES[:members]), 1, family="ar", **options)


def assert_mode(fed, decided, privacy, why=None):
    assert fed.privacy == privacy
    assert all((manifest.sums is not None) == (privacy == HIDDEN) for manifest in decided)
    assert fed.privacy_heading.startswith("Updates are hidden" if privacy == HIDDEN else "Updates are open")
    assert fed.privacy_heading.partition(", since ")[2] == (f"{why.value}." if why else "")
    assert fed.privacy_heading in repr(fed)


@pytest.mark.parametrize(
    ("options", "privacy", "why"),
    [
        ({}, HIDDEN, None),
        ({"rounds": 100}, HIDDEN, None),
        ({"privacy": "open"}, "open", None),
        ({"members": 1}, "open", WhyOpen.FEW_MEMBERS),
        ({"members": 2}, "open", WhyOpen.FEW_MEMBERS),
        ({"members": 2, "privacy": HIDDEN}, HIDDEN, None),
        ({"members": 4, "byzantine": {NAMES[1]: "sign flip"}}, "open", WhyOpen.FORECAST_ATTACK),
        ({"members": 4, "byzantine": {NAMES[1]: "sign flip"}, "privacy": HIDDEN}, HIDDEN, None),
    ],
    ids=str,
)
def test_a_forecast_is_hidden_unless_its_heading_says_why_not(options, privacy, why):
    fed = forecast(**options)
    assert fed.trained_together == (len(fed.members) > 1)
    assert_mode(fed, fed.played.decided, privacy, why)


@pytest.mark.parametrize(
    ("sizes", "options", "privacy", "why"),
    [
        ([40] * 3, {}, HIDDEN, None),
        ([40] * 4, {"byzantine": {"site 1": "flip"}}, HIDDEN, None),
        ([40] * 3, {"privacy": "open"}, "open", None),
        ([40] * 2, {}, "open", WhyOpen.FEW_MEMBERS),
        ([40] * 2, {"fit": "one-pass"}, HIDDEN, None),
        ([40] * 3, {"batches": 2}, HIDDEN, None),
        ([40] * 3, {"min_events": 2}, "open", WhyOpen.OPEN_LIMITS),
    ],
    ids=str,
)
def test_a_risk_model_is_hidden_unless_its_heading_says_why_not(sizes, options, privacy, why):
    fed = lf.simulate_risk(subjects(sizes), **options)
    assert_mode(fed, fed.trained.rounds.decided, privacy, why)


def test_a_network_says_that_its_updates_are_open():
    fed = lf.simulate_network(tiny_clients(), rounds=1)
    assert fed.privacy == "open"
    assert WhyOpen.NETWORK.value in fed.privacy_heading


def test_sites_with_too_few_subjects_for_a_sum_learn_that_a_hidden_study_gets_no_model():
    fed = lf.simulate_risk(subjects([40, 40, 2]))
    assert_mode(fed, fed.trained.rounds.decided, "open", WhyOpen.FEW_SUBJECTS)
    with pytest.raises(lf.FitError, match="a sum needs 3"):
        lf.simulate_risk(subjects([40, 40, 2]), privacy=HIDDEN)


def test_plants_with_just_enough_machines_for_a_sum_are_cross_validated():
    fed = lf.simulate_risk(*fleet([3] * 3))
    assert fed.privacy == HIDDEN
    assert fed.compare().query("model == 'federated'").auroc.min() > 0.7


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(6))
def test_the_default_measures_every_small_fleet_that_open_updates_measure(seed):
    rng = np.random.default_rng(seed)
    tables = fleet(rng.integers(3, 6, rng.integers(3, 10)), seed)
    by_default = lf.simulate_risk(*tables).compare()
    with_open = lf.simulate_risk(*tables, privacy="open", min_units=2).compare()
    assert by_default.log_loss.notna().equals(with_open.log_loss.notna())


def test_the_command_hides_forecasts_and_says_so_first(tmp_path):
    daily(90, NAMES[:3]).to_csv(table := tmp_path / "days.csv", index=False)
    asked = ("simulate", str(table), "--family", "ar", "--horizon", "1", "--jobs", "1")
    assert called(*asked).out.splitlines()[0] == HEADING
    document = called(*asked, "--json").document
    assert (document["privacy"], document["privacy_heading"]) == (HIDDEN, HEADING)


def test_the_command_says_what_a_study_gets_if_a_member_lacks_the_rows_for_a_sum(tmp_path):
    days = daily(800, NAMES[:3])
    days = days[(days.unique_id != NAMES[2]) | (days.ds > days.ds.max() - pd.Timedelta(days=330))]
    days.to_csv(table := tmp_path / "days.csv", index=False)
    ended = called("simulate", str(table), "--family", "ar", "--horizon", "1", "--jobs", "1")
    assert ended.code == 0, ended.err
    assert "too few members have the rows for a secure sum" in ended.out
    assert f"only its local forecast, as in a study until {NAMES[2]!r}" in ended.out


def test_the_command_hides_risks_unless_it_gets_a_limit_of_open_updates(tmp_path):
    subjects([30] * 3).to_csv(table := tmp_path / "cases.csv", index=False)
    asked = ("simulate", str(table), "--task", "risk", "--jobs", "1")
    assert called(*asked).out.splitlines()[1] == HEADING
    document = called(*asked, "--min-events", "2", "--json").document
    assert document["privacy"] == "open"
    assert WhyOpen.OPEN_LIMITS.value in document["privacy_heading"]


@pytest.mark.slow
def test_the_command_that_is_proposed_for_logs_with_few_alarms_keeps_them_hidden(tmp_path):
    files = [str(tmp_path / f"plant {number}.csv") for number in range(3)]
    for seed, file in enumerate(files):
        machine_log(np.random.default_rng(seed), alarms=3).to_csv(file, index=False)
    refused = called("simulate", *files, "--task", "risk", "--target", "alarm", "--jobs", "1")
    ended = called(*shlex.split(refused.err.splitlines()[-1])[1:])
    assert ended.code == 0, ended.err
    assert HEADING in ended.out
