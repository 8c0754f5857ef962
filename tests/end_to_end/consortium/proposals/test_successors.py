"""A successor starts from a study's settings, which any member has, and shows what differs."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from support.risk.trial_tables import trial

import ledgerfed as lf
from ledgerfed.errors import ConfigurationError
from ledgerfed.membership import task
from ledgerfed.membership.studies.genesis import settings_of

PLAN = """\
min_cell = 3
[columns]
AGE = {range = [0.5, 120], skewed = true}
SEX = {levels = ["F", "M"]}
DAYS = {range = [0, 400]}
DIED = {range = [0, 1]}
[[analysis]]
kind = "describe"
columns = ["AGE"]
by = "SEX"
[[analysis]]
kind = "kaplan_meier"
time = "DAYS"
event = "DIED"
[[analysis]]
kind = "cox"
formula = "DAYS ~ AGE"
event = "DIED"
[[analysis]]
name = "odds"
kind = "glm"
formula = "DIED ~ AGE"
family = "binomial"
"""
CHANGE = """\
[columns]
WEIGHT = {range = [20, 200]}
[[analysis]]
name = "odds"
kind = "glm"
formula = "DIED ~ AGE + WEIGHT"
family = "binomial"
"""


@pytest.fixture
def pair(sites, tmp_path, monkeypatch):
    """Two members, in a folder with a generated table of patients."""
    monkeypatch.chdir(tmp_path)
    random = np.random.default_rng(0)
    rows = trial(120, "A")[["AGE", "DIED"]].assign(
        SEX=random.choice(["F", "M"], 120),
        WEIGHT=random.normal(80, 9, 120),
        DAYS=random.integers(1, 400, 120),
    )
    rows.to_csv("rows.csv", index_label="unique_id")
    return tuple(lf.consortium(sites.home(name)) for name in ("north", "south"))


def settings(sites, study):
    sites.share()
    return replace(settings_of(sites.record("east", study).proposal), name="any")


@pytest.mark.ci
def test_a_plan_comes_back_whole_and_takes_one_more_variable(sites, pair):
    north, south = pair
    Path("plan.toml").write_text(PLAN), Path("change.toml").write_text(CHANGE)
    north.propose("first", "rows.csv", task="statistics", options={"plan": "plan.toml"}, purpose="Describe")
    sites.share()
    south.propose("same", "rows.csv", predecessor="first", purpose="Again")
    assert settings(sites, "same") == settings(sites, "first")
    south.propose("more", predecessor="same", options={"plan": "change.toml"}, purpose="Adjust for weight")
    sites.share()
    shown = north.studies["more"].show()
    assert shown.summary.predecessor == "same"
    assert shown.differences == (
        "changes analysis odds to binomial regression DIED ~ AGE + WEIGHT, an intercept for each member; "
        "it was binomial regression DIED ~ AGE, an intercept for each member",
        "adds column WEIGHT: 20 to 200",
    )


@pytest.mark.ci
def test_a_risk_model_keeps_its_terms_and_gains_or_loses_predictors_and_modalities(sites, pair):
    north, south = pair
    pd.read_csv("rows.csv")[["unique_id", "DAYS"]].to_csv("stay.csv", index=False)
    north.draft("first", "rows.csv", task="risk", target="DIED", predictors=["AGE,SEX"], write="f.toml")
    Path("f.toml").write_text(Path("f.toml").read_text().replace('ridge = "auto"', 'ridge = "2"'))
    north.propose("first", file="f.toml", purpose="Predict")
    sites.share()
    south.propose("same", "rows.csv", predecessor="first", purpose="Again")
    assert settings(sites, "same") == settings(sites, "first")
    changes = {"predictors": ["WEIGHT"], "ignore": ["sex"], "modalities": {"stay": "stay.csv"}}
    more = south.propose("more", predecessor="same", purpose="More", **changes).show()
    assert [line.partition(":")[0] for line in more.differences if "ranges" not in line] == [
        "adds predictor WEIGHT of attributes",
        "adds modality stay",
        "adds predictor DAYS of stay",
        "leaves out predictor SEX of attributes",
    ]
    sites.share()
    without = north.draft("less", "rows.csv", predecessor="more")
    assert not without.differences
    assert "kept for the members that have it: the modality 'stay'" in without.notes
    with pytest.raises(ConfigurationError, match="no predictor 'HEIGHT' to ignore"):
        south.draft("wrong", predecessor="more", ignore=["HEIGHT"])
    with pytest.raises(ConfigurationError, match="runs the task 'risk'"):
        south.draft("wrong", predecessor="more", task="statistics")


@pytest.mark.ci
def test_a_forecast_keeps_its_settings_and_gains_a_modality_that_helps(sites, pair):
    north, south = pair
    days, rain = pd.date_range("2024-01-01", periods=300), np.random.default_rng(1).normal(size=300)
    pd.DataFrame({"ds": days, "rain": rain}).to_csv("weather.csv", index=False)
    pd.DataFrame({"ds": days, "riders": 100 + 9 * np.roll(rain, 1) + np.sin(rain * 50)}).to_csv(
        "r.csv", index=False
    )
    north.draft("first", "r.csv", write="f.toml")
    Path("f.toml").write_text(Path("f.toml").read_text().replace("horizon = 7", "horizon = 3"))
    north.propose("first", file="f.toml", purpose="Plan")
    sites.share()
    more = south.propose(
        "more", "r.csv", predecessor="first", modalities={"weather": "weather.csv"}, purpose="Rain"
    )
    assert {line.split()[1] for line in more.show().differences} == {"covariate", "modality"}
    south.propose("same", predecessor="more", purpose="Again")
    assert settings(sites, "same") == settings(sites, "more")
    assert settings(sites, "same").horizon == 3


@pytest.fixture
def plug_in(monkeypatch):
    monkeypatch.syspath_prepend(Path(__file__).parents[3] / "tasks" / "plug_in")
    task._registered.cache_clear()
    yield
    task._registered.cache_clear()


@pytest.mark.usefixtures("plug_in")
def test_a_plug_in_is_succeeded_only_by_a_member_that_names_it(sites, pair):
    north, south = pair
    first = north.propose("first", "rows.csv", task="means", privacy="open", purpose="Average")
    assert first.status.privacy == "open"
    sites.share()
    with pytest.raises(ConfigurationError, match="name it with --task"):
        south.draft("second", "rows.csv", predecessor="first")
    made = south.draft(
        "second", "rows.csv", predecessor="first", task="means", privacy="open", gossip_steps=2
    )
    assert made.differences == ("adds gossip_steps: 2",)
    south.propose(
        "second",
        "rows.csv",
        predecessor="first",
        task="means",
        privacy="open",
        gossip_steps=2,
        purpose="Gossip",
    )
    sites.share()
    unloaded = north.studies["second"].show()  # north has named the plug-in only for the first
    assert not unloaded.disclosure.is_complete
    assert [line.split()[1] for line in unloaded.differences] == ["name", "plan"]


@pytest.mark.slow
def test_a_successor_changes_the_settings_that_are_named_and_no_other(sites, pair):
    north, _ = pair
    risk = {"task": "risk", "target": "DIED", "predictors": "AGE", "privacy": "open", "publish_units": True}
    north.propose("first", "rows.csv", **risk, site_intercepts=True, min_units=3, purpose="Predict")
    sites.share()
    north.propose(
        "second", predecessor="first", privacy="open", publish_units=True, ridge=2, purpose="Shrink"
    )
    basis = settings(sites, "second").basis
    assert (float(basis.ridge), basis.site_intercepts, basis.min_units) == (2, True, 3)


def test_an_approval_of_a_successor_takes_the_files_of_its_predecessor(sites, pair):
    north, south = pair
    Path("plan.toml").write_text(PLAN)
    north.propose("first", "rows.csv", task="statistics", options={"plan": "plan.toml"}, purpose="Describe")
    north.propose("again", predecessor="first", purpose="Again")
    sites.share()
    with pytest.raises(ConfigurationError, match="name your table"):
        south.studies["again"].approve()
    south.studies["first"].approve("rows.csv")
    assert south.studies["again"].approve().own.size == 128
