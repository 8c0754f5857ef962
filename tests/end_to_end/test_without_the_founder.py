"""A quorum governs a federation of real processes whose founder is gone for good; no node is restarted."""

from __future__ import annotations

import shutil
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import pytest
from support.chain.anvil_process import running_anvil
from support.forecast.daily_series import NAMES
from support.harness.command_line import PROGRAM
from support.harness.node_processes import Federation, Running, called, federation, write_tables
from support.harness.ports import reserved_port

from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.membership.federation_file import FOUNDED, read_federation_file
from ledgerfed.node.runtime.storage.directory import own_signer
from ledgerfed.protocol.change import VACANT

pytestmark = [pytest.mark.slow, pytest.mark.integration, pytest.mark.timeout(900)]


@pytest.fixture
def members(tmp_path: Path) -> Iterator[Federation]:
    with running_anvil("--block-time", "1") as url, federation(url, tmp_path, NAMES[:5]) as members:
        members.found(block_seconds=0.6, keep_owner=True)
        for index in range(5):
            members.start(index)
        yield members


def _run(members: Federation, index: int, *arguments: str) -> dict[str, Any]:
    ended = called(*arguments, "--dir", str(members.home(index)), "--json")
    assert ended.code == 0, ended.err
    return ended.document


def _knows(node: Running, names: list[str]) -> None:
    node.expect(lambda line: line["event"] == "members" and line["members"] == names)


def _joins(members: Federation, index: int, *options: str, approved_by: Sequence[int]) -> Running:
    """Invite at the door of the first who approves, and join in a new directory."""
    name = members.names[index]
    line = _run(members, approved_by[0], "invite", name, *options)["invitations"][name].split()[1:]
    write_tables(members.directory, [name])
    home = ("--data", str(members.table(index)), "--dir", str(members.home(index)))
    node = members.nodes[index] = Running(*PROGRAM, *line, *home, "--poll", "0.3", "--json")
    key = node.expect(lambda line: line["event"] == "key")["key"]
    for voter in approved_by:
        _run(members, voter, "approve", name, "--key", key)
    return node


def test_the_others_remove_a_lost_founder_admit_another_and_replace_a_lost_key(members: Federation) -> None:
    rest, place = range(1, 5), read_federation_file(members.file).federation
    for index in range(5):
        members.certified(index, 1)
    members.nodes[0].kill()
    shutil.rmtree(members.home(0))

    first = _run(members, 1, "remove", "east")
    assert (first["votes"], first["needed"], first["awaited"]) == (1, 4, ["high", "low", "mid"])
    for index in (2, 3, 4):
        _run(members, index, "remove", "east")

    _run(members, 2, "invite", "west", "--door", f"127.0.0.1:{reserved_port()}")
    members.names = [*members.names, "west"]
    west = _joins(members, 5, approved_by=(2, 1, 3))

    names = ["far", "high", "low", "mid", "west"]
    for index in rest:
        _knows(members.nodes[index], names)
    west.expect(lambda line: line["event"] == "started")
    members.nodes[4].kill()  # now no quorum is without the newcomer
    ledger = LedgerGateway.connect(members.url, place.contract, chain_id=place.chain_id)
    later = ledger.state().round + 1
    for index in (1, 2, 3, 5):
        members.certified(index, later)

    assert (ledger.committee(), ledger.members()[0], ledger.owner()) == (
        (1, 2, 3, 4, 5),
        VACANT,
        place.contract,
    )
    for directory in map(members.home, range(1, 6)):
        file = read_federation_file(directory / FOUNDED)
        assert (file.names, file.config.hash()) == (("east", *names), ledger.config_hash())
        assert file.members[5].address == own_signer(members.home(5)).address
    assert _run(members, 1, "motions") == {"motions": []}

    shutil.rmtree(members.home(4))
    renewed = _joins(members, 4, "--new-key", approved_by=(2, 1, 3, 5))
    assert renewed.expect(lambda line: line["event"] == "started")["node"] == 4
    members.certified(4, ledger.state().round)
    assert ledger.members()[4] == own_signer(members.home(4)).address
