"""One file from which a member's node goes on elsewhere, and what keeps it from harming the member."""

from __future__ import annotations

import json
import shutil
import zipfile
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest
from support.command_line import Ended
from support.node_processes import called

from chain_devnet import DevnetServer
from ledgerfed.ledger.chain import block_number, read_header
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.network import Links
from ledgerfed.protocol.federation import Federation
from ledgerfed.runtime.directory import JOINED, Startup, own_signer, remember, remembered
from ledgerfed.runtime.member import MemberData
from ledgerfed.runtime.member import remembered as member_data
from ledgerfed.store import open_store
from ledgerfed.store.chain_place import BEHIND, OWN_CHAIN
from ledgerfed.tables.member import Source

FEDERATION = Federation(31337, b"\x11" * 20)
STARTUP = Startup("http://chain:8545", "old.example:9100", Source("/data/south.csv"), 1, 7, Links("ring"))


@pytest.fixture
def home(tmp_path: Path) -> Path:
    """The directory of a partner that has signed a leaf."""
    home = tmp_path / "south"
    own_signer(home)
    remember(home, STARTUP)
    with open_store(home) as store:
        store.journal.record(FEDERATION, 2, 5, "commit:aa", b"signed")
        model = store.blobs.put(b"the newest model")
        store.blobs.put(b"what the others have, too")
    MemberData(STARTUP.source, 4, "0x" + model.hex()).write(home)
    return home


def _says(ended: Ended, code: int, *words: str) -> None:
    assert ended.code == code, ended.err
    (line,) = ended.err.splitlines()
    for word in words:
        assert word in line


def _backed_up(home: Path, *options: str) -> Path:
    file = home.parent / "backup"
    done = called("backup", str(file), "--dir", str(home), "--json", *options)
    assert done.code == 0, done.err
    assert done.document["address"] == "0x" + own_signer(home).address.hex()
    return file


def test_a_backup_holds_all_that_nobody_else_has_and_only_its_owner_may_read_it(home: Path) -> None:
    with open_store(home):  # the node may run
        file = _backed_up(home)
    assert file.stat().st_mode & 0o777 == 0o600
    names = {name.removeprefix("home/") for name in zipfile.ZipFile(file).namelist()}
    assert {"key.json", "key.password", "joined.json", "member.json", "ledgerfed.sqlite"} <= names
    assert sum(name.startswith("blobs/") for name in names) == 1
    assert sorted(path.name for path in home.parent.iterdir()) == ["backup", "south"]


def test_a_backup_in_the_nodes_directory_does_not_hold_the_one_before(home: Path) -> None:
    file = home / "backup"
    for _ in range(2):
        assert called("backup", str(file), "--dir", str(home)).code == 0
        assert "home/backup" not in zipfile.ZipFile(file).namelist()


def test_a_restored_node_has_key_papers_and_journal_and_knows_that_it_may_lack_something(home: Path) -> None:
    file, key, new = _backed_up(home), own_signer(home).address, home.parent / "new" / "south"
    done = called("restore", str(file), "--dir", str(new))
    assert done.code == 0, done.err
    for words in ("the key", "the journal", f"ledgerfed up --dir {new}", "signs nothing new"):
        assert words in done.out
    assert own_signer(new).address == key
    assert remembered(new) == STARTUP
    assert {path.stat().st_mode & 0o077 for path in new.iterdir()} <= {0, 0o055, 0o044}
    with open_store(new) as store:
        assert store.journal.recall(FEDERATION, 2, 5, "commit:aa") == b"signed"
        found = store.journal.restored(7)
        assert (found.round, found.with_chain) == (7, False)
        assert store.journal.restored(8) == found
    with open_store(home) as store:
        assert store.journal.restored(7) is None


def test_a_partner_that_changes_its_chain_endpoint_keeps_the_new_one(home: Path) -> None:
    _says(called("up", "--dir", str(home), "--rpc", "http://own:8545"), 4, "no federation file")
    assert remembered(home) == replace(STARTUP, rpc="http://own:8545")


def test_on_another_machine_table_and_address_are_others(home: Path) -> None:
    file, new = _backed_up(home), home.parent / "new"
    place = ("--data", "/srv/south.csv", "--listen", "new.example:9200")
    assert called("restore", str(file), "--dir", str(new), *place).code == 0
    moved = replace(STARTUP.source, place="/srv/south.csv")
    assert remembered(new) == replace(STARTUP, source=moved, address="new.example:9200")
    assert member_data(new).source == moved


def test_a_directory_in_use_is_never_overwritten(home: Path) -> None:
    file, key = _backed_up(home), (home / "key.json").read_bytes()
    _says(called("restore", str(file), "--dir", str(home)), 2, "holds a key", "never overwritten", "--dir")
    assert (home / "key.json").read_bytes() == key
    (home / "key.json").unlink()
    _says(called("restore", str(file), "--dir", str(home)), 2, "is not empty", "--dir")


def test_what_is_no_backup_leaves_nothing_behind(home: Path) -> None:
    file, new = _backed_up(home), home.parent / "new"
    whole = file.read_bytes()
    file.write_bytes(whole[: len(whole) // 2])
    _says(called("restore", str(file), "--dir", str(new)), 2, "is damaged, or no backup")
    at = whole.index(b"home/key.password") + 60
    file.write_bytes(whole[:at] + bytes((whole[at] ^ 1,)) + whole[at + 1 :])
    assert called("restore", str(file), "--dir", str(new)).code == 2
    with zipfile.ZipFile(file, "w") as archive:
        archive.writestr("backup.json", json.dumps({"format": "ledgerfed-backup-1"}))
    _says(called("restore", str(file), "--dir", str(new)), 2, "no backup that this version can read")
    _says(called("restore", str(home / "none"), "--dir", str(new)), 4, "there is no backup")
    _says(called("backup", str(file), "--dir", str(new)), 4, "no node has been started", "--dir")
    assert sorted(path.name for path in home.parent.iterdir()) == ["backup", "south"]


@pytest.fixture
def founder(home: Path) -> Iterator[tuple[Path, JsonRpc]]:
    """The directory of a founder whose node runs a chain that makes blocks all the time."""
    (home / JOINED).unlink()
    with DevnetServer(home / OWN_CHAIN, block_time=0.01) as chain:
        yield home, JsonRpc(chain.url)


@pytest.mark.integration
def test_a_founder_takes_its_decisions_and_the_running_chain_along(founder: tuple[Path, JsonRpc]) -> None:
    home, chain = founder
    decisions, new = home.parent / "federation.toml", home.parent / "new"
    decisions.write_text("name = 'visits'\n")
    while block_number(chain) < 300:
        pass
    before = block_number(chain)
    file = _backed_up(home, "--file", str(decisions))
    after = block_number(chain)
    done = called("restore", str(file), "--dir", str(new))
    assert f"ledgerfed up --dir {new} --file {decisions}" in done.out
    assert (new / BEHIND).exists()
    assert (new / "federation.toml").read_text() == decisions.read_text()
    with open_store(new) as store:
        assert store.journal.restored(1).with_chain
    with DevnetServer(new / OWN_CHAIN) as copy:
        again = JsonRpc(copy.url)
        head = block_number(again)
        assert before <= head <= after
        assert {read_header(again, n) == read_header(chain, n) for n in range(head + 1)} == {True}
    shutil.rmtree(new)
    _says(called("restore", str(file), "--dir", str(new), "--data", "a.csv"), 2, "for partners")
