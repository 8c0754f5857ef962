"""Any member invites, over pinned TLS, and another member's door answers when the inviter's is gone."""

from __future__ import annotations

import re
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path

import pytest
from support.federations.founding_settings import DECISIONS
from support.harness.node_processes import called
from support.harness.ports import reserved_port

from ledgerfed.data.tables.source import Source
from ledgerfed.errors import ConflictError, WaitTimeoutError, WrongServerError
from ledgerfed.ledger.keys import demo_key
from ledgerfed.membership.endpoint_note import EndpointNote, read_endpoint_note, write_endpoint_note
from ledgerfed.membership.endpoint_notices import EndpointNotice, Expected, write_notices
from ledgerfed.membership.federation_file import FOUNDED, FederationFile, write_federation_file
from ledgerfed.membership.founder_file import Founder
from ledgerfed.membership.invitation import Invitation, node_document
from ledgerfed.membership.invitees import Invitees, invited
from ledgerfed.membership.join_client import ask
from ledgerfed.membership.join_server import ASKED, MEMBER, reception
from ledgerfed.membership.settings_file import write_founder
from ledgerfed.node.runtime import founder as founders_node
from ledgerfed.node.runtime.control import Control
from ledgerfed.node.runtime.members.inviting import pinned_endpoint
from ledgerfed.node.runtime.members.join_endpoint import founders_endpoint
from ledgerfed.node.runtime.members.node_endpoint import host_of
from ledgerfed.node.runtime.progress import CallbackReporter
from ledgerfed.node.runtime.storage.directory import Startup, founded, own_signer, remember
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import keccak
from ledgerfed.store.chain_place import remember_chain
from ledgerfed.store.privacy import is_private, keep_private
from ledgerfed.transport import Links, Peer
from ledgerfed.transport.tls import TlsKey

pytestmark = pytest.mark.integration
NEWCOMER = Peer(demo_key(8, 9).address)
ASKING = node_document(NEWCOMER)
OWN_RPC = "https://rpc.example/s3cretK3y,https://south.example:8545"


