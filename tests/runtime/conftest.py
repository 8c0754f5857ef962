"""Nodes in threads of the test's process."""

from __future__ import annotations

import queue
import threading
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import pytest

PATIENCE = 120


@pytest.fixture
def stop():
    return threading.Event()


@pytest.fixture
def start(stop):
    """Runs `lf.up` or `lf.join` in a thread, which is stopped however the test ends."""
    with ThreadPoolExecutor(4) as pool:
        yield lambda call, *args, **options: Running(pool, partial(call, *args, stop=stop, **options))
        stop.set()


class Running:
    """A node in a thread, and the events that it reports; `heard` are those that were waited through."""

    def __init__(self, pool, node):
        self._events, self.heard = queue.SimpleQueue(), []
        self.end = pool.submit(node, on_event=self._events.put)
        self.end.add_done_callback(lambda _: self._events.put(None))

    def until(self, name):
        while (event := self._events.get(timeout=PATIENCE)) is not None:
            self.heard.append(event)
            if event.name == name:
                return event
        self.end.result()
        pytest.fail(f"the node ended without the event {name!r}")
