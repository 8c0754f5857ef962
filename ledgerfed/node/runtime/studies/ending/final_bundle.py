"""Writes and verifies the last audit bundle of a study that is closed.

Rules:
- whoever writes it holds the study's lock, so the study does not run meanwhile;
- it ends before the first certified round whose documents the site lacks, and both it and its note say so;
- it is replaced only by a later history, and one that does not verify is kept as evidence;
- the note is written last, so a bundle without one is made again.
"""

from __future__ import annotations

import hashlib
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from ledgerfed.display.shell import shell_words
from ledgerfed.errors import InvalidValueError
from ledgerfed.files import write_whole
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.protocol.document import Document
from ledgerfed.protocol.hashing import Hash, to_hex

FINAL, NOTE = "final-bundle.zip", "final-bundle.json"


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
        cut = f"; it ends before round {self.lacking}, whose documents are not here" if self.lacking else ""
        return f"{path} is the final bundle, up to block {self.block}{cut}. {self.verdict}"

    def check(self, path: Path) -> str:
        """Return the command with which anybody verifies it."""
        known = f"--genesis {to_hex(self.genesis)} --transcript {to_hex(self.transcript)}"
        return f"ledgerfed audit verify {shell_words(path)} {known}"


def read_final_note(folder: Path) -> FinalBundle | None:
    """Return the note on the final bundle in a folder, without reading the bundle; None if either is lost."""
    try:
        return FinalBundle.from_bytes((folder / NOTE).read_bytes()) if (folder / FINAL).exists() else None
    except FileNotFoundError, InvalidValueError:
        return None


def kept_final(folder: Path) -> FinalBundle | None:
    """Return the note on the final bundle in a folder; None unless both are there and whole."""
    if (final := read_final_note(folder)) is None:
        return None
    with (folder / FINAL).open("rb") as file:
        return final if hashlib.file_digest(file, "sha256").digest() == final.sha256 else None


def write_final(
    folder: Path, rpc: str | None, progress: Callable[[int, int], None] | None = None
) -> FinalBundle:
    """Bring the final bundle in a folder up to date, and verify it; `progress` may raise to end the work.

    Raises what `read_held` and `write_bundle` raise.
    """
    from ledgerfed.audit.bundle import write_bundle
    from ledgerfed.audit.report import lacking_words
    from ledgerfed.audit.round_checks import standing
    from ledgerfed.audit.trust import TrustInputs
    from ledgerfed.audit.verify import verify_bundle
    from ledgerfed.node.runtime.storage.audit_export import read_held

    history, lacking = read_held(folder, rpc)
    head, answers, kept = history.head, len(history.answers or ()), kept_final(folder)
    if kept is not None and kept.passed:
        is_same = (head.transcript, answers) == (kept.transcript, kept.answers)
        names_its_gap = lacking_words(history.lacking_rounds) in kept.verdict
        if (is_same and names_its_gap) or head.number < kept.block:
            return kept
    genesis = require_founded(folder).genesis_transcript
    (folder / NOTE).unlink(missing_ok=True)
    digest = write_bundle(history, folder / FINAL, progress)
    trust = TrustInputs(genesis, final_transcript=head.transcript)
    report = verify_bundle(folder / FINAL, trust, progress=progress, row_progress=progress)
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
