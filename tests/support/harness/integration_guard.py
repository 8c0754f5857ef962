"""A plugin of pytest that fails a test which starts a process or a server without being marked for it.

Rules:
- it holds in every run, for each test that is neither `integration` nor `slow`, with its fixtures' setup;
- the order of the tests does not matter: whoever uses a shared fixture, or a directory of `made_once`, has
  started what its maker started;
- a test does not answer for what a library does when it is loaded, or for the threads of marked tests.

PYTEST_DONT_REWRITE, since `shared_fixtures` imports it before pytest does.
"""

from __future__ import annotations

import sys
import threading
import traceback
from collections.abc import Generator
from dataclasses import dataclass, field

import pytest

_STARTS = frozenset({"subprocess.Popen", "socket.bind"})
_HARMLESS_CALLERS = frozenset(
    {
        "reserved_port",  # these two only choose a port
        "free_ports",
        "_find_and_load",  # an import, which only the first test pays for
        "socketpair",  # on Windows, these two bind a socket for each event loop
        "_fallback_socketpair",
        "_syscmd_ver",  # on Windows, `platform` runs `ver` once
    }
)


@dataclass
class _Watch:
    is_refusing: bool = False
    starts: int = 0
    starting_fixtures: set[pytest.FixtureDef] = field(default_factory=set)
    spared_threads: set[threading.Thread] = field(default_factory=set)


_watch = _Watch()


def count_starts() -> int:
    """Return how often the tests of this process have started something."""
    return _watch.starts


def note_start(what: str) -> None:
    """Count a start, and fail the present test unless it is marked."""
    if _watch.is_refusing:
        raise AssertionError(f"{what}: mark this test `integration`, so that `make check` stays quick")
    _watch.starts += 1


def _audit(event: str, _: object) -> None:
    if event not in _STARTS:
        return
    if threading.current_thread() in _watch.spared_threads:
        return
    callers = (frame.f_code.co_name for frame, _ in traceback.walk_stack(sys._getframe()))
    if _HARMLESS_CALLERS.isdisjoint(callers):
        note_start(event)


def pytest_configure() -> None:
    sys.addaudithook(_audit)


def _is_marked(item: pytest.Item) -> bool:
    return any(item.get_closest_marker(name) for name in ("integration", "slow"))


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    _watch.is_refusing = not _is_marked(item)


@pytest.hookimpl(wrapper=True)
def pytest_fixture_setup(fixturedef: pytest.FixtureDef) -> Generator:
    before = count_starts()
    made = yield
    if count_starts() > before:
        _watch.starting_fixtures.add(fixturedef)
    else:
        _watch.starting_fixtures.discard(fixturedef)  # it may have been made with another parameter before
    return made


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Function) -> Generator:
    result = yield
    # pytest has no public list of the definitions, with those that `getfixturevalue` has added.
    for fixturedef in _watch.starting_fixtures.intersection(item._request._fixture_defs.values()):
        note_start(f"the fixture {fixturedef.argname} starts a process or a server")
    return result


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_teardown(item: pytest.Item) -> None:
    _watch.is_refusing = False  # the fixtures of other tests may end here too
    if _is_marked(item):
        _watch.spared_threads = set(threading.enumerate()) - {threading.current_thread()}
