"""Everyday mishaps among five real nodes: a site declines, an export grows, a proposer or a member is away.

The tests share one consortium, and each goes on from the one before. North runs the chain.
"""

import json
import re
import signal
import subprocess
import sys
import time
from pathlib import Path

import httpx
import pandas as pd
import pytest
from support.federations import consortium
from support.harness.ports import reserved_port
from support.harness.waiting import until
from support.statistics import generated_studies as studies

import ledgerfed as lf
from ledgerfed.membership.consent import open_offers
from ledgerfed.node.runtime.health.concerns import concerns_in
from ledgerfed.node.runtime.storage.directory import founded
from ledgerfed.node.runtime.studies.overview import summary_named

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(1200)]
FOUR = consortium.NAMES
ALL = (*FOUR, "coast")
VERIFIER = Path(__file__).parents[4] / "docs" / "verify_bundle.py"


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    with consortium.running(tmp_path_factory.mktemp("nodes"), ALL) as sites:
        yield sites


def propose(sites, study, members, column):
    """Propose a regression on columns of its own, so that no study exposes a site of another."""
    plan = sites.root / "plan.toml"
    plan.write_text(re.sub(r"\b[xy]\b", lambda found: column + found[0], studies.PLAN))
    for name in ALL:
        path = studies.write_table(sites, study, "statistics", name)
        pd.read_csv(path).add_prefix(column).to_csv(path, index=False)
    options = {"task": "statistics", "options": {"plan": str(plan)}}
    sites.propose(members[0], study, table(sites, study, members[0]), {"invited": members}, **options)
    for name in members[1:]:
        sites.hear(name, "proposed", study)


def table(sites, study, name):
    return sites.root / "tables" / study / f"{name}.csv"


def waits(sites, name, study, awaits, awaited):
    def found():
        wait = summary_named(sites.home(name), study).wait
        return wait if wait and (wait.awaits, wait.awaited) == (awaits, awaited) else None

    return until(found, lambda: str(summary_named(sites.home(name), study)), seconds=studies.SECONDS)


def follow(sites, name, wait):
    return sites.done(name, *wait.command.split()[1:], *["--yes"] * ("approve" in wait.command))


