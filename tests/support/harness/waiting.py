"""Waiting for what must come to pass: as long as a busy machine needs, and no longer than that."""

from __future__ import annotations

import time
from collections.abc import Callable, Collection
from concurrent.futures import Future
from subprocess import Popen
from threading import Thread
from typing import Any

PATIENCE = 240.0
"""Seconds after which something is taken never to happen; also the `timeout` of clients, joins and waits."""


def until(
    holds: Callable[[], Any],
    what: str | Callable[[], str] | None = None,
    *,
    needs: Collection[Popen | Thread | Future] = (),
    seconds: float = PATIENCE,
    pause: float = 0.01,
) -> Any:
    """Return what `holds()` gives as soon as it is true.

    Fail after so many `seconds`, or as soon as a process, thread or call that it `needs` has ended. The
    failure says `what` was awaited, by default where `holds` is written; a function is asked only then.
    """
    deadline = time.monotonic() + seconds
    while True:
        # Before the condition: a process may bring it about and end at once.
        ended = [*filter(_has_ended, needs)]
        is_late = time.monotonic() >= deadline
        if found := holds():
            return found
        if ended or is_late:
            awaited = what() if callable(what) else what or place_of(holds)
            why = _ending(ended[0]) if ended else f"{seconds:g} s passed"
            raise AssertionError(f"{why} while waiting for {awaited}")
        time.sleep(pause)


def place_of(condition: Callable[..., Any]) -> str:
    """Return a condition's name, with its file and line if it has any."""
    code = getattr(condition, "__code__", None)
    return f"{code.co_name} at {code.co_filename}:{code.co_firstlineno}" if code else repr(condition)


def _has_ended(needed: Popen | Thread | Future) -> bool:
    if isinstance(needed, Thread):
        return not needed.is_alive()
    return needed.done() if isinstance(needed, Future) else needed.poll() is not None


def _ending(needed: Popen | Thread | Future) -> str:
    """Say how something has ended; a call that has failed raises its error."""
    if isinstance(needed, Thread):
        return f"{needed.name} ended"
    if isinstance(needed, Future):
        return f"the call returned {needed.result()!r}"
    return f"{needed.args} ended with {needed.returncode}"
