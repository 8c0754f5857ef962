"""`deploy` and `node` of the first release: a node's rounds, its directory, and one line for bad input."""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path

import pytest
from support.federations.keystore_nodes import Members, address, key, members_of, says
from support.harness.node_processes import called
from support.harness.ports import reserved_port
from support.harness.waiting import PATIENCE

from chain_devnet import DevnetServer
from ledgerfed.compat.node_rows import read_rows
from ledgerfed.compat.node_start import claimed_directory, own_place
from ledgerfed.datasets.transit import load_transit
from ledgerfed.errors import ConfigurationError
from ledgerfed.evaluation.demo import demo_config
from ledgerfed.forecasting.training.local import Reading
from ledgerfed.ledger.keys import demo_key, write_keystore
from ledgerfed.membership.federation_file import read_federation_file, write_federation_file
from ledgerfed.models import load_family
from ledgerfed.network import Peer
from ledgerfed.runtime import node as todays_node
from ledgerfed.runtime.control import Control, Stopped
from ledgerfed.runtime.node_setup import Equipment, Run
from ledgerfed.runtime.progress import CallbackReporter
from ledgerfed.store.lock import locked

pytestmark = pytest.mark.integration
STRANGER = {"LEDGERFED_PRIVATE_KEY": "0x" + "11" * 32}


@pytest.fixture(scope="module")
def founded(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Members]:
    """A federation whose nodes do not run."""
    with DevnetServer() as server:
        members = Members(server.url, tmp_path_factory.mktemp("founded"))
        members.urls[1] = members.urls[1].replace("http", "https")
        members.found()
        yield members


