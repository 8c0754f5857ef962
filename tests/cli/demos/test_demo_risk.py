"""The risk federation of the demonstration keeps its promises."""

from __future__ import annotations

import shutil
from pathlib import Path
from typing import Any

import pandas as pd
import pytest
from support.harness.node_processes import called

from ledgerfed.cli.demos.workspace import discard
from ledgerfed.errors import ConfigurationError
from ledgerfed.node.runtime.storage.directory import require_founded

Demonstration = tuple[Path, dict[str, Any]]
RISK = ("demo", "--task", "risk", "--seed", "3", "--dir")
TEST_ROUND = 3
"""The round in which each hidden direction is tested against the sum of all."""


def test_updates_are_hidden_and_the_flipper_is_named_but_no_honest_one(demonstration: Demonstration) -> None:
    risk = demonstration[1]["risk"]
    assert require_founded(demonstration[0] / "risk").config.privacy is not None
    (flipper,) = map(risk["members"].index, risk["hostile"])
    assert risk["converged"] is True
    assert len(risk["rounds"]) > TEST_ROUND
    assert not any(entry["rejected"] for entry in risk["rounds"][: TEST_ROUND - 1])
    for entry in risk["rounds"][TEST_ROUND:]:
        assert [refused["node"] for refused in entry["rejected"]] == [flipper]
        assert len(entry["admitted"]) == len(risk["members"]) - 1


def test_the_report_has_the_title_of_the_study(demonstration: Demonstration) -> None:
    report = Path(demonstration[1]["risk"]["report"]).read_text("utf-8")
    assert "<title>Audit of the federation “Two-year risk in liver disease”" in report


def test_joining_comes_near_pooling_and_does_no_clear_harm_without_labs(demonstration: Demonstration) -> None:
    risk = demonstration[1]["risk"]
    loss = pd.DataFrame(risk["compare"]).pivot_table("log_loss", "member", "model")
    assert set(loss.index) == set(risk["members"]) - set(risk["hostile"])
    assert loss["federated"].mean() < loss["local"].mean()
    assert loss["federated"].mean() == pytest.approx(loss["centralized"].mean(), rel=0.1)
    low = pd.DataFrame(risk["compare"]).pivot_table("gain-lo-95", "member", "model")["federated"]
    assert set(risk["gain"]) == set(low.index[low > 0]) < set(loss.index[loss["federated"] < loss["local"]])
    assert [loss["federated"].idxmax()] == risk["without_labs"]
    high = pd.DataFrame(risk["compare"]).pivot_table("gain-hi-95", "member", "model")["federated"]
    assert high[risk["without_labs"][0]] > 0


@pytest.mark.slow
def test_a_second_run_tells_the_story_from_the_same_bundle(demonstration: Demonstration) -> None:
    directory, risk = demonstration[0], demonstration[1]["risk"]
    before, written = Path(risk["bundle"]).read_bytes(), Path(risk["bundle"]).stat().st_mtime_ns
    ended = called(*RISK, str(directory), "--details")
    assert ended.code == 0, ended.err
    assert Path(risk["bundle"]).read_bytes() == before
    assert Path(risk["bundle"]).stat().st_mtime_ns == written
    for said in (
        f"clinic-6 was rejected in round {TEST_ROUND}:",
        f"clinic-6 was left out in rounds {TEST_ROUND + 1} to {len(risk['rounds'])}:",
        "No clinic's update was ever published",
        f"VERIFIED: {len(risk['rounds'])} rounds",
        f"{len(risk['gain'])} of 5 honest clinics gain",
        f"{risk['risks']['risk'][0]:.1%}",
        risk["risks"]["reasons"][0],
        "no certified medical device",
        "replayed offline",
    ):
        assert said in ended.out
    assert "clinic-6" in Path(risk["report"]).read_text("utf-8")


@pytest.mark.slow
def test_a_damaged_bundle_is_not_replaced_but_fails_the_run(
    demonstration: Demonstration, tmp_path: Path
) -> None:
    copy = Path(shutil.copytree(demonstration[0], tmp_path / "copy"))
    bundle = copy / "risk" / "bundles" / "risk.zip"
    bundle.write_bytes(bundle.read_bytes()[:-100])
    ended = called(*RISK, str(copy))
    assert (ended.code, "NOT VERIFIED" in ended.out) == (3, True), ended.err


def test_starting_over_spares_a_file_that_was_put_into_the_risk_workspace(
    demonstration: Demonstration, tmp_path: Path
) -> None:
    copy = Path(shutil.copytree(demonstration[0], tmp_path / "copy"))
    (copy / "risk" / "thesis.txt").write_text("mine")
    (copy / "risk" / "risk-report.html").unlink()  # as if it had been interrupted
    for fresh in ((), ("--fresh",)):
        ended = called(*RISK, str(copy), *fresh)
        assert (ended.code, "thesis.txt" in ended.err) == (2, True)
    (copy / "risk" / "thesis.txt").unlink()
    assert called("key", "reader", "auditor", "--dir", str(copy)).code == 0
    discard(copy)
    assert not copy.exists()


@pytest.mark.parametrize("name", ["forecasts/mine.csv", "member-tables/labs.csv.old"])
def test_a_file_beside_those_of_the_first_member_is_spared(name: str, tmp_path: Path) -> None:
    (tmp_path / name).parent.mkdir()
    (tmp_path / name).write_text("mine")
    with pytest.raises(ConfigurationError, match=Path(name).name):
        discard(tmp_path)


def test_a_file_in_the_place_of_the_risk_workspace_is_spared(tmp_path: Path) -> None:
    (tmp_path / "risk").write_text("mine")
    with pytest.raises(ConfigurationError, match="something else too: risk"):
        discard(tmp_path)


@pytest.mark.parametrize(
    ("options", "said"),
    [
        (("--task", "both"), "'both'"),
        (("--task", "risk", "--rounds", "2"), "--rounds"),
        (("--port", "0"), "--serve"),
    ],
)
def test_options_that_do_not_go_together_are_named_before_any_work(
    options: tuple[str, ...], said: str, tmp_path: Path
) -> None:
    ended = called("demo", "--dir", str(tmp_path / "w"), *options)
    assert (ended.code, said in ended.err) == (2, True)
    assert not (tmp_path / "w").exists()


@pytest.mark.slow
def test_an_interrupted_run_begins_anew_and_ends_in_the_same_model(
    demonstration: Demonstration, tmp_path: Path
) -> None:
    copy = Path(shutil.copytree(demonstration[0], tmp_path / "copy"))
    shutil.rmtree(copy / "risk" / "bundles")
    ended = called(*RISK, str(copy), "--json")
    assert (ended.code, ended.document["verified"]) == (0, True), ended.err
    assert (
        ended.document["risk"]["rounds"][-1]["model_hash"]
        == (demonstration[1]["risk"]["rounds"][-1]["model_hash"])
    )
