"""A plugin of pytest with which a long run can be stopped and continued: `--continue-from=FILE`.

Without the `=`, pytest takes a FILE that exists for the place of the tests, and never loads this plugin.

Rules:
- FILE gets a line for each test as soon as it has ended, so a run that is killed loses only running tests;
- a test whose last line says `passed` is not run again. Every other one is, also one that failed;
- a line names the commit, and the summary says at how many commits the tests have passed;
- a test that has failed and then passed at the same commit is named as flaky;
- a run in which nothing is left to do passes.
"""

from __future__ import annotations

import json
import subprocess
from collections import Counter
from pathlib import Path

import pytest

_PASSED = pytest.StashKey[frozenset[str]]()


def read_record(path: Path) -> list[dict]:
    """Return a record's lines. One that a killed run has left unfinished counts for nothing."""
    lines = path.read_text("utf-8").split("\n") if path.exists() else []
    return [json.loads(line) for line in lines if line.endswith("}")]


def passed_at(record: list[dict]) -> dict[str, str]:
    """Return the commit of each test whose last line says that it has passed."""
    last = {line["test"]: line for line in record}
    return {test: line["commit"] for test, line in last.items() if line["outcome"] == "passed"}


class Recorder:
    """Writes the record, in the process that hears of all workers' tests."""

    def __init__(self, path: Path, root: Path) -> None:
        self._path = path
        self._running: dict[str, list[pytest.TestReport]] = {}
        asked = ("git", "describe", "--always", "--dirty", "--exclude", "*")
        told = subprocess.run(asked, cwd=root, capture_output=True, text=True)
        self._commit = told.stdout.strip() or "no commit"
        path.parent.mkdir(parents=True, exist_ok=True)

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        reports = self._running.setdefault(report.nodeid, [])
        reports.append(report)
        if report.when in ("setup", "call"):  # a crashed worker's test has a report of neither kind
            return
        del self._running[report.nodeid]
        if any(one.failed for one in reports):
            outcome = "failed"
        elif any(one.when == "call" or one.skipped for one in reports):
            outcome = "passed"
        else:  # interrupted before it ran
            return
        seconds = round(sum(one.duration for one in reports), 2)
        line = {"test": report.nodeid, "outcome": outcome, "seconds": seconds, "commit": self._commit}
        with self._path.open("a", encoding="utf-8") as file:
            file.write(f"\n{json.dumps(line)}")

    def pytest_sessionfinish(self, session: pytest.Session, exitstatus: int) -> None:
        if exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED and session.config.stash[_PASSED]:
            session.exitstatus = pytest.ExitCode.OK

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        record = read_record(self._path)
        passed = passed_at(record)
        failed = {(line["test"], line["commit"]) for line in record if line["outcome"] == "failed"}
        for test, commit in sorted(failed & passed.items()):
            unless = ", unless it was mended since" if commit.endswith("-dirty") else ""
            terminalreporter.write_line(f"FLAKY{unless}: {test} failed, and then passed", yellow=True)
        where = ", ".join(f"{count} at {commit}" for commit, count in Counter(passed.values()).items())
        terminalreporter.write_line(f"{self._path} has {len(passed)} tests that passed ({where})")


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--continue-from", metavar="FILE", type=Path, help="record results there; leave out what has passed"
    )


def pytest_configure(config: pytest.Config) -> None:
    path = config.getoption("continue_from")
    if hasattr(config, "workerinput"):  # also a worker that replaces a crashed one must collect the same
        config.stash[_PASSED] = frozenset(config.workerinput["passed"])
        return
    config.stash[_PASSED] = frozenset(passed_at(read_record(path)) if path else ())
    if path:
        config.pluginmanager.register(Recorder(path.absolute(), config.rootpath))


@pytest.hookimpl(optionalhook=True)
def pytest_configure_node(node) -> None:
    node.workerinput["passed"] = list(node.config.stash[_PASSED])


def pytest_report_header(config: pytest.Config) -> list[str]:
    if not (passed := config.stash[_PASSED]):
        return []
    return [f"continuing: {len(passed)} tests have passed; delete {config.option.continue_from} to run all"]


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    passed = config.stash[_PASSED]
    if done := [item for item in items if item.nodeid in passed]:
        config.hook.pytest_deselected(items=done)
        items[:] = [item for item in items if item.nodeid not in passed]
