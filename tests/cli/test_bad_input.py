"""Each wrong input gives one clear line and a non-zero exit, and loses nothing."""

from __future__ import annotations

import io
import json
import socket
import sqlite3
from contextlib import redirect_stdout
from pathlib import Path
from typing import Any

import pytest
from support.harness.command_line import Ended
from support.harness.node_processes import called

from chain_devnet import DevnetServer
from ledgerfed.cli.app import run
from ledgerfed.cli.evaluation.demo import demo_config, demo_members
from ledgerfed.membership.federation_file import FOUNDED, FederationFile, write_federation_file
from ledgerfed.node.runtime.storage.upgrades import FIRST_RECORD
from ledgerfed.protocol.canonical import canonical_json
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import EMPTY
from ledgerfed.transport import Peer

Demonstration = tuple[Path, dict[str, Any]]


def refused(ended: Ended, code: int, *words: str) -> None:
    lines = [line for line in ended.err.splitlines() if line.strip()]
    assert ended.code == code, ended.err
    assert len(lines) == 1, ended.err
    assert all(word in lines[0] for word in words), lines[0]


@pytest.fixture
def workspace(tmp_path: Path) -> Path:
    """What a demonstration with seed 3 leaves of itself, without its chain."""
    directory = tmp_path / "workspace"
    directory.mkdir()
    (directory / "seed").write_text("3 transit\n")
    contract = Federation(31337, b"\x22" * 20)
    peers = tuple(Peer(member.signer.address, name=member.panel.name) for member in demo_members(3))
    write_federation_file(directory / FOUNDED, FederationFile(contract, 9, EMPTY, demo_config(), peers))
    return directory


@pytest.mark.slow
@pytest.mark.integration
def test_no_server_at_the_url(workspace: Path) -> None:
    ended = called("audit", "export", "--dir", str(workspace), "--rpc", "http://127.0.0.1:1")
    refused(ended, 6, "http://127.0.0.1:1")


@pytest.mark.integration
def test_another_chain_at_the_url(workspace: Path) -> None:
    with DevnetServer(chain_id=1337) as other:
        ended = called("audit", "export", "--dir", str(workspace), "--rpc", other.url)
    refused(ended, 6, "1337", "31337")


@pytest.mark.integration
def test_nothing_at_the_address(workspace: Path) -> None:
    with DevnetServer() as empty:
        ended = called("demo", "--seed", "3", "--dir", str(workspace), "--rpc", empty.url)
    refused(ended, 6, "nothing is deployed", "0x2222")


@pytest.mark.integration
def test_a_workspace_whose_chain_is_nowhere(workspace: Path) -> None:
    refused(called("audit", "export", "--dir", str(workspace)), 6, "no chain is known", "--rpc URL")


def test_a_record_that_cannot_be_read(workspace: Path) -> None:
    record = json.loads((workspace / FOUNDED).read_bytes())
    for wrong in ({}, record | {"deployed_in": "nine"}, record | {"deployed_in": -9}):
        (workspace / FOUNDED).write_bytes(canonical_json(wrong))
        refused(called("audit", "export", "--dir", str(workspace)), 2, FOUNDED)


def test_a_directory_that_holds_no_federation(tmp_path: Path) -> None:
    refused(called("serve", "--dir", str(tmp_path)), 4, "holds no federation", "--dir")


@pytest.mark.slow
def test_a_demonstration_with_a_damaged_record_is_named_and_can_be_started_over(workspace: Path) -> None:
    (workspace / FOUNDED).rename(workspace / FIRST_RECORD)
    (workspace / "names.json").write_text("[]")
    seed = ("--seed", "3", "--dir", str(workspace))
    refused(called("serve", *seed[2:]), 2, FIRST_RECORD, "is not a node's record")
    refused(called("demo", *seed, "--fresh", "--rpc", "http://127.0.0.1:1"), 6, "http://127.0.0.1:1")
    assert not (workspace / FIRST_RECORD).exists()


def test_a_directory_that_holds_something_else_is_left_alone(tmp_path: Path) -> None:
    (tmp_path / "thesis.txt").write_text("years of work")
    for fresh in ([], ["--fresh"]):
        refused(called("demo", "--dir", str(tmp_path), *fresh), 2, "holds something else")
    assert (tmp_path / "thesis.txt").read_text() == "years of work"


def test_starting_over_takes_nothing_away_that_is_not_the_demonstrations(workspace: Path) -> None:
    (workspace / "thesis.txt").write_text("years of work")
    refused(called("demo", "--seed", "3", "--dir", str(workspace), "--fresh"), 2, "thesis.txt")
    assert (workspace / FOUNDED).exists()
    assert (workspace / "thesis.txt").read_text() == "years of work"


