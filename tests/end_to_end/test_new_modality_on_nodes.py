"""A partner brings a new modality to a federation that `init` has made, by the command that `join` prints."""

import re
import shlex

import numpy as np
import pandas as pd
import pytest
from support.harness.command_line import PROGRAM
from support.harness.node_processes import Running, called

import ledgerfed as lf

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(900)]


def run(line):
    ended = called(*shlex.split(line))
    assert ended.code == 0, ended.err


def hears(node, event, **fields):
    node.expect(lambda line: line["event"] == event and fields.items() <= line.items())


def test_both_members_forecast_from_their_own_modality(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    days, random = pd.date_range("2024-01-01", periods=300), np.random.default_rng(1)
    for member, name in {"north": "rain", "south": "pulse"}.items():
        cause = np.append(random.normal(size=299), 2)
        pd.DataFrame({"ds": days, name: cause}).to_csv(f"{name}.csv", index=False)
        visits = 100 + 9 * np.roll(cause, 1) + random.normal(size=300)
        pd.DataFrame({"ds": days, "visits": visits}).to_csv(f"{member}.csv", index=False)
    run("init north.csv --members 2 --privacy open --modality weather=rain.csv")
    with Running(*PROGRAM, "up", "--json", "--dir", "north") as north:
        hears(north, "partners")
        join = "join", lf.invite("south", directory="north"), "south.csv", "--dir", "south"
        (command,) = re.findall(
            "`ledgerfed (study [^`]*)`", called(*join, "--modality", "vitals=pulse.csv").err
        )
        with Running(*PROGRAM, *join, "--json") as south:
            hears(south, "key")
            run("approve south --yes --dir north")
            for node in (north, south):
                hears(node, "forecast")
            run(command)
            hears(north, "proposed")
            run("study approve visits-2 --yes --dir north")
            for node in (north, south):
                hears(node, "forecast", study="visits-2", round=1)
    for member in ("north", "south"):
        found = called(
            "forecast", "--study", "visits-2", "--dir", member, "--horizon", "1", "--json"
        ).document
        assert found["forecast"]["ledgerfed"][0] == pytest.approx(118, abs=4)
