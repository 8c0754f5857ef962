"""Runs a node's long jobs, such as training and transfers, beside its loop.

The node's agent has deadlines to meet and must not block. So it starts a job, and looks at the job's future
in later steps. A real node uses `Threads`; one on a simulated chain uses `AtOnce`.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from concurrent.futures import Future
from typing import Protocol, TypeVar

from ledgerfed.errors import LedgerFedError

_T = TypeVar("_T")


class PendingError(LedgerFedError):
    """Raised by code that needs a job's result too early; the agent goes on, and asks at its next step."""


class Work(Protocol):
    """Does jobs, and measures how long they take."""

    def start(self, job: Callable[[], _T]) -> Future[_T]:
        """Begin a job; its result, or its error, is in the future."""

    def clock(self) -> float:
        """Return the seconds since any fixed moment."""


class Threads:
    """Gives each job a thread, which does not keep the process alive.

    `on_done` is called after each job, to wake the agent. A job cannot be cancelled.
    """

    def __init__(self, on_done: Callable[[], None] = lambda: None) -> None:
        self._on_done = on_done

    def start(self, job: Callable[[], _T]) -> Future[_T]:
        future: Future[_T] = Future()
        future.add_done_callback(lambda _: self._on_done())
        threading.Thread(target=_run_into, args=(job, future), daemon=True).start()
        return future

    def clock(self) -> float:
        return time.monotonic()


class AtOnce:
    """Does each job before `start` returns, and its clock stands still.

    It is for a simulated chain that mines a block only when all nodes wait, so that a job takes no time.
    """

    def start(self, job: Callable[[], _T]) -> Future[_T]:
        future: Future[_T] = Future()
        _run_into(job, future)
        return future

    def clock(self) -> float:
        return 0.0


def _run_into[T](job: Callable[[], T], future: Future[T]) -> None:
    """Run a job, and put its result or its error into the future."""
    try:
        future.set_result(job())
    except Exception as error:  # noqa: BLE001 - raised again where the result is read
        future.set_exception(error)
