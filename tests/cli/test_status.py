"""`ledgerfed status` and a node's health tell the truth, whether the node and its chain run or not."""

from __future__ import annotations

import json
import signal
import time
from collections.abc import Iterator
from contextlib import closing
from dataclasses import asdict
from pathlib import Path

import httpx
import pytest
from support.harness.command_line import PROGRAM
from support.harness.node_processes import Federation, Running, called
from support.harness.waiting import PATIENCE, until

from chain_devnet import DevnetServer
from ledgerfed.node.runtime.health.standing import LedgerSummary
from ledgerfed.store.chain_place import remember_chain
from ledgerfed.store.last_backup import note_backup
from ledgerfed.store.privacy import keep_private
from ledgerfed.transport.peers_note import FILE

pytestmark = pytest.mark.integration


def kinds(home: Path, key: str) -> set[str]:
    found = called("status", "--dir", str(home), "--json").document[key]
    return {one["kind"] for one in found} - {"little-room"}


def test_a_directory_without_a_node_is_named(tmp_path: Path) -> None:
    ended = called("status", "--dir", str(tmp_path))
    assert (ended.code, "no node has been started" in ended.err, list(tmp_path.iterdir())) == (4, True, [])


@pytest.mark.slow
def test_single_points_of_failure_are_listed_until_they_are_mended(tmp_path: Path) -> None:
    with DevnetServer(None, block_time=0.2) as chain:
        members = Federation(chain.url, tmp_path)
        members.found()
    home, points = members.home(1), "single_points_of_failure"
    (home / FILE).write_text("{damaged")
    assert kinds(home, points) == {"one-endpoint", "unchecked", "no-backup", "not-private"}
    standing = LedgerSummary(3, True, 0, 5, "open", 4, (0, 1, 2, 3), (0, 1, 2, 3), 3, 3, None, False)
    peers = [{"index": index, "url": None} for index in (2, 3)]
    note = {"at": int(time.time()), "url": None, "peers": [], "standing": asdict(standing)}
    (home / FILE).write_text(json.dumps(note))
    remember_chain(home, "http://127.0.0.1:1,http://127.0.0.1:2")
    note_backup(home)
    keep_private(home)
    assert kinds(home, points) == kinds(home, "concerns") == set()
    (home / FILE).write_text(json.dumps(note | {"peers": peers, "away": [0]}))
    assert kinds(home, points) == {"one-listener", "committee", "min-updates"}
    shown = called("status", "--dir", str(home)).out
    assert f"Only {members.names[1]} can be dialled" in shown
    assert f"Not heard: {members.names[0]}." in shown


@pytest.fixture
def chain() -> Iterator[Running]:
    with Running(*PROGRAM, "devnet", "--in-memory", "--port", "0", "--json", "--block-time", "1") as process:
        yield process


@pytest.mark.slow
def test_a_node_tells_that_its_chain_hangs_and_that_a_quorum_is_missing(
    chain: Running, tmp_path: Path
) -> None:
    with closing(Federation(chain.expect(lambda line: "url" in line)["url"], tmp_path)) as members:
        members.found(1.0)
        chain.process.send_signal(signal.SIGSTOP)
        members.start(1).expect(lambda line: line["event"] == "waiting")
        page = f"http://127.0.0.1:{(members.home(1) / 'page.port').read_text()}"

        def comes_to(*concerns: str) -> None:
            def failing() -> set[str]:
                checks = httpx.get(f"{page}/v1/node/health", timeout=PATIENCE).json()["checks"]
                return {check["name"] for check in checks if not check["ok"]}

            until(lambda: failing() == {*concerns}, pause=0.5)
            listed = {*concerns} or {"members-unheard"}  # the founder's node never runs
            until(lambda: kinds(members.home(1), "concerns") - {"change-waits"} == listed, pause=0.5)

        comes_to("chain-away")
        chain.process.send_signal(signal.SIGCONT)
        comes_to("quorum-missing")
        members.start(2)
        members.start(3)
        comes_to()
        assert called("owner", "replace", members.names[2], "--dir", str(members.home(1))).code == 0
        until(
            lambda: "ledgerfed_change_waits 1.0" in httpx.get(f"{page}/metrics", timeout=PATIENCE).text,
            pause=0.5,
        )
        assert "1 of 3 votes" in called("status", "--dir", str(members.home(1))).out
        members.nodes[3].kill()
        comes_to("quorum-missing")
        chain.process.send_signal(signal.SIGSTOP)
        comes_to("chain-away")  # one cause at a time
        chain.end(signal.SIGKILL)
        members.nodes[1].end()
        assert kinds(members.home(1), "concerns") == {"node-stopped", "change-waits"}
