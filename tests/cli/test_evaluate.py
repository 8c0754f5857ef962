"""`ledgerfed evaluate`: tables, results and a picture; what was done is kept; what goes wrong is one line."""

from __future__ import annotations

import json
import os
import signal
import subprocess
from pathlib import Path

import pytest
from support.harness.command_line import PROGRAM, Ended
from support.harness.node_processes import called
from support.harness.processes import started
from support.harness.waiting import PATIENCE, until


def quick(directory: Path, *arguments: str) -> Ended:
    return called("evaluate", "riders", "--quick", "--dir", str(directory), "--workers", "1", *arguments)


@pytest.mark.integration
@pytest.mark.slow
def test_a_quick_trial_measures_forecasts_beside_every_rival_and_is_kept(tmp_path: Path) -> None:
    ended = quick(tmp_path, "--json")
    assert ended.code == 0, ended.err
    ((line, rivals),) = ended.document["lines"].items()
    series = ended.document["series"]
    assert [one["line"] for one in series] == [line] * 4
    for rival, found in rivals.items():
        ratios = [one["together"] / one[rival] for one in series]
        assert 0.2 < min(ratios) <= found["ratio"] <= max(ratios) == found["worst"] < 5
    assert json.loads((tmp_path / "results.json").read_text("utf-8"))["series"] == series
    assert (tmp_path / "errors.png").read_bytes().startswith(b"\x89PNG")
    measures, with_open = ended.document["measures"]
    assert (measures["privacy"], with_open["privacy"]) == ("secure-sum", "open")
    assert measures["to_alone"] != with_open["to_alone"]
    assert json.loads((tmp_path / "results.json").read_text("utf-8"))["measures"] == [measures, with_open]
    assert measures["to_centralized"]["ratio"] == rivals["pooled"]["ratio"]
    assert measures["worst_member"] == rivals["alone"]["worst"]
    assert 1 <= measures["rounds_to_converge"] <= 5
    assert with_open["bytes_per_round"] > 100
    written = {kept: kept.stat().st_mtime_ns for kept in (tmp_path / "parts").iterdir()}
    assert len(written) == 2  # ledgerfed's part and the rivals'
    again = quick(tmp_path)
    assert again.code == 0, again.err
    assert f"| {line} |" in again.out
    assert f"| forecast: {line} |" in again.out
    assert {kept: kept.stat().st_mtime_ns for kept in (tmp_path / "parts").iterdir()} == written


@pytest.mark.slow
@pytest.mark.integration
def test_the_risk_task_has_the_four_measures_too(tmp_path: Path) -> None:
    ended = called("evaluate", "risk", "--json", "--dir", str(tmp_path), "--workers", "1")
    assert ended.code == 0, ended.err
    (hidden, found), (sums, rounds) = ended.document["measures"], ended.document["convergence"]
    assert (hidden["privacy"], hidden["bytes_per_round"]) == ("secure-sum", None)
    assert hidden["to_alone"]["high"] < 1
    assert hidden["rounds_to_converge"] == len(sums["errors"])
    assert found["to_alone"]["low"] < found["to_alone"]["ratio"] < found["to_alone"]["high"] < 1
    assert found["to_centralized"]["ratio"] == pytest.approx(1, abs=0.05)
    assert 1 < found["rounds_to_converge"] <= len(rounds["errors"])
    assert len(rounds["bytes"]) == found["members"] == 8


def test_unknown_data_name_the_known_ones(tmp_path: Path) -> None:
    ended = called("evaluate", "moon", "--dir", str(tmp_path / "e"))
    assert ended.code == 4
    assert "no data 'moon'; one of all, riders, newcomers, heart-rates, dryer-power" in ended.err
    assert not (tmp_path / "e").exists()


@pytest.mark.slow
@pytest.mark.integration
def test_an_interrupt_ends_without_a_traceback_and_leaves_nothing_torn(tmp_path: Path) -> None:
    command = [*PROGRAM, "evaluate", "heart-rates", "--dir", str(tmp_path), "--workers", "2"]
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
    with started(command, start_new_session=True, **pipes) as process:
        until((tmp_path / "parts").exists, needs=[process])
        os.killpg(process.pid, signal.SIGINT)
        _, err = process.communicate(timeout=PATIENCE)
    assert process.returncode == 130
    assert "Traceback" not in err
    for path in (tmp_path / "parts").glob("*.json"):
        json.loads(path.read_text("utf-8"))
