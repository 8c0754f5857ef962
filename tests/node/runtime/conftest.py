"""Nodes in threads of the test's process."""

from __future__ import annotations

import queue
import threading
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import pytest
from support.harness.waiting import until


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

    def until(self, name):
        """Return the next event of this name; fail as soon as the node has ended."""

        def next_one():
            while not self._events.empty():
                self.heard.append(event := self._events.get())
                if event.name == name:
                    return event
            return None

        return until(next_one, lambda: f"the event {name!r}, after {self.heard[-5:]}", needs=[self.end])
