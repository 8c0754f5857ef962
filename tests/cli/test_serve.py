"""`ledgerfed serve` answers for the workspace of the demonstration, and follows its chain."""

from __future__ import annotations

import hashlib
import json
import re
import shutil
import socket
import subprocess
import sys
import time
import webbrowser
from collections.abc import Iterator
from contextlib import contextmanager
from html import unescape
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import httpx
import pytest
from fastapi.testclient import TestClient
from support.harness.chromium import visiting
from support.harness.command_line import PROGRAM
from support.harness.node_processes import Running
from support.harness.ports import reserved_port
from support.harness.waiting import PATIENCE, until

from chain_devnet import DevnetServer
from ledgerfed.audit.verify import verify_bundle
from ledgerfed.cli import serve
from ledgerfed.cli.demos.showcase import TITLES
from ledgerfed.cli.progress import TerminalReporter

Demonstration = tuple[Path, dict[str, Any]]


@contextmanager
def serving(*arguments: str, **environment: str) -> Iterator[httpx.Client]:
    """A server of its own process on a free port, stopped by SIGINT."""
    with Running(*PROGRAM, "serve", "--port", "0", "--json", *arguments, **environment) as server:
        url = server.expect(lambda line: "url" in line)["url"]
        with httpx.Client(base_url=f"{url}/v1", timeout=PATIENCE) as client:
            yield client
        assert server.end() in (0, 130)


@pytest.fixture(scope="module")
def client(demonstration: Demonstration) -> Iterator[httpx.Client]:
    with serving("--dir", str(demonstration[0])) as client:
        yield client


def test_every_round_node_and_event_of_the_demonstration_is_served(
    demonstration: Demonstration, client: httpx.Client
) -> None:
    _, document = demonstration
    (federation,) = client.get("/federations").json()["items"]
    assert federation["contract"] == document["contract"]
    base = f"/federations/{federation['id']}"
    for entry in document["rounds"]:
        served = client.get(f"{base}/rounds/{entry['number']}").json()["round"]
        assert served["model"] == entry["model_hash"]
        assert served["manifest"] == entry["manifest_hash"]
        updates = client.get(f"{base}/rounds/{entry['number']}/updates").json()["items"]
        reasons = {u["node"]: u["reason"] for u in updates if not u["admitted"]}
        assert reasons == {r["node"]: r["reason"] for r in entry["rejected"]}
    assert len(client.get(f"{base}/nodes").json()["items"]) == 8
    trail = client.get(f"{base}/audit/trail").json()["items"]
    kinds = {"MemberRegistered", "Genesis", "OwnershipTransferred", "Sealed", "Scored", "Certified"}
    assert kinds == {e["kind"] for e in trail}
    assert all(e["transaction"] and e["time"] and e["block_number"] for e in trail)


def test_the_bundle_can_be_downloaded_and_verified(
    demonstration: Demonstration, client: httpx.Client, tmp_path: Path
) -> None:
    answer = client.get(f"/federations/{demonstration[1]['contract']}/bundle")
    (tmp_path / "bundle.zip").write_bytes(answer.content)
    assert verify_bundle(tmp_path / "bundle.zip").passed


@pytest.mark.slow
def test_a_report_that_the_page_offers_comes_with_the_archive_that_it_is_about(
    demonstration: Demonstration, client: httpx.Client
) -> None:
    report = client.get(str(client.base_url.join("/report.html"))).text
    assert "13 of 13 checks passed. 3 rounds, 18 updates admitted, 6 rejected." in report
    archive = client.get(f"/federations/{demonstration[1]['contract']}/bundle")
    assert hashlib.sha256(archive.content).hexdigest() in report
    assert archive.headers["content-disposition"] == 'attachment; filename="demo-forecast-bundle.zip"'
    assert "audit verify demo-forecast-bundle.zip" in report
    assert "<title>Audit of the federation “Ridership at Chicago railway stations”" in report


