"""A member's task in a running node, and what happens when it fails while other studies must go on.

Rules:
- a task that fails is replaced by a stand-in, which still certifies, votes and serves documents. The failure
  is told and noted, and the task is tried again after a pause that grows;
- an error that comes with the stand-in too is not the task's, and ends the rounds. So does a failed proof;
- the results of rounds that are certified meanwhile are recorded when the task is back;
- under retired rules the stand-in is used for good, and results are still recorded.
"""

from __future__ import annotations

import logging
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext
from functools import partial
from typing import Final, Self

from ledgerfed.errors import (
    ChainAwayError,
    LedgerFedError,
    NoMemberError,
    VerificationError,
    without_secrets,
)
from ledgerfed.node.rounds.context import NodeContext
from ledgerfed.node.rounds.privacy import mode_of
from ledgerfed.node.rounds.stand_in import stand_in
from ledgerfed.node.rounds.summing import summing
from ledgerfed.node.rounds.task import NodeTask, TaskMaker
from ledgerfed.node.runtime.health.state_reporter import StateReporter
from ledgerfed.node.runtime.node_setup import NodeSetup
from ledgerfed.node.runtime.progress import Reporter
from ledgerfed.node.runtime.refusal import refusal_to_train
from ledgerfed.node.runtime.site import Site
from ledgerfed.node.runtime.studies.running.limits import SiteLimits
from ledgerfed.node.runtime.task import Recorder, Seat, Task, task_for
from ledgerfed.protocol.configuration import FederationConfig

FIRST_RETRY, LONGEST_RETRY = 2.0, 120.0
_NOT_THE_TASKS: Final = (VerificationError, NoMemberError, ChainAwayError)
_LOADING: Final = threading.Lock()
"""Threads that import a task's modules at the same time could see each other's half done."""
_log = logging.getLogger(__name__)


class OtherTask(BaseException):
    """Unwinds an agent whose task is exchanged for its stand-in, or the other way round."""


class Failures:
    """Tells and notes why a study cannot go on at this site, and says when to try again."""

    def __init__(
        self, tell: Reporter, note: StateReporter, clock: Callable[[], float] = time.monotonic
    ) -> None:
        self._tell, self._note, self._clock = tell, note, clock
        self._pause, self._due, self._told = 0.0, 0.0, ""

    def add(self, error: BaseException) -> str:
        """Take a failure, and return its reason; one that repeats itself is told once."""
        is_repeated = self._clock() < self._due + LONGEST_RETRY and self._pause > 0
        self._pause = min(2 * self._pause, LONGEST_RETRY) if is_repeated else FIRST_RETRY
        self._due = self._clock() + self._pause
        is_deliberate = isinstance(error, LedgerFedError)
        reason = without_secrets(str(error) if is_deliberate else repr(error))
        if not is_repeated or reason != self._told:
            self._told = reason
            if not is_deliberate:
                _log.warning("an error that ledgerfed does not expect", exc_info=error)
            self._tell("failed", f"this study fails here, and is tried again: {reason}", reason=reason)
        self._note.failure = reason
        return reason

    def pause(self) -> float:
        """Return the seconds until the next attempt."""
        return max(0.0, self._due - self._clock())

    def clear(self) -> None:
        """Note that the study works again."""
        self._note.failure = ""


class OwnTask:
    """The task of one contract at this site. Its `with` statement keeps the member's files open.

    `current` returns the setup with the member's files, and may fail. A failure is raised unless the task
    `may_fail`. While `excuse` returns a reason, the files are closed and the stand-in is used.
    """

    def __init__(
        self,
        current: Callable[[], NodeSetup],
        failures: Failures,
        *,
        may_fail: Callable[[], bool],
        excuse: Callable[[], str] = lambda: "",
    ) -> None:
        self._current, self._failures = current, failures
        self._may_fail, self._excuse = may_fail, excuse
        self._files = ExitStack()
        self._opened: tuple[Task, Site, TaskMaker] | None = None
        self._limits: SiteLimits | None = None
        self._why = ""
        self.error: BaseException | None = None
        """Why the stand-in is used, if the task has failed."""

    def __enter__(self) -> Self:
        self._open()
        return self

    def __exit__(self, *_: object) -> None:
        self._files.close()

    def make(self, node: NodeContext) -> NodeTask:
        """Return an agent's task: the member's, or the stand-in."""
        if self._opened is None:
            return stand_in(node, self._why)
        if self._limits is not None:
            node.consenting.limits = self._limits
        return self._opened[2](node)

    def recorder(self, config: FederationConfig, seat: Seat) -> Recorder | None:
        """Return what keeps the member's results; None for a stand-in."""
        if self._opened is None:
            return None
        task, site, _ = self._opened
        return task.recorder(site, config, seat)

    @contextmanager
    def attempt(self) -> Iterator[None]:
        """Take what an agent with the member's task raises as the task's failure, and raise OtherTask."""
        try:
            yield
        except (Exception, SystemExit) as error:  # a plug-in may raise anything
            if self._opened is None:
                raise
            self._fail(error)
            raise OtherTask from None

    def look(self) -> None:
        """Raise OtherTask if the stand-in is due, or the member's task again."""
        if why := self._excuse():
            if why != self._why:
                self._stand_in(why)
                raise OtherTask
        elif self._opened is None and not self._failures.pause():
            self._open()
            if self._opened is not None:
                raise OtherTask
            return
        if self.error is None:
            self._failures.clear()

    def _open(self) -> None:
        if why := self._excuse():
            self._stand_in(why)
            return
        try:
            setup = self._current()
            site, config = setup.site, setup.file.config
            assert site is not None
            with _LOADING:
                task = task_for(config)
            self._limits = SiteLimits(site, config, setup.signer.address)
            make = self._files.enter_context(_node_task(task, site, config))
        except (Exception, SystemExit) as error:  # noqa: BLE001 - raised again, or told
            self._fail(error)
        else:
            self._opened, self._why, self.error = (task, site, make), "", None

    def _fail(self, error: BaseException) -> None:
        if isinstance(error, _NOT_THE_TASKS) or not self._may_fail():
            raise error
        self._stand_in(self._failures.add(error))
        self.error = error

    def _stand_in(self, why: str) -> None:
        self._opened, self._why, self.error = None, why, None
        self._files.close()


def _node_task(task: Task, site: Site, config: FederationConfig) -> AbstractContextManager[TaskMaker]:
    """Return what makes the member's updates in the federation's privacy mode, once its files are read."""
    if refusal := refusal_to_train(site.home):
        return nullcontext(partial(stand_in, why=refusal, is_final=True))
    if mode_of(config).hides_updates:
        return nullcontext(summing(task.summands(site, config)))
    return task.learner(site, config)
