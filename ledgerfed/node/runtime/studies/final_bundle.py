"""Writes and verifies the last audit bundle of a study that is closed.

Rules:
- whoever writes it holds the study's lock, so the study does not run meanwhile;
- it ends before the first certified round whose documents the site lacks, and its note says so;
- it is replaced only by a later history, and one that does not verify is kept as evidence;
- the note is written last, so a bundle without one is made again.
"""

from __future__ import annotations

import hashlib
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.files import write_whole
from ledgerfed.ledger.rpc import pausing_by
from ledgerfed.membership.federation_file import FOUNDED
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.record import Stage, StudyRecord
from ledgerfed.node.runtime.control import Control, Stopped
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.protocol.document import Document
from ledgerfed.protocol.hashing import Hash, to_hex
from ledgerfed.store.study_folders import study_held

FINAL, NOTE = "final-bundle.zip", "final-bundle.json"
FIRST_RETRY: Final = 2.0
LONGEST_RETRY: Final = 3600.0


@dataclass(frozen=True, slots=True, kw_only=True)
class FinalBundle(Document):
    """What a final bundle holds: so many certified `rounds` and later `answers`, up to a `block`.

    `lacking` is the certified round before which it ends, None if it has all.
    """

    sha256: Hash
    genesis: Hash
    transcript: Hash
    block: int
    rounds: int
    answers: int
    lacking: int | None
    passed: bool
    verdict: str

    def words(self, path: Path) -> str:
        """Return one line on the bundle at this path."""
        cut = f"; it ends before round {self.lacking}, whose documents are not here" * bool(self.lacking)
        return f"{path} is the final bundle, up to block {self.block}{cut}. {self.verdict}"

    def check(self, path: Path) -> str:
        """Return the command with which anybody verifies it."""
        known = f"--genesis {to_hex(self.genesis)} --transcript {to_hex(self.transcript)}"
        return f"ledgerfed audit verify {path} {known}"


def kept_final(folder: Path) -> FinalBundle | None:
    """Return the note on the final bundle in a folder; None unless both are there and whole."""
    try:
        final = FinalBundle.from_bytes((folder / NOTE).read_bytes())
        with (folder / FINAL).open("rb") as file:
            return final if hashlib.file_digest(file, "sha256").digest() == final.sha256 else None
    except (FileNotFoundError, InvalidValueError):
        return None


def write_final(
    folder: Path, rpc: str | None, progress: Callable[[int, int], None] | None = None
) -> FinalBundle:
    """Bring the final bundle in a folder up to date, and verify it; `progress` may raise to end the work.

    Raises what `read_held` and `write_bundle` raise.
    """
    from ledgerfed.audit.bundle import write_bundle
    from ledgerfed.audit.round_checks import standing
    from ledgerfed.audit.trust import TrustInputs
    from ledgerfed.audit.verify import verify_bundle
    from ledgerfed.node.runtime.storage.audit_export import read_held

    history, lacking = read_held(folder, rpc)
    head, answers, kept = history.head, len(history.answers or ()), kept_final(folder)
    if kept is not None and kept.passed:
        is_same = (head.transcript, answers) == (kept.transcript, kept.answers)
        if is_same or head.number < kept.block:
            return kept
    genesis = require_founded(folder).genesis_transcript
    (folder / NOTE).unlink(missing_ok=True)
    digest = write_bundle(history, folder / FINAL, progress)
    trust = TrustInputs(genesis, final_transcript=head.transcript)
    report = verify_bundle(folder / FINAL, trust, progress=progress)
    final = FinalBundle(
        sha256=digest,
        genesis=genesis,
        transcript=head.transcript,
        block=head.number,
        rounds=len(standing(history.events)),
        answers=answers,
        lacking=lacking,
        passed=report.passed,
        verdict=report.own_verdict,
    )
    write_whole(folder / NOTE, final.to_bytes())
    return final


class FinalBundles:
    """A running node's writer of final bundles: one at a time, in a thread that ends with its study.

    `rpc` is the chain's URL. A failure is told, and tried again after a pause.
    """

    def __init__(self, rpc: str, control: Control) -> None:
        self._rpc, self._control = rpc, control
        self._thread: threading.Thread | None = None
        self._done: set[str] = set()
        self._retries: dict[str, tuple[float, float]] = {}

    def look(self, record: StudyRecord) -> None:
        """Begin with a study's bundle if that is due."""
        is_busy = self._thread is not None and self._thread.is_alive()
        if record.stage is not Stage.CLOSED or record.name in self._done or is_busy:
            return
        if not _lacks_bundle(record):
            self._done.add(record.name)
        elif time.monotonic() >= self._retries.get(record.name, (0.0, 0.0))[0]:
            self._thread = threading.Thread(
                target=self._write, args=(record,), name="final bundle", daemon=True
            )
            self._thread.start()

    def join(self) -> None:
        """Wait for the thread, once the control's `stop` is set."""
        if self._thread is not None:
            self._thread.join()

    def _write(self, record: StudyRecord) -> None:
        folder, name, tell = record.folder, record.name, self._control.tell
        pause = self._control.pause
        try:
            with suppress(Stopped, BlockingIOError), pausing_by(pause), study_held(folder, wait=False):
                if _lacks_bundle(StudyBook(folder).record_in(folder)):
                    final = write_final(folder, self._rpc, lambda *_: pause(0))
                    event = "final bundle" if final.passed else "trouble"
                    told = {"bundle": str(folder / FINAL), "rounds": final.rounds, "lacking": final.lacking}
                    tell(event, final.words(folder / FINAL), study=name, **told)
        except Exception as error:  # noqa: BLE001 - it is told, and must end no other study
            waited = self._retries.get(name, (0.0, FIRST_RETRY))[1]
            self._retries[name] = time.monotonic() + waited, min(2 * waited, LONGEST_RETRY)
            tell.once("trouble", f"the final bundle of {name!r} cannot be written yet: {error}", study=name)


def _lacks_bundle(record: StudyRecord) -> bool:
    has_bundle = all((record.folder / name).exists() for name in (FINAL, NOTE))
    return not (record.is_erased or has_bundle) and (record.folder / FOUNDED).exists()
