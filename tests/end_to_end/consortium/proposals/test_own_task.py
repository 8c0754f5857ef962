"""When a failing task is replaced by its stand-in, told, and tried again."""

from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from ledgerfed.errors import NotFoundError, VerificationError
from ledgerfed.node.runtime import own_task
from ledgerfed.node.runtime.own_task import FIRST_RETRY, LONGEST_RETRY, Failures, OtherTask, OwnTask
from ledgerfed.node.runtime.progress import CallbackReporter


class Site:
    """A task whose files open unless there is a `fault`, on a clock that the test moves."""

    def __init__(self, *, may_fail=True):
        self.now, self.told, self.fault, self.excuse, self.openings = 0.0, [], None, "", 0
        self.note = SimpleNamespace(failure="")
        self.failures = Failures(CallbackReporter(self.told.append), self.note, lambda: self.now)
        self.task = OwnTask(self.setup, self.failures, may_fail=lambda: may_fail, excuse=lambda: self.excuse)

    def setup(self):
        self.openings += 1
        if self.fault is not None:
            raise self.fault
        return SimpleNamespace(
            file=SimpleNamespace(config=None), site="files", signer=SimpleNamespace(address=b"")
        )


@pytest.fixture(autouse=True)
def no_real_tasks(monkeypatch):
    monkeypatch.setattr(own_task, "task_for", lambda _: None)
    monkeypatch.setattr(own_task, "SiteLimits", lambda *_: None)
    monkeypatch.setattr(own_task, "_node_task", lambda *_: nullcontext(lambda _: "own"))
    monkeypatch.setattr(own_task, "stand_in", lambda _, why: f"stand-in: {why}")


def test_a_failure_is_told_once_and_tried_again_after_growing_pauses():
    site, pauses = Site(), []
    site.fault = NotFoundError("no table")
    with site.task as task:
        assert (task.make(None), site.note.failure) == ("stand-in: no table", "no table")
        for _ in range(9):
            task.look()
            pauses.append(site.failures.pause())
            site.now += pauses[-1]
        assert (pauses[:2], pauses[-1], site.openings) == ([FIRST_RETRY, 2 * FIRST_RETRY], LONGEST_RETRY, 9)
        assert [event.name for event in site.told] == ["failed"]
        site.fault = None
        with pytest.raises(OtherTask):
            task.look()
        task.look()
        assert (task.make(None), site.note.failure, task.error) == ("own", "", None)


@pytest.mark.parametrize("error", [ZeroDivisionError("in a plug-in"), SystemExit(3)])
def test_whatever_a_task_raises_brings_the_stand_in_whose_own_errors_pass(error):
    site = Site()
    with site.task as task:
        with pytest.raises(OtherTask), task.attempt():
            raise error
        assert site.note.failure == repr(error)
        with pytest.raises(type(error)), task.attempt():
            raise error


def test_a_node_without_other_studies_ends_and_so_does_one_whose_chain_lies():
    alone, among = Site(may_fail=False), Site()
    alone.fault = NotFoundError("no table")
    with pytest.raises(NotFoundError), alone.task:
        pass
    with among.task as task, pytest.raises(VerificationError), task.attempt():
        raise VerificationError("do not trust this endpoint")
    assert alone.told == among.told == []


def test_a_leavers_files_are_not_opened_again():
    site = Site()
    with site.task as task:
        site.excuse = "left"
        with pytest.raises(OtherTask):
            task.look()
        site.now += LONGEST_RETRY
        task.look()
        assert (task.make(None), site.openings, site.told) == ("stand-in: left", 1, [])
