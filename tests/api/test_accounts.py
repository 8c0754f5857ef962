"""A member's forecasts are for its own account, not for everybody who uses the machine (threat D4)."""

import json
import os
import re
import shlex
import socket
import sys
import webbrowser
from pathlib import Path

import pytest
from fastapi.testclient import TestClient
from ledgerfed_api import Settings, accounts, create_app
from ledgerfed_api.accounts import accounts_behind, are_own, can_tell_accounts
from support.federations.served_studies import HERE, on_paper
from support.forecast.forecasting_member import forecasting_member
from support.harness.node_processes import called

from ledgerfed.cli.progress import TerminalReporter
from ledgerfed.cli.serve import page_of_node
from ledgerfed.node.runtime.storage.showcase import Showcase, write_showcase
from ledgerfed.store.privacy import keep_private
from ledgerfed.store.workspace import open_store

TABLE = """\
  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 0100007F:1F90 0100007F:C350 01 00000000:00000000 00:00000000 00000000  1000        0 1 1 0 20 4 30 10 -1
   1: 0100007F:C350 0100007F:1F90 01 00000000:00000000 00:00000000 00000000  1001        0 2 1 0 20 4 30 10 -1
"""


@pytest.fixture
def table(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The system's only list of connections; it does not exist, as on macOS, until a test writes it."""
    monkeypatch.setattr(accounts, "TABLES", (tmp_path / "tcp",))
    return tmp_path / "tcp"


def local_client(home: Path, url: str = "http://localhost:8080") -> TestClient:
    return TestClient(create_app(Settings(workspace=home)), url, client=("127.0.0.1", 50_000))


def test_a_connection_belongs_to_who_opened_it_not_to_the_server(table: Path) -> None:
    table.write_text(TABLE)
    assert (accounts_behind(50_000, 8080), accounts_behind(50_001, 8080)) == ([1001], [])


@pytest.mark.integration
def test_the_system_names_the_account_behind_a_real_connection(monkeypatch: pytest.MonkeyPatch) -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        port = server.getsockname()[1]
        assert can_tell_accounts(port)
        with socket.create_connection(("127.0.0.1", port)) as client:
            behind = accounts_behind(client.getsockname()[1], port)
    assert are_own(behind)
    monkeypatch.setattr(accounts, "ROOT", -1)
    monkeypatch.setattr(os, "getuid", lambda: -2)
    assert not are_own(behind)


def test_a_closed_or_unlisted_connection_does_not_pass_for_the_members(
    table: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    head, server, client = TABLE.splitlines(keepends=True)
    closed = client.replace("0100007F:C350", "0200007F:C350").replace(" 1001 ", "    0 ")
    monkeypatch.setattr(os, "getuid", lambda: 1000)
    for lines in ((head, server, closed, client), (head, server), (head,)):
        table.write_text("".join(lines))
        assert not are_own(accounts_behind(50_000, 8080))


def test_on_windows_no_file_is_taken_for_the_kernels_table(
    table: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    table.write_text(TABLE.replace(" 1001 ", "    0 "))
    with monkeypatch.context() as windows:
        windows.setattr(sys, "platform", "win32")
        windows.delattr(os, "getuid")
        assert not are_own(accounts_behind(50_000, 8080))


@pytest.mark.threat("D4")
def test_a_caller_whose_account_is_unknown_is_a_stranger_except_in_the_demo(
    tmp_path: Path, table: Path
) -> None:
    with open_store(home := tmp_path / "home") as store:
        forecasting_member(store, rounds=1, horizon=2)
    with local_client(home) as client:

        def answers() -> list[int]:
            return [client.get(path).status_code for path in ("/v1/federations", "/v1/forecasts")]

        assert answers() == [200, 404]
        write_showcase(home, Showcase("The demo", "Public data."))
        assert answers() == [200, 200]
        keep_private(home)
        assert answers() == [401, 401]
        table.write_text(TABLE.replace(" 1001 ", "    0 "))
        assert answers() == [200, 200]


@pytest.mark.integration
@pytest.mark.usefixtures("table")
def test_where_accounts_are_unknown_a_node_gives_its_owner_links_and_its_log_none(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    home, links = on_paper(tmp_path).home(HERE), []
    keep_private(home)
    monkeypatch.setattr(webbrowser, "open", links.append)
    with page_of_node(home, None, TerminalReporter(as_json=True), browser=True):
        logged = capsys.readouterr()
    assert "#" not in logged.out + logged.err
    command = re.search("`ledgerfed (.*)`", json.loads(logged.out.splitlines()[-1])["detail"])[1]
    links.append(called(*shlex.split(command), "--json").document["link"])
    monkeypatch.setattr(sys.stderr, "isatty", lambda: True)
    with page_of_node(home, None, TerminalReporter(as_json=False), browser=False):
        links += re.findall(r"http\S+#[\w-]+", capsys.readouterr().err)

    assert len(links) == 3
    with local_client(home) as browser:
        for link in links:
            browser.cookies.clear()
            assert browser.get("/v1/studies").status_code == 401
            secret = {"secret": link.partition("/sign-in#")[2]}
            browser.post("/sign-in", json=secret, headers={"Origin": "http://localhost:8080"})
            assert browser.get("/v1/studies").status_code == 200
