"""A plugin of pytest that kills the processes which a file's tests have left running, and fails the run.

Rules:
- only descendants of this process are touched, so never those of another run or another worker. On Linux
  this process adopts the orphans among them; elsewhere an orphan goes unnoticed;
- it looks after each file, when the file's fixtures have ended, and once more when pytest ends;
- what a fixture of the session has started is spared until the last test.
"""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Collection, Generator
from contextlib import suppress

import psutil
import pytest

from support.harness import preloaded
from support.harness.processes import has_ended, kill_trees
from support.harness.waiting import until

GRACE_SECONDS = 20.0
"""A worker whose parent was killed has so long to notice that, and to end by itself."""
_ENDS_WITH_PYTHON = re.compile(r"resource_tracker import main|multiprocessing\.forkserver import main")
_OF_THE_SESSION = pytest.StashKey[set[psutil.Process]]()
_INHERITED = pytest.StashKey[set[psutil.Process]]()


def pytest_configure(config: pytest.Config) -> None:
    config.stash[_OF_THE_SESSION] = set()
    if sys.platform == "linux":
        preloaded.adopt_orphans()
        preloaded.begin()
    # After `exec pytest`, it has the children of the program before it.
    config.stash[_INHERITED] = set(psutil.Process().children(recursive=True))


@pytest.hookimpl(wrapper=True)
def pytest_fixture_setup(fixturedef: pytest.FixtureDef, request: pytest.FixtureRequest) -> Generator:
    if fixturedef.scope != "session":
        return (yield)
    before = set(psutil.Process().children())
    made = yield
    request.config.stash[_OF_THE_SESSION] |= set(psutil.Process().children()) - before
    return made


@pytest.hookimpl(wrapper=True)
def pytest_runtest_teardown(item: pytest.Item, nextitem: pytest.Item | None) -> Generator:
    try:
        return (yield)
    finally:
        stash = item.config.stash
        if nextitem is None:
            stash[_OF_THE_SESSION].clear()
        if nextitem is None or nextitem.path != item.path:
            left = _end_leftovers(stash[_INHERITED] | stash[_OF_THE_SESSION], GRACE_SECONDS)
            if left:
                file = item.nodeid.partition("::")[0]
                pytest.fail(f"{file} left running, and they are killed now:\n{left}", pytrace=False)


def pytest_unconfigure(config: pytest.Config) -> None:
    """End what an interrupted run or a crashed worker has left; such a run has failed already."""
    preloaded.end()
    if left := _end_leftovers(config.stash[_INHERITED], 0):
        sys.stderr.write(f"the tests left running, and they are killed now:\n{left}\n")


def _end_leftovers(spared: Collection[psutil.Process], grace: float) -> str:
    """Kill the children that do not end within `grace` seconds; return a line for each."""
    with suppress(AssertionError):
        until(lambda: not _running_children(spared), seconds=grace, pause=0.05)
        return ""
    left = _running_children(spared)
    kill_trees(left)
    return "\n".join(f"  process {child.pid}: {command[:300]}" for child, command in left.items())


def _running_children(spared: Collection[psutil.Process]) -> dict[psutil.Process, str]:
    """Return this process's children with their commands, and release those that have ended."""
    found = {}
    for child in set(psutil.Process().children()).difference(spared):
        with suppress(psutil.NoSuchProcess, ChildProcessError):
            if has_ended(child):
                os.waitpid(child.pid, os.WNOHANG)
            elif preloaded.is_preloaded(child.pid):
                continue
            elif not _ENDS_WITH_PYTHON.search(command := " ".join(child.cmdline())):
                found[child] = command
    return found
