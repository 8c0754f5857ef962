"""Four node processes forecast with a sensor that one of them lacks."""

from __future__ import annotations

import json
import signal
from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pytest
from support.forecast.sensor_tables import DAYS, LACKS, NAMES, Plants
from support.harness.command_line import PROGRAM
from support.harness.node_processes import Running, called

import ledgerfed as lf
from ledgerfed.tasks.forecast.model.accuracy import newest_forecasts

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(900)]

FOUNDER, *PARTNERS = NAMES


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


def await_event(node: Running, event: str, number: int = 0, after: int = 0) -> None:
    node.expect(lambda line: line["event"] == event and (line.get("round") or 0) >= number, after=after)


def found(plants: Plants, nodes: dict[str, Running]) -> None:
    run("init", *plants.arguments(FOUNDER), "--privacy", "open")
    options = "--poll", "0.3", "--json", "--dir"
    nodes[FOUNDER] = Running(*PROGRAM, "up", *options, FOUNDER)
    await_event(nodes[FOUNDER], "partners")
    for name in PARTNERS:
        invitation = lf.invite(name, directory=FOUNDER)
        nodes[name] = Running(*PROGRAM, "join", invitation, *plants.arguments(name), *options, name)
    for name in PARTNERS:
        await_event(nodes[name], "key")
    run("approve", *PARTNERS, "--yes", "--dir", FOUNDER)


def next_value(name: str) -> float:
    return json.loads(run("forecast", "--dir", name, "--horizon", "1", "--json"))["forecast"]["ledgerfed"][0]


@pytest.mark.parametrize("finer", [False, True], ids=["a column", "a file on a finer clock"])
def test_forecasts_follow_the_sensor_and_the_member_without_it_takes_part(
    tmp_path: Path, nodes: dict[str, Running], finer: bool
) -> None:
    plants = Plants(tmp_path, finer)
    for name in NAMES:
        plants.write(name)
    found(plants, nodes)
    for node in nodes.values():
        await_event(node, "forecast", 1)
    expected = {name: plants.write(name, DAYS + 1) for name in NAMES}
    for node in nodes.values():
        await_event(node, "forecast", 2)

    having = [name for name in NAMES if name != LACKS]
    for name in having:
        assert newest_forecasts(tmp_path / name)["ledgerfed"].iloc[0] == pytest.approx(
            expected[name], abs=1.5
        )
        assert lf.open(name).accuracy()["ledgerfed"].iloc[0] < 4
    assert any("your forecasts do without it" in line.get("detail", "") for line in nodes[LACKS].said)
    assert next_value(LACKS) == pytest.approx(100, abs=5)

    said = len(nodes["south"].said)
    corrected = plants.write("south", DAYS + 1, newest=2.0)
    await_event(nodes["south"], "forecast", after=said)
    assert newest_forecasts(tmp_path / "south")["ledgerfed"].iloc[0] == pytest.approx(corrected, abs=1.5)

    run("audit", "export", "--dir", FOUNDER, "-o", "bundle.zip")
    for node in reversed(nodes.values()):
        node.end()
    report = json.loads(run("audit", "verify", "bundle.zip", "--json"))
    assert report["passed"]
    assert [entry["admitted"] for entry in report["rounds"][:2]] == [[0, 1, 2, 3]] * 2

    errors = [plants.write(name, DAYS + more) - next_value(name) for name in having for more in range(2, 7)]
    assert np.sqrt(np.mean(np.square(errors))) < 0.7  # of the expected value; about 10 without the sensor
