"""A node's page, and `ledgerfed serve`, over a study that real nodes run."""

import hashlib
import json

import httpx
import pytest
from support.federations import consortium
from support.harness.command_line import PROGRAM
from support.harness.node_processes import Running, write_tables
from support.harness.waiting import PATIENCE, until
from support.statistics import generated_studies as studies

from ledgerfed.audit.verify import verify_bundle

pytestmark = [pytest.mark.integration, pytest.mark.ci, pytest.mark.timeout(900)]
NAMES = ("north", "south")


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


def test_studies_that_start_later_are_served_by_the_node_and_after_it_has_stopped(tmp_path):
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

            with client.stream("GET", riders["federation"] + "/events") as stream:
                lines = stream.iter_lines()
                next(lines)
                write_tables(tmp_path / "tables" / "riders", NAMES, 200)
                heard = (json.loads(line[6:]) for line in lines if line.startswith("data: "))
                assert next(one for one in heard if one.get("kind") == "Certified")["round"] > 1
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
