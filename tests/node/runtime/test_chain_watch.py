"""A chain is away when it fails, hangs or stands still, and not when it is merely slow."""

from __future__ import annotations

import socket

import pytest
from support.harness.waiting import until

from ledgerfed.errors import ChainAwayError
from ledgerfed.node.runtime.chain import watch as chain_watch
from ledgerfed.node.runtime.chain.watch import ChainWatch


class Clock:
    now = 1000.0

    def __call__(self) -> float:
        return self.now


def watched(pace: float, **options: bool) -> tuple[ChainWatch, Clock]:
    """A watch that has seen five blocks at this pace, the last one just now."""
    clock = Clock()
    watch = ChainWatch(None, clock=clock, **options)
    for block in range(5):
        clock.now += pace
        watch.saw(block)
    return watch, clock


@pytest.mark.parametrize(
    ("pace", "is_embedded", "patience"), [(1, False, 20), (15, True, 20), (12, False, 30), (60, True, 150)]
)
def test_a_chain_that_answers_without_new_blocks_is_away_after_its_patience(
    pace: int, is_embedded: bool, patience: int
) -> None:
    watch, clock = watched(pace, is_embedded=is_embedded)
    watch.expects("a round", blocks=True)
    clock.now += pace
    assert not watch.is_due()
    clock.now += patience - pace
    watch.saw(4)
    assert (watch.is_due(), watch.sight().is_away) == (True, False)
    clock.now += 1
    assert watch.sight().is_away
    watch.saw(5)
    assert not watch.sight().is_away


def test_one_failed_look_is_no_outage_and_five_seconds_of_them_are() -> None:
    watch, clock = watched(1)
    watch.failed(ChainAwayError("503"))
    assert not watch.sight().is_away
    clock.now += 5
    watch.failed(ChainAwayError("503"))
    assert (watch.sight().is_away, watch.sight().looked) == (True, clock.now - 5)


def test_a_chain_that_mines_on_demand_only_has_to_answer() -> None:
    watch, clock = watched(1, on_demand=True)
    clock.now += 3600
    assert watch.sight().is_away
    watch.saw(4)
    assert not watch.sight().is_away


@pytest.mark.integration
def test_the_watch_finds_out_by_itself_that_a_chain_hangs(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(chain_watch, "ASK_SECONDS", 0.1)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        watch = ChainWatch(f"http://127.0.0.1:{silent.getsockname()[1]}", clock=Clock())
        with watch.running():
            until(lambda: watch.sight().is_away)
        assert str(silent.getsockname()[1]) in watch.sight().error


def test_an_embedded_chain_at_rest_is_away_only_if_it_stops_answering() -> None:
    watch, clock = watched(1, is_embedded=True)
    clock.now += 3600
    watch.saw(4)
    assert not watch.sight().is_away
    clock.now += 21
    assert watch.sight().is_away