@pytest.fixture(autouse=True)
def here(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def founder() -> Founder:
    found = Founder(DECISIONS, "north", Source("north.csv", "visits"), "127.0.0.1", reserved_port())
    write_founder(Path("federation.toml"), found)
    return found


@pytest.fixture
def doors() -> dict[str, int]:
    """The ports of the doors of south and east, private partners that listen. West opens no port."""
    ports = {"south": reserved_port(), "east": reserved_port()}
    homes = [Path(name) for name in ("south", "east", "west")]
    members = [Peer(demo_key(8, 0).address, "tcp://127.0.0.1:9", "north")]
    members += [Peer(own_signer(home).address, name=home.name) for home in homes]
    place = Federation(31337, b"\x07" * 20), 3, b"\x01" * 32
    for home in homes:
        listen = f"127.0.0.1:{ports[home.name] - 1}" if home.name in ports else None
        remember(home, Startup(OWN_RPC, listen, Source("rows.csv"), 1, 7, Links()))
        write_federation_file(
            home / FOUNDED, FederationFile(*place, DECISIONS.configuration(4, 1.0), (*members,))
        )
        write_endpoint_note(home, EndpointNote(DECISIONS, "https://north.example/eth"))
        keep_private(home)
    return ports


def _invite(name: str, home: str, *options: str) -> Invitation:
    done = called("invite", name, "--dir", home, *options)
    assert done.code == 0, done.err
    return Invitation.from_text(re.findall(r"lf1\.\S+", done.out)[0])


def _refusal(*command: str) -> str:
    done = called(*command)
    assert (done.code != 0, done.err.count("\n")) == (True, 1), done.err
    return done.err


def _open(name: str, port: int):
    home = Path(name)
    host = partial(host_of, home, own_signer(home), read_endpoint_note(home))
    return reception(host, "127.0.0.1", port, TlsKey(own_signer(home)).server_context())


def _seat(home: str, index: int, peer: Peer) -> None:
    file = founded(Path(home))
    members = (*file.members[:index], peer, *file.members[index + 1 :])
    write_federation_file(Path(home) / FOUNDED, replace(file, members=members))


@contextmanager
def _founders_door(founder: Founder):
    said = []
    with founders_endpoint(
        Path("north"), founder, "http://a", "http://a,http://b", Control(CallbackReporter(said.append))
    ):
        yield [event.detail for event in said if event.name == "not private"]


def test_a_new_federation_is_private_and_its_door_is_the_pinned_one(founder: Founder) -> None:
    invitation = _invite("south", "north")
    assert is_private(Path("north"))
    assert invitation.to_text().rpartition(":")[2].startswith("for-newer-"), "partners of 0.5.0 expect that"
    other = invitation.url.partition("#")[0] + TlsKey(demo_key(8, 9)).pin
    with _founders_door(founder) as warnings:
        assert (ask(invitation).chain_url, warnings) == ("http://a,http://b", [])
        with pytest.raises(WrongServerError, match="nothing was sent"):
            ask(replace(invitation, url=other), ASKING)
        with pytest.raises(WaitTimeoutError, match="send you a new line"):
            ask(replace(invitation, url=founder.url), ASKING)
    assert Invitees(Path("north")).read()["south"].node is None


def test_an_invitation_of_an_earlier_release_still_works_and_the_founder_is_told(founder: Founder) -> None:
    home = Path("north")
    address = own_signer(home).address
    earlier = invited(Invitees(home), "south", founder.url, address)
    assert _invite("south", "north") == earlier
    with _founders_door(founder) as (warning,):
        assert ask(earlier, ASKING).state == ASKED
    assert "`ledgerfed up --private`" in warning


@pytest.mark.usefixtures("founder")
def test_the_setting_decides_until_the_founding() -> None:
    file = Path("federation.toml")
    assert _invite("south", "north").is_pinned
    file.write_text(file.read_text() + "private = false\n")
    assert not _invite("south", "north").is_pinned
    assert "remove that line" in _refusal("up", "--dir", "north", "--private")
    file.write_text(file.read_text().replace("private = false", 'private = "no"'))
    assert "private is true or false, got 'no'" in _refusal("invite", "south", "--dir", "north")


@pytest.mark.usefixtures("doors")
def test_a_founder_goes_on_with_the_endpoints_that_it_used_last(founder: Founder, monkeypatch) -> None:
    home, started = Path("west"), []
    (home / "joined.json").unlink()
    monkeypatch.setattr(founders_node, "run_founder", lambda *a, **k: started.append((a[2], k["public_rpc"])))
    called("up", "--dir", "west", "--rpc", "http://a,http://b", "--rpc", "http://c")
    for last in (OWN_RPC, f"http://127.0.0.1:{founder.port + 2}"):
        remember_chain(home, last)
        called("up", "--dir", "west")
    assert started == [
        ("http://a,http://b,http://c", None),
        (OWN_RPC, "https://north.example/eth"),
        (None, None),
    ]


@pytest.mark.ci
def test_a_partner_invites_without_the_founders_file_and_tells_no_secret(doors: dict[str, int]) -> None:
    invitation = _invite("fifth", "south")
    with _open("south", doors["south"]):
        welcome = ask(invitation, ASKING)
        assert (welcome.state, welcome.decisions, welcome.federation) == (ASKED, DECISIONS, None)
        assert welcome.chain_url == "https://north.example/eth,https://south.example:8545"
        assert ask(invitation, node_document(Peer(own_signer(Path("east")).address))).federation is None
        _seat("south", 4, replace(NEWCOMER, name="fifth"))
        assert ask(invitation, ASKING).federation == founded(Path("south"))


@pytest.mark.usefixtures("doors")
def test_a_member_without_an_open_port_is_told_what_to_do() -> None:
    said = _refusal("invite", "fifth", "--dir", "west")
    assert ("--door HOST:PORT" in said, "(north)" in said) == (True, True)
    assert "got 'west.example'" in _refusal("invite", "fifth", "--dir", "west", "--door", "west.example")
    assert Invitees(Path("west")).read() == {}
    invitation = _invite("fifth", "west", "--door", "west.example:9101")
    assert invitation.url.startswith("https://west.example:9101#sha256=")
    assert _invite("fifth", "west") == invitation


@pytest.mark.ci
def test_a_members_name_gets_another_key_only_on_request(doors: dict[str, int]) -> None:
    old = node_document(Peer(own_signer(Path("west")).address))
    assert "without --new-key" in _refusal("invite", "wets", "--new-key", "--dir", "south")
    assert "--new-key" in _refusal("invite", "west", "--again", "--dir", "south")
    with _open("south", doors["south"]):
        plain = _invite("west", "south")
        assert ask(plain, old).state == MEMBER
        with pytest.raises(ConflictError, match="was used with the key"):
            ask(plain, ASKING)
        anew = _invite("west", "south", "--new-key")
        assert _invite("west", "south", "--new-key") == anew
        with pytest.raises(ConflictError, match="is for a new key"):
            ask(anew, old)
        assert ask(anew, ASKING).state == ASKED


@pytest.mark.slow
def test_another_door_answers_for_an_absent_inviter_while_the_invitation_stands(
    doors: dict[str, int],
) -> None:
    south, east = Path("south"), Path("east")
    door = pinned_endpoint(f"127.0.0.1:{doors['east']}", own_signer(east))
    write_notices(south, {own_signer(east).address: EndpointNotice(door)})
    invitation = _invite("fifth", "south")
    expected = EndpointNotice("", {"fifth": Expected(keccak(invitation.token))})
    with _open("east", doors["east"]):
        write_notices(east, {own_signer(south).address: expected})
        welcome = ask(invitation, ASKING)
        assert (welcome.state, welcome.keeper) == (ASKED, own_signer(east).address)
        assert not Invitees(east).read()["fifth"].approved
        for wrong in (replace(invitation, secret=bytes(16)), replace(invitation, name="sixth")):
            with pytest.raises(WaitTimeoutError):
                ask(wrong)
        for void in ({own_signer(south).address: EndpointNotice()}, {NEWCOMER.address: expected}):
            write_notices(east, void)  # it is revoked, or the inviter is no member
            with pytest.raises(WaitTimeoutError):
                ask(invitation)
