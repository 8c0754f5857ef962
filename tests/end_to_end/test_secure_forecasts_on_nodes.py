"""Four node processes forecast from secure sums; one of them has too few rows for a batch at first."""

from __future__ import annotations

import json
import signal
from collections.abc import Iterator
from pathlib import Path

import pytest
from support.forecast.sensor_tables import DAYS, LACKS, NAMES, Plants
from support.harness.command_line import PROGRAM
from support.harness.node_processes import Running, called

import ledgerfed as lf
from ledgerfed.tasks.forecast.model.accuracy import newest_forecasts

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(900)]

FOUNDER, *PARTNERS = NAMES
YOUNG = 60


@pytest.fixture
def nodes(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[dict[str, Running]]:
    monkeypatch.chdir(tmp_path)
    running: dict[str, Running] = {}
    yield running
    for node in running.values():
        node.end(signal.SIGKILL)


def run(*arguments: str) -> str:
    ended = called(*arguments)
    assert ended.code == 0, ended.err
    return ended.out


def await_event(node: Running, event: str, number: int = 0, saying: str = "") -> None:
    def fits(line: dict) -> bool:
        return (
            line["event"] == event and (line.get("round") or 0) >= number and saying in line.get("detail", "")
        )

    node.expect(fits)


def test_members_forecast_after_each_sum_and_new_rows_make_a_further_one(
    tmp_path: Path, nodes: dict[str, Running]
) -> None:
    plants = Plants(tmp_path, finer=True)
    for name in NAMES:
        plants.write(name, YOUNG if name == LACKS else DAYS)
    run("init", *plants.arguments(FOUNDER))
    options = "--poll", "0.3", "--json", "--dir"
    nodes[FOUNDER] = Running(*PROGRAM, "up", *options, FOUNDER)
    await_event(nodes[FOUNDER], "partners")
    for name in PARTNERS:
        invitation = lf.invite(name, directory=FOUNDER)
        nodes[name] = Running(*PROGRAM, "join", invitation, *plants.arguments(name), *options, name)
    for name in PARTNERS:
        await_event(nodes[name], "key")
    run("approve", *PARTNERS, "--yes", "--dir", FOUNDER)
    for node in nodes.values():
        await_event(node, "forecast", 2)
    await_event(nodes[FOUNDER], "no update", saying="the next is complete with the row of 2025-")
    await_event(nodes[LACKS], "no update", saying="Forecasting goes on")

    expected = {name: plants.write(name, DAYS + 100) for name in NAMES}
    for node in nodes.values():
        await_event(node, "forecast", 3)
    for name in NAMES[:3]:
        assert newest_forecasts(tmp_path / name)["ledgerfed"].iloc[0] == pytest.approx(
            expected[name], abs=1.5
        )
    asked = json.loads(run("forecast", "--dir", "south", "--horizon", "1", "--json"))["forecast"]
    member = lf.open("south")
    assert member.forecast(h=1)["ledgerfed"].iloc[0] == pytest.approx(asked["ledgerfed"][0])
    assert member.models().set_index("model")["weight"]["global"] > 0.1
    assert member.rounds()["admitted"].tolist()[:2] == [3, 3]
    assert "global" in run("models", "--dir", LACKS)

    run("audit", "export", "--dir", FOUNDER, "-o", "bundle.zip")
    for node in reversed(nodes.values()):
        node.end()
    report = json.loads(run("audit", "verify", "bundle.zip", "--json"))
    assert report["passed"]
    assert [entry["admitted"] for entry in report["rounds"][:2]] == [[0, 1, 2]] * 2
