"""Under pytest, `ledgerfed` is forked from a preloaded process, which saves seconds of imports.

Rules:
- the copy is a child of pytest with streams, directory and environment of its own. So signals, exit codes and
  `support/process_guard.py` work as for any process. That needs Linux; elsewhere each start is fresh;
- a start is fresh, too, if its command is not `PROGRAM`, if it has further options of `Popen`, or if it
  changes a variable that Python or a library may read when it loads;
- copies share their modules and the seed of `hash`. Where the start is what you test, use `FRESH_PROGRAM`.
"""

from __future__ import annotations

import ctypes
import json
import os
import re
import socket
import subprocess
import sys
import threading
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

MAIN = "from ledgerfed.cli import main; main()"
PROGRAM = (sys.executable, "-c", MAIN)
FRESH_PROGRAM = (sys.executable, "-P", "-c", MAIN)
_PR_SET_CHILD_SUBREAPER = 36  # prctl(2)
_OPTIONS = frozenset({"stdout", "stderr", "text", "env", "cwd"})
_READ_AT_THE_START = re.compile(
    r"(PYTHON|LC_|LANG|LD_|SSL_|REQUESTS_|RUST_)\w*|\w+_NUM_THREADS|TZ|HOME|TMPDIR|COLUMNS"
)


class Preloaded:
    """The process that is copied; it starts when the first copy is asked for.

    Each copy runs the code `main`. The `environment` adds variables that are read at the start.
    """

    def __init__(self, main: str = MAIN, **environment: str) -> None:
        self.process: subprocess.Popen | None = None
        self._main, self._lock = main, threading.Lock()
        self._environment = _read_at_the_start(os.environ) | environment

    def can_start(self, command: Sequence[Any], options: Mapping[str, Any]) -> bool:
        return (
            tuple(command[: len(PROGRAM)]) == PROGRAM
            and options.keys() <= _OPTIONS
            and _read_at_the_start(options.get("env") or os.environ) == self._environment
        )

    def fork(self, request: dict[str, Any], streams: Sequence[int]) -> int:
        """Return the pid of a new copy."""
        with self._lock:
            if self.process is None:
                self._start()
            socket.send_fds(self._requests, [json.dumps(request).encode()], streams)
            try:
                return int(self._requests.recv(32))
            except ConnectionResetError, ValueError:
                raise RuntimeError(f"the preloaded process ended: {self.process.stderr.read()}") from None

    def close(self) -> None:
        if self.process is not None:
            with self.process, self._requests:
                self.process.kill()

    def _start(self) -> None:
        self._requests, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
        file = str(Path(__file__).with_name("preloaded_main.py"))
        serve = f"import runpy; runpy.run_path({file!r})['serve']({theirs.fileno()})"
        with theirs:
            self.process = subprocess.Popen(
                [sys.executable, "-c", f"{serve}; {self._main}"],
                env=self._environment,
                cwd=Path(__file__).parents[3],
                pass_fds=[theirs.fileno()],
                stdout=subprocess.PIPE,  # as those of the copies, so that Python buffers them alike
                stderr=subprocess.PIPE,
                text=True,
            )


class Copy(subprocess.Popen):
    """A `Popen` whose process is forked from a preloaded one."""

    def __init__(self, original: Preloaded, command: Sequence[Any], **options: Any) -> None:
        self._original = original
        super().__init__(command, **options)

    def _execute_child(self, args, _executable, _preexec, _close, _passed, cwd, env, *further):
        sys.audit("subprocess.Popen", args[0], args, cwd, env)  # as the method that this one replaces
        pipes = further[3:9]
        ends = pipes[0], pipes[3], pipes[5]
        status = Path("/proc/self/status").read_text()
        request = {
            "arguments": [os.fspath(word) for word in args[len(PROGRAM) :]],
            "directory": os.path.abspath(cwd or "."),
            "umask": int(re.search(r"Umask:\s+(\d+)", status)[1], 8),
            "environment": {name: os.fspath(value) for name, value in (env or os.environ).items()},
        }
        self.pid = self._original.fork(request, [own if end == -1 else end for own, end in enumerate(ends)])
        self._child_created = True
        self._close_pipe_fds(*pipes)


_preloaded: Preloaded | None = None


def popen(command: Sequence[Any], **options: Any) -> subprocess.Popen:
    """Start a process as `Popen` does."""
    if _preloaded is not None and _preloaded.can_start(command, options):
        return Copy(_preloaded, command, **options)
    return subprocess.Popen(command, **options)


def is_preloaded(pid: int) -> bool:
    """Return whether a process is the one that is copied, which stays until pytest ends."""
    return _preloaded is not None and _preloaded.process is not None and _preloaded.process.pid == pid


def adopt_orphans() -> None:
    """Make this process the parent of the orphans among its descendants, and so of all copies (Linux)."""
    arguments = map(ctypes.c_ulong, (1, 0, 0, 0))
    if ctypes.CDLL(None, use_errno=True).prctl(_PR_SET_CHILD_SUBREAPER, *arguments):
        raise OSError(ctypes.get_errno(), "this process cannot adopt the orphans among its descendants")


def begin() -> None:
    """Fork from now on; the caller must adopt the orphans among its descendants."""
    global _preloaded
    _preloaded = Preloaded()


def end() -> None:
    """Stop the preloaded process, but none of its copies."""
    if _preloaded is not None:
        _preloaded.close()


def _read_at_the_start(environment: Mapping[str, str]) -> dict[str, str]:
    return {name: value for name, value in environment.items() if _READ_AT_THE_START.fullmatch(name)}
