"""A node's page, and `ledgerfed serve`, over studies that real nodes run; one member confirms another."""

import hashlib
import html
import json
import re
import shlex
from dataclasses import replace
from itertools import takewhile
from pathlib import Path

import httpx
import pytest
from support.federations import consortium
from support.harness.command_line import PROGRAM
from support.harness.node_processes import Running, called, write_tables
from support.harness.waiting import PATIENCE, until
from support.statistics import generated_studies as studies

from ledgerfed.audit.bundle import open_archive, write_bundle
from ledgerfed.audit.verify import verify_bundle
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.replay.events import Genesis, Sealed

pytestmark = [pytest.mark.integration, pytest.mark.ci, pytest.mark.timeout(900)]
NAMES = ("north", "south")
HASH = "0x[0-9a-f]{64}"


def check_served(client, bundle):
    """Ask for the results, the report and the bundle of both studies; return the links of `riders`."""
    links = {one["name"]: one["links"] for one in client.get("/v1/studies").json()["items"]}
    until(lambda: client.get(links["line"]["results"]).json().get("state") == "finished")
    until(lambda: client.get(links["riders"]["results"]).is_success)
    for name, own in links.items():
        until(lambda own=own: client.get(own["federation"] + "/proofs/inclusion?round=1&node=0").is_success)
        assert " gas" in client.get(own["base"] + "/rounds/1").text
        report = client.get(own["base"] + "/report.html").text
        bundle.write_bytes(client.get(own["bundle"]).content)
        assert f"To try {name}." in report
        assert hashlib.sha256(bundle.read_bytes()).hexdigest() in report
        assert verify_bundle(bundle).passed
    return links["riders"]


def command_in(report, name):
    """Return the arguments of a command that a report prints."""
    text = re.search(rf'<pre[^>]* id="{name}"[^>]*>(.*?)</pre>', Path(report).read_text("utf-8"), re.DOTALL)[
        1
    ]
    return shlex.split(html.unescape(re.sub(r"<[^>]+>|\\\n", "", text)))[1:]


def write_report(sites, name, study, report):
    """Write a report, and take its bundle out with the command that it gives."""
    sites.done(name, "audit", "report", "--study", study, "-o", report)
    assert not Path(f"{report}.zip").exists()
    sites.done(name, *command_in(report, "export"))


def verdict_on(report, told):
    """Run a report's command with the two hashes that another member has `told`, in place of its own."""
    theirs = iter(re.findall(HASH, told))
    ended = called(*(re.sub(HASH, lambda _: next(theirs), word) for word in command_in(report, "check")))
    return ended.code, ended.out.splitlines()[-1]


def forge(bundle):
    """Make a study's bundle say that no round took place. It is consistent with itself."""
    history = open_archive(bundle).history()
    events = tuple(takewhile(lambda event: not isinstance(event, Sealed), history.events))
    first = next(event for event in events if isinstance(event, Genesis))
    kept = first.model, FederationConfig.from_bytes(history.config).charter
    blobs, head = (
        {one: history.blobs[one] for one in kept},
        replace(history.head, transcript=first.transcript),
    )
    write_bundle(replace(history, events=events, head=head, blobs=blobs, proofs={}), bundle)
    assert verify_bundle(bundle).passed


def check_confirmed(sites, page):
    """South confirms north's reports, although the chain and `riders` have gone on since."""
    request = command_in("riders.html", "request")
    told = sites.done("south", *request)
    assert "later rounds are certified" in told
    code, verdict = verdict_on("riders.html", told)
    assert (code, verdict[:8], f"up to round {request[-1]}" in verdict) == (0, "VERIFIED", True)
    assert verdict_on("riders.html", sites.done("south", *request[:-2]))[0] == 3, "it lacks the newest round"

    told = sites.done("south", *command_in("line.html", "request"))
    write_report(sites, "south", "line", "south.html")
    assert Path("south.html.zip").read_bytes() != Path("line.html.zip").read_bytes()
    shown = [sites.done(name, "study", "show", "line") for name in NAMES]
    for text in (*shown, page.partition('id="hashes"')[2], " ".join(command_in("south.html", "check"))):
        assert re.findall(HASH, text)[:2] == re.findall(HASH, told)
    code, verdict = verdict_on("line.html", told)
    assert (code, verdict[:8]) == (0, "VERIFIED")
    forge(Path("line.html.zip"))
    code, verdict = verdict_on("line.html", told)
    assert (code, verdict[:19]) == (3, "REJECTED at step 12")


def test_studies_that_start_later_are_served_by_the_node_and_after_it_has_stopped(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    bundle = tmp_path / "bundle.zip"
    with consortium.running(tmp_path, NAMES) as sites:
        port = (sites.home("south") / "page.port").read_text()
        with httpx.Client(base_url=f"http://127.0.0.1:{port}", timeout=PATIENCE) as client:
            assert "There is no study yet" in client.get("/").text
            assert client.get("/v1/federations").json()["items"][0]["task"] in ("consortium", None)
            studies.propose(sites, "line", "statistics", NAMES, privacy="open")
            assert "ledgerfed study show line" in client.get("/").text
            studies.approve(sites, "line", "statistics", NAMES[1:])
            studies.start(sites, "riders", "forecast", NAMES, privacy="open")
            studies.reaches(sites, "line", "finished", NAMES, certified=1)
            studies.reaches(sites, "riders", "running", NAMES, certified=1)
            riders = check_served(client, bundle)
            assert all(one["ok"] for one in client.get("/v1/node/health").json()["studies"])
            assert client.get("/studies/line/v1/node/health").status_code in (200, 206)
            for study in ("line", "riders"):
                write_report(sites, "north", study, f"{study}.html")

            with client.stream("GET", riders["federation"] + "/events") as stream:
                lines = stream.iter_lines()
                next(lines)
                write_tables(tmp_path / "tables" / "riders", NAMES, 200)
                heard = (json.loads(line[6:]) for line in lines if line.startswith("data: "))
                assert next(one for one in heard if one.get("kind") == "Certified")["round"] > 1
                reported = int(command_in("riders.html", "request")[-1])
                until(lambda: studies.condition(sites, "south", "riders").last_round > reported)
                check_confirmed(sites, client.get("/studies/line/trail").text)
                for name in reversed(NAMES):  # a listener keeps no node running
                    assert sites.nodes[name].end() in (0, 130)

    for name in NAMES:  # the host has the chain, its partner a copy
        with Running(*PROGRAM, "serve", "--port", "0", "--json", "--dir", str(sites.home(name))) as server:
            url = server.expect(lambda line: "url" in line)["url"]
            with httpx.Client(base_url=url, timeout=PATIENCE) as client:
                if name == "north":
                    check_served(client, bundle)
                assert "To try line." in client.get("/studies/line/report.html").text
                assert "node last ran" in client.get("/studies/line/results").text
            assert server.end() in (0, 130)
