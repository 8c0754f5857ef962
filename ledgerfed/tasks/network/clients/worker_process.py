"""One worker process and its pipes, from its start to its end."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any, Final

from ledgerfed.tasks.network.clients import worker_main
from ledgerfed.tasks.network.clients.client_calls import Array
from ledgerfed.tasks.network.clients.worker_wire import Message, receive, send

_NODES_OWN: Final = ("LEDGERFED_", "ECC_BACKEND_CLASS", "PGPASSWORD")
"""The beginnings of the environment variables that a worker does not inherit."""
_TIME_FOR_A_TRACEBACK: Final = 0.2


class WorkerProcess:
    """A running worker; what it prints is appended to `log`, or goes to standard error.

    Raises:
        OSError: the interpreter cannot be run in `cwd`, or the log cannot be opened.
    """

    def __init__(self, python: Path, cwd: Path | None, log: Path | None) -> None:
        self._overdue = self._killed = False
        self._ending = threading.Lock()
        with ExitStack() as kept, ExitStack() as handed:
            lifelines = []
            if sys.platform == "linux":
                theirs, ours = os.pipe()
                handed.callback(os.close, theirs)
                kept.callback(os.close, ours)
                lifelines.append(theirs)
            self._process = subprocess.Popen(
                [python, "-u", worker_main.__file__, *map(str, lifelines)],
                bufsize=0,
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=handed.enter_context(log.open("ab")) if log else None,
                cwd=cwd,
                env={name: value for name, value in os.environ.items() if not name.startswith(_NODES_OWN)},
                pass_fds=lifelines,
                start_new_session=True,
            )
            kept.enter_context(self._process)
            self._resources = kept.pop_all()

    @property
    def is_running(self) -> bool:
        """Whether the process is still there."""
        return self._process.poll() is None

    def exchange(self, head: dict[str, Any], arrays: Sequence[Array], timeout: float) -> Message:
        """Return the reply to a request; after any error the process has been killed.

        Raises:
            TimeoutError: no reply came in `timeout` seconds.
            EOFError: the process ended by itself; `close` tells how.
        """
        assert self._process.stdin is not None
        assert self._process.stdout is not None
        timer = threading.Timer(min(timeout, threading.TIMEOUT_MAX), self._expire)
        timer.daemon = True
        timer.start()
        try:
            send(self._process.stdin, head, arrays)
            return receive(self._process.stdout)
        except (EOFError, OSError, ValueError) as error:
            with suppress(subprocess.TimeoutExpired):  # its pipes close before its exit code is known
                self._process.wait(1)
            self.kill()
            raise (TimeoutError if self._overdue else EOFError) from error
        except BaseException:  # an interrupt leaves half a message in the pipe
            self.kill()
            raise
        finally:
            timer.cancel()
            timer.join()

    def kill(self) -> None:
        """End the worker and the processes that its client started; any thread may call this."""
        with self._ending:
            if sys.platform != "win32" and not self._killed:  # later, the number may be another group's
                self._killed = True
                with suppress(ProcessLookupError, PermissionError):
                    os.killpg(self._process.pid, signal.SIGKILL)
            self._process.kill()
            self._process.wait()

    def close(self) -> int:
        """Kill the worker, release its pipes, and return its exit code, or minus the signal that ended it."""
        self.kill()
        self._resources.close()
        return self._process.returncode

    def _expire(self) -> None:
        self._overdue = True
        if sys.platform != "win32":
            self._process.send_signal(signal.SIGUSR1)
            time.sleep(_TIME_FOR_A_TRACEBACK)
        self.kill()
