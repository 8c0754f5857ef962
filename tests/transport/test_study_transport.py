"""Studies on a consortium's real links: who hears them, and that one does not crowd out another."""

from __future__ import annotations

import os
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import pytest
from support.harness.ports import reserved_port
from support.harness.waiting import PATIENCE, until
from support.transport.recorded_link import RecordedLink
from transport.test_zenoh_transport import KEYS, Town, heard, patient_members  # noqa: F401  a fixture

from ledgerfed.errors import ConflictError, InvalidValueError, VerificationError, WaitTimeoutError
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.federation import Federation
from ledgerfed.transport import MAX_MESSAGE_BYTES, Message, Peer
from ledgerfed.transport.in_process import MAX_WAITING
from ledgerfed.transport.lanes import MAX_AT_ONCE, study_lane
from ledgerfed.transport.peer_tracker import MAX_A_SECOND
from ledgerfed.transport.study_keys import StudyKeys
from ledgerfed.transport.study_transport import StudyTransport

pytestmark = pytest.mark.integration


class Consortium:
    """Only member 0 listens, so it routes everything. `recorded` has all that it gets and sends."""

    def __init__(self, stack: ExitStack, size: int = 4, *, is_recorded: bool = True) -> None:
        self.town = town = Town(size, {0})
        behind = port = int(town.peers[0].url.rpartition(":")[2])
        if is_recorded:
            behind = reserved_port()
            self.recorded = stack.enter_context(RecordedLink(port, behind))
        stack.callback(town.close)
        self.nodes = [town.start(0, bind=f"127.0.0.1:{behind}"), *map(town.start, range(1, size))]
        town.await_all()
        self.keys = [StudyKeys(node, KEYS[index]) for index, node in enumerate(self.nodes)]

    def seat(self, federation: Federation, members: list[int], member: int) -> StudyTransport:
        peers = [Peer(KEYS[one].address) for one in members]
        index, entitled = members.index(member), [peer.address for peer in peers]
        found = StudyTransport(
            self.keys[member], federation=federation, index=index, peers=peers, entitled=entitled
        )
        found.subscribe("leaves", index)
        found.serve(index, "blob", lambda sender, data: b"%d tells %d of %s" % (index, sender, data))
        return found

    def study(self, *members: int) -> list[StudyTransport]:
        """Return the ends of a new study, whose registry has these members in this order."""
        federation = Federation(31337, os.urandom(20))
        return [self.seat(federation, [*members], member) for member in members]


@pytest.fixture(scope="module")
def consortium():
    with ExitStack() as stack:
        yield Consortium(stack)


@pytest.fixture
def pair():
    """Two members without the recorder, whose Python threads can pause long enough to look like a stall."""
    with ExitStack() as stack:
        yield Consortium(stack, 2, is_recorded=False)


def test_members_talk_under_the_indices_of_their_study(consortium) -> None:
    first, second, third = consortium.study(3, 1, 2)
    first.publish("leaves", 0, b"a leaf")
    for end in (second, third):
        (message,) = heard(end, 1)
        assert (message, message.key) == (Message("leaves", 0, b"a leaf"), KEYS[3].address)
    assert first.request(2, "blob", b"x", 0) == b"2 tells 0 of x"
    assert third.request_bulk(1, "blob", b"y", 2, PATIENCE) == b"1 tells 2 of y"
    assert dict(second.request_all("blob", b"z", 1)) == {0: b"0 tells 1 of z", 2: b"2 tells 1 of z"}
    third.serve(2, "blob", lambda *_: b"")
    assert [*dict(second.request_all("blob", b"z", 1))] == [0]
    assert second.request(2, "blob", b"z", 1) == b""
    assert [(sight.index, sight.delay is not None) for sight in second.sights()] == [(0, True), (2, True)]
    with pytest.raises(WaitTimeoutError, match="peer 2 did not answer 'unknown'"):
        first.request(2, "unknown", b"", 0)


@pytest.mark.threat("E1")
def test_the_member_that_routes_a_study_sees_neither_contents_nor_topics(consortium) -> None:
    first, second, _ = consortium.study(1, 2, 3)
    second.subscribe("secret topic", 1)
    second.serve(1, "secret protocol", lambda *_: b"secret answer")
    first.publish("secret topic", 0, b"secret message")
    assert heard(second, 1, "secret topic")
    assert first.request(1, "secret protocol", b"secret question", 0) == b"secret answer"
    assert [*first.request_all("secret protocol", b"secret question", 0)] == [(1, b"secret answer")]
    consortium.nodes[2].serve(2, "public protocol", lambda *_: b"public answer")
    consortium.nodes[1].request(2, "public protocol", b"public question", 1)
    assert all(b"public " + part in consortium.recorded for part in (b"protocol", b"question", b"answer"))
    assert first._lane.encode() in consortium.recorded
    assert b"secret" not in consortium.recorded


