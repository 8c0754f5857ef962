"""The embedded chain's windows grow after aborts and shrink again, and a chain at rest makes no blocks."""

from types import SimpleNamespace

import pytest

from ledgerfed.node.runtime.chain.block_counting import FIRST_PAUSE, BlockRequests
from ledgerfed.node.runtime.chain.tempo import Patience
from ledgerfed.protocol.replay.events import Aborted, Certified, Place, Sealed
from ledgerfed.protocol.round_limits import Windows
from ledgerfed.protocol.transcript import Phase

WINDOWS = Windows(commit=160, force=6, score=160, certify=160, challenge=12)
HASH = bytes(32)


def at(block):
    return Place(block_number=block, block_hash=HASH, tx_hash=HASH, log_index=0, timestamp=0)


def sealed(block):
    return Sealed(at=at(block), round=1, root=HASH, n=4, relayer=b"\1" * 20, transcript=HASH)


def aborted(block):
    return Aborted(at=at(block), round=1, phase=1, transcript=HASH)


def certified(block):
    return Certified(at=at(block), round=1, manifest=HASH, model=HASH, reputations=HASH, transcript=HASH)


def after(*events):
    patience = Patience(WINDOWS)
    for event in events:
        patience.take(event)
    return patience


@pytest.mark.parametrize(("aborts", "slowdown"), [(0, 1), (1, 2), (2, 4), (3, 8), (9, 8)])
def test_each_abort_after_a_seal_doubles_the_time_up_to_a_cap(aborts, slowdown):
    assert after(*[sealed(1), aborted(2)] * aborts, sealed(1000)).slowdown(1006) == slowdown


def test_an_abort_before_the_seal_changes_nothing():
    assert after(aborted(200), sealed(1000)).slowdown(1006) == 1


def test_windows_to_object_keep_their_pace_and_so_does_a_round_that_nobody_ends():
    patience = after(sealed(1), aborted(200), sealed(1000))
    assert [patience.slowdown(head) for head in (1005, 1006, 1325, 1326)] == [1, 2, 2, 1]
    assert [patience.is_open_to_objections(head) for head in (1005, 1006)] == [True, False]
    patience.take(certified(1100))
    assert (patience.slowdown(1101), patience.is_open_to_objections(1111)) == (1, True)


@pytest.mark.parametrize(("blocks", "slowdown"), [(20, 2), (100, 4)])
def test_only_a_quick_round_halves_the_time_again(blocks, slowdown):
    twice = [sealed(1), aborted(200)] * 2
    assert after(*twice, sealed(500), certified(500 + blocks), sealed(1000)).slowdown(1006) == slowdown


@pytest.mark.parametrize(("leaves", "times"), [({}, []), ({0: "leaf"}, [1, 3, 7, 15, 27, 39])])
def test_only_unfinished_business_asks_for_blocks_at_least_every_two_minutes(leaves, times):
    now, asked = [0.0], []
    view = SimpleNamespace(phase=Phase.OPEN, next_epoch=None, transcript=HASH, block=7)
    node = SimpleNamespace(
        inbox=SimpleNamespace(pool=SimpleNamespace(leaves=leaves)),
        signing=SimpleNamespace(silent=False),
        chain=SimpleNamespace(obstacle=""),
    )
    requests = BlockRequests(lambda: asked.append(now[0] / FIRST_PAUSE), lambda: now[0])
    for step in range(40):
        now[0] = step * FIRST_PAUSE
        requests.look(SimpleNamespace(view=view, node=node), has_more=False)
    assert asked == times
