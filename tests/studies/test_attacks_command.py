"""`python -m studies.attack_study`: a table, files, a check against committed figures."""

from __future__ import annotations

import json
import shutil
from pathlib import Path
from typing import Any

import pytest
from support.node_processes import called

from studies.attack_study.__main__ import main


def attack(directory: Path, *arguments: str, scenario: str = "industry") -> int:
    return main(["--quick", "--scenario", scenario, "--dir", str(directory), "--workers", "2", *arguments])


@pytest.fixture(scope="module")
def attacked(tmp_path_factory: pytest.TempPathFactory) -> tuple[Path, dict[str, Any]]:
    directory = tmp_path_factory.mktemp("attacks")
    assert attack(directory, "--plots") == 0
    return directory, json.loads((directory / "attacks.json").read_text("utf-8"))


@pytest.mark.slow
@pytest.mark.timeout(600)
def test_attacks_are_reported_in_files_and_pictures(attacked: tuple[Path, dict[str, Any]]) -> None:
    directory, kept = attacked
    assert {attack["scenario"] for attack in kept["attacks"]} == {"industry"}
    lines = (directory / "attacks.csv").read_text("utf-8").splitlines()
    assert len(lines) == 1 + sum(len(attack["trials"]) for attack in kept["attacks"])
    pictures = list(directory.glob("*.svg"))
    assert pictures
    assert all(path.read_text("utf-8").startswith("<?xml") for path in pictures)


@pytest.mark.slow
@pytest.mark.timeout(600)
def test_attacks_go_on_from_what_was_kept_and_are_checked(
    attacked: tuple[Path, dict[str, Any]], tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    directory, kept = attacked
    shutil.copytree(directory, tmp_path / "again")
    next((tmp_path / "again" / "parts").glob("attacks-industry-two-leaves*.json")).unlink()
    assert attack(tmp_path / "again", "--json", "--check", str(directory / "attacks.json")) == 0
    assert json.loads(capsys.readouterr().out.splitlines()[-1])["attacks"] == kept["attacks"]
    changed = json.loads((directory / "attacks.json").read_text("utf-8"))
    changed["attacks"][0]["trials"][0]["growth"] += 1
    (tmp_path / "changed.json").write_text(json.dumps(changed), "utf-8")
    assert attack(tmp_path / "again", "--check", str(tmp_path / "changed.json")) == 1
    assert "1 figures differ" in capsys.readouterr().err


@pytest.mark.slow
@pytest.mark.timeout(600)
def test_the_released_command_exits_with_3_and_spares_the_file_that_it_checks(
    attacked: tuple[Path, dict[str, Any]], tmp_path: Path
) -> None:
    shutil.copytree(attacked[0], tmp_path, dirs_exist_ok=True)
    results = tmp_path / "attacks.json"
    changed = json.loads(results.read_text("utf-8"))
    changed["attacks"][0]["trials"][0]["growth"] += 1
    results.write_text(json.dumps(changed), "utf-8")
    flags = "--attacks", "--quick", "--scenario", "industry", "--dir", str(tmp_path)
    assert called("evaluate", *flags, "--check", str(results)).code == 3
    assert json.loads(results.read_text("utf-8")) == changed


def test_attacks_on_what_does_not_exist_are_one_line(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert attack(tmp_path, scenario="finance") == 1
    assert "transit, health, industry, digits" in capsys.readouterr().err
    (tmp_path / "other.json").write_text('{"series": []}', "utf-8")
    assert attack(tmp_path, "--check", str(tmp_path / "other.json")) == 1
    wrong = capsys.readouterr().err
    assert "it needs attacks, digits, targets, without" in wrong
    assert len(wrong.splitlines()) == 1
