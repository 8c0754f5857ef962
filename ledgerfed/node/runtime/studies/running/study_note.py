"""The note of a study's state, which stays current while the study rests without its lock."""

from __future__ import annotations

from ledgerfed.membership.federation_file import FOUNDED
from ledgerfed.node.runtime.health.state_reporter import StateReporter
from ledgerfed.store.study_folders import study_held


class StudyNote(StateReporter):
    """Once it `rests`, it takes the study's lock for each write, so that no file outlives an erasure."""

    rests = False

    def write(self, *, stopped: bool = False) -> None:
        if not self.rests:
            super().write(stopped=stopped)
            return
        try:
            with study_held(self._home, wait=False):
                if (self._home / FOUNDED).exists():
                    super().write(stopped=stopped)
        except BlockingIOError:  # a command closes the study
            return
        except OSError as error:
            self._control.tell.once("warning", f"the node cannot note down its state: {error.strerror}")
