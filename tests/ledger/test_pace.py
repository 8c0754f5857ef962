"""An idle reader looks about once a block, and is never more than a block and a pause behind."""

from itertools import cycle, pairwise

import pytest

from ledgerfed.ledger.pace import LONGEST_PAUSE, Pace


def _looks(pace, head_at, begin, end):
    now, times = begin, []
    while now < end:
        times.append(now)
        pace.saw(head_at(now), now)
        now += pace.pause(now)
    return times


@pytest.mark.parametrize("block_time", [0.25, 1, 2, 5, 12, 15])
@pytest.mark.parametrize("shortest", [0.1, 1])
def test_a_reader_looks_little_more_than_once_a_block(block_time, shortest):
    times = _looks(Pace(shortest), lambda now: int(now / block_time), 0.3, 100 * block_time)
    assert len(times) <= 170
    assert max(b - a for a, b in pairwise(times)) <= max(1.01 * shortest, 2.1 * block_time)


def test_a_provider_whose_nodes_lag_is_asked_no_more_often():
    lags = cycle([0] * 6 + [2])
    assert len(_looks(Pace(0.3), lambda now: int(now) - next(lags), 10, 110)) <= 120


def test_a_chain_without_blocks_is_still_asked():
    times = _looks(Pace(1), lambda _: 7, 0, 100)
    assert times[:6] == [0, 1, 2, 4, 8, 16]
    assert times[-1] - times[-2] == LONGEST_PAUSE


def test_a_chain_that_wakes_is_followed_at_its_new_pace():
    pace = Pace(0.25)
    times = _looks(pace, lambda now: int(now / 15) if now < 300 else 20 + int(4 * (now - 300)), 0, 330)
    assert times[-1] - times[-2] < 0.5
