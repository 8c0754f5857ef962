"""Tests wait for conditions, fail as soon as waiting is in vain, and say what they waited for."""

from __future__ import annotations

import sys
from concurrent.futures import Future

import pytest
from support.harness.node_processes import Running
from support.harness.processes import started
from support.harness.waiting import until


def test_a_wait_returns_what_the_condition_gave() -> None:
    assert until(iter([None, 0, "found"]).__next__) == "found"


def test_a_wait_in_vain_names_its_condition() -> None:
    with pytest.raises(AssertionError, match=r"0 s passed while waiting for <lambda> at .*test_waiting.py:"):
        until(lambda: False, seconds=0)


def test_a_wait_raises_the_error_of_the_call_that_it_needs() -> None:
    call = Future()
    call.set_exception(KeyError("the cause"))
    with pytest.raises(KeyError, match="the cause"):
        until(lambda: False, needs=[call])
    assert until(lambda: True, needs=[call])


@pytest.mark.integration
def test_a_wait_ends_with_the_process_that_it_needs() -> None:
    with (
        started(["sh", "-c", "exit 3"]) as process,
        pytest.raises(AssertionError, match="ended with 3 while waiting for an answer"),
    ):
        until(lambda: False, "an answer", needs=[process])


@pytest.mark.integration
def test_the_last_line_of_a_process_is_heard_and_no_further_one_is_waited_for() -> None:
    with Running(sys.executable, "-c", """print('{"event": "last"}')""") as running:
        running.process.wait()
        assert running.expect(lambda line: line["event"] == "last") == {"event": "last"}
        with pytest.raises(AssertionError, match=r"output ended while waiting .* it ended with 0: .*'last'"):
            running.expect(lambda line: line["event"] == "further")
