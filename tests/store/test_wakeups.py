"""A command wakes the threads that watch its node's directory, and no others."""

import threading

import pytest
from support.harness.waiting import PATIENCE

from ledgerfed.store.wakeups import HAS_SOCKETS, notify, watching


@pytest.mark.integration
def test_a_change_wakes_all_watchers_of_its_directory_and_no_other(tmp_path):
    first, second, stranger = (threading.Event() for _ in range(3))
    with (
        watching(tmp_path / "north", first.set),
        watching(tmp_path / "north", second.set),
        watching(tmp_path / "south", stranger.set),
    ):
        notify(tmp_path / "north")
        assert [one.wait(PATIENCE * HAS_SOCKETS) for one in (first, second)] == [HAS_SOCKETS] * 2
        assert not stranger.is_set()
