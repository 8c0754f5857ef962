"""Members and rules change between rounds, and ownership changes hands, from the command line."""

from __future__ import annotations

import json
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest
from support.forecast.daily_series import NAMES
from support.harness.command_line import PROGRAM, Ended
from support.harness.node_processes import (
    Federation,
    Running,
    called,
    federation,
    running_devnet,
    write_tables,
)

from ledgerfed.ledger.funding import grant
from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.membership.federation_file import FOUNDED, read_federation_file
from ledgerfed.node.runtime.storage.directory import JOINED, KEY, PASSWORD, own_signer
from ledgerfed.protocol.change import VACANT

pytestmark = pytest.mark.integration

ZERO = "0x" + VACANT.hex()


@pytest.fixture
def members(tmp_path: Path) -> Iterator[Federation]:
    with running_devnet(0.6) as url, federation(url, tmp_path) as members:
        yield members


def _ledger(members: Federation) -> LedgerGateway:
    place = read_federation_file(members.file).federation
    return LedgerGateway.connect(members.url, place.contract, chain_id=place.chain_id)


@pytest.mark.slow
def test_ownership_changes_hands_in_two_steps(members: Federation) -> None:
    members.found(keep_owner=True)
    first, second = ("0x" + own_signer(members.home(index)).address.hex() for index in (0, 1))

    def call(*arguments: str, index: int) -> Ended:
        return called("owner", *arguments, "--dir", str(members.home(index)), "--rpc", members.url, "--json")

    assert call("accept", index=1).code == 5, "nobody was named"
    assert call("propose", second, index=1).code == 5, "only the owner names"
    named = call("propose", second, index=0).document
    assert (named["owner"], named["successor"]) == (first, second)
    taken = call("accept", index=1)
    assert (taken.code, taken.document["owner"]) == (0, second)
    refused = call("propose", first, index=0)
    assert refused.code == 5
    assert "the sender is not the owner" in refused.err


@pytest.mark.slow
def test_nobody_changes_a_federation_that_was_founded_closed(members: Federation) -> None:
    members.found(closed=True, keep_owner=True)
    assert not any(_ledger(members).owner())
    place = ("--dir", str(members.home(0)), "--rpc", members.url)
    refused = called("remove", "low", *place)
    assert (refused.code, "has no owner, so it never changes" in refused.err) == (4, True)
    for command in ("invite", "approve"):
        refused = called(command, "west", "--dir", str(members.home(0)), "--file", str(members.decisions))
        assert (refused.code, "nobody can join" in refused.err) == (5, True)


@pytest.mark.slow
def test_an_epoch_that_cannot_be_is_refused_before_anything_is_sent(
    members: Federation, tmp_path: Path
) -> None:
    members.found(keep_owner=True)
    document = json.loads(members.file.read_text())
    following = tmp_path / "next.json"

    def propose(change) -> Ended:
        after = json.loads(json.dumps(document))
        change(after)
        following.write_text(json.dumps(after))
        return called(
            "config", "propose", str(following), "--dir", str(members.home(0)), "--rpc", members.url
        )

    fewer = propose(lambda after: after["members"].pop())
    assert fewer.code == 2
    clock = propose(lambda after: after["configuration"]["windows"].update(certify=99))
    assert (clock.code, "an epoch cannot change windows" in clock.err) == (2, True)
    other = propose(lambda after: after.update(contract="0x" + "11" * 20))
    assert (other.code, "for another federation" in other.err) == (2, True)
    seat = propose(lambda after: after["members"][0].update(address=ZERO, tls=None))
    assert (seat.code, "a committee member has left" in seat.err) == (2, True)
    for refused in (fewer, clock, other, seat):
        assert refused.err.count("\n") == 1


@pytest.mark.slow
def test_a_member_gets_a_new_key_between_rounds(members: Federation, tmp_path: Path) -> None:
    """It starts with the new key in a new directory; the others know of it by the file for the next epoch."""
    members.found(keep_owner=True)
    new = tmp_path / "new"
    document = json.loads(members.file.read_text())
    document["members"][3] |= called("key", "show", "--dir", str(new), "--json").document
    shutil.copytree(members.home(3), new, ignore=shutil.ignore_patterns(KEY, PASSWORD), dirs_exist_ok=True)
    following = tmp_path / "next.json"
    following.write_text(json.dumps(document))
    for index in range(4):
        members.start(index, "--next", str(following))
    members.certified(0, 1)
    proposed = called("config", "propose", str(following), "--dir", str(members.home(0)), "--json")
    assert (proposed.code, proposed.document["indices"]) == (0, [3]), proposed.err
    members.nodes[0].expect(lambda line: line["event"] == "open epoch" or line.get("round", 0) > 4)
    members.nodes[3].end()
    shutil.copy(following, new / FOUNDED)
    grant(JsonRpc(members.url), [own_signer(new).address])
    shutil.rmtree(members.home(3))
    shutil.move(new, members.home(3))
    four = {"event": "certified", "detail": "4 admitted"}
    members.start(3, "--next", str(following)).expect(lambda line: line.items() >= four.items())
    assert _ledger(members).state().epoch == 1


@pytest.mark.slow
def test_a_partner_joins_after_the_founding_and_leaves_again(members: Federation, tmp_path: Path) -> None:
    members.found(keep_owner=True)
    (members.home(0) / JOINED).unlink()  # it is the founder's again
    decided = ("--file", str(members.decisions))
    members.start(0, *decided, "--rpc", members.url)
    for index in (1, 2, 3):
        members.start(index)
    members.certified(0, 1)
    invited = called("invite", "west", *decided, "--dir", str(members.home(0)), "--json")
    line = invited.document["invitations"]["west"].split()[1:]
    write_tables(tmp_path, NAMES)
    home = ("--data", str(tmp_path / "west.csv"), "--dir", str(tmp_path / "west"))
    late = Running(*PROGRAM, *line, *home, "--poll", "0.3", "--json")
    members.nodes[4] = late
    late.expect(lambda line: line["event"] == "key")
    assert called("approve", "west", "--yes", "--dir", str(members.home(0))).code == 0
    late.expect(lambda line: line["event"] == "started")
    for days in range(121, 160):  # new rows, since the newcomer and the founder take part only with some
        write_tables(tmp_path, NAMES, days)
        if any(line["event"] == "certified" and line["detail"] == "5 admitted" for line in late.said):
            break
        late.expect(lambda line: line["event"] == "certified", after=len(late.said))
    assert _ledger(members).state().epoch == 1
    late.expect(lambda line: line["event"] == "certified" and line["detail"] == "5 admitted")
    after = tmp_path / "next.json"
    left = called("remove", "west", "--dir", str(members.home(0)), "--output", str(after), "--json")
    assert (left.code, left.document["epoch"], left.document["indices"]) == (0, 2, [4]), left.err
    assert read_federation_file(after).members[4].address == VACANT
    for index in range(4):
        members.nodes[index].expect(lambda line: line["event"] == "members" and line["epoch"] == 2)
        assert read_federation_file(members.home(index) / FOUNDED).names[4] == "west"
    members.certified(1, _ledger(members).state().round)