@pytest.mark.threat("E2")
def test_a_stranger_that_poses_as_a_member_is_not_heard_and_gets_no_answer(consortium) -> None:
    first, second = consortium.study(1, 2)
    stranger = consortium.seat(first._federation, [1, 2, 0], 0)
    stranger.publish("leaves", 2, b"of the stranger")
    assert [*stranger.request_all("blob", b"", 2)] == []
    with pytest.raises(WaitTimeoutError):
        stranger.request(0, "blob", b"", 2)
    first.set_members([Peer(KEYS[member].address) for member in (1, 2, 0)])  # an epoch that is made up
    first.publish("leaves", 0, b"of a member")
    assert [message.data for message in heard(second, 1)] == [b"of a member"]
    assert first.receive("leaves", 0) == stranger.receive("leaves", 2) == []


@pytest.mark.threat("E3")
def test_a_ciphertext_counts_neither_for_another_sender_nor_in_another_study(consortium) -> None:
    (first, second, third), (_, elsewhere) = consortium.study(1, 2, 3), consortium.study(1, 2)
    sealed = first._seal(b"message", KEYS[2].address, b"leaves".ljust(64, b"\0") + b"a leaf")
    second.deliver(KEYS[3].address, sealed)
    elsewhere.deliver(KEYS[1].address, sealed)
    assert second.receive("leaves", 1) == elsewhere.receive("leaves", 1) == third.receive("leaves", 2) == []
    second.deliver(KEYS[1].address, sealed)
    assert second.receive("leaves", 1) == [Message("leaves", 0, b"a leaf")]


@pytest.mark.parametrize("where", ["study", "consortium"])
@pytest.mark.threat("E4")
def test_a_removed_member_reads_nothing_that_is_sent_afterwards(consortium, where) -> None:
    first, second, leaver = consortium.study(1, 2, 3)  # without 0, which routes, the links would end
    first.publish("leaves", 0, b"before")
    assert heard(leaver, 1) == heard(second, 1)
    if where == "study":
        first.set_members([*first.peers[:2], Peer(VACANT)])
    else:
        consortium.nodes[1].set_members([*consortium.town.peers[:3], Peer(VACANT)])
    try:
        first.publish("leaves", 0, b"after")
        assert [message.data for message in heard(second, 1)] == [b"after"]
        with pytest.raises(WaitTimeoutError):
            leaver.request(0, "blob", b"", 2)
        with pytest.raises(WaitTimeoutError, match="no member"):
            first.request(2, "blob", b"", 0)
        assert leaver.receive("leaves", 2) == []
        assert first.sights()[1].silent is None
    finally:
        consortium.nodes[1].set_members(consortium.town.peers)


@pytest.fixture
def quick_keys(monkeypatch):
    monkeypatch.setattr("ledgerfed.transport.sender_keys.KEY_SECONDS", 0.3)


def _with_keys_fetched(first, *others) -> None:
    first.publish("leaves", 0, b"names the key")
    for end in others:
        heard(end, 1)
    until(lambda: not first._own_key.for_readers(first._present)[1], "the readers' requests for the key")


def test_a_message_names_no_reader_that_has_the_senders_key(consortium, quick_keys) -> None:
    first, *others = consortium.study(1, 2, 3, 0)
    before = len(first._seal(b"message", None, b""))
    _with_keys_fetched(first, *others)
    assert (before, len(first._seal(b"message", None, b""))) == (418, 118)
    first.publish("leaves", 0, b"a leaf")
    assert [heard(end, 1) for end in others] == [[Message("leaves", 0, b"a leaf")]] * 3
    assert sorted(peer for peer, _ in first.request_all("blob", b"", 0)) == [1, 2, 3]


def test_a_reader_that_has_lost_the_senders_key_fetches_it_and_loses_no_message(
    consortium, quick_keys
) -> None:
    first, second = consortium.study(1, 2)
    _with_keys_fetched(first, second)
    second.close()
    again = consortium.seat(first._federation, [1, 2], 2)
    for data in (b"one", b"two"):
        first.publish("leaves", 0, data)
    assert {message.data for message in heard(again, 2)} == {b"one", b"two"}


