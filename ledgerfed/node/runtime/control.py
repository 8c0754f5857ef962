"""What a node gets from the program that runs it: a progress log, a stop event and a dashboard."""

from __future__ import annotations

import threading
from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass, field
from pathlib import Path

from ledgerfed.node.runtime.progress import Reporter

Pause = Callable[[float], None]
"""Waits for so many seconds, in a loop that waits for something else."""
Announce = Callable[[], None]


class Stopped(BaseException):
    """Unwinds a node that was stopped while it waited; no handler of errors takes it for one."""


@dataclass(frozen=True, slots=True)
class Control:
    """How the caller follows and ends a node; nothing here belongs to the process or its main thread.

    The node ends when `stop` is set. `running` is entered with that event before any link is opened. The
    command line installs its signal handlers there: a KeyboardInterrupt would leave a link half open.
    `dashboard` is entered with the directory and the chain's URL, and yields what tells its address.
    """

    tell: Reporter
    stop: threading.Event = field(default_factory=threading.Event)
    running: Callable[[threading.Event], AbstractContextManager[object]] = nullcontext
    dashboard: Callable[[Path, str], AbstractContextManager[Announce]] = lambda *_: nullcontext(lambda: None)

    def pause(self, seconds: float) -> None:
        """Wait for so many seconds.

        Raises:
            Stopped: `stop` is set, or was set meanwhile.
        """
        if self.stop.wait(seconds):
            raise Stopped
