"""A study on real nodes while its members change: a lost disk, a later member, and one that leaves."""

from __future__ import annotations

import re
import shutil
from contextlib import ExitStack
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from support.federations.typed_federation import three_ports
from support.harness.command_line import PROGRAM
from support.harness.node_processes import Running, called
from support.harness.waiting import until

import ledgerfed as lf
from benchmarks.statistics.statistics_reference import pooled_glm

pytestmark = [pytest.mark.integration, pytest.mark.ci, pytest.mark.timeout(1500)]
FOUNDERS, SECONDS = ("north", "south", "east", "west"), 600
PLAN = """\
[columns]
x = {range = [-10, 10]}
y = {levels = ["0", "1"]}
[[analysis]]
name = "line"
kind = "glm"
formula = "y ~ x"
family = "binomial"
heterogeneity = "x"
"""
CONSENT = ("--option", "named=true")


def ok(*arguments: str) -> dict:
    ended = called(*arguments, "--json")
    assert ended.code == 0, ended.err
    return ended.document


def hears(node: Running, event: str) -> dict:
    return node.expect(lambda line: line["event"] == event, SECONDS)


def test_a_study_outlasts_a_lost_disk_and_gives_a_later_member_its_results(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    random = np.random.default_rng(0)
    pooled = pd.DataFrame({"site": np.repeat(FOUNDERS, 30), "x": random.normal(size=120)})
    pooled["y"] = (pooled["x"] + random.logistic(size=120) > 0).astype(int)
    for name, own in pooled.groupby("site"):
        own.to_csv(f"{name}.csv", index=False)
    Path("plan.toml").write_text(PLAN)
    ok("init", "north.csv", "--task", "statistics", "--option", "plan=plan.toml", *CONSENT)
    file = Path("federation.toml")
    file.write_text(
        re.sub(r'(?m)^address = "\S+"', f'address = "127.0.0.1:{three_ports()}"', file.read_text())
    )

    with ExitStack() as stack:

        def start(name: str, *command: str) -> Running:
            return stack.enter_context(Running(*PROGRAM, *command, "--dir", name, "--json"))

        def join(name: str, *own: str) -> Running:
            return start(name, *ok("invite", name, "--dir", "north")["invitations"][name].split()[1:], *own)

        nodes = {name: join(name, f"{name}.csv", *CONSENT) for name in FOUNDERS[1:]} | {
            "north": start("north", "up")
        }
        ok("approve", *FOUNDERS[1:], "--yes", "--dir", "north")
        hears(nodes["south"], "certified")
        nodes["south"].kill()
        ok("backup", "south.zip", "--no-passphrase", "--dir", "south")
        shutil.rmtree("south")
        pooled[pooled["site"] == "south"][5:].to_csv("south.csv", index=False)
        ok("restore", "south.zip", "--dir", "south")
        nodes["south"] = start("south", "up")
        nodes["south"].expect(lambda line: "your table has changed" in line["detail"], SECONDS)
        for node in nodes.values():
            hears(node, "converged")

        nodes["far"] = join("far", "--task", "statistics")
        assert hears(nodes["far"], "size")["size"] == 0
        for name in FOUNDERS[:3]:
            ok("approve", "far", "--yes", "--dir", name)
        hears(nodes["far"], "converged")
        assert lf.open("far").sizes == dict.fromkeys(FOUNDERS, 32) | {"far": 0}

        for name in (*FOUNDERS[:3], "far"):
            ok("remove", "west", "--dir", name)
        until(
            lambda: "west" not in lf.open("north").sizes, lambda: "west to leave", seconds=SECONDS, pause=0.5
        )
        ok("audit", "export", "-o", "bundle.zip", "--dir", "north")

    reference = pooled_glm(pooled, "y ~ x", "binomial", "site")[0].tolist()
    pulls = lf.simulate_statistics(pooled, "site").glm("y ~ x", family="binomial").pulls
    for name in nodes:
        fit = lf.open(name).results["line"]
        assert (fit.nobs, [*fit.params]) == (120, pytest.approx(reference, abs=1e-5)), name
        assert sorted(fit.sites["site"]) == sorted(FOUNDERS), name
        if name != "west":
            assert fit.pulls.to_dict() == pulls[pulls.index == name].to_dict()
    assert called("audit", "verify", "bundle.zip").code == 0
