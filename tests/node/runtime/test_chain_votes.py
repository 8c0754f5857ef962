"""Members agree where the embedded chain is, by votes on their own network."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest
from support.federations.founding_settings import DECISIONS

from ledgerfed.errors import ConfigurationError, InvalidValueError, NewerStoreError, NotFoundError, StoreError
from ledgerfed.ledger.keys import demo_key
from ledgerfed.membership.federation_file import FOUNDED, FederationFile, write_federation_file
from ledgerfed.node.runtime.chain import move as chain_move
from ledgerfed.node.runtime.chain.access import chain_host, endpoints_for_partners
from ledgerfed.node.runtime.chain.embedded import EMBEDDED_ID, first_place
from ledgerfed.node.runtime.chain.move import TOPIC, ChainNotes, vote_for_host
from ledgerfed.node.runtime.chain.votes import (
    LONGEST_STEP,
    Note,
    Vote,
    newest_place,
    number_to_follow,
    vote_digest,
)
from ledgerfed.node.runtime.progress import CallbackReporter
from ledgerfed.protocol.federation import Federation
from ledgerfed.store.chain_place import BALLOT, PLACE, ChainPlace, keep, read_ballot, read_place
from ledgerfed.transport import InProcessTransport, Peer

NAMES = ("north", "south", "east", "west", "hill")
KEYS = [demo_key(7, index) for index in range(5)]
MEMBERS = tuple(Peer(key.address, None, name) for key, name in zip(KEYS, NAMES, strict=True))
CONFIG = DECISIONS.configuration(4, 0.25)
"""Hill has no seat, and three votes are a quorum."""
FILE = FederationFile(Federation(EMBEDDED_ID, b"\x11" * 20), 1, bytes(32), CONFIG, MEMBERS)
FOUNDERS = first_place(FILE, "http://127.0.0.1:1")
LISTEN = "host.example:9103"


class Members:
    """The directories of all members, and the notes of their nodes in one process."""

    def __init__(self, root: Path) -> None:
        self.network, self.said = InProcessTransport(), []
        self.homes = {name: root / name for name in NAMES}
        self._notes = {}
        for index, (name, home) in enumerate(self.homes.items()):
            home.mkdir()
            write_federation_file(home / FOUNDED, FILE)
            keep(home, FOUNDERS)
            tell = CallbackReporter(lambda event: self.said.append(event.detail))
            self._notes[name] = ChainNotes(home, KEYS[index], self.network, index, tell)

    def vote(self, host: str, *voters: str) -> list[chain_move.Cast]:
        return [vote_for_host(self.homes[one], host, LISTEN if one == host else None) for one in voters]

    def settle(self, *running: str) -> set[tuple[int, str]]:
        """Let these nodes talk; return the moves that they have taken, with their hosts."""
        for name in running * 5:
            self._notes[name].look(read_place(self.homes[name]), away=True)
        places = [read_place(self.homes[name]) for name in running]
        return {(place.number, chain_move.name_of(FILE, place.host)) for place in places}


@pytest.fixture
def members(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Members:
    monkeypatch.setattr(chain_move, "own_signer", lambda home: KEYS[NAMES.index(home.name)])
    monkeypatch.setattr(chain_move, "require_home", lambda _: None)
    monkeypatch.setattr(chain_move, "_require_free", lambda _: None)
    monkeypatch.setattr(chain_move, "SHORTEST_PAUSE", 0.0)
    return Members(tmp_path)


def vote(index: int, number: int, host: int, federation: Federation = FILE.federation) -> Vote:
    address = KEYS[host].address
    return Vote(number, address, KEYS[index].sign_digest(vote_digest(federation, number, address)))


def moved(number: int, host: int, *voters: int, url: str = "") -> Note:
    return Note(
        ChainPlace(number, KEYS[host].address, url, tuple(vote(v, number, host).signature for v in voters))
    )


@pytest.mark.threat("C8")
def test_a_quorum_moves_the_chain_and_a_returning_founder_learns_it_from_any_member(members: Members) -> None:
    members.vote("south", "south", "east")
    assert members.settle("south", "east", "west", "hill") == {(0, "north")}
    assert "votes for move 1 of the chain, to south: 2 of 3" in members.said
    members.vote("south", "west")
    assert members.settle("south", "east", "west", "hill") == {(1, "south")}
    members.network.receive(TOPIC, 0)
    assert members.settle("north", "hill") == {(1, "south")}
    assert (chain_host(members.homes["north"]), endpoints_for_partners(members.homes["north"])) == (
        KEYS[1].address,
        "",
    )
    assert [cast.state for cast in members.vote("south", "north")] == ["there"]


def test_the_chain_moves_to_nobody_who_has_not_agreed(members: Members) -> None:
    members.vote("hill", "south", "east", "west")
    assert members.settle(*NAMES) == {(0, "north")}
    assert "votes for move 1 of the chain, to hill: 3 of 3, and hill must vote too" in members.said
    members.vote("hill", "hill")
    assert members.settle(*NAMES) == {(1, "hill")}


def test_a_split_vote_ends_when_one_side_votes_again(members: Members) -> None:
    members.vote("south", "south", "west")
    members.vote("east", "east")
    assert members.settle("south", "east", "west") == {(0, "north")}
    assert [cast.number for cast in members.vote("south", "east", "east")] == [2, 2]
    assert members.settle("south", "east", "west") == {(2, "south")}


def test_a_host_that_dies_is_replaced_by_the_next_move(members: Members) -> None:
    members.vote("hill", "hill", "south", "east", "west")
    assert members.settle(*NAMES) == {(1, "hill")}
    members.vote("east", "south", "east", "west")
    assert members.settle("south", "east", "west") == {(2, "east")}


def test_a_withdrawn_vote_does_not_count_nor_one_without_a_seat(members: Members) -> None:
    members.vote("south", "south", "east")
    members.settle(*NAMES)
    assert [cast.state for cast in members.vote("north", "east")] == ["withdrawn"]
    members.settle(*NAMES)
    assert [cast.state for cast in members.vote("south", "west", "hill")] == ["voted", "no seat"]
    assert members.settle(*NAMES) == {(0, "north")}


def test_nonsense_of_a_member_changes_nothing(members: Members) -> None:
    for data in (b"", b"\xc1" * 999, moved(1 << 60, 1, 1, 2, 3).to_bytes(), bytes(1 << 16)):
        members.network.publish(TOPIC, 1, data)
    assert members.settle("east") == {(0, "north")}


@pytest.mark.parametrize(
    "note",
    [
        moved(1, 1, 1, 2),
        moved(1, 1, 1, 2, 2),
        moved(1, 1, 1, 2, 4),
        moved(1, 1, 0, 2, 3),
        Note(replace(moved(1, 1, 1, 2, 3).place, number=2)),
        Note(
            replace(
                moved(1, 1).place,
                signatures=tuple(vote(i, 1, 1, Federation(5, b"\x11" * 20)).signature for i in range(4)),
            )
        ),
    ],
    ids=["too few", "one twice", "one without a seat", "not the host", "another move", "another federation"],
)
@pytest.mark.threat("C8")
def test_a_false_certificate_moves_nothing(note: Note) -> None:
    assert newest_place(FILE, FOUNDERS, {3: note}) == FOUNDERS


@pytest.mark.threat("C8")
def test_a_node_never_goes_back_to_an_older_host() -> None:
    newest = moved(2, 2, 1, 2, 3, url="http://east:1").place
    notes = {0: Note(FOUNDERS), 1: moved(1, 1, 1, 2, 3, url="http://south:1"), 3: moved(1, 1, 1, 2, 3)}
    assert newest_place(FILE, newest, notes) == newest


def test_a_node_that_does_not_know_the_voters_believes_more_than_f_validators() -> None:
    told = moved(3, 1, url="http://south:1")
    assert newest_place(FILE, FOUNDERS, {2: told, 4: told}) == FOUNDERS
    assert newest_place(FILE, FOUNDERS, {2: told, 3: told}) == told.place


def test_the_url_is_what_the_host_says() -> None:
    lie, truth = (moved(1, 1, 1, 2, 3, url=url) for url in ("http://liar:1", "http://south:1"))
    assert newest_place(FILE, FOUNDERS, {2: lie}).url == ""
    assert newest_place(FILE, FOUNDERS, {2: lie, 1: truth}).url == "http://south:1"
    assert Note.from_bytes(moved(1, 1, url="/run/some.ipc").to_bytes()).place.url == ""


def test_a_liar_cannot_use_up_the_numbers() -> None:
    notes = {2: Note(FOUNDERS, vote(2, 1 << 50, 1))}
    assert number_to_follow(FILE, vote(1, 1, 1), notes) == 1 + LONGEST_STEP


@pytest.mark.parametrize(
    ("name", "listen", "error", "said"),
    [
        ("sout", None, NotFoundError, "no member is called 'sout'; choose one of north, south"),
        ("east", "a:1", ConfigurationError, "only east says where it listens"),
        ("south", None, ConfigurationError, "opens no port.*--listen"),
        *(
            ("south", listen, InvalidValueError, "no address.*--listen HOST:PORT")
            for listen in ("9103", ":9103", "a:0", "a:70000", "0.0.0.0:9103", "http://a:1", "a:1/x", "a,b:1")
        ),
    ],
)
def test_a_vote_that_cannot_be_meant_is_refused(members: Members, name, listen, error, said) -> None:
    with pytest.raises(error, match=said):
        vote_for_host(members.homes["south"], name, listen)
    assert read_ballot(members.homes["south"]) is None


def test_another_chain_is_not_moved(members: Members) -> None:
    home = members.homes["south"]
    (home / PLACE).unlink()
    write_federation_file(home / FOUNDED, replace(FILE, federation=Federation(31337, b"\x11" * 20)))
    with pytest.raises(ConfigurationError, match="not on an embedded chain"):
        vote_for_host(home, "east")
    assert chain_host(home) is None


@pytest.mark.parametrize(
    ("text", "error"), [("{", StoreError), ("[]", StoreError), ('{"version": 2}', NewerStoreError)]
)
def test_a_record_that_cannot_be_read_is_named(tmp_path: Path, text: str, error: type[Exception]) -> None:
    (tmp_path / BALLOT).write_text(text)
    with pytest.raises(error, match=BALLOT):
        read_ballot(tmp_path)
