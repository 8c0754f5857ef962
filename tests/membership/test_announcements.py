"""A node takes names from enough members, and a relay takes members from enough validators."""

from dataclasses import replace
from types import SimpleNamespace

import pytest
from support.federations.founding_settings import DECISIONS

from ledgerfed.ledger.keys import demo_key
from ledgerfed.membership.announcements import ANNOUNCEMENT, FileAnnouncement, completed, with_peer
from ledgerfed.membership.epochs import with_newcomer, without_place
from ledgerfed.membership.federation_file import FederationFile, write_federation_file
from ledgerfed.node.runtime.members.relay_members import RelayMembers
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import keccak
from ledgerfed.transport import Peer
from ledgerfed.transport.envelope import EVERYONE, Envelope, Kind, write_credentials

KEYS = [demo_key(3, index) for index in range(6)]
PEERS = tuple(Peer(KEYS[i].address, name=name) for i, name in enumerate(("alm", "brook", "cairn", "dell")))
FOUNDED = FederationFile(
    Federation(31337, b"\x07" * 20), 3, b"\x01" * 32, DECISIONS.configuration(4, 1.0), PEERS
)
OWNER = KEYS[0].address


def with_late(name):
    return with_peer(with_newcomer(FOUNDED, Peer(KEYS[4].address)), 4, Peer(KEYS[4].address, name=name))


@pytest.mark.parametrize(
    ("told", "name"),
    [
        ({1: "elm"}, None),
        ({1: "elm", 2: "fir"}, None),
        ({1: "elm", 2: "elm"}, "elm"),
        ({0: "elm"}, "elm"),
        ({0: "fir", 1: "elm", 2: "elm"}, "elm"),
        ({4: "elm"}, None),
        ({1: None, 2: None, 4: "elm"}, "elm"),
        ({0: "brook"}, None),
        ({0: "elm\x1b[2J"}, None),
    ],
)
def test_a_newcomer_is_named_by_enough_validators_or_the_owner_and_last_by_itself(told, name):
    files = {sender: with_late(said) for sender, said in told.items()}
    assert completed(with_late(None), files, OWNER).members[4].name == name


def test_nobody_renames_a_member():
    renamed = with_peer(FOUNDED, 1, replace(PEERS[1], name="bog"))
    assert completed(FOUNDED, dict.fromkeys(range(4), renamed), OWNER) == FOUNDED


def tell(relay, sender, epoch, file, key=None):
    data = FileAnnouncement(epoch, file).to_bytes()
    envelope = Envelope(Kind.GOSSIP, ANNOUNCEMENT, sender, EVERYONE, bytes(32), 0, keccak(data))
    signed = write_credentials(envelope, (key or KEYS[sender]).sign_digest(envelope.digest(file.federation)))
    attachment, payload = (SimpleNamespace(to_bytes=lambda raw=raw: raw) for raw in (signed, data))
    relay.hear(SimpleNamespace(attachment=attachment, payload=payload))


def test_a_relay_follows_enough_validators_forwards_only_until_it_is_given_another_file(tmp_path):
    given, first = tmp_path / "founded.json", with_late("elm")
    second = without_place(first, 3)
    write_federation_file(given, FOUNDED)
    relay = RelayMembers(tmp_path, given)
    assert relay.file() == FOUNDED
    tell(relay, 1, 2, second)
    tell(relay, 2, 2, second, key=KEYS[5])
    assert relay.file() == FOUNDED
    tell(relay, 2, 2, second)
    assert relay.file().addresses == second.addresses
    relay = RelayMembers(tmp_path, given)
    for sender in (1, 2):
        tell(relay, sender, 1, first)
    assert relay.file().addresses == second.addresses
    write_federation_file(given, first)
    assert relay.file() == first