@pytest.mark.slow
def test_a_second_report_verifies_nothing_anew_unless_a_file_is_damaged(
    demonstration: Demonstration, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    copy, verified = shutil.copytree(demonstration[0], tmp_path / "copy"), []
    monkeypatch.setattr(
        "ledgerfed.audit.verify.verify_bundle",
        lambda path, *others, **named: verified.append(path) or verify_bundle(path, *others, **named),
    )
    with serve.workspace_server(copy) as server:
        at_home = TestClient(server.config.app, "http://localhost", client=("127.0.0.1", 50_000))
        first = at_home.get("/report.html")
        assert "13 of 13 checks passed" in first.text
        assert (at_home.get("/report.html").text, len(verified)) == (first.text, 1)

        name = demonstration[1]["rounds"][0]["manifest_hash"].removeprefix("0x")
        (copy / "blobs" / name[:2] / name[2:4] / name).write_bytes(b"damaged")
        refusal = at_home.get("/report.html")
        assert refusal.status_code == 503
        assert "A stored file is damaged" in refusal.json()["detail"]


def test_the_page_of_a_round_says_what_it_cost_and_who_paid(
    demonstration: Demonstration, client: httpx.Client
) -> None:
    (_, _, last) = demonstration[1]["rounds"]
    page = client.get(str(client.base_url.join(f"/rounds/{last['number']}"))).text
    assert f"{sum(last['gas'].values()):,} gas" in page
    assert f"<td>{last['gas']['certify']:,}</td>" in page


@pytest.mark.integration
def test_what_goes_wrong_in_the_server_is_a_line_of_json(tmp_path: Path) -> None:
    said = subprocess.run(
        [
            sys.executable,
            "-c",
            "import logging; from ledgerfed.cli.progress import log_as_json; log_as_json();"
            "logging.getLogger('uvicorn.error').error('it broke\\nin two lines')",
        ],
        capture_output=True,
        text=True,
        check=True,
    ).stderr
    assert json.loads(said) == {
        "event": "log",
        "level": "ERROR",
        "from": "uvicorn.error",
        "detail": "it broke\nin two lines",
    }


@pytest.mark.slow
def test_a_nodes_page_opens_beside_it_and_ends_with_it(
    demonstration: Demonstration, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    opened: list[str] = []
    monkeypatch.setattr(webbrowser, "open", opened.append)
    with socket.create_server(("127.0.0.1", 0)) as taken:
        monkeypatch.setattr(serve, "PORT", taken.getsockname()[1])
        with serve.page_of_node(demonstration[0], None, TerminalReporter(as_json=True), browser=True):
            assert "Certified in round" in httpx.get(opened[0], timeout=PATIENCE).text
    assert opened == [json.loads(capsys.readouterr().out)["url"]]
    with pytest.raises(httpx.ConnectError):
        httpx.get(opened[0])


def test_a_nodes_page_writes_its_port_though_it_is_the_usual_one(
    demonstration: Demonstration, monkeypatch: pytest.MonkeyPatch
) -> None:
    kept = demonstration[0] / serve.LAST_PORT
    kept.unlink(missing_ok=True)
    with socket.create_server(("127.0.0.1", 0)) as free:
        monkeypatch.setattr(serve, "PORT", free.getsockname()[1])
    with serve.page_of_node(demonstration[0], None, TerminalReporter(as_json=True), browser=False):
        assert kept.read_text() == str(serve.PORT)


@pytest.mark.slow
@pytest.mark.parametrize("kept", ["", "0"])
def test_a_nodes_page_keeps_its_address_where_another_program_has_the_usual_port(
    demonstration: Demonstration,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    kept: str,
) -> None:
    (demonstration[0] / serve.LAST_PORT).write_text(kept)
    with socket.create_server(("127.0.0.1", 0)) as taken:
        monkeypatch.setattr(serve, "PORT", taken.getsockname()[1])
        for _ in range(2):
            with serve.page_of_node(demonstration[0], None, TerminalReporter(as_json=True), browser=False):
                pass
    first, second = map(json.loads, capsys.readouterr().out.splitlines())
    assert first["url"] == second["url"]


@pytest.mark.slow
def test_a_page_that_nobody_opens_starts_no_server(
    demonstration: Demonstration, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delattr(serve, "_server")
    with serve.page_of_node(demonstration[0], None, TerminalReporter(as_json=True), browser=False):
        time.sleep(2 * serve.ASKED_SECONDS)


@pytest.mark.slow
def test_a_page_opened_while_the_chain_is_away_says_so_and_is_shown_when_it_is_back(
    demonstration: Demonstration, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    workspace = tmp_path / "workspace"
    shutil.copytree(demonstration[0], workspace, ignore=shutil.ignore_patterns("ledgerfed.sqlite*"))
    port = reserved_port()
    with (
        serve.page_of_node(
            workspace, f"http://127.0.0.1:{port}", TerminalReporter(as_json=True), browser=False
        ),
        httpx.Client(base_url=json.loads(capsys.readouterr().out)["url"], timeout=PATIENCE) as page,
    ):
        until(lambda: page.get("/v1/node/health").status_code == 503)
        assert page.get("/readyz").json()["checks"][-1]["name"] == "chain-away"
        assert "ledgerfed_chain_away 1.0" in page.get("/metrics").text
        asked = page.get(f"/v1/federations/{demonstration[1]['contract']}/rounds/1")
        assert (asked.status_code, asked.json()["code"]) == (503, "indexing")
        with DevnetServer(workspace / "devnet", port=port):
            until(lambda: page.get("/v1/node/health").status_code == 200)
            assert "Certified in round" in page.get("/").text


def is_still_open(connection: socket.socket) -> bool:
    connection.setblocking(False)
    try:
        while connection.recv(1 << 16):
            continue
    except BlockingIOError:
        return True
    return False


@pytest.mark.slow
def test_a_node_ends_although_its_page_waits_for_a_chain_that_does_not_answer(
    demonstration: Demonstration, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(serve, "END_SECONDS", 0.5)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        rpc, tell = f"http://127.0.0.1:{silent.getsockname()[1]}", TerminalReporter(as_json=True)
        with serve.page_of_node(demonstration[0], rpc, tell, browser=False):
            page = urlsplit(json.loads(capsys.readouterr().out)["url"])
            with socket.create_connection((page.hostname, page.port)):
                asked, _ = silent.accept()  # the page asks the chain
        assert is_still_open(asked), "the page has waited for the chain"
        asked.close()


@pytest.mark.slow
def test_an_empty_postgresql_index_fills_itself_from_the_chain(
    demonstration: Demonstration, tmp_path: Path, request: pytest.FixtureRequest
) -> None:
    directory, document = demonstration
    workspace = tmp_path / "workspace"
    shutil.copytree(directory, workspace)
    url = request.getfixturevalue("postgres_url")
    with DevnetServer(workspace / "devnet") as chain:
        arguments = ("--dir", str(workspace), "--rpc", chain.url)
        with serving(*arguments, LEDGERFED_DATABASE_URL=url) as client:
            last = document["rounds"][-1]
            path = f"/federations/{document['contract']}/rounds/{last['number']}"
            until(lambda: client.get(path).json().get("round", {}).get("model") == last["model_hash"])


@pytest.mark.slow
def test_the_overview_of_the_demonstration_draws_the_forecasts_that_it_printed(
    demonstration: Demonstration, client: httpx.Client
) -> None:
    page = client.get(client.base_url.copy_with(path="/")).text
    drawn = [json.loads(unescape(one)) for one in re.findall(r'id="forecast-\d+"[^>]*chart="([^"]*)"', page)]
    for chart, (station, printed) in zip(drawn, demonstration[1]["forecasts"].items(), strict=True):
        (federated,) = (curve["values"] for curve in chart["curves"] if curve["name"] == "federated")
        assert chart["title"].startswith(station)
        assert federated[-len(printed) :] == pytest.approx(printed, rel=1e-5)
    assert f"<h1>{TITLES['transit']}</h1>" in page


@pytest.mark.slow
def test_the_first_screen_of_the_demonstration_has_the_contract_the_updates_and_the_report(
    demonstration: Demonstration, client: httpx.Client, tmp_path: Path
) -> None:
    with visiting(tmp_path) as browser:
        browser.as_wide_as(1280, 800)
        browser.get(str(client.base_url.copy_with(path="/")))
        parts = [browser.find(selector) for selector in ("#contract", "#last table", "#report")]
        assert max(part.rect["y"] + part.rect["height"] for part in parts) <= 800
        assert demonstration[1]["contract"].lower() in parts[0].text
        assert (parts[1].text.count("admitted"), parts[1].text.count("rejected")) == (6, 2)
        assert parts[2].get_attribute("href").endswith("/report.pdf")
