"""What a command that runs a node does to its process: signal handlers, the umask and the exit code."""

from __future__ import annotations

import os
import signal
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from typing import Final

from ledgerfed.cli.progress import TerminalReporter, log_as_json
from ledgerfed.cli.serve import silent_page
from ledgerfed.node.runtime.control import Control, Stopped

INTERRUPTED: Final = 130


def run_in_terminal(
    node: Callable[[Control], None], tell: TerminalReporter, *, browser: bool = False, port: int | None = None
) -> int:
    """Run a node with its dashboard until it ends or a signal stops it; return the exit code."""
    if tell.as_json:
        log_as_json()
    control = Control(
        tell, running=until_told, dashboard=partial(silent_page, tell=tell, browser=browser, port=port)
    )
    try:
        with private_files():
            node(control)
    except Stopped:
        return INTERRUPTED
    return 0


@contextmanager
def private_files() -> Iterator[None]:
    """Let only their owner read the files that this process creates meanwhile."""
    before = os.umask(0o077)
    try:
        yield
    finally:
        os.umask(before)


@contextmanager
def until_told(event: threading.Event | None = None) -> Iterator[threading.Event]:
    """Yield an event, by default a new one, that SIGINT and SIGTERM set; a second signal interrupts."""
    stop = event or threading.Event()

    def told(*_: object) -> None:
        if stop.is_set():
            raise KeyboardInterrupt
        stop.set()

    before = {number: signal.signal(number, told) for number in (signal.SIGINT, signal.SIGTERM)}
    try:
        yield stop
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)
