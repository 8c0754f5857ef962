"""A run with `--continue-from` leaves out what has passed, repeats the rest, and names flaky tests."""

from __future__ import annotations

import os
import shlex
import sys
from pathlib import Path

import pytest
from support.harness.processes import finished

pytestmark = [pytest.mark.integration, pytest.mark.slow]
TESTS = """
import os, pathlib, pytest

@pytest.fixture(autouse=True)
def noted(request):
    with open("ran", "a") as file:
        file.write(request.node.name + " ")
    yield
    assert request.node.name != os.environ.get("FAILS_AT_THE_END")

def test_a():
    pass

def test_b():
    if "KILLED" in os.environ:
        os._exit(9)
    if "STOPPED" in os.environ:
        raise KeyboardInterrupt

def test_c():
    assert "FAILS" not in os.environ
"""


def run(folder, *options, **variables):
    """Return the exit code of pytest, which tests ran, and what it printed."""
    (folder / "test_few.py").write_text(TESTS)
    (folder / "ran").write_text("")
    plugins = "-p", "xdist.plugin", "-p", "support.harness.run_record", "--continue-from", "record"
    own = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")}
    own |= {"PYTHONPATH": str(Path(__file__).parent), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    done = finished([sys.executable, "-m", "pytest", *plugins, *options], cwd=folder, env=own | variables)
    return done.returncode, sorted((folder / "ran").read_text().split()), done.stdout


@pytest.mark.parametrize("how", ["KILLED", "STOPPED"])
def test_a_stopped_run_goes_on_with_the_test_that_was_running(tmp_path, how):
    assert run(tmp_path, **{how: "1"})[1] == ["test_a", "test_b"]
    with (tmp_path / "record").open("a") as record:
        record.write('\n{"test": "test_few.py::test_c", "outcome": "pass')
    code, ran, said = run(tmp_path)
    assert (code, ran, "FLAKY" in said) == (0, ["test_b", "test_c"], False)
    assert run(tmp_path)[:2] == (0, [])


def test_failures_of_workers_run_again_until_they_pass_and_are_then_named_as_flaky(tmp_path):
    assert run(tmp_path, "-n", "2", FAILS="1", FAILS_AT_THE_END="test_a")[0] == 1
    code, ran, said = run(tmp_path, FAILS="1")
    assert (code, ran) == (1, ["test_a", "test_c"])
    assert [line.split()[1] for line in said.splitlines() if "FLAKY" in line] == ["test_few.py::test_a"]
    assert run(tmp_path, "-n", "2")[:2] == (0, ["test_c"])


@pytest.mark.parametrize("target", ["ci-without-torch", "test-all"])
def test_the_makefile_can_continue_from_a_record_that_exists(tmp_path, target):
    root, record = Path(__file__).parents[1], tmp_path / "record"
    record.write_text("")
    planned = finished(["make", "--dry-run", target, f"RECORD={record}", f"CI_RECORD={record}"], cwd=root)
    (line,) = [line for line in planned.stdout.splitlines() if "--continue-from" in line]
    done = finished([sys.executable, "-m", "pytest", *shlex.split(line)[2:], "--markers"], cwd=root)
    assert done.returncode == 0, done.stderr
