"""Starting processes so that they end, with all that they have started, however the test ends."""

from __future__ import annotations

import subprocess
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import Any

import psutil

from support.harness.preloaded import popen
from support.harness.waiting import PATIENCE, until


@contextmanager
def started(command: Sequence[Any], **options: Any) -> Iterator[subprocess.Popen]:
    """Yield a process with the `options` of `Popen`; what is left of it afterwards is killed."""
    with popen(command, **options) as process:
        try:
            yield process
        finally:
            kill(process)


def finished(
    command: Sequence[Any], seconds: float = PATIENCE, **options: Any
) -> subprocess.CompletedProcess[str]:
    """Run a command to its end; if that takes more than `seconds`, fail with what it has printed."""
    with started(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, **options) as process:
        try:
            out, err = process.communicate(timeout=seconds)
        except subprocess.TimeoutExpired as late:
            said = [(part or b"")[-3000:].decode(errors="replace") for part in (late.stdout, late.stderr)]
            why = f"{seconds:g} s passed while waiting for the end of {command}"
            raise AssertionError("\n".join([why, *said])) from None
    return subprocess.CompletedProcess(command, process.returncode, out, err)


def kill(process: subprocess.Popen) -> None:
    """Kill a process and its descendants, unless it has ended; return when none of them runs."""
    if process.poll() is None:
        with suppress(psutil.NoSuchProcess):  # another thread may be waiting for it
            kill_trees([psutil.Process(process.pid)])
        process.wait()


def kill_trees(roots: Iterable[psutil.Process]) -> None:
    """Kill processes and their descendants, in whichever session; return when none of them runs."""
    stopped: set[psutil.Process] = set()
    found = set(roots)
    while found:  # stopped first, since one that runs could start another after its children were listed
        for one in found:
            with suppress(psutil.NoSuchProcess):
                one.suspend()
        stopped |= found
        found = {child for one in found for child in _descendants(one)} - stopped
    for one in stopped:
        with suppress(psutil.NoSuchProcess):
            one.kill()
    until(lambda: all(map(has_ended, stopped)), lambda: f"the end of {stopped}", pause=0.002)


def has_ended(process: psutil.Process) -> bool:
    """Return whether a process is gone, or only waits for its parent to read its exit code."""
    try:
        if not process.is_running():
            return True
        # The first thread is a zombie before the others have ended, and they still hold ports and locks.
        return process.status() == psutil.STATUS_ZOMBIE and process.num_threads() <= 1
    except psutil.NoSuchProcess:
        return True


def _descendants(process: psutil.Process) -> list[psutil.Process]:
    try:
        return process.children(recursive=True)
    except psutil.NoSuchProcess:
        return []
