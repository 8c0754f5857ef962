"""What a member says of itself is followed, but not all the time."""

from __future__ import annotations

from contextlib import suppress
from itertools import count
from threading import Thread
from types import SimpleNamespace

import pytest
from zenoh import ZBytes

from ledgerfed.errors import ConflictError, NewerVersionError
from ledgerfed.ledger.keys import demo_key
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import keccak
from ledgerfed.transport import Peer
from ledgerfed.transport import peer_tracker as peer_tracker_module
from ledgerfed.transport.envelope import EVERYONE, Envelope, Introduction, Kind, write_credentials
from ledgerfed.transport.peer_tracker import MAX_A_SECOND, PART_BYTES, PeerTracker
from ledgerfed.transport.tls import TlsKey

KEYS = [demo_key(3, index) for index in range(3)]


def said(
    port: int, vouched: bytes | None = None, session: bytes = bytes(32), running: int = 1
) -> Introduction:
    return Introduction(session, 0, running, f"tcp://127.0.0.1:{port}", vouched, "")


def lets_in(tracker: PeerTracker, session: bytes, counter: int) -> bool:
    taken: list[int] = []
    message = Envelope(Kind.GOSSIP, "leaves", 1, EVERYONE, session, counter, bytes(32))
    tracker.accept(message, 0, lambda: taken.append(counter))
    return bool(taken)


@pytest.mark.threat("B7")
def test_a_member_that_moves_all_the_time_is_followed_once() -> None:
    tracker = PeerTracker(Federation(1, bytes([7]) * 20), 0, [Peer(key.address) for key in KEYS])
    moved = [tracker.meet(index, said(port), 0.1) for port in range(9100, 9150) for index in (1, 2)]
    assert moved == [True, True] + [False] * 98
    assert [peer.url for peer in tracker.peers] == [None, *["tcp://127.0.0.1:9100"] * 2]


def test_what_a_member_said_of_itself_outlives_an_epoch_and_a_new_key_begins_anew() -> None:
    written = [Peer(key.address) for key in KEYS]
    tracker = PeerTracker(Federation(1, bytes([7]) * 20), 0, written)
    vouched = TlsKey(KEYS[1]).vouched
    assert tracker.meet(1, said(9100, vouched), 0.1)
    tracker.set_members([*written[:2], Peer(demo_key(4, 0).address, "tcp://127.0.0.1:9200")])
    assert [(peer.url, peer.tls) for peer in tracker.peers[1:]] == [
        ("tcp://127.0.0.1:9100", vouched),
        ("tcp://127.0.0.1:9200", None),
    ]
    assert tracker.sights(frozenset())[1].delay is None


@pytest.mark.threat("K9")
@pytest.mark.parametrize("is_older_first", [True, False])
def test_of_two_processes_with_one_key_only_the_older_is_heard(is_older_first: bool) -> None:
    tracker = PeerTracker(Federation(1, bytes([7]) * 20), 0, [Peer(key.address) for key in KEYS])
    older, younger = bytes([1]) * 32, bytes([2]) * 32
    answers = [said(9100, session=older, running=60_000), said(9200, session=younger, running=1_000)]
    tracker.meet(1, answers[0], 0.1)
    assert lets_in(tracker, older, 7)
    for answer in answers if is_older_first else reversed(answers):
        tracker.meet(1, answer, 0.1)
    assert not lets_in(tracker, younger, 8)
    assert lets_in(tracker, older, 8)
    assert not lets_in(tracker, older, 7), "a message was let in twice"


def test_a_process_that_began_after_the_last_answer_of_the_one_before_is_heard() -> None:
    tracker = PeerTracker(Federation(1, bytes([7]) * 20), 0, [Peer(key.address) for key in KEYS])
    tracker.meet(1, said(9100, session=bytes([1]) * 32, running=60_000), 2.0)
    tracker.meet(1, said(9100, session=bytes([2]) * 32, running=1_000), 0.1)
    assert lets_in(tracker, bytes([2]) * 32, 1)


def test_copies_of_messages_that_arrive_in_two_threads_keep_their_order() -> None:
    tracker = PeerTracker(Federation(1, bytes([7]) * 20), 0, [Peer(key.address) for key in KEYS])
    session, taken = bytes(32), list[int]()
    tracker.meet(1, said(9100, session=session), 0.1)
    messages = [Envelope(Kind.GOSSIP, "leaves", 1, EVERYONE, session, number, bytes(32)) for number in (1, 2)]

    def take_slowly() -> None:
        other.start()
        other.join(0.1)  # it has the same two messages, and waits for this one
        taken.append(1)

    other = Thread(
        target=lambda: [tracker.accept(m, 0, lambda n=m.counter: taken.append(n)) for m in messages]
    )
    tracker.accept(messages[0], 0, take_slowly)
    other.join()
    assert taken == [1, 2]


@pytest.mark.ci
def test_a_sender_is_heard_so_often_a_second_and_a_large_message_counts_more(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    now, federation, numbers = [5.0], Federation(1, bytes([7]) * 20), count()
    monkeypatch.setattr(peer_tracker_module, "time", SimpleNamespace(monotonic=lambda: now[0]))
    tracker = PeerTracker(federation, 0, [Peer(key.address) for key in KEYS])

    def is_read(sender: int, size: int) -> bool:
        data = bytes(size)
        message = Envelope(Kind.GOSSIP, "leaves", sender, EVERYONE, bytes(32), next(numbers), keccak(data))
        signed = write_credentials(message, KEYS[sender].sign_digest(message.digest(federation)))
        with suppress(ConflictError):
            return tracker.open(ZBytes(signed), ZBytes(data))[1] == data
        return False

    assert all(is_read(1, 300) for _ in range(MAX_A_SECOND))
    now[0] = 5.9
    assert not is_read(1, 300)
    assert is_read(2, MAX_A_SECOND * PART_BYTES // 4)
    assert [is_read(2, MAX_A_SECOND * PART_BYTES // 4) for _ in range(4)] == [True] * 3 + [False]
    now[0] = 6.0
    assert is_read(1, 300)


@pytest.mark.threat("B3")
def test_old_messages_that_somebody_sends_again_do_not_silence_their_sender(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(peer_tracker_module, "time", SimpleNamespace(monotonic=lambda: 5.0))
    federation, data, old, new = Federation(1, bytes([7]) * 20), b"", bytes([1]) * 32, bytes([2]) * 32
    tracker = PeerTracker(federation, 0, [Peer(key.address) for key in KEYS])
    tracker.meet(1, said(9100, session=new), 0.1)

    def read(session: bytes) -> None:
        message = Envelope(Kind.HELLO, "hello", 1, EVERYONE, session, 5, keccak(data))
        signed = write_credentials(message, KEYS[1].sign_digest(message.digest(federation)))
        tracker.open(ZBytes(signed), ZBytes(data))

    for _ in range(MAX_A_SECOND):
        read(old)
    with pytest.raises(ConflictError, match="exceeds its limit"):
        read(old)
    read(new)


def test_envelopes_of_a_later_release_are_reported_once(caplog: pytest.LogCaptureFixture) -> None:
    tracker = PeerTracker(Federation(1, bytes([7]) * 20), 0, [Peer(key.address) for key in KEYS])
    for _ in range(2):
        with pytest.raises(NewerVersionError):
            tracker.open(ZBytes(b"\x03 of any length"), ZBytes(b""))
    (warning,) = caplog.messages
    assert "upgrade ledgerfed" in warning