def test_a_seed_that_cannot_be_read(tmp_path: Path) -> None:
    for torn in (b"", b"\xff\xfe"):
        (tmp_path / "seed").write_bytes(torn)
        refused(called("demo", "--dir", str(tmp_path)), 2, "--fresh")


def test_a_seed_that_is_too_large_leaves_no_workspace(tmp_path: Path) -> None:
    assert called("demo", "--dir", str(tmp_path / "new"), "--seed", str(1 << 64)).code == 2
    assert not (tmp_path / "new").exists()


def test_a_workspace_of_another_seed(workspace: Path) -> None:
    refused(called("demo", "--seed", "4", "--dir", str(workspace)), 2, "seed 3", "--fresh")


def test_a_workspace_of_another_scenario(workspace: Path) -> None:
    ended = called("demo", "--scenario", "health", "--seed", "3", "--dir", str(workspace))
    refused(ended, 2, "seed 3 transit, not 3 health")


def test_an_unknown_scenario_is_refused_before_anything_is_made(tmp_path: Path) -> None:
    ended = called("demo", "--scenario", "moon", "--dir", str(tmp_path / "w"))
    refused(ended, 4, "no scenario 'moon'; one of transit, health, industry")
    assert not (tmp_path / "w").exists()


@pytest.mark.integration
def test_a_port_in_use(workspace: Path) -> None:
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        taken.listen()
        port = str(taken.getsockname()[1])
        refused(called("serve", "--dir", str(workspace), "--port", port), 2, port, "--port")
        refused(called("devnet", "--in-memory", "--port", port), 2, port)


@pytest.mark.integration
def test_a_database_of_another_version(workspace: Path) -> None:
    with sqlite3.connect(workspace / "ledgerfed.sqlite") as database:
        database.execute("CREATE TABLE alembic_version (version_num VARCHAR(32) NOT NULL)")
        database.execute("INSERT INTO alembic_version VALUES ('9999')")
    refused(called("serve", "--dir", str(workspace), "--port", "0"), 2, "9999")


def test_an_environment_that_makes_no_sense(workspace: Path) -> None:
    ended = called("serve", "--dir", str(workspace), LEDGERFED_FEDERATION="everyone")
    refused(ended, 2, "LEDGERFED_FEDERATION", "everyone")


def test_a_terminal_that_writes_nothing_but_ascii(tmp_path: Path) -> None:
    (tmp_path / "fée.zip").write_bytes(b"torn")
    written = io.BytesIO()
    with redirect_stdout(io.TextIOWrapper(written, encoding="ascii")) as terminal:
        assert run(["audit", "verify", str(tmp_path / "fée.zip")]) == 3
        terminal.flush()
    assert b"f?e.zip" in written.getvalue()


def test_a_truncated_bundle(demonstration: Demonstration, tmp_path: Path) -> None:
    whole = Path(demonstration[1]["bundle"]).read_bytes()
    for length in (0, 1, 100, len(whole) // 2, len(whole) - 1):
        torn = tmp_path / "torn.zip"
        torn.write_bytes(whole[:length])
        ended = called("audit", "verify", str(torn), "--json")
        assert ended.code == 3
        assert ended.document["passed"] is False
        assert ended.document["steps"][0]["status"] == "FAIL"
        assert ended.err == ""


def test_a_bundle_that_is_not_there(tmp_path: Path) -> None:
    ended = called("audit", "verify", str(tmp_path / "none.zip"))
    assert ended.code in (3, 4)
    assert "Traceback" not in ended.err + ended.out


def test_trust_inputs_that_are_none(tmp_path: Path) -> None:
    verify = ("audit", "verify", str(tmp_path / "any.zip"))
    refused(called(*verify, "--genesis", "yes"), 2, "yes")
    refused(called(*verify, "--members", ""), 2, "a member")


def test_trust_inputs_of_another_federation(demonstration: Demonstration) -> None:
    ended = called("audit", "verify", demonstration[1]["bundle"], "--genesis", "0x" + "11" * 32, "--json")
    assert ended.code == 3
    assert "genesis" in ended.document["verdict"]


def test_members_of_another_federation_are_named_in_hex(demonstration: Demonstration) -> None:
    other = "0x" + "22" * 20
    ended = called("audit", "verify", demonstration[1]["bundle"], "--members", other, "--json")
    assert ended.code == 3
    assert ended.document["steps"][3]["status"] == "FAIL"
    assert other in ended.document["steps"][3]["found"]


def test_an_unknown_option() -> None:
    refused(called("demo", "--no-such-option"), 2, "--no-such-option", "see --help")
