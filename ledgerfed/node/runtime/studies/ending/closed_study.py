"""What a node still does for a study that is closed: its missing evidence, results and final bundle.

Rules:
- if nobody gives the missing evidence for PATIENCE_SECONDS, the final bundle is written without it. The node
  goes on asking, also after a restart, and replaces the bundle when more has come;
- a member that is out of the study gets nothing, and does not ask;
- the study's lock is free between the steps, so that a command can erase the study;
- a node writes one bundle at a time. A failure is told, and tried again.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from ledgerfed.errors import ChainAwayError
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.node.rounds.round_marks import DOCUMENTED
from ledgerfed.node.runtime.control import Control, Stopped
from ledgerfed.node.runtime.studies.ending.final_bundle import (
    FINAL,
    FinalBundle,
    read_final_note,
    write_final,
)
from ledgerfed.node.runtime.studies.running.study_lane import StudyLane
from ledgerfed.protocol.hashing import keccak
from ledgerfed.store.blobs import BlobStore
from ledgerfed.store.study_folders import study_held

PATIENCE_SECONDS: Final = 20.0
"""The links of a node that has just started are made within this time."""
FIRST_RETRY, LONGEST_RETRY = 2.0, 120.0
YIELD_SECONDS: Final = 0.3
"""A command that waits for the lock takes it within this time."""
_WRITING: Final = threading.Lock()


@dataclass(kw_only=True)
class ClosedStudy:
    """The study in `folder`, on the chain at the URL `rpc`; `record_results` runs an agent that only records.

    The caller hands over the study's `lock`, so that no command writes a bundle before the fetch.
    """

    folder: Path
    lane: StudyLane
    rpc: str
    control: Control
    record_results: Callable[[], None]
    lock: ExitStack | None

    def complete(self) -> None:
        """Return when the final bundle has all that this site can ever get; raises Stopped."""
        pause = FIRST_RETRY
        while True:
            try:
                with suppress(ChainAwayError):  # the consortium's node tells and notes that
                    if self._has_completed():
                        return
            except Exception as error:  # noqa: BLE001 - it is told, and must end no other study
                self.control.tell.once("trouble", f"the final bundle cannot be written yet: {error}")
            self.control.pause(pause)
            pause = min(2 * pause, LONGEST_RETRY)

    def _has_completed(self) -> bool:
        with self._locked():
            final = read_final_note(self.folder)
            if final is not None and final.lacking is None and not self._is_behind(final):
                return True
            is_member = self.lane.is_member()
            rounds = self._catch_up(PATIENCE_SECONDS if final is None else 0) if is_member else 0
        if final is None or final.lacking is None or rounds > final.rounds:
            self.control.pause(YIELD_SECONDS)
            with _WRITING, self._locked():
                final = write_final(self.folder, self.rpc, lambda *_: self.control.pause(0))
            path = self.folder / FINAL
            told = {"bundle": str(path), "rounds": final.rounds, "lacking": final.lacking}
            self.control.tell("final bundle" if final.passed else "trouble", final.words(path), **told)
        return final.lacking is None or not is_member

    def _is_behind(self, final: FinalBundle) -> bool:
        """Return whether a study that is closed for all has rounds that the bundle's writer did not see."""
        record = StudyBook(self.folder).record_in(self.folder)
        if not record.closing.is_met(record.closers):
            return False
        return len(self.lane.contract.read().certified) > final.rounds

    def _catch_up(self, patience: float) -> int:
        """Fetch the evidence and record its results; return how many certified rounds are whole."""
        state, deadline = self.lane.contract.read(), time.monotonic() + patience
        while (rounds := self.lane.fetch_evidence(state)) < len(state.certified):
            if time.monotonic() >= deadline:
                return rounds
            self.control.pause(FIRST_RETRY)
        blobs = BlobStore(self.folder / "blobs")
        if state.certified and not blobs.has(keccak(DOCUMENTED + state.certified[-1].manifest)):
            self.record_results()
        return rounds

    @contextmanager
    def _locked(self) -> Iterator[None]:
        held, self.lock = self.lock, None
        with held or study_held(self.folder):
            self.control.pause(0)
            if StudyBook(self.folder).record_in(self.folder).is_erased:
                raise Stopped
            yield
