"""`ledgerfed up --simulate`: how it ends."""

from __future__ import annotations

import queue
import signal
from pathlib import Path
from typing import Any

import pytest

from ledgerfed.cli.process import until_told
from ledgerfed.cli.up_simulated import Tables, _watch
from ledgerfed.data.tables.source import Source
from ledgerfed.membership.invitees import Invitees


def test_an_interrupt_ends_it_between_two_messages_and_never_while_it_takes_one(tmp_path: Path) -> None:
    """Python's queues may fail with `release unlocked lock` if Ctrl-C comes twice while one waits."""

    class Interrupted(queue.Queue[Any]):
        def get(self, *_: object, **__: object) -> tuple[str, None]:
            signal.raise_signal(signal.SIGINT)
            return "south", None

    running = {"north", "south"}
    tables = Tables(Source("shops.csv"), tmp_path, ("north", "south"), ())
    with until_told() as stop, pytest.raises(KeyboardInterrupt):
        _watch(running, Interrupted(), tables, Invitees(tmp_path), stop, as_json=False)
    assert running == {"north"}, "the message was lost"