def verified(sites, name, study):
    bundle = sites.root / f"{study}.zip"
    sites.done(name, "audit", "export", "--study", study, "-o", bundle)
    done = subprocess.run([sys.executable, VERIFIER, bundle], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return lf.verify_bundle(bundle).passed


def test_three_finish_without_one_that_declines_on_the_rows_that_they_approved(nodes):
    propose(nodes, "declined", FOUR, "a")
    for name in ("south", "east"):
        nodes.approve(name, "declined", table(nodes, "declined", name))
    nodes.done("west", "study", "decline", "declined")
    grown = table(nodes, "declined", "south")
    pd.concat([pd.read_csv(grown)] * 2).to_csv(grown, index=False)
    wait = waits(nodes, "south", "declined", "consent to fewer", FOUR[:3])
    assert "Nothing holds" not in nodes.done("south", "status")
    for name in FOUR[:3]:
        follow(nodes, name, wait)
    studies.reaches(nodes, "declined", "finished", FOUR[:3], certified=1)
    assert lf.open(nodes.home("east"), study="declined").results["line"].nobs == 3 * 30
    assert verified(nodes, "east", "declined")


def test_a_guest_approves_in_its_browser_and_another_approver_starts_for_a_proposer_that_is_away(nodes):
    propose(nodes, "guest", ("south", "north", "east", "west"), "b")
    nodes.done("west", "study", "decline", "guest")
    for name in ("north", "east"):
        nodes.approve(name, "guest", table(nodes, "guest", name))
    for name in ("south", "north", "east"):
        nodes.done(name, "study", "invite", "guest", "coast")
    until(lambda: len(nodes.record("east", "guest").answers) == 7)
    nodes.nodes["south"].end()
    nodes.nodes["coast"].end()
    nodes.start("coast", "up", "--page-port", str(port := reserved_port()))
    nodes.hear("coast", "proposed", "guest")
    site = f"http://127.0.0.1:{port}"
    reply = {"does": "approve", "table": str(table(nodes, "guest", "coast"))}
    with httpx.Client(base_url=site, trust_env=False, timeout=120) as browser:
        assert browser.post("/studies/guest", json=reply, headers={"Origin": site}).status_code == 404
        page, secret = nodes.done("coast", "key", "link").split()[0].split("#")
        assert browser.post(page, json={"secret": secret}, headers={"Origin": site}).is_success
        assert 'id="answer"' in browser.get("/studies/guest").text
        for headers in ({}, {"Origin": "http://other.example"}):
            assert browser.post("/studies/guest", json=reply, headers=headers).status_code in (401, 404)
        missing = browser.post("/studies/guest", json=reply | {"table": "none.csv"}, headers={"Origin": site})
        assert "Nothing was signed" in missing.json()["detail"]
        assert summary_named(nodes.home("coast"), "guest").part == "asked"
        assert browser.post("/studies/guest", json=reply, headers={"Origin": site}).status_code == 200
    follow(nodes, "east", waits(nodes, "east", "guest", "start", ("south",)))
    nodes.hear("coast", "study started", "guest")
    nodes.start("south")
    members = ("south", "north", "east", "coast")
    studies.reaches(nodes, "guest", "finished", members, certified=1)
    assert len({nodes.record(name, "guest").federation for name in members}) == 1
    assert verified(nodes, "coast", "guest")


def test_the_others_go_on_without_a_member_that_is_lost_before_the_first_sum(nodes):
    propose(nodes, "lost", FOUR, "c")
    nodes.approve("west", "lost", table(nodes, "lost", "west"))
    until(lambda: len(nodes.record("north", "lost").answers) == 2)
    nodes.nodes["west"].end(signal.SIGKILL)
    for name in ("south", "east"):
        nodes.approve(name, "lost", table(nodes, "lost", name))
    for _ in ("approve --least", "remove"):
        for name in FOUR[:3]:
            wait = waits(nodes, name, "lost", "first sum", ("west",))
            assert wait.command in nodes.done(name, "status")
            follow(nodes, name, wait)
    studies.reaches(nodes, "lost", "finished", FOUR[:3], certified=1)
    assert not any(open_offers(nodes.home(name) / "studies" / "lost") for name in FOUR[:3])
    assert verified(nodes, "south", "lost")
    said = json.dumps([nodes.nodes[name].said for name in FOUR[:3]])
    assert "another history" not in said
    assert "west has been silent" in said + str([nodes.nodes[name].errors for name in FOUR[:3]])


def test_a_finished_study_is_left_alone_when_a_member_is_removed(nodes):
    before = len(nodes.nodes["east"].said)
    for name in (*FOUR[:3], "coast"):  # west's node is killed
        nodes.done(name, "remove", "coast")
    until(lambda: "coast" not in founded(nodes.home("east")).places, seconds=studies.SECONDS)
    time.sleep(5)
    assert "coast" in founded(nodes.home("east") / "studies" / "guest").places
    # A change of members lets a resting study check itself, which signs nothing and casts no vote.
    said = {line["event"] for line in nodes.nodes["east"].said[before:] if line.get("study") == "guest"}
    assert said <= {"started", "privacy", "no update", "converged", "wait"}
    assert not (nodes.home("east") / "studies" / "guest" / "votes.json").exists()
    found = {(one.kind, one.members) for one in concerns_in(nodes.home("east"))}
    assert found <= {("members-unheard", ("west",))}  # the test before has killed its node


def test_a_finished_study_at_rest_serves_a_member_that_lacks_its_documents(nodes):
    nodes.nodes["east"].end()
    folder = nodes.home("east") / "studies" / "declined"
    model = folder / "statistics" / "model.bin"
    lost, files = model.read_bytes(), [path for path in (folder / "blobs").rglob("*") if path.is_file()]
    gone = [path for path in files if path.read_bytes().startswith((lost, b"the documents of"))]
    assert lost in [path.read_bytes() for path in gone]
    for path in (model, *gone):
        path.unlink()
    journals = [
        nodes.home(name) / "studies" / "declined" / "ledgerfed.sqlite-wal" for name in ("north", "south")
    ]
    until(lambda: not any(map(Path.exists, journals)), "the study's threads to end", seconds=studies.SECONDS)
    nodes.start("east")
    until(
        lambda: model.exists() and model.read_bytes() == lost,
        nodes.nodes["east"].last_words,
        seconds=studies.SECONDS,
    )
    assert not any(map(Path.exists, journals))


def test_a_partner_says_once_that_the_founder_is_away_and_blames_nobody_else(nodes):
    for study, column in (("one", "d"), ("two", "e")):
        propose(nodes, study, FOUR[:3], column)
    nodes.nodes["east"].end()
    for study in ("one", "two"):
        for name in ("south", "east"):
            nodes.approve(name, study, table(nodes, study, name))
    nodes.start("east")
    nodes.hear("south", "started", "two")
    before = len(nodes.nodes["south"].said), len(nodes.nodes["south"].errors)
    nodes.nodes["north"].end(signal.SIGKILL)
    time.sleep(60)
    said = [
        line["detail"] for line in nodes.nodes["south"].said[before[0] :] if line["event"] == "chain away"
    ]
    assert len(said) == 1, said
    lines = str(nodes.nodes["south"].said[before[0] :]) + str(nodes.nodes["south"].errors[before[1] :])
    assert "east has been silent" not in lines
    assert [one.kind for one in concerns_in(nodes.home("south"))] == ["chain-away"]
