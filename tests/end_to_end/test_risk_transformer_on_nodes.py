"""Four node processes train the Transformer on generated recordings, and a member predicts with it."""

from __future__ import annotations

import signal
from collections.abc import Iterator
from pathlib import Path

import pandas as pd
import pytest
from support.harness.command_line import PROGRAM
from support.harness.node_processes import Running, called
from support.risk.beat_files import SITES, patients

import ledgerfed as lf
from ledgerfed.data.metrics import auroc

SECONDS = 900
ROUNDS = 3

pytestmark = [pytest.mark.integration, pytest.mark.ci, pytest.mark.torch, pytest.mark.timeout(2400)]


@pytest.fixture
def nodes(tmp_path, monkeypatch) -> Iterator[dict[str, Running]]:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    for site, unlike in (SITES | {"new": {}}).items():
        outcomes, files = patients(tmp_path / "recordings", site, **unlike)
        outcomes.to_csv(f"{site}.csv", index=False)
        files.to_csv(f"{site}-ecg.csv", index=False)
    running: dict[str, Running] = {}
    yield running
    for node in running.values():
        node.end(signal.SIGKILL)


def done(line: str):
    ended = called(*line.split())
    assert ended.code == 0, ended.err
    return ended


def started(line: str) -> Running:
    return Running(*PROGRAM, *line.split(), "--poll", "0.5", "--json")


def test_members_train_on_their_recordings_and_predict_with_a_stated_weight(nodes) -> None:
    said = done(
        "init north.csv --task risk --modality ecg=north-ecg.csv --client transformer --publish-units "
        "--privacy open"
    )
    assert "your rounded means and spreads" in " ".join(said.out.split())
    settings = Path("federation.toml")
    settings.write_text(settings.read_text().replace("options = {}", "options = {steps = 30}"))
    nodes["north"] = started("up")
    nodes["north"].expect(lambda line: "are held out" in line["detail"], SECONDS)
    partners = [*SITES][1:]
    for site in partners:
        line = done(f"invite {site}").out.removeprefix("ledgerfed ")
        nodes[site] = started(
            f"{line} {site}.csv --modality ecg={site}-ecg.csv --dir {site} --option steps=30"
        )
    for site in partners:
        nodes[site].expect(lambda line: line["event"] == "asked", SECONDS)
    done(f"approve {' '.join(partners)} --yes")
    nodes["south"].expect(lambda line: line["event"] == "round" and line["round"] >= ROUNDS, SECONDS)
    for node in reversed(nodes.values()):
        node.end()
        assert "Traceback" not in "".join(node.errors)

    asked, new = "predict new.csv --modality ecg=new-ecg.csv --dir south", pd.read_csv("new.csv")
    weight = done(f"{asked} --json").document["transformer_weight"]
    assert f"the Transformer has a weight of {weight:.0%}" in done(asked).out
    assert "ensemble" in done("model --dir south").out
    member = lf.open("south")
    risks = member.predict(new, {"ecg": "new-ecg.csv"})
    assert (
        min(auroc(new.y.to_numpy(float), risks[name].to_numpy()) for name in ("risk", "risk-transformer"))
        > 0.95
    )
    assert member.rounds().admitted.max() == len(SITES)

    Path("south.csv").unlink()
    without = done(f"{asked} --json").document
    assert (without["transformer_weight"], set(without["risks"]["risk-linear"])) == (1, {None})
    assert "own outcomes are not used" in without["notes"][0]
