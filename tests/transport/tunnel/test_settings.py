"""What a founder writes of its ports, and what a directory remembers."""

import json
import re
from dataclasses import replace

import pytest
from support.federations.consortium import on_paper
from support.harness.node_processes import called
from support.transport.authorities import Authority

from ledgerfed.errors import ConfigurationError, InvalidValueError, NewerVersionError, StoreError
from ledgerfed.membership.federation_file import FOUNDED, write_federation_file
from ledgerfed.membership.invitation import Invitation, token_of
from ledgerfed.membership.invitees import Invitee, Invitees
from ledgerfed.membership.join_server import Host
from ledgerfed.membership.settings_file import read_founder
from ledgerfed.node.runtime.chain.move import chain_address
from ledgerfed.node.runtime.own_port import PortOptions, as_founded, remember_options, usual_address
from ledgerfed.node.runtime.storage.directory import own_signer, require_founded
from ledgerfed.protocol.hashing import keccak
from ledgerfed.sdk.functions import init
from ledgerfed.store.port_note import PortNote, read_port_note, write_port_note
from ledgerfed.transport import Peer

CLIENT = """
import numpy
class Own:
    def get_parameters(self, config): return [numpy.ones(2, "f")]
    def fit(self, parameters, config): return parameters, 1, {}
    def evaluate(self, parameters, config): return 1.0, 1, {}
"""


@pytest.fixture
def written(tmp_path):
    """Returns the founder of a file for north.example:443 with these lines in the place of `ports`."""
    file = tmp_path / "federation.toml"
    init(consortium=True, file=file, address="North.example:443")
    text = file.read_text()

    def founder(lines=r"\g<0>", address="north.example:443"):
        own = re.sub(r"(?m)^ports = .*\npeers = .*", lines, text)
        file.write_text(own.replace("north.example:443", address))
        return read_founder(file)

    return founder


@pytest.mark.parametrize(
    ("lines", "address", "served"),
    [
        (r"\g<0>", "127.0.0.1:9100", "wss://127.0.0.1:9100"),
        ('ports = "auto"', "north.example:443", "wss://north.example:443"),
        ('ports = "auto"', "[2001:db8::1]:443", "wss://[2001:db8::1]:443"),
        ('ports = "auto"', "localhost:9100", "localhost:9102"),
        ("ports = 3", "north.example:9100", "north.example:9102"),
        ("", "north.example:9100", "north.example:9102"),
    ],
)
def test_the_number_of_ports(written, lines, address, served):
    assert written(lines, address).serving(2) == served


@pytest.mark.integration
def test_init_of_a_task_writes_auto_and_reads_it_again(tmp_path):
    client = tmp_path / "client.py"
    client.write_text(CLIENT)
    init(client=f"{client}:Own", privacy="open", file=tmp_path / "federation.toml")
    founder = read_founder(tmp_path / "federation.toml")
    assert (founder.ports.ports, founder.is_one_port) == ("auto", False)


def test_peers_and_files_are_read_as_a_one_port_means_them(written, tmp_path):
    relay = f"relay.example:9100#0x02{'11' * 32}"
    founder = written(f'ports = 1\ncertificate = "north.pem"\npeers = ["south.example:443", "{relay}"]')
    assert founder.peers == ("wss://south.example:443", f"tls://{relay}")
    assert founder.ports.certificate == str(tmp_path / "north.pem")


@pytest.mark.parametrize(
    ("lines", "words"),
    [
        ("ports = 2", 'ports is 1, 3 or "auto", got 2'),
        ("ports = true", "got True"),
        ("ports = 1.0", "got 1.0"),
        ("bind = 8443", "bind is a host and a port"),
        ('one_port = "https://north.example"', "one_port is a host and a port"),
        ('certificate_key = "north.key"', "set that too"),
        ('certificate = ""', "certificate names a PEM file"),
    ],
)
def test_a_wrong_setting_is_named(written, lines, words):
    with pytest.raises(ConfigurationError, match=re.escape(words)):
        written(lines)


