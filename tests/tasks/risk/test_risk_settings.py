"""A founder writes and reads the settings of a risk federation, and publishes its units only by choice."""

from __future__ import annotations

from pathlib import Path

import pandas as pd
import pytest
from support.harness.node_processes import called
from support.risk.risk_files import tables, write_site

from ledgerfed.membership.settings_file import read_founder
from ledgerfed.membership.task import settings_class
from ledgerfed.node.runtime.progress import CallbackReporter
from ledgerfed.tasks.risk.founding import settled_basis
from ledgerfed.tasks.risk.settings import RiskDecisions

INIT = (
    "init outcomes.csv --task risk --privacy open --modality labs=labs.csv --modality patients=patients.csv"
)
BY_HAND = """\
name = "wards"
task = "risk"
members = 4
[own]
data = "outcomes.csv"
address = "127.0.0.1:9100"
[modalities.patients]
data = "patients.csv"
"""
FILE = Path("federation.toml")


@pytest.fixture(autouse=True)
def _site(tmp_path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    write_site(tmp_path, 0)


def basis_now():
    Path("home").mkdir(exist_ok=True)
    return settled_basis(Path("home"), read_founder(FILE), CallbackReporter(lambda _: None))


def refusal(line: str) -> str:
    ended = called(*line.split())
    assert (ended.code != 0, ended.err.count("\n")) == (True, 1), ended.err
    return ended.err


def test_without_the_founders_choice_up_stops_and_config_show_lists_the_units() -> None:
    assert called(*INIT.split()).code == 0
    assert read_founder(FILE).modalities["labs"].chosen["encoder"] == "window"
    assert "publish_units = true" in refusal("up")
    assert not Path("ledgerfed-node/basis.json").exists()
    assert "patients: age" in called("config", "show").out


def test_new_rows_do_not_change_the_basis_but_other_settings_do() -> None:
    called(*INIT.split(), "--publish-units")
    first = basis_now()
    write_site(Path(), 1)
    assert basis_now() == first
    assert called("config", "show", "--dir", "home", "--json").document["basis"] == first.document()
    FILE.write_text(FILE.read_text().replace("min_events = 5", "min_events = 8"))
    assert basis_now().min_events == 8


def test_units_given_by_hand_are_the_ones_that_partners_get_and_no_file_is_named() -> None:
    FILE.write_text(BY_HAND + "units = {age = [50, 20]}\n")
    basis = basis_now()
    assert {(column.centre, column.scale) for column in basis.columns} == {("50", "20")}
    sent = RiskDecisions(name="wards", target="y", members=4, basis=basis).document()
    assert settings_class(sent).from_document(sent).basis == basis
    assert ".csv" not in str(sent)


@pytest.mark.parametrize(
    ("old", "new", "words"),
    [
        ('"risk"', '"rank"', "got 'rank'"),
        ("members = 4", "members = 4\nmin_events = 0", "min_events is a whole number"),
        ("members = 4", 'members = 4\npublish_units = "yes"', "publish_units is true or false"),
        ("members = 4", "members = 4\nmin_event = 3", "min_event"),
        ('data = "patients.csv"', "", "data in [modalities.patients]"),
        ('"patients.csv"', '"patients.csv"\nunits = {age = [50, 0]}', "the unit of 'age'"),
        ('"patients.csv"', '"patients.csv"\nweights = "0xab"', "names the weights 0xab"),
        ('"patients.csv"', '"nowhere.csv"', "nowhere.csv"),
    ],
)
def test_a_mistake_in_the_settings_gets_one_line(old: str, new: str, words: str) -> None:
    FILE.write_text(BY_HAND.replace(old, new))
    assert words in refusal("config show")


@pytest.mark.parametrize(
    ("line", "words"),
    [
        ("init outcomes.csv --task risk", "needs a modality"),
        ("init outcomes.csv --task risk --modality labs.csv", "NAME=PATH"),
        ("init outcomes.csv --task risk --modality a=labs.csv --modality a=patients.csv", "'a' twice"),
        ("init outcomes.csv --publish-units", "--task risk"),
        (f"{INIT} --file labs.csv", "never written over"),
        ("join lf1.x", "name your table"),
        ("simulate outcomes.csv --task risk --modality a=labs.csv -o labs.csv", "never written over"),
        ("simulate outcomes.csv --task risk --modality a=labs.csv --plot x.png", "--plot belongs"),
        ("simulate outcomes.csv --horizon soon", "got 'soon'"),
        ("predict", "there is no directory"),
    ],
)
def test_a_mistake_in_a_command_gets_one_line(line: str, words: str) -> None:
    assert words in refusal(line)


def test_no_command_writes_over_a_modality_that_the_settings_name() -> None:
    FILE.write_text(BY_HAND)
    assert "never written over" in refusal("backup patients.csv")


@pytest.mark.slow
def test_simulate_compares_members_and_writes_the_ranked_cases() -> None:
    sites = [tables(site) for site in range(4)]
    outcomes = (site["outcomes"].head(100).assign(ward=f"w{k}") for k, site in enumerate(sites))
    pd.concat(outcomes).to_csv("outcomes.csv", index=False)
    pd.concat(site["patients"] for site in sites).to_csv("patients.csv", index=False)
    sites[0]["outcomes"].tail(30).drop(columns="y").to_csv("cases.csv", index=False)
    line = "simulate outcomes.csv --task risk --modality patients=patients.csv --member-col ward"
    found = called(*line.split(), "--cases", "cases.csv", "-o", "risks.csv", "--json").document
    assert set(found["compare"]["member"]) >= {"w0", "w1", "w2", "w3"}
    written = pd.read_csv("risks.csv", dtype={"unique_id": str})
    assert set(written["unique_id"]) == set(sites[0]["outcomes"]["unique_id"].tail(30))
    assert written["risk"].is_monotonic_decreasing
