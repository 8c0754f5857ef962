"""`ledgerfed evaluate --attacks` with its released flags: files, pictures, a check of the figures."""

from __future__ import annotations

import json
from importlib import import_module

import pytest
from support.consensus.attack_results import part, results, trial
from support.harness.node_processes import called

from ledgerfed.evaluation import pieces
from ledgerfed.evaluation.attacks.catalogue import ATTACKS


def attack(directory, *flags):
    return called("evaluate", "--attacks", "--quick", "--dir", str(directory), "--workers", "1", *flags)


@pytest.mark.slow
@pytest.mark.integration
def test_a_run_writes_files_and_pictures_and_goes_on_from_what_it_kept(tmp_path):
    first = json.loads(attack(tmp_path, "--scenario", "industry", "--plots", "--json").out.splitlines()[-1])
    assert {found["scenario"] for found in first["attacks"]} == {"industry"}
    assert len((tmp_path / "attacks.csv").read_text("utf-8").splitlines()) == 1 + len(first["attacks"])
    assert sorted(map(str, tmp_path.glob("*.svg"))) == sorted(first["plots"]) != []
    next((tmp_path / "parts").glob("attacks-industry-copy*.json")).unlink()
    again = attack(tmp_path, "industry", "--json", "--check", first["results"])
    assert again.code == 0
    assert json.loads(again.out.splitlines()[-1])["attacks"] == first["attacks"]


def test_a_check_that_fails_exits_with_3_and_spares_the_file_that_it_checks(tmp_path, monkeypatch):
    found = results(part("ALIE", trial(1)))
    documents = dict(enumerate([*found["without"], part("ALIE", trial(1, growth=2.0))]))
    monkeypatch.setattr(pieces, "compute", lambda *_: documents)
    (tmp_path / "attacks.json").write_text(json.dumps(found), "utf-8")
    ended = attack(tmp_path, "--check", str(tmp_path / "attacks.json"))
    assert ended.code == 3
    assert "1 figures differ" in ended.err
    assert json.loads((tmp_path / "attacks.json").read_text("utf-8")) == found


def test_the_scenario_digits_runs_the_study_of_gradient_vectors(tmp_path, monkeypatch):
    def compute(wanted, *_):
        about = {key: getattr(wanted[0].part, key) for key in ("defence", "concentration", "hostile")}
        return {0: about | {"trials": [{"attack": "IPM", "strength": "1", "seed": 0, "test": 0.5}]}}

    monkeypatch.setattr(pieces, "compute", compute)
    ended = attack(tmp_path, "--scenario", "digits")
    assert "50.0 (IPM 1)" in ended.out
    assert [row["accuracy"] for row in json.loads((tmp_path / "attacks.json").read_text())["digits"]] == [0.5]


def test_attacks_on_what_does_not_exist_are_one_line(tmp_path):
    assert "one of all, transit, health, industry" in attack(tmp_path, "--scenario", "finance").err
    (tmp_path / "other.json").write_text('{"series": []}', "utf-8")
    (wrong,) = attack(tmp_path, "--check", str(tmp_path / "other.json")).err.splitlines()
    assert "it needs attacks, digits, targets, without" in wrong


@pytest.mark.filterwarnings("ignore::FutureWarning")
def test_the_released_catalogue_is_todays():
    assert import_module("ledgerfed.evaluation.attack_study.catalogue").ATTACKS is ATTACKS
