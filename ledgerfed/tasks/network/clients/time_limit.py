"""A time limit for calls of a client within this process, where nothing can be killed."""

from __future__ import annotations

import threading
from collections.abc import Callable
from concurrent.futures import Future, wait
from typing import TypeVar

from ledgerfed.errors import FitError, InvalidValueError

T = TypeVar("T")


class Turns:
    """Runs calls one at a time, and gives each `timeout` seconds; None is no limit.

    A call that is overdue runs on in its thread, and later ones are refused until it has ended.
    """

    def __init__(self, timeout: float | None) -> None:
        if timeout is not None and not timeout > 0:
            raise InvalidValueError(f"a client's time limit is a positive number of seconds, got {timeout}")
        self._timeout = timeout
        self._turn = threading.Lock()
        self._overdue: threading.Thread | None = None

    def run(self, what: str, call: Callable[[], T]) -> T:
        """Return the result of `call`, the client's method `what`; FitError: it or an earlier one hangs."""
        with self._turn:
            if self._timeout is None:
                return call()
            if self._overdue is not None and self._overdue.is_alive():
                raise FitError(
                    f"the client is still in its {self._overdue.name} after more than {self._timeout:g} s; "
                    "let it do less, or raise its time limit"
                )
            result: Future[T] = Future()
            thread = threading.Thread(target=_settle, args=(result, call), name=what, daemon=True)
            thread.start()
            if not wait([result], min(self._timeout, threading.TIMEOUT_MAX)).done:
                self._overdue = thread
                raise FitError(
                    f"the client's {what} took more than {self._timeout:g} s; let it do less, or raise its "
                    "time limit"
                )
            return result.result()


def _settle[T](result: Future[T], call: Callable[[], T]) -> None:
    try:
        result.set_result(call())
    except BaseException as error:  # noqa: BLE001 - the caller's thread raises it
        result.set_exception(error)
