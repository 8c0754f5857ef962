"""`epoch` and `owner` with a federation file and a key outside any node's directory."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest
from support.federations.keystore_nodes import Members, address, key, says
from support.harness.node_processes import called

from chain_devnet import DevnetServer
from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.ledger.keys import demo_key, write_keystore
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.membership.federation_file import read_federation_file
from ledgerfed.store import open_store

pytestmark = pytest.mark.integration


@pytest.fixture
def members(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Members]:
    """A federation that member 0 owns, whose file is in the working directory."""
    monkeypatch.chdir(tmp_path)
    with DevnetServer() as server:
        members = Members(server.url, tmp_path)
        deployed = members.found("--owner", address(0), "--windows", "8,1,4,4,1")
        assert list(deployed) == [
            *("federation", "chain_id", "contract", "transaction", "block", "gas"),
            *("config_hash", "genesis_transcript"),
        ]
        yield members


def test_ownership_changes_hands_in_two_steps(members: Members) -> None:
    rpc = ("--rpc", members.url, "--json")
    says(called("owner", "accept", *rpc, **key(1)), 5)
    says(called("owner", "propose", address(1), *rpc, **key(1)), 5, "the sender is not the owner")
    assert called("owner", "propose", address(1), *rpc, **key(0)).document["successor"] == address(1)
    shown = called("epoch", "show", *rpc).document
    assert (shown["owner"], shown["successor"]) == (address(0), address(1))
    assert {path.name for path in Path().iterdir()} == {"federation.json", "ledgerfed-owner"}

    write_keystore(Path("next.key"), demo_key(5, 1).private_key, "correct horse")
    Path("password").write_text("correct horse")
    told = ("--keystore", "next.key", "--password-file", "password", "--dir", "outbox")
    says(called("owner", "accept", *told), 2, "give --rpc")
    taken = called("owner", "accept", *members.place, *told, "--json")
    assert list(taken.document) == ["owner", "successor", "transaction", "block", "gas"]
    assert taken.document["owner"] == address(1)
    assert not Path("outbox/key.json").exists()

    assert called("key", "show", "--dir", "own").code == 0
    today = called("owner", "accept", *rpc, "--dir", "own", **key(1))
    assert (today.code, "deprecated" in today.err) == (4, False), "a directory with a key is a node's"


@pytest.mark.ci
def test_an_epoch_is_checked_announced_and_opened(members: Members) -> None:
    def epoch(command: str, change):
        following = members.altered(Path("next.json"), change)
        return called("epoch", command, str(following), "--rpc", members.url, "--json", **key(0))

    def join(document) -> None:
        document["members"].append({"index": 4, "address": address(4), "url": "https://127.0.0.1"})

    says(epoch("propose", lambda d: d["configuration"]["windows"].update(certify=99)), 2, "cannot change")
    says(epoch("propose", lambda d: d.update(contract="0x" + "11" * 20)), 2, "for another federation")
    proposed = epoch("propose", join).document
    assert (proposed["epoch"], proposed["indices"]) == (1, [4])
    assert called("epoch", "show", *members.place, "--json").document["announced"] == proposed["change_hash"]
    says(epoch("open", lambda _: None), 5, "not what the owner announced")

    file = read_federation_file(members.file)
    with open_store(Path("member")) as store:
        ledger = LedgerGateway.connect(members.url, file.federation.contract, store.outbox)
        for _ in range(10):
            JsonRpc(members.url).call("evm_mine")
        ledger.abort(demo_key(5, 1), 1)
    opened = epoch("open", join)
    assert (opened.code, opened.document["epoch"]) == (0, 1), opened.err
    shown = called("epoch", "show", *members.place, "--json").document
    assert (shown["epoch"], shown["members"]) == (1, [address(index) for index in range(5)])
