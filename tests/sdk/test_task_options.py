"""A setting that a task declares is offered wherever it applies, and arrives there."""

import inspect
import shlex
import tomllib
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from support.harness.node_processes import called
from typer.main import get_command

import ledgerfed as lf
from ledgerfed.cli.app import app
from ledgerfed.membership.settings_file import read_founder
from ledgerfed.options import Scope, setting, settings_of
from ledgerfed.sdk.task_options import HEADINGS, built_in

COMMANDS = get_command(app).commands
RISK = "init cases.csv --task risk --predictors age"
OPEN_RISK = f"{RISK} --privacy open"


@pytest.fixture(autouse=True)
def _tables(tmp_path, monkeypatch):
    """Generated patients, and a generated daily series."""
    monkeypatch.chdir(tmp_path)
    rng = np.random.default_rng(62)
    age = rng.normal(60, 10, 400).round()
    y = (rng.random(400) < 1 / (1 + np.exp((60 - age) / 8))).astype(int)
    pd.DataFrame({"age": age, "y": y, "member": [*"abcd"] * 100}).to_csv("cases.csv", index=False)
    days = pd.date_range("2024-01-01", periods=150)
    pd.DataFrame({"ds": days, "y": rng.normal(50, 3, 150)}).to_csv("days.csv", index=False)


def written(line):
    ended = called(*shlex.split(line))
    assert ended.code == 0, ended.err
    return tomllib.loads(Path("federation.toml").read_text())


def flags(command):
    return {spelling for parameter in command.params for spelling in parameter.opts}


@pytest.mark.parametrize("task", HEADINGS)
def test_each_setting_is_a_flag_and_a_keyword_wherever_a_federation_is_founded(task):
    declared = built_in(task, Scope.FOUNDING)
    for command in (COMMANDS["init"], COMMANDS["study"].commands["propose"]):
        assert {one.flag for one in declared.values()} <= flags(command)
    for function in (lf.init, lf.Consortium.propose, lf.Consortium.draft):
        assert declared.keys() <= inspect.signature(function).parameters.keys()


@pytest.mark.parametrize("task", ["risk", "network", "statistics"])
def test_each_setting_is_a_keyword_of_its_simulation(task):
    declared = built_in(task, Scope.SIMULATION)
    assert declared.keys() <= inspect.signature(getattr(lf, f"simulate_{task}")).parameters.keys()
    assert task == "statistics" or {one.flag for one in declared.values()} <= flags(COMMANDS["simulate"])


def test_help_lists_options_under_their_task():
    page = called("init", "--help").out
    of_risk = page.partition("\nRisk:\n")[2].partition("\n\n")[0]
    assert ("--min-events" in of_risk, "--top-k" in of_risk) == (True, False)
    assert page.index("--members") < page.index("\nStatistics:\n") < page.index("\nNetworks:\n")


@pytest.mark.parametrize(
    ("line", "wanted"),
    [
        (
            f"{OPEN_RISK} --ridge 0.5 --site-intercepts --no-nonlinear --min-events 7 --min-units 3",
            {"ridge": "0.5", "site_intercepts": True, "nonlinear": False, "min_events": 7, "min_units": 3},
        ),
        (RISK, {"fit": "descent", "batches": "auto"}),
        (f"{RISK} --privacy secure-sum --fit one-pass", {"fit": "one-pass"}),
        (f"{RISK} --privacy secure-sum --batches 3", {"fit": "one-pass", "batches": 3}),
        (
            "init days.csv --horizon 14 --unit riders --min-series 2 --every '3 days'",
            {"horizon": 14, "unit": "riders", "min_series": 2, "every": "3 days"},
        ),
    ],
)
def test_a_flag_arrives_in_the_file(line, wanted):
    document = written(line)
    assert {key: document[key] for key in wanted} == wanted
    assert read_founder(Path("federation.toml")).decisions.members == 4


def test_the_controls_of_a_plan_arrive_in_its_template():
    document = written("init cases.csv --task statistics --min-cell 10 --round-to 10")
    assert (document["min_cell"], document["round_to"], document["rows_per_column"]) == (10, 10, 10)


@pytest.mark.parametrize(
    ("line", "said"),
    [
        (f"{RISK} --min-units 0", "min_units is a whole number from 1 on, got 0"),
        (f"{RISK} --min-units 3", "--min-units concerns open updates"),
        (f"{OPEN_RISK} --batches 3", "--batches needs --privacy secure-sum"),
        (f"{OPEN_RISK} --fit one-pass", 'needs privacy "secure-sum"'),
        (f"{RISK} --privacy secure-sum --fit descent --batches 3", "leave one out"),
        (f"{RISK} --privacy secure-sum --fit newton", "got 'newton'"),
        (f"{RISK} --privacy secure-sum --delta 0.001", "delta needs epsilon"),
        (f"{RISK} --min-cell 3", "--min-cell belongs to --task statistics, and the task 'risk' has no use"),
        ("init days.csv --horizon soon", "horizon is a whole number, got 'soon'"),
        ("init days.csv --every often", "every is a time such as"),
        ("init days.csv --site-intercepts", "--site-intercepts belongs to --task risk"),
        ("simulate days.csv --no-nonlinear", "--nonlinear belongs to --task risk"),
        ("simulate cases.csv --task risk --bits 8", "--bits belongs to a Flower app"),
    ],
)
def test_a_setting_that_cannot_apply_gets_one_line(line, said):
    ended = called(*line.split())
    assert (ended.code, said in ended.err, len(ended.err.splitlines())) == (2, True, 1), ended.err
    assert not Path("federation.toml").exists()


@pytest.mark.slow
def test_the_flags_of_a_simulation_give_the_model_of_its_keywords():
    line = "simulate cases.csv --task risk --predictors age --site-intercepts --no-nonlinear --ridge 2 --json"
    fed = lf.simulate_risk("cases.csv", predictors="age", site_intercepts=True, nonlinear=False, ridge=2)
    assert called(*line.split()).document["rounds"]["model"][-1] == fed.model_hash
    assert fed.model_hash != lf.simulate_risk("cases.csv", predictors="age").model_hash


def test_a_setting_of_a_type_that_no_flag_spells_is_refused():
    @dataclass
    class Odd:
        when: complex = setting(0j, "When.")

    with pytest.raises(lf.ConfigurationError, match="the setting when has the type"):
        settings_of(Odd)