@pytest.mark.parametrize(
    "address", ["north.example", "wss://north.example:443", ":443", "a b:1", "a..b:1", "a:0"]
)
def test_a_wrong_address_writes_no_file(tmp_path, address):
    with pytest.raises(InvalidValueError, match="--address is a host and a port"):
        init(consortium=True, file=tmp_path / "federation.toml", address=address)
    assert not (tmp_path / "federation.toml").exists()


def test_a_founded_federation_keeps_its_ports(written, tmp_path):
    home = on_paper(tmp_path).home("north")
    file = require_founded(home)
    members = (replace(file.members[0], url="tls://north.example:444"), *file.members[1:])
    write_federation_file(home / FOUNDED, replace(file, members=members))
    assert not as_founded(home, written('ports = "auto"')).is_one_port
    with pytest.raises(ConfigurationError, match=r"founded with ports = 3.*one_port"):
        as_founded(home, written("ports = 1"))
    with pytest.raises(ConfigurationError, match="belong to a one port"):
        as_founded(home, written('bind = "0.0.0.0:8443"'))

    written('one_port = "north.example:8443"')
    inviting = ("invite", "centre", "--dir", str(home), "--file", str(tmp_path / "federation.toml"))
    usual, beside = (
        Invitation.from_text(called(*inviting, *more).out.split()[-1]) for more in ((), ("--one-port",))
    )
    assert usual.url == "http://north.example:443"
    assert (beside.url.partition("#")[0], beside.is_pinned) == ("wss://north.example:8443", True)


def test_a_bare_address_follows_the_federation(tmp_path):
    remember_options(tmp_path, PortOptions())
    assert (usual_address(tmp_path, "south.example:443"), [*tmp_path.iterdir()]) == ("south.example:443", [])
    write_port_note(tmp_path, PortNote(is_usual=True))
    remember_options(tmp_path, PortOptions(bind="0.0.0.0:8443"))
    assert read_port_note(tmp_path) == PortNote(is_usual=True, bind="0.0.0.0:8443")
    assert usual_address(tmp_path, "south.example:443") == "wss://south.example:443"
    assert usual_address(tmp_path, "tls://south.example:9100") == "tls://south.example:9100"
    assert chain_address(tmp_path, "wss://south.example:443", "") == "wss://south.example:443"


@pytest.mark.parametrize(
    "text", ["", "[]", "null", "[" * 100_000, json.dumps({"bind": 1}), json.dumps({"x": 1})], ids=range(6)
)
def test_a_damaged_note_is_named(tmp_path, text):
    (tmp_path / "port.json").write_text(text)
    with pytest.raises((StoreError, NewerVersionError), match=r"port\.json"):
        read_port_note(tmp_path)


def test_a_chain_is_not_moved_to_an_address_that_nobody_can_dial(tmp_path):
    with pytest.raises(InvalidValueError, match="is no address at which others can dial"):
        chain_address(tmp_path, None, "wss://0.0.0.0:443")


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_an_authority_may_be_saved_as_windows_does(tmp_path, encoding):
    pem = Authority(tmp_path, "company").file.read_text()
    (tmp_path / "saved.cer").write_text(f"Bag Attributes\n{pem}", encoding, newline="\r\n")
    remember_options(tmp_path, PortOptions(outer_ca=str(tmp_path / "saved.cer")))
    assert (tmp_path / "outer-ca.pem").read_text() == pem


@pytest.mark.ci
@pytest.mark.threat("G3")
def test_the_invitation_of_a_member_that_has_left_opens_no_port(written, tmp_path):
    home = on_paper(tmp_path).home("north")
    file, book = require_founded(home), Invitees(home)
    guests = {
        "new": Invitee(b"n" * 16),
        "south": Invitee(b"s" * 16, file.members[1], approved=True, arrived=True),
        "gone": Invitee(b"g" * 16, Peer(b"\x09" * 20), approved=True, arrived=True),
    }
    for name, guest in guests.items():
        book.change(name, lambda _, guest=guest: guest)
    host = Host(own_signer(home), book, written().decisions, "", lambda: file)
    assert host.token_hashes() == {keccak(token_of(guests[name].secret)) for name in ("new", "south")}
