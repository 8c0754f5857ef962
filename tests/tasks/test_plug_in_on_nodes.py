"""A task of another package is founded, joined, run and audited on node processes."""

import json
import signal
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from support.harness.command_line import PROGRAM
from support.harness.node_processes import Running, called
from support.histories.second_verifier import verify_bundle

import ledgerfed as lf
from ledgerfed.membership import task

PARTNERS = ("south", "east", "west")
MEANS = {"pulse": 7.0, "weight": -3.0, "age": 5.0, "height": 1.5}
ROUNDS = 3

pytestmark = pytest.mark.integration


def done(line):
    ended = called(*line.split())
    assert ended.code == 0, ended.err
    return ended.out


def refusal(line):
    ended = called(*line.split())
    assert ended.code != 0
    assert "Traceback" not in ended.err
    return ended.err.splitlines()[-1]


@pytest.fixture
def nodes(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    rng = np.random.default_rng(1)
    for name in ("north", *PARTNERS):
        rows = {column: rng.normal(mean, 1, 200) for column, mean in MEANS.items()}
        pd.DataFrame(rows).to_csv(f"{name}.csv", index=False)
    running = {}
    yield running
    for node in running.values():
        node.end(signal.SIGKILL)


def started(line):
    return Running(*PROGRAM, *line.split(), "--poll", "0.2", "--json")


def hear(node, event, number=None):
    return node.expect(lambda line: line["event"] == event and number in (None, line.get("round")), 240)


@pytest.mark.slow
def test_a_plug_in_is_founded_joined_run_and_audited(nodes, installed, monkeypatch):
    installed()
    said = done("init north.csv --task means --option rate=0.5 --privacy open")
    assert "the means of pulse, weight, age, height" in said
    nodes["north"] = started(f"up --dir north --rounds {ROUNDS}")
    joins = {name: done(f"invite {name} --dir north").removeprefix("ledgerfed ") for name in PARTNERS}

    pd.read_csv("south.csv").drop(columns="age").to_csv("short.csv", index=False)
    assert "install it and name it with --task" in refusal(f"{joins['south']} south.csv --dir south")
    assert "runs the task 'means', not 'risk'" in refusal(
        f"{joins['south']} south.csv --dir south --task risk"
    )
    assert "needs the column 'age'" in refusal(f"{joins['south']} short.csv --dir south --task means")

    for name in PARTNERS:
        nodes[name] = started(f"{joins[name]} {name}.csv --task means --dir {name} --rounds {ROUNDS}")
    for name in PARTNERS:
        hear(nodes[name], "asked")
    done(f"approve {' '.join(PARTNERS)} --yes --dir north")
    for node in nodes.values():
        assert hear(node, "round", ROUNDS)["detail"] == "4 members trained together"
    for node in reversed(nodes.values()):
        node.end()

    pooled = pd.concat(pd.read_csv(f"{name}.csv") for name in ("north", *PARTNERS)).mean()
    assert lf.open("north") == lf.open("west") == pytest.approx(dict(pooled * (1 - 0.5**ROUNDS)), abs=0.1)
    assert "runs the task 'means'" in refusal("forecast --dir west")
    assert json.loads(done("status --dir west --json"))["task"] == "means"

    monkeypatch.setattr(task, "entry_points", lambda **_: ())  # an auditor needs no task
    task._registered.cache_clear()
    done("audit export --dir north -o bundle.zip")
    said = done("audit verify bundle.zip")
    assert "VERIFIED" in said
    assert "task means 1 is a plug-in" in said
    verify_bundle(Path("bundle.zip"))