@pytest.mark.threat("E4")
def test_the_key_that_a_removed_member_has_opens_nothing_new(consortium, quick_keys) -> None:
    first, second, leaver = consortium.study(1, 2, 0)
    _with_keys_fetched(first, second, leaver)
    old, _ = first._own_key.for_readers(first._present)
    first.set_members([*first.peers[:2], Peer(VACANT)])
    sealed, context = first._seal(b"message", None, b"after"), first._context(b"message", KEYS[1].address)
    assert second._open(b"message", KEYS[1].address, sealed) == b"after"
    for key in (old, None):
        with pytest.raises(VerificationError):
            consortium.keys[0].own.open(context, sealed, key)
    assert first._own_key.give(KEYS[0].address, first._present) == b""


def test_a_message_to_one_member_reaches_no_other(consortium) -> None:
    for first, second, third, fourth in (consortium.study(1, 2, 3, 0), consortium.nodes):
        for end in (second, third, fourth):
            end.subscribe("leaves", end._index)
        first.send("leaves", first._index, second._index, b"for one")
        first.publish("leaves", first._index, b"for all")
        assert {message.data for message in heard(second, 2)} == {b"for one", b"for all"}
        assert [message.data for end in (third, fourth) for message in heard(end, 1)] == [b"for all"] * 2


@pytest.mark.ci
def test_the_largest_message_fits(pair) -> None:
    first, second = pair.study(0, 1)
    large = bytes(MAX_MESSAGE_BYTES)
    first.publish("leaves", 0, large)
    assert heard(second, 1)[0].data == large
    second.serve(1, "blob", lambda *_: large)
    assert first.request_bulk(1, "blob", b"", 0, PATIENCE) == large
    with pytest.raises(InvalidValueError, match="at most"):
        first.publish("leaves", 0, large + b"0")


@pytest.mark.threat("E5")
def test_a_study_whose_answers_hang_takes_no_place_of_another(consortium) -> None:
    (asker, hanging), (other, _) = consortium.study(1, 2), consortium.study(1, 2)
    begun, release = [], threading.Event()
    hanging.serve(1, "blob", lambda *_: (begun.append(1), release.wait(PATIENCE), b"late")[2])
    consortium.nodes[2].serve(2, "blob", lambda *_: b"own")
    with ThreadPoolExecutor(MAX_AT_ONCE) as pool:
        waiting = [pool.submit(asker.request_bulk, 1, "blob", b"", 0, PATIENCE) for _ in range(MAX_AT_ONCE)]
        until(lambda: len(begun) == MAX_AT_ONCE)
        try:
            with pytest.raises(WaitTimeoutError):
                asker.request_bulk(1, "blob", b"", 0, PATIENCE)
            assert other.request(1, "blob", b"x", 0) == b"1 tells 0 of x"
            assert consortium.nodes[1].request(2, "blob", b"", 1) == b"own"
        finally:
            release.set()
    assert [one.result() for one in waiting] == [b"late"] * MAX_AT_ONCE


@pytest.mark.threat("E5")
def test_a_study_that_floods_displaces_no_message_of_another(consortium) -> None:
    (flooder, _), (quiet, listener) = consortium.study(1, 0), consortium.study(1, 0)
    quiet.publish("leaves", 0, b"before")
    for _ in range(2 * max(MAX_WAITING, MAX_A_SECOND)):
        flooder.publish("leaves", 0, b"noise")
    quiet.publish("leaves", 0, b"after")
    consortium.nodes[1].publish("leaves", 1, b"own")
    assert [message.data for message in heard(listener, 2)] == [b"before", b"after"]
    assert [message.data for message in heard(consortium.nodes[0], 1)] == [b"own"]


def test_a_study_has_one_transport_at_a_time(consortium) -> None:
    first, second = consortium.study(1, 2)
    with pytest.raises(ConflictError, match=study_lane(first._federation.contract)):
        consortium.seat(first._federation, [1, 2], 1)
    first.close()
    with pytest.raises(WaitTimeoutError):
        second.request(0, "blob", b"", 1)
    with consortium.seat(first._federation, [1, 2], 1):
        assert second.request(0, "blob", b"x", 1) == b"0 tells 1 of x"
