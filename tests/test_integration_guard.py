"""An unmarked test that starts a process or a server fails, whichever tests have run before it."""

from __future__ import annotations

import os
import re
import sys
from pathlib import Path

import pytest
from support.harness.processes import finished

pytestmark = pytest.mark.integration

TESTS = """
import socket, subprocess, sys
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace
import pytest
from support.harness.ports import reserved_port
from support.harness.preloaded import PROGRAM, Copy
from support.harness.shared_fixtures import made_once

marked, left_running = pytest.mark.integration, ThreadPoolExecutor(1)

def bind(*_):
    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))

@pytest.fixture(scope="module")
def server(): bind()

@pytest.fixture(scope="module")
def plain(): pass

@pytest.fixture(scope="module")
def engine(request):
    if request.param == "server":
        bind()

@pytest.fixture(scope="session")
def stopped_by_a_process():
    yield
    bind()

@marked
def test_passes_as_the_first_user(server, plain, stopped_by_a_process, tmp_path_factory):
    made_once(tmp_path_factory, "served", bind)
    made_once(tmp_path_factory, "written", print)
    left_running.submit(bind).result()

@pytest.mark.slow
def test_passes_if_slow(server): bind()

def test_fails_with_a_socket(): bind()
def test_fails_with_a_process(): subprocess.run([sys.executable, "-V"])
def test_fails_with_a_forked_process(): Copy(SimpleNamespace(), PROGRAM)
def test_fails_in_its_own_thread(): ThreadPoolExecutor(1).submit(bind).result()
def test_fails_with_a_shared_fixture(server): pass
def test_fails_with_a_fixture_by_name(request): request.getfixturevalue("server")
def test_fails_with_a_shared_directory(tmp_path_factory): made_once(tmp_path_factory, "served", bind)

@pytest.mark.parametrize("engine", [pytest.param("server", marks=marked), "file"], indirect=True)
def test_passes_with_another_parameter(engine): pass

def test_passes_with_what_started_nothing(plain, tmp_path_factory):
    made_once(tmp_path_factory, "written", print)

def test_passes_with_a_port(): reserved_port()
def test_passes_with_an_import(): import probing_library
def test_passes_beside_an_older_thread(): left_running.submit(bind).result()
"""
PROBING_LIBRARY = "import socket\nwith socket.socket() as probe: probe.bind(('127.0.0.1', 0))"


def test_only_unmarked_tests_that_start_something_fail(tmp_path: Path) -> None:
    (tmp_path / "pytest.ini").write_text("[pytest]\nmarkers =\n  integration\n  slow\n")
    (tmp_path / "test_cases.py").write_text(TESTS)
    (tmp_path / "probing_library.py").write_text(PROBING_LIBRARY)
    own = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")}
    own |= {"PYTHONPATH": str(Path(__file__).parent), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "COLUMNS": "300"}
    options = "-p", "support.harness.integration_guard", "--tb=no", f"--basetemp={tmp_path / 'temporary'}"

    done = finished([sys.executable, "-m", "pytest", *options], cwd=tmp_path, env=own)

    refused = re.findall(r"FAILED test_cases.py::(\w+) - .*mark this test `integration`", done.stdout)
    assert sorted(refused) == sorted(re.findall(r"test_fails_\w+", TESTS)), done.stdout + done.stderr
    assert " 7 failed, 8 passed in " in done.stdout
