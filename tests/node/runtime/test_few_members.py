"""Two and three members as real processes, by the commands that people type."""

import re
from contextlib import ExitStack
from pathlib import Path

import pytest
from support.federations.typed_federation import FOUNDER, MEMBERS, consortium, three_ports
from support.harness.command_line import PROGRAM
from support.harness.node_processes import Running, called
from support.histories.second_verifier import verify_bundle

import ledgerfed as lf
from benchmarks.statistics.statistics_reference import fit_errors, generated, pooled_glm

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(900)]
SECONDS, MODEL = 300, "dead ~ age"
PLAN = f"""\
[columns]
age = {{range = [18, 99]}}
dead = {{range = [0, 1]}}
[[analysis]]
name = "deaths"
kind = "glm"
formula = "{MODEL}"
family = "binomial"
"""


def ok(*arguments):
    ended = called(*arguments)
    assert ended.code == 0, ended.err
    return ended


def told(node):
    return [line["detail"] for line in node.said if "no fault is tolerated" in line["detail"]]


def verified(home):
    bundle = home.with_suffix(".zip")
    ok("audit", "export", "-o", str(bundle), "--dir", str(home))
    report = verify_bundle(bundle)
    assert report.failure is None, report.verdict
    return report


def test_two_sites_get_the_pooled_fit_from_hidden_updates_and_are_told_once(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    rows = generated([300, 40])
    for name, (_, own) in zip(("north", "south"), rows.groupby("hospital"), strict=True):
        own.to_csv(f"{name}.csv", index=False)
    Path("plan.toml").write_text(PLAN)
    written = ok(
        "init",
        "north.csv",
        "--task",
        "statistics",
        "--option",
        "plan=plan.toml",
        "--members",
        "2",
        "--privacy",
        "secure-sum",
    )
    assert (written.out + written.err).count("each can work out the other's update") == 1
    file = Path("federation.toml")
    file.write_text(
        re.sub(r'(?m)^address = "\S+"', f'address = "127.0.0.1:{three_ports()}"', file.read_text())
    )

    with ExitStack() as stack:

        def start(name, *command):
            return stack.enter_context(Running(*PROGRAM, *command, "--dir", name, "--json"))

        line = ok("invite", "south", "--dir", "north", "--json").document["invitations"]["south"]
        north, south = start("north", "up"), start("south", *line.split()[1:], "south.csv")
        ok("approve", "south", "--yes", "--dir", "north")
        south.expect(lambda line: line["event"] == "certified", SECONDS)
        south.kill()
        again = start("south", "up")
        for node in (north, again):
            node.expect(lambda line: line["event"] == "converged", SECONDS)
        assert [len(told(node)) for node in (north, south, again)] == [1, 1, 0]
        assert "few-members" in called("status", "--dir", "south", "--json").out
        verified(Path("south"))
        ok("audit", "report", "--dir", "south", "-o", "report.html")

    for name in ("north", "south"):
        assert (
            max(fit_errors(lf.open(name, exact=True).results["deaths"], pooled_glm(rows, MODEL, "binomial")))
            < 0.01
        )
    assert "no fault is tolerated" in Path("report.html").read_text()


def test_three_members_forecast_and_go_on_as_two(tmp_path):
    with consortium(tmp_path) as members:
        members.found(MEMBERS[:3])
        members.command(FOUNDER, "remove", "east")
        members.nodes.pop("east").kill()
        members.await_members(MEMBERS[:2])
        members.next_round()
        for node in members.nodes.values():
            assert ["both members" in line for line in told(node)] == [False, True]
        report = verified(tmp_path / "south")
    assert [len(report.rounds[at].admitted) for at in (0, -1)] == [3, 2]


def test_four_members_take_rules_7_as_three_and_keep_them_as_four(tmp_path):
    with consortium(tmp_path) as members:
        members.found(MEMBERS[:4], keep_owner=True)
        members.command(FOUNDER, "remove", "west")
        members.nodes.pop("west").kill()
        members.await_members(MEMBERS[:3])
        members.next_round()
        members.invite(FOUNDER, "mid", listens=False)
        members.command(FOUNDER, "approve", "mid", "--yes")
        members.await_members([*MEMBERS[:3], "mid"])
        members.next_round()
        assert [len(told(members.nodes[name])) for name in MEMBERS[:3]] == [1, 1, 1]
        report = verified(tmp_path / "south")
    assert [epoch.quorum for epoch in report.epochs][-2:] == [3, 3]
    assert [len(epoch.committee) for epoch in report.epochs][-2:] == [3, 4]
