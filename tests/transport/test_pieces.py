"""Pieces follow the line's speed, and what is kept for them is bounded."""

from contextlib import ExitStack
from types import SimpleNamespace

import pytest

from ledgerfed.errors import InvalidValueError
from ledgerfed.transport import pieces
from ledgerfed.transport.long_messages import Announcement
from ledgerfed.transport.peer_tracker import MAX_A_SECOND
from ledgerfed.transport.pieces import FlowControl, Transfer, Unfinished, serve_piece

NAME = bytes(32)


def settle(flow, bytes_a_second, round_trip=0.1):
    flow.note_round_trip(1, round_trip)
    for _ in range(30):
        size = flow.size(1)
        flow.note_piece(1, asked=size, received=size, seconds=round_trip + size / bytes_a_second)
    return flow.size(1)


@pytest.mark.parametrize("round_trip", [0.01, 0.6])
@pytest.mark.parametrize("bytes_a_second", [50_000, 500_000])
def test_a_piece_takes_the_line_for_less_than_a_second(bytes_a_second, round_trip):
    assert 0.5 <= settle(FlowControl(lambda: 0), bytes_a_second, round_trip) / bytes_a_second < 1


def test_transfers_share_the_window_and_start_small_after_a_pause():
    clock = SimpleNamespace(now=0)
    flow = FlowControl(lambda: clock.now)
    assert settle(flow, 1e9) == pieces.WINDOW_BYTES
    with ExitStack() as stack:
        for _ in range(8):
            stack.enter_context(flow.transferring())
        assert flow.size(1) == pieces.WINDOW_BYTES // 8
    clock.now = pieces.IDLE_SECONDS + 1
    assert flow.size(1) == pieces.FIRST_BYTES


def test_requests_for_pieces_leave_room_for_other_messages():
    flow = FlowControl(lambda: 0)
    assert sum(flow.reserve_turn(1) < 1 for _ in range(1000)) == MAX_A_SECOND // 2


def test_only_the_asker_gets_pieces_and_the_last_one_frees_the_answer():
    offered, transfer = Unfinished(), Transfer(NAME, 6, bytearray(b"ab"))
    offered.keep(b"asker", NAME, b"abcdef", 6)
    assert serve_piece(offered, b"other", transfer.question(2)) == b""
    served = [serve_piece(offered, b"asker", transfer.question(size)) for size in (2, 9, 2)]
    assert served == [b"cd", b"cdef", b""]
    with pytest.raises(InvalidValueError, match="40 bytes, got 3"):
        serve_piece(offered, b"asker", b"cut")


@pytest.mark.parametrize(("size", "left"), [(1, pieces.MOST_KEPT), (pieces.KEPT_BYTES // 2, 2)])
def test_a_member_that_finishes_nothing_displaces_only_its_own_transfers(size, left):
    kept, names = Unfinished(), [bytes([number]) for number in range(100)]
    kept.keep(b"honest", NAME, "answer", size)
    for name in names:
        kept.keep(b"faulty", name, "answer", size)
    assert [name for name in names if kept.take(b"faulty", name)] == names[-left:]
    assert kept.take(b"honest", NAME) == "answer"


@pytest.mark.parametrize(("seconds", "left"), [(90, "answer"), (pieces.KEPT_SECONDS, None)])
def test_a_transfer_outlasts_an_outage_and_then_expires(seconds, left):
    kept = Unfinished(iter([0, seconds]).__next__)
    kept.keep(b"asker", NAME, "answer", 1)
    kept.expire()
    assert kept.take(b"asker", NAME) == left


@pytest.mark.parametrize(
    ("size", "topic"), [(1, b"t"), (1 << 31, b"t"), (1 << 20, b""), (1 << 20, b"t" * 65)]
)
def test_an_impossible_announcement_is_refused(size, topic):
    with pytest.raises(InvalidValueError):
        Announcement.from_bytes(NAME + size.to_bytes(4, "big") + topic)
