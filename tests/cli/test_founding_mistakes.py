"""What goes wrong between a table and a federation is said in one line, with the value and the remedy."""

from __future__ import annotations

import socket
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pandas as pd
import pytest
from support.federations.founding_settings import DECISIONS
from support.harness.command_line import Ended
from support.harness.node_processes import called
from support.harness.ports import reserved_port

from ledgerfed.data.tables.source import Source
from ledgerfed.membership.founder_file import Founder
from ledgerfed.membership.invitees import Invitees, invited
from ledgerfed.membership.join_server import Host, reception
from ledgerfed.membership.settings_file import write_founder
from ledgerfed.node.runtime.storage.directory import held, own_signer

pytestmark = pytest.mark.integration
TUTORIAL = Path(__file__).parents[2] / "docs" / "tutorial"


@pytest.fixture(scope="module")
def founder(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Path, str]]:
    """The directory of a founder whose node listens, and an invitation for South."""
    home = tmp_path_factory.mktemp("founder")
    signer, book, port = own_signer(home), Invitees(home), reserved_port()
    decisions = replace(DECISIONS, columns=(), flags=("holiday",))
    with reception(Host(signer, book, decisions, "http://chain", lambda: None), "127.0.0.1", port):
        yield home, invited(book, "south", f"http://127.0.0.1:{port}", signer.address).to_text()


def _says(ended: Ended, *words: str) -> None:
    line = ended.err.splitlines()[-1]
    assert (ended.code != 0, line.startswith("ledgerfed: ")) == (True, True), ended.err
    assert "Traceback" not in ended.err
    for word in words:
        assert word in line


@pytest.mark.parametrize(
    ("change", "words"),
    [
        (lambda rows: rows.drop(columns="holiday"), ("no column 'holiday'", "add or rename it")),
        (lambda rows: rows.assign(visits=rows["visits"] / 1000), ("around 0.2 here", "--other-size")),
        (lambda rows: rows.iloc[::7], ("a row every 1 week", "one every 1 day", "finer data")),
    ],
)
def test_a_table_that_does_not_fit_is_refused_before_a_key_is_made(
    founder: tuple[Path, str], tmp_path: Path, change, words: tuple[str, ...]
) -> None:
    table, home = tmp_path / "south.csv", tmp_path / "south"
    change(pd.read_csv(TUTORIAL / "east.csv")).to_csv(table, index=False)
    _says(called("join", founder[1], "--data", str(table), "--dir", str(home)), *words)
    assert not (home / "key.json").exists()


def test_a_model_family_that_does_not_exist_is_named_before_a_key_is_made(
    founder: tuple[Path, str], tmp_path: Path
) -> None:
    place = ("--data", str(TUTORIAL / "south.csv"), "--dir", str(tmp_path / "south"))
    _says(called("join", founder[1], *place, "--family", "magic"), "no model family 'magic'", "arma")
    assert not (tmp_path / "south").exists()


def test_a_partner_does_not_take_the_directory_of_another_member(founder: tuple[Path, str]) -> None:
    home, invitation = founder
    table = str(TUTORIAL / "south.csv")
    _says(called("join", invitation, "--data", table, "--dir", str(home)), "node of the founder", "--dir")


def test_a_directory_is_used_by_one_process(founder: tuple[Path, str]) -> None:
    home, invitation = founder
    with held(home):
        for command in (("up",), ("join", invitation, "--data", "south.csv")):
            _says(
                called(*command, "--dir", str(home)),
                "another process runs the node",
                "stop it first",
                "--dir",
            )


def test_a_founder_whose_port_is_taken_is_told_what_to_change(tmp_path: Path) -> None:
    with socket.create_server(("127.0.0.1", 0)) as other:
        port, file = other.getsockname()[1], tmp_path / "federation.toml"
        decisions = replace(DECISIONS, columns=(), flags=("holiday",))
        source = Source(str(TUTORIAL / "north.csv"), "visits")
        write_founder(file, Founder(decisions, "north", source, "127.0.0.1", port - 2))
        ended = called("up", "--file", str(file), "--dir", str(tmp_path / "north"))
    _says(ended, f"cannot listen on 127.0.0.1:{port}", "change `address`")
