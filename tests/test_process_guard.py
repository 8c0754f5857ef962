"""No process outlives the tests that started it, and no other process is touched."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import psutil
import pytest
from support.harness.command_line import run_in_shell
from support.harness.processes import finished, has_ended, started

pytestmark = pytest.mark.integration

CONFTEST = """
import pytest
from support.harness import process_guard
from support.harness.processes import started

process_guard.GRACE_SECONDS = 0

@pytest.fixture(scope="session")
def server():
    with started(["sleep", "1000"]) as process:
        yield process
"""
HEAD = """
import os, signal, subprocess, time, pytest
from support.harness.processes import started

def leave_an_orphan():
    subprocess.run("sleep 1001 > /dev/null 2>&1 & echo $! >> pids", shell=True, start_new_session=True)
"""
CARELESS = """
@pytest.fixture
def half_made():
    print(subprocess.Popen(["sleep", "1002"]).pid, file=open("pids", "a"), flush=True)
    raise RuntimeError

def test_orphan(server):
    leave_an_orphan()

def test_setup(half_made):
    pass
"""
CAREFUL = """
@pytest.fixture(scope="module")
def shared():
    with started(["sleep", "1003"]) as process:
        yield process

@pytest.mark.timeout(0.2, func_only=True)
def test_hangs(shared):
    with started(["sh", "-c", "sleep 1004 & wait"]):
        time.sleep(1000)

def test_fixtures_still_run(server, shared):
    assert server.poll() is shared.poll() is None
"""


def _pytest(folder: Path, *options: str, **files: str) -> subprocess.CompletedProcess[str]:
    """Run files of tests under the guard, and require the end of the processes that they noted in `pids`."""
    (folder / "pytest.ini").touch()
    (folder / "conftest.py").write_text(CONFTEST)
    for name, text in files.items():
        (folder / f"{name}.py").write_text(HEAD + text)
    own = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")}
    own |= {"PYTHONPATH": str(Path(__file__).parent), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    command = (
        sys.executable,
        "-m",
        "pytest",
        "-p",
        "support.harness.process_guard",
        "-p",
        "pytest_timeout",
        *options,
    )
    # In the usual place, it would take the time to delete the directories of earlier runs.
    done = finished([*command, f"--basetemp={folder / 'temporary'}"], cwd=folder, env=own)
    assert _noted(folder), done.stdout + done.stderr
    assert all(map(_is_over, _noted(folder)))
    return done


def _noted(folder: Path) -> list[int]:
    return [*map(int, (folder / "pids").read_text().split())]


def _is_over(pid: int) -> bool:
    try:
        return has_ended(psutil.Process(pid))
    except psutil.NoSuchProcess:
        return True


@pytest.mark.slow
def test_what_a_file_leaves_is_killed_and_named_and_nothing_else(tmp_path: Path) -> None:
    with started(["sleep", "1001"]) as of_another_run:
        done = _pytest(tmp_path, test_a=CARELESS, test_b=CAREFUL)
        assert of_another_run.poll() is None
    orphan, child = _noted(tmp_path)
    assert "test_a.py left running" in done.stdout
    assert f"process {orphan}: " in done.stdout
    assert f"process {child}: sleep 1002" in done.stdout
    assert "test_b.py left" not in done.stdout
    assert "FAILED test_b.py::test_hangs - Failed: Timeout" in done.stdout
    assert "1 failed, 2 passed, 2 errors" in done.stdout


@pytest.mark.slow
def test_a_leftover_fails_a_run_of_workers_whose_tests_all_pass(tmp_path: Path) -> None:
    done = _pytest(tmp_path, "-p", "xdist.plugin", "-n", "1", test_a="def test_it(): leave_an_orphan()")
    assert done.returncode == pytest.ExitCode.TESTS_FAILED
    assert "1 passed, 1 error" in done.stdout


@pytest.mark.slow
@pytest.mark.parametrize(
    ("ending", "options"),
    [("SIGINT", ()), ("SIGKILL", ("-p", "xdist.plugin", "-n", "1", "--max-worker-restart", "0"))],
)
def test_an_interrupted_run_and_a_killed_worker_leave_nothing(tmp_path: Path, ending, options) -> None:
    test = f"def test_it(): leave_an_orphan(); signal.raise_signal(signal.{ending})"
    done = _pytest(tmp_path, *options, test_a=test)
    assert done.returncode != 0
    assert f"process {_noted(tmp_path)[0]}: " in done.stderr


def test_a_grandchild_in_a_session_of_its_own_ends_when_the_test_fails() -> None:
    program = (
        "import subprocess; child = subprocess.Popen(['sleep', '1000'], start_new_session=True);"
        "print(child.pid, flush=True); child.wait()"
    )
    grandchildren = []

    def fail() -> None:
        with started([sys.executable, "-c", program], stdout=subprocess.PIPE) as process:
            grandchildren.append(int(process.stdout.readline()))
            raise KeyError

    with pytest.raises(KeyError):
        fail()
    assert _is_over(*grandchildren)


def test_a_shell_that_fails_ends_its_jobs_and_keeps_its_exit_code(tmp_path: Path) -> None:
    assert run_in_shell("sleep 1000 > /dev/null 2>&1 & echo $! > pids\nexit 3", tmp_path).code == 3
    assert _is_over(*_noted(tmp_path))


def test_a_command_that_does_not_end_is_named() -> None:
    with pytest.raises(AssertionError, match=r"0.1 s passed while waiting for the end of .*sleep 1000"):
        finished(["sh", "-c", "sleep 1000 & wait"], 0.1)
