"""A validation goes from a simulation's plan to real nodes, and reaches every reader of their results."""

import re
from contextlib import ExitStack
from pathlib import Path

import httpx
import pandas as pd
import pytest
from support.federations.typed_federation import three_ports
from support.harness.command_line import PROGRAM
from support.harness.node_processes import Running, called
from support.harness.waiting import until
from support.histories.second_verifier import refusal
from support.statistics.predicted_risks import patients

import ledgerfed as lf

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(900)]
SCORE = "<b>$old$"


def run(*arguments):
    ended = called(*arguments)
    assert ended.code == 0, ended.err
    return ended


def test_python_text_csv_rest_page_and_report_have_the_simulations_result(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    pooled = patients(803, shifts=(0, 0, 0, -1.2), base=0).drop(columns="household")
    pooled = pooled.rename(columns={"old": SCORE})
    study = lf.simulate_statistics(pooled)
    exact = study.validate("dead", "risk", against=SCORE, by="sex", trained="seen", name="check")
    study.write_plan("plan.toml")
    for name, own in pooled.groupby("member"):
        own.to_csv(f"{name}.csv", index=False)
    run("init", "site0.csv", "--task", "statistics", "--option", "plan=plan.toml")
    file, home = Path("federation.toml"), ("--dir", "site0")
    address = f'address = "127.0.0.1:{three_ports()}"'
    file.write_text(re.sub(r'(?m)^address = "\S+"', address, file.read_text()))
    with ExitStack() as stack:
        for name in study.members[1:]:
            join = run("invite", name, *home, "--json").document["invitations"][name].split()[1:]
            stack.enter_context(Running(*PROGRAM, *join, f"{name}.csv", "--dir", name, "--json"))
        founder = stack.enter_context(Running(*PROGRAM, "up", *home, "--json"))
        run("approve", *study.members[1:], "--yes", *home)
        founder.expect(lambda line: line["event"] == "converged", 600)
        run("audit", "report", "-o", "report.html", *home)
        run("audit", "export", "-o", "bundle.zip", *home)

    assert run("audit", "verify", "bundle.zip", "--json").document["passed"]
    assert refusal(Path("bundle.zip")) is None
    public = exact.release()
    lacks_within = public.table[["auroc_within", "against_within", "gain_within"]].isna().any(axis=1)
    assert public.table["group"][lacks_within].tolist() == ["in the training"]  # it has only three sites
    pd.testing.assert_frame_equal(lf.open("site0", exact=True).results["check"].table, exact.table)
    pd.testing.assert_frame_equal(lf.open("site0").results["check"].table, public.table)
    assert "\n".join(exact.headline) in run("results", "--exact", *home).out
    run("results", "--release", "--csv", "paper", *home)
    pd.testing.assert_frame_equal(pd.read_csv("paper/check.csv"), public.table)
    (document,) = run("results", "--release", "--json", *home).document["results"]
    assert document["headline"] == [*public.headline]

    key = {"Authorization": re.search(r"Bearer [\w-]+", run("key", "reader", "journal", *home).out)[0]}
    with Running(*PROGRAM, "serve", "--port", "0", "--json", *home) as server:
        url = server.expect(lambda line: "url" in line)["url"]
        with httpx.Client(base_url=url, headers=key, timeout=60) as client:
            until(lambda: "AUROC" in client.get("/results").text, lambda: "the index", seconds=90, pause=0.5)
            (federation,) = client.get("/v1/federations").json()["items"]
            result = client.get(f"/v1/federations/{federation['name']}/results/check").json()["result"]
            page = client.get("/results").text
    assert result == document
    for html in (page, Path("report.html").read_text()):
        assert "The model overpredicts" in html
        assert "AUROC within sites" in html
        assert re.search(r"within sites, (and|but) about 0\.\d+ \(.+?\) pooled", html)
        assert "Calibration differs between sites" in html
        assert SCORE not in html
