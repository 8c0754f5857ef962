"""Long work of a node, such as training and transfers, which must not keep the agent from its duties."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from concurrent.futures import Future
from typing import Protocol, TypeVar

from ledgerfed.errors import LedgerFedError

_T = TypeVar("_T")


class PendingError(LedgerFedError):
    """The work has begun and is not done; the agent goes on, and asks again at its next step."""


class Work(Protocol):
    """Does jobs, and measures how long they take."""

    def start(self, job: Callable[[], _T]) -> Future[_T]:
        """Begin a job; its result, or its error, is in the future."""

    def clock(self) -> float:
        """Return the seconds since any fixed moment."""


class Threads:
    """Gives each job a thread, which does not keep the process alive; `on_done` is called after each."""

    def __init__(self, on_done: Callable[[], None] = lambda: None) -> None:
        self._on_done = on_done

    def start(self, job: Callable[[], _T]) -> Future[_T]:
        future: Future[_T] = Future()
        future.add_done_callback(lambda _: self._on_done())
        threading.Thread(target=_run, args=(job, future), daemon=True).start()
        return future

    def clock(self) -> float:
        return time.monotonic()


class AtOnce:
    """Does each job before it returns, in no time: for a chain that mines only when all nodes wait."""

    def start(self, job: Callable[[], _T]) -> Future[_T]:
        future: Future[_T] = Future()
        _run(job, future)
        return future

    def clock(self) -> float:
        return 0.0


def _run(job: Callable[[], _T], future: Future[_T]) -> None:
    try:
        future.set_result(job())
    except Exception as error:  # noqa: BLE001 - raised again where the result is read
        future.set_exception(error)