@pytest.fixture(autouse=True)
def elsewhere(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def node(members: Members, *options: str, **environment: str):
    rows = () if "--panel" in options else ("--demo-station", "Addison")
    return called("node", *members.place, *rows, *options, **(environment or key(0)))


def write_panel(path: Path) -> None:
    panel = load_transit()[0]
    rain = panel.modality("weather").column("weather_rain")
    rows = [f"{t}Z,{y},{r},0" for t, y, r in zip(panel.times, panel.target, rain, strict=True)]
    path.write_text("\n".join(["time,riders,weather/weather_rain,calendar/holiday", *rows[-200:]]))


@pytest.mark.ci
def test_a_node_takes_part_without_new_rows_and_its_directory_is_audited(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(todays_node, "LINGER_SECONDS", 0)
    config = replace(demo_config(3), committee=(0, 1), min_updates=2)
    Path("config.json").write_text(json.dumps(config.document()))
    Path("password").write_text("correct horse\n")
    write_keystore(Path("key.json"), demo_key(5, 0).private_key, "correct horse")
    write_panel(Path("load.csv"))
    with DevnetServer(block_time=0.2) as chain, members_of(chain.url, tmp_path, 2) as members:
        deployed = members.found("--config", "config.json", "--windows", "2000,3,600,600,2")
        members.start(1).expect(lambda line: line["event"] == "started", PATIENCE)
        told = ("--keystore", "key.json", "--panel", "load.csv", "--known-ahead", "calendar", "--rounds", "2")
        ran = called(
            "node", "--rpc", chain.url, *told, "--poll", "0.2", LEDGERFED_KEY_PASSWORD_FILE="password"
        )
        assert ran.code == 0, ran.err
        assert f" is in the federation {deployed['contract']} of 2 members, listening on" in ran.out
        assert "round    1  certified    2 admitted" in ran.err
        assert "round    2  commit " in ran.err
        assert "page" not in ran.err
        assert called("audit", "export", "--rpc", chain.url, "-o", "bundle.zip").code == 0
    kept = b"".join(path.read_bytes() for path in Path("ledgerfed-node").rglob("*") if path.is_file())
    secret = demo_key(5, 0).private_key
    assert not any(part in kept for part in (secret, secret.hex().encode(), b"correct horse", b"ciphertext"))

    verify = ("audit", "verify", "bundle.zip", "--genesis")
    assert called(*verify, deployed["genesis_transcript"], "--html", "page").code == 0
    assert called(*verify, "0x" + "11" * 32, "--html", "refused.html").code == 3
    assert all("<html" in Path(name).read_text() for name in ("page", "refused.html"))
    Path("link.html").symlink_to("bundle.zip")
    says(called("audit", "verify", "bundle.zip", "--html", "link.html"), 2, "never written over")


def test_a_program_runs_a_node_with_the_released_equipment(founded: Members, tmp_path: Path) -> None:
    file, seen = read_federation_file(founded.file), []
    reading = read_rows(file, None, (), "Addison", None)
    member = demo_key(5, 0), lambda: reading, load_family("ar")
    given = Equipment(founded.file, file, *member, founded.url, file.members[0].url, None, 0)
    control = Control(CallbackReporter(lambda _: None))

    def duty(running):
        seen.extend((running.own, running.agent.local_model().family.name))
        return nullcontext(control.stop.set)

    with pytest.warns(FutureWarning), claimed_directory(tmp_path, given), pytest.raises(Stopped):
        todays_node.run_node(tmp_path, given, Run(None, 0.1), control, duties=[duty])
    assert seen == [given, "ar"]


def test_what_was_encrypted_stays_encrypted(founded: Members) -> None:
    file = read_federation_file(founded.altered(Path("first.json"), lambda _: None))
    assert file == read_federation_file(founded.file)
    assert [peer.url.partition(":")[0] for peer in file.members] == ["tcp", "tls", "tcp", "tcp"]
    place = own_place(founded.url, founded.file, [file], file.members[1].address, 1, "[::1]:9100")
    assert place == (file.members[1].url, "tls://[::1]:9100")


@pytest.mark.parametrize(
    ("options", "code", "words"),
    [
        (("--index", "2"), 2, "is member 0, not 2; give --index 0"),
        (("--federation", "none.json"), 4, "no federation file none.json"),
        (("--demo-station", "Nowhere"), 4, "no station 'Nowhere'; there are Addison"),
        (("--demo-station", "Addison", "--panel", "x.csv"), 2, "give --panel FILE, or --demo-station"),
        (("--panel", "none.csv"), 4, "there is no table none.csv"),
        (("--family", "magic"), 4, "no model family 'magic'"),
        (("--rows", "1,2"), 2, "holdout,train,test"),
        (("--rows", "9999,60,1"), 2, "shorten a window"),
        (("--listen", "9100"), 2, "--listen wants HOST:PORT"),
        (("--keystore", "none.json"), 2, "--password-file"),
    ],
)
def test_a_node_with_bad_flags(founded: Members, options: tuple[str, ...], code: int, words: str) -> None:
    says(node(founded, *options), code, words)
    assert not Path("ledgerfed-node").exists()


@pytest.mark.ci
def test_a_node_without_a_members_key_or_a_chain(founded: Members) -> None:
    says(node(founded, **STRANGER), 4, "is no member of the federation")
    says(node(founded, LEDGERFED_OTHER="1"), 2, "no key to sign with", "--keystore")
    away = node(founded, "--rpc", f"http://127.0.0.1:{reserved_port()}/v3/topsecret")
    says(away, 6, "cannot be reached")
    assert "topsecret" not in away.err


@pytest.mark.parametrize(
    ("change", "code", "words"),
    [
        (lambda d: d.update(chain_id=1), 6, "expected chain 1"),
        (lambda d: d["configuration"].update(min_updates=4), 2, "other rules or members"),
        (lambda d: d["members"][3].update(address="0x" + "34" * 20), 2, "other rules or members"),
        (lambda d: d["members"][1].update(url="http://me@a"), 2, "is no URL of a peer"),
        (lambda d: d["members"][0].update(url=None), 2, "give --listen"),
        (lambda d: d.update(format="2"), 2, "ledgerfed-federation-1"),
        (lambda d: d.update(format="ledgerfed-federation-2", more=0.5), 2, "upgrade ledgerfed"),
    ],
    ids=["chain", "rules", "member", "url", "no url", "format", "later"],
)
def test_a_federation_file_that_does_not_fit(founded: Members, change, code: int, words: str) -> None:
    says(node(founded, "--federation", str(founded.altered(Path("altered.json"), change))), code, words)


@pytest.mark.parametrize(
    ("old", "new", "words"),
    [
        ("time,", "day,", "`time` first"),
        (",riders,", ",guests,", "no column 'riders'"),
        ("calendar/holiday", "holiday", "neither the target nor modality/channel"),
        ("calendar/", "fixtures/", "no modality 'calendar'"),
        (",0\n", ",many\n", "line 2, calendar/holiday: 'many' is no number"),
    ],
)
def test_a_panel_that_does_not_fit(founded: Members, old: str, new: str, words: str) -> None:
    write_panel(path := Path("load.csv"))
    path.write_text(path.read_text().replace(old, new, 1))
    says(node(founded, "--panel", "load.csv", "--known-ahead", "calendar"), 2, words)


def test_a_node_writes_over_none_of_its_inputs(founded: Members) -> None:
    write_panel(path := Path("peers.json"))
    says(node(founded, "--panel", str(path), "--dir", "."), 2, "never written over")


def test_a_directory_of_the_first_release_is_taken_by_its_own_federation_only(founded: Members) -> None:
    file, home = read_federation_file(founded.file), Path("ledgerfed-node")
    home.mkdir()

    def claimed(given):
        rest = demo_key(5, 0), lambda: Reading(()), load_family("ar"), founded.url, None, None, 0
        return claimed_directory(home, Equipment(founded.file, given, *rest))

    record = file.federation.document() | {"config_hash": "0x" + file.config.hash().hex(), "deployed_in": 3}
    (home / "federation.json").write_text(json.dumps(record | {"contract": "0x" + "56" * 20}))
    says(node(founded), 2, "belongs to another federation", "--dir")
    assert not (home / "founded.json").exists()
    (home / "federation.json").write_text(json.dumps(record))
    with locked(home / "node.lock"):
        says(node(founded), 2, "another process runs the node")
    with claimed(file):
        assert read_federation_file(home / "founded.json") == file
    bare = replace(file, members=tuple(Peer(peer.address) for peer in file.members))
    write_federation_file(home / "founded.json", bare)
    for given in (file, bare):
        with claimed(given):
            assert read_federation_file(home / "founded.json") == file
    other = replace(file, federation=replace(file.federation, chain_id=5))
    with pytest.raises(ConfigurationError, match="another federation"), claimed(other):
        pass


@pytest.mark.parametrize(
    ("options", "words"),
    [
        (("--member", "0x12=http://127.0.0.1"), "the address of member 4"),
        (("--member", "0x" + "12" * 20 + "=ftp://127.0.0.1"), "no URL of a peer"),
        (("--member", f"{address(0)}=http://127.0.0.1"), "the same address"),
        (("--windows", "1,2,3"), "commit,force,score,certify,challenge"),
        (("--windows", "1,2,3,4,5"), "commit"),
        (("--config", "none.json"), "cannot read none.json"),
        ((), "cannot pay"),
    ],
)
def test_deploying_nonsense(founded: Members, tmp_path: Path, options: tuple[str, ...], words: str) -> None:
    says(Members(founded.url, tmp_path).deploy(*options, **STRANGER), 2, words)
    assert not list(tmp_path.iterdir())


def test_deploying_over_a_file_makes_no_second_federation(founded: Members) -> None:
    before = founded.file.read_bytes()
    says(founded.deploy(), 2, "exists", "another federation")
    assert founded.file.read_bytes() == before
