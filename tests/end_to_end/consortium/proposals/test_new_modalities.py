"""A study gets the union of its members' modalities, by the commands that its refusals print."""

import re
import shlex
from dataclasses import replace
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from support.harness.node_processes import called

import ledgerfed as lf
from ledgerfed.audit.approved import require_as_approved
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import ConfigurationError, LedgerFedError, VerificationError
from ledgerfed.membership.studies.genesis import configuration_of, settings_of
from ledgerfed.protocol.charter import Charter
from ledgerfed.protocol.risk.basis import Shape
from ledgerfed.sdk.own_files import own_files
from ledgerfed.tasks.risk.cohort_files import own_tables

PATIENTS = 120
LABS, VITALS = {"labs": "labs.csv"}, {"vitals": "my vitals.csv"}
OPEN = {"privacy": "open", "publish_units": True}


@pytest.fixture
def members(sites, tmp_path, monkeypatch):
    """Three members, in a folder with generated outcomes and modalities."""
    monkeypatch.chdir(tmp_path)
    random, ids = np.random.default_rng(0), [f"p{k}" for k in range(PATIENTS)]
    outcomes = pd.DataFrame({"unique_id": ids, "ds": 9, "y": random.integers(2, size=PATIENTS)})
    outcomes.to_csv("outcomes.csv", index=False)
    attributes = outcomes.assign(age=random.normal(60, 9, PATIENTS), height=random.normal(170, 9, PATIENTS))
    attributes.to_csv("both.csv", index=False)
    attributes.drop(columns="height").to_csv("age.csv", index=False)
    rows = pd.DataFrame({"unique_id": np.repeat(ids, 3), "ds": [1, 2, 3] * PATIENTS})
    labs = rows.assign(lactate=random.lognormal(size=len(rows)), dose=np.repeat([20, 60], len(rows) // 2))
    labs.to_csv("labs.csv", index=False)
    rows.assign(pulse=random.normal(80, 9, len(rows))).to_csv("my vitals.csv", index=False)
    return tuple(lf.consortium(sites.home(name)) for name in ("north", "south", "east"))


def settings(sites, study):
    sites.share()
    return settings_of(sites.record("east", study).proposal)


def columns(sites, study, modality):
    return [replace(c, group=0) for c in settings(sites, study).basis.columns if c.modality == modality]


def run_printed(text, *more):
    """Run the last command in a text."""
    done = called(*shlex.split(re.findall("`ledgerfed (study [^`]*)`", text)[-1]), *more)
    assert done.code == 0, done.err
    return done.out


def refusal(sites, member, *files, **given):
    sites.share()
    with pytest.raises(ConfigurationError, match="'first' has no modality") as refused:
        member.studies["first"].approve(*files, **given)
    return str(refused.value)


@pytest.mark.ci
@pytest.mark.parametrize("mode", [{}, OPEN, {"epsilon": 2}])
def test_the_printed_commands_lead_every_member_into_one_study(sites, members, mode):
    north, south, east = members
    terms = {"invite": "south,east", "least": 2} if mode is OPEN else {}
    north.propose("first", "outcomes.csv", task="risk", modalities=LABS, purpose="Predict", **mode, **terms)
    pd.read_csv("outcomes.csv").rename(columns={"ds": "the day"}).to_csv("own.csv", index=False)
    pd.read_csv("my vitals.csv").rename(columns={"ds": "the day"}).to_csv("v.csv", index=False)
    run_printed(refusal(sites, south, "own.csv", time="the day", modalities={"vitals": "v.csv"}))
    first, second = settings(sites, "first"), settings(sites, "first-2")
    assert second.basis.modalities == ("vitals", "labs")
    assert (second.privacy, second.basis.encodings[1]) == (first.privacy, first.basis.encodings[0])
    assert columns(sites, "first-2", "labs") == columns(sites, "first", "labs")
    before, after = (sites.record("east", name).proposal for name in ("first", "first-2"))
    assert ({*before.invited}, before.least, before.purpose) == ({*after.invited}, after.least, after.purpose)

    said = run_printed(refusal(sites, east, "outcomes.csv", modalities=VITALS), "--yes")
    assert "you have approved 'first-2'" in said
    assert ("only over the members that have it" in said) == (mode is not OPEN)
    shown = called("study", "show", "first-2", "--dir", str(sites.home("north"))).out
    said = run_printed(shown.partition("with your earlier files")[0], "--yes")
    run_printed(said.partition("withdraws it")[0])
    assert [*own_files(sites.record("north", "first-2").folder).modalities] == ["labs"]
    assert north.studies["first"].status.state == "withdrawn"


@pytest.mark.ci
def test_a_third_modality_builds_on_the_second_and_the_first_proposer_names_no_file_again(sites, members):
    north, south, east = members
    north.propose("first", "outcomes.csv", task="risk", modalities=LABS, regime="dose", purpose="Predict")
    run_printed(refusal(sites, south, "outcomes.csv", modalities=VITALS))
    run_printed(refusal(sites, east, "outcomes.csv", modalities={"watch": "my vitals.csv"}))
    assert {*settings(sites, "first-3").basis.modalities} == {"labs", "vitals", "watch"}
    assert len(settings(sites, "first-3").basis.points) == 2
    assert columns(sites, "first-3", "labs") == columns(sites, "first", "labs")
    north.studies["first-3"].approve()
    assert [*own_files(sites.record("north", "first-3").folder).modalities] == ["labs"]


@pytest.mark.ci
@pytest.mark.parametrize("table", ["age.csv", "outcomes.csv"])
def test_predictors_beside_the_outcomes_stay_though_the_proposer_lacks_them(sites, members, table):
    north, south, _ = members
    north.propose("first", "both.csv", task="risk", purpose="Predict")
    run_printed(refusal(sites, south, table, modalities=VITALS))
    assert columns(sites, "first-2", "attributes") == columns(sites, "first", "attributes")


@pytest.mark.slow
def test_kept_columns_follow_the_successors_settings_and_share_its_width(sites, members, monkeypatch):
    north, south, _ = members
    north.propose("first", "outcomes.csv", task="risk", modalities=LABS, purpose="Predict")
    assert any(column.log_shift and column.coarse for column in columns(sites, "first", "labs"))
    again = {"predecessor": "first", "modalities": VITALS, "purpose": "More", **OPEN}
    south.propose("plain", "outcomes.csv", ridge=0, **again)
    plain = columns(sites, "plain", "labs")
    assert not any(one.log_shift or one.coarse or one.shape is Shape.DEVIATION for one in plain)
    monkeypatch.setattr("ledgerfed.tasks.risk.model.features.offers.MOST_COLUMNS", 6)
    south.propose("narrow", "outcomes.csv", **again)
    narrow = settings(sites, "narrow").basis.columns
    assert len(narrow) <= 6
    assert {column.feature.partition(".")[0] for column in narrow} == {"lactate", "dose", "pulse"}


def with_table(member, text, *files, **given):
    member.draft("first", *files, write="f.toml", **given)
    Path("f.toml").write_text(f"{Path('f.toml').read_text()}\n[modalities.vitals]\n{text}\n")


def test_a_modality_is_described_by_variables_and_units(sites, members):
    north, south, _ = members
    described = (
        'variables = ["pulse", "rhythm"]\nunits = {pulse = [80, 15]}\nlevels = {rhythm = ["sinus", "af"]}'
    )
    with_table(north, described, "age.csv", task="risk")
    north.propose("first", file="f.toml", purpose="Predict")
    units = {one.feature: (one.centre, one.scale) for one in columns(sites, "first", "vitals")}
    assert (units["pulse.last"], units["rhythm=af"]) == (("80", "15"), ("0", "0.5"))
    south.studies["first"].approve("outcomes.csv", modalities=VITALS)


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    ("table", "words"),
    [
        ('variables = ["pulse"]', "'pulse' needs a centre and a scale"),
        ("units = {pulse = [80, 15]}", "list its `variables` instead"),
        ("variables = 3", "is a list such as"),
        ('variables = ["x"]\nencoder = "image"', "which the encoder 'image' needs"),
        ('variables = ["x"]\ncategories = ["x"]', "list their `levels`"),
        ('kept = true\nencoder = "window"\ndata = "labs.csv"', "without `data`"),
        ('kept = true\nencoder = "window"\nkept_columns = [{feature = 1}]', "kept_columns in"),
    ],
)
def test_a_wrong_description_is_refused_with_its_remedy(members, table, words):
    with_table(members[0], table, "age.csv", task="risk")
    with pytest.raises(LedgerFedError, match=words):
        members[0].draft("first", file="f.toml")


@pytest.fixture
def series(members):
    """Generated series, each of which follows a modality of its own."""
    days, random = pd.date_range("2024-01-01", periods=300), np.random.default_rng(1)
    for name in ("rain", "pulse"):
        cause = random.normal(size=300)
        pd.DataFrame({"ds": days, name: cause}).to_csv(f"{name}.csv", index=False)
        visits = 100 + 9 * np.roll(cause, 1) + random.normal(size=300)
        pd.DataFrame({"ds": days, "visits": visits}).to_csv(f"by-{name}.csv", index=False)
    return members


@pytest.mark.ci
def test_a_forecast_gets_the_covariates_of_both_members(sites, series):
    north, south, _ = series
    north.propose("first", "by-rain.csv", modalities={"weather": "rain.csv"}, purpose="Plan `it`")
    run_printed(refusal(sites, south, "by-pulse.csv", modalities={"vitals": "pulse.csv"}))
    first, second = settings(sites, "first"), settings(sites, "first-2")
    assert sites.record("east", "first-2").proposal.purpose == "As first, with vitals"
    assert second.modalities == ("weather", "vitals")
    assert (second.encodings[0], second.observed[0]) == (first.encodings[0], first.observed[0])
    north.studies["first-2"].approve()


@pytest.mark.slow
def test_a_forecasts_modality_is_described_by_its_variables(sites, series):
    north, south, _ = series
    with_table(north, 'variables = ["pulse"]', "by-rain.csv")
    text = (
        'observed = [{modality = "vitals", column = "pulse.mean", lags = [1]}]\n' + Path("f.toml").read_text()
    )
    Path("f.toml").write_text(text.replace("pulse.mean", "pulse"))
    with pytest.raises(ConfigurationError, match=r"makes pulse\.mean, pulse\.last"):
        north.draft("first", file="f.toml")
    Path("f.toml").write_text(text)
    north.propose("first", file="f.toml", purpose="Plan")
    sites.share()
    south.studies["first"].approve("by-pulse.csv", modalities={"vitals": "pulse.csv"})


@pytest.mark.ci
def test_a_member_without_the_predictors_beside_the_outcomes_predicts_from_its_own_modality(sites, members):
    north, south, _ = members
    north.propose("first", "both.csv", task="risk", purpose="Predict")
    run_printed(refusal(sites, south, "outcomes.csv", modalities=VITALS))
    basis = settings(sites, "first-2").basis
    assert [*own_tables(Source("outcomes.csv"), VITALS, basis).modalities] == ["vitals"]
    assert [*own_tables(Source("age.csv"), VITALS, basis).modalities] == ["attributes", "vitals"]


@pytest.mark.slow
def test_an_event_log_keeps_its_horizon_and_both_modalities(sites, members):
    north, south, _ = members
    north.propose("first", "outcomes.csv", task="risk", modalities=LABS, horizon=7, purpose="Predict")
    run_printed(refusal(sites, south, "outcomes.csv", modalities=VITALS))
    first, second = (settings(sites, name).basis for name in ("first", "first-2"))
    assert replace(second, columns=first.columns, encodings=second.encodings[1:]) == first
    north.studies["first-2"].approve()


@pytest.mark.ci
def test_approvals_add_the_rules_that_their_members_have_read(sites, members):
    north, south, east = members
    north.propose("first", "outcomes.csv", task="risk", modalities=LABS, interactions=True, purpose="Predict")
    sites.share()
    again = {"predecessor": "first", "modalities": VITALS}
    south.propose("both", "outcomes.csv", interactions=True, purpose="More", **again)
    proposed = settings(sites, "both").basis.rules
    assert {rule.modality for rule in proposed} == {"vitals"}

    place = "--dir", str(sites.home("north"))
    shown = called("study", "show", "both", "--data", "outcomes.csv", "--modality", "labs=labs.csv", *place)
    read = north.studies["both"].show("outcomes.csv", modalities=LABS).rules
    assert 10 < len(read) <= 26  # five are invited
    assert all(f"\n  {rule}\n" in shown.out for rule in read)
    assert north.studies["both"].approve().own.rules == read
    assert east.studies["both"].approve("outcomes.csv", modalities=LABS, rules=False).own.rules == ()
    assert east.studies["both"].approve("outcomes.csv").own.rules == ()

    sites.share()
    record = sites.record("east", "both")
    charter = Charter(record.signed, tuple(record.approvals(record.invited)))
    config = configuration_of(charter)
    assert [rule.label for rule in config.risk.rules if rule.modality == "labs"] == [*read]
    assert [rule for rule in config.risk.rules if rule.modality == "vitals"] == [*proposed[: 128 - len(read)]]
    require_as_approved(record.proposal, config, charter.rules)
    with pytest.raises(VerificationError, match="another plan"):
        require_as_approved(record.proposal, config)

    south.propose("none", "outcomes.csv", purpose="More", **again)
    assert not settings(sites, "none").basis.rules
    assert north.studies["none"].approve().own.rules == ()


@pytest.mark.ci
def test_a_modality_that_does_nothing_for_the_proposer_stays_and_a_member_can_drop_its_own(sites, series):
    north, south, _ = series
    north.propose("first", "by-rain.csv", modalities={"vitals": "pulse.csv"}, purpose="Plan")
    assert settings(sites, "first").modalities == ("vitals",)
    south.studies["first"].approve("by-pulse.csv", modalities={"vitals": "pulse.csv"})
    folder = sites.record("south", "first").folder
    assert [*own_files(folder).modalities] == ["vitals"]

    done = called(
        "study", "approve", "first", "--modality", "vitals=", "--yes", "--dir", str(sites.home("south"))
    )
    assert "your forecasts do without it" in done.err
    assert (own_files(folder).modalities, Path(own_files(folder).source.place).name) == ({}, "by-pulse.csv")
    with pytest.raises(LedgerFedError, match="no modality 'vitals' to drop"):
        south.studies["first"].approve(modalities={"vitals": ""})


@pytest.mark.ci
def test_the_printed_successor_runs_where_the_target_has_another_heading(sites, series):
    north, south, _ = series
    north.propose("first", "by-rain.csv", purpose="Plan")
    pd.read_csv("by-pulse.csv").rename(columns={"visits": "Besuche"}).to_csv("own.csv", index=False)
    run_printed(refusal(sites, south, "own.csv", modalities={"vitals": "pulse.csv"}))
    assert settings(sites, "first-2").modalities == ("vitals",)
    north.studies["first-2"].approve()


@pytest.mark.ci
def test_a_study_of_series_does_not_speak_of_patients(sites, series):
    north, _, _ = series
    north.propose("first", "by-rain.csv", purpose="Plan")
    said = sites.done("north", "study", "propose", "second", "by-rain.csv", "--purpose", "Plan more")
    said += sites.done("north", "study", "show", "second", "--data", "by-rain.csv")
    assert "In which other studies these series are" in said
    assert not re.findall(".*patient.*", said)
