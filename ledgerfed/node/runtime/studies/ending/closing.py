"""A member closes a study: its vote, the final bundle, and on request erasing what the site holds.

Rules:
- a quorum's votes close a study for all. A site that has left it, or whose study is finished, paused, has
  lost its contract or has waited past its deadline, closes it for itself at once. Before the start, the
  proposer withdraws it;
- a request is checked before anything is signed, and a copy is whole before anything is erased;
- nothing is erased under a study that runs here, or before a warning has named the members that are not
  known to have its evidence;
- every call can be repeated, also after a crash, and goes on where the last one ended.
"""

from __future__ import annotations

import logging
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any, Final

from ledgerfed.errors import (
    ChainUnreachableError,
    ConflictError,
    InvalidValueError,
    NotFoundError,
    StoreError,
    VerificationError,
    WaitTimeoutError,
)
from ledgerfed.files import require_spared
from ledgerfed.membership.federation_file import FOUNDED
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.record import Stage, StudyRecord
from ledgerfed.membership.studies.waiting import Awaits
from ledgerfed.node.runtime.storage.directory import own_signer, require_founded, require_home
from ledgerfed.node.runtime.storage.inputs import node_inputs
from ledgerfed.node.runtime.studies.condition import StudyState, study_condition
from ledgerfed.node.runtime.studies.ending.erasing import erase_study, require_no_input_in
from ledgerfed.node.runtime.studies.ending.evidence_holders import erasure_warning, members_without_evidence
from ledgerfed.node.runtime.studies.ending.final_bundle import FINAL, FinalBundle, kept_final, write_final
from ledgerfed.node.runtime.studies.overview import summary_named
from ledgerfed.node.runtime.studies.proposals.answering import answer_study
from ledgerfed.node.runtime.studies.running.lost_contract import is_contract_lost
from ledgerfed.outputs import Kept, require_replaceable, write_output
from ledgerfed.protocol.charter import Stance
from ledgerfed.protocol.task import CONSORTIUM
from ledgerfed.store.study_folders import study_folders, study_held

ERASES: Final = (
    "This erases all that this site holds of the study: its copy of your rows, journal, updates, shares, "
    "results and the final bundle. Your own files and the signed documents stay."
)
REMAINS: Final = (
    "here: the signed proposal and answers; in patients/, its patients' keyed hashes and the privacy spent",
    "at the other members: the updates or sums, results and bundles that they hold",
    "on the chain, and in every copy of it: members' addresses, hashes and times, but no data",
    "your backups, logs and exported files; restoring an earlier backup brings the study's files back",
    "on the disk: the deleted files' blocks, until the system overwrites them",
)
STOP_SECONDS: Final = 120.0
"""So long the command waits for the running node to let go of a study."""
_PIECE: Final = 1 << 20
_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class Closing:
    """What `close_study` has done; `said` has the study's state in a sentence.

    `state` is "voted", "closed", "closed here", "withdrawn", "no part", or "root" for the study on the
    consortium's own contract. `final` describes the `bundle`; that is the copy, if one was asked for.
    `erased` are the names of the files and folders that are gone, None if the member did not ask for that.
    `without_evidence` are the members that were not known to have the evidence when it was erased.
    """

    name: str
    state: str
    said: str
    votes: int = 0
    needed: int = 0
    bundle: Path | None = None
    final: FinalBundle | None = None
    erased: tuple[str, ...] | None = None
    without_evidence: tuple[str, ...] = ()

    def document(self) -> dict[str, Any]:
        """Return the JSON object."""
        return {
            "study": self.name,
            "state": self.state,
            "said": self.said,
            "votes": self.votes,
            "needed": self.needed,
            "bundle": None if self.bundle is None else str(self.bundle),
            "final": None if self.final is None else self.final.document(),
            "erased": None if self.erased is None else [*self.erased],
            "without_evidence": [*self.without_evidence],
            "remains": [] if self.erased is None else [*REMAINS],
        }

    def lines(self) -> Iterator[str]:
        """Yield the same for people."""
        yield self.said
        if self.final is not None and self.bundle is not None:
            yield self.final.words(self.bundle)
            yield f"  {self.final.check(self.bundle)}"
        if self.erased is None:
            return
        if self.without_evidence:
            yield f"not known to have the evidence: {', '.join(self.without_evidence)}"
        yield f"erased: {', '.join(self.erased)}" if self.erased else "nothing was left to erase"
        if self.bundle is None:
            yield "no final bundle is kept here; only a member that has kept one can give it to you"
        else:
            yield f"the final bundle is kept only as {self.bundle}; it may be personal data"
        yield "what remains:"
        yield from (f"  {place}" for place in REMAINS)


def close_study(
    home: Path,
    name: str,
    *,
    reason: str = "",
    erase: bool = False,
    output: Path | None = None,
    rpc: str | None = None,
) -> Closing:
    """Vote to close a study. Once it is closed here, write its final bundle, and copy that to `output`.

    With `erase`, the site then keeps only the signed documents, and no bundle but that copy.
    Raises:
        ConflictError: the study cannot be erased or copied yet; the message says whether the vote is signed.
        VerificationError: the final bundle does not verify; it is kept, and nothing is erased.
        LedgerFedError: the chain or the disk fails; the call can be repeated.
    """
    book = StudyBook(home)
    require_home(book.home)
    if output is not None:
        require_output_fit(output, book.home)
    config = require_founded(book.home).config
    if name == config.name and config.task_name != CONSORTIUM:
        return _close_root(book.home, name, erase=erase, output=output, rpc=rpc)
    record = book.named(name)
    folder = record.folder
    if erase:
        require_no_input_in(folder)
    if output is not None and (record.is_erased or not (folder / FOUNDED).exists()):
        why = "is erased" if record.is_erased else "has never run"
        raise NotFoundError(f"{name!r} {why} at this site, which so has no bundle of it; leave -o out")
    if output is not None and is_contract_lost(folder):
        raise NotFoundError(f"the chain lacks the contract of {name!r}, which so has no bundle; leave -o out")
    closing = _vote(book, record, reason)
    if closing.state == "voted":
        if erase or output is not None:
            raise ConflictError(
                f"{closing.said}. Nothing is erased or copied while it runs here: repeat this once it is "
                f"closed, or after `ledgerfed study leave {name}`"
            )
        return closing
    with _at_rest(folder):
        record = book.record_in(folder)
        has_history = (folder / FOUNDED).exists() and not record.is_erased and not is_contract_lost(folder)
        if has_history and (output is not None or not erase):
            closing = _with_bundle(closing, folder, output, rpc)
        if not erase:
            return closing
        if names := members_without_evidence(folder) if has_history else ():
            _log.warning("%s", erasure_warning(folder, names))
        return replace(closing, without_evidence=names, erased=erase_study(record))


def erasure_question(home: Path, name: str) -> str:
    """Return what a member is asked before a study is erased, with those who may still need its evidence."""
    sentences = [ERASES]
    record = StudyBook(home).read().get(name)
    if record is not None and (names := members_without_evidence(record.folder)):
        sentences.append(erasure_warning(record.folder, names))
    return " ".join([*sentences, f"Erase {name!r}?"])


def _vote(book: StudyBook, record: StudyRecord, reason: str) -> Closing:
    """Sign what is this member's to sign, and close the study for it alone if it may."""
    name, me = record.name, own_signer(book.home).address
    if record.start is None:
        if record.stage is Stage.PROPOSED and record.stance_of(me) is not Stance.DECLINE:
            record = answer_study(book.home, name, Stance.CLOSE, reason)
        if record.stage is Stage.WITHDRAWN:
            return Closing(name=name, state="withdrawn", said=f"the proposal {name!r} is withdrawn")
    if me not in record.founders:
        return Closing(name=name, state="no part", said=f"this site has no part in {name!r}, and no vote")
    if record.runs_at(me):
        record = answer_study(book.home, name, Stance.CLOSE, reason)
    votes, needed = len(record.closers), record.closing.needed
    closing = partial(Closing, name=name, votes=votes, needed=needed)
    if record.closing.is_met(record.closers):
        return closing(state="closed", said=f"the study {name!r} is closed, by {votes} members' votes")
    has_ended = study_condition(record.folder).state in (StudyState.FINISHED, StudyState.PAUSED)
    has_ended |= is_contract_lost(record.folder)
    if (wait := summary_named(book.home, name).wait) is not None:
        has_ended |= wait.awaits is Awaits.CLOSE or wait.until <= time.time()
    if record.runs_at(me) and not has_ended:
        said = f"your vote to close {name!r} is signed; it has {votes} of the {needed} votes that it needs"
        return closing(state="voted", said=said)
    book.close_here(record)
    said = f"the study {name!r} is closed at this site; closing it for all has {votes} of {needed} votes"
    return closing(state="closed here", said=said)


def _close_root(home: Path, name: str, *, erase: bool, output: Path | None, rpc: str | None) -> Closing:
    """Write the final bundle of the study whose contract also keeps the members, and so cannot end."""
    shares = f"{name!r} shares its contract and its directory with the consortium"
    if erase:
        others = " and all its other studies" if study_folders(home) else ""
        raise ConflictError(
            f"{shares}, so it cannot be erased alone; to leave the consortium{others}, keep a bundle with "
            f"-o, stop the node, and delete {home}"
        )
    said = (
        f"{shares}, so no vote closes it, and rounds go on while members' nodes get new data. This bundle is "
        "its history until now; repeat the command after a later round"
    )
    with _at_rest(home):
        return _with_bundle(Closing(name=name, state="root", said=said), home, output, rpc)


def _with_bundle(closing: Closing, folder: Path, output: Path | None, rpc: str | None) -> Closing:
    path = folder / FINAL
    try:
        final = write_final(folder, rpc)
    except ChainUnreachableError as error:
        if (kept := kept_final(folder)) is None:
            raise ChainUnreachableError(f"{closing.said}, but has no final bundle yet: {error}") from error
        final = kept
    if not final.passed:
        raise VerificationError(f"{final.words(path)}; it is kept, and nothing is erased or copied")
    if output is not None:
        from ledgerfed.audit.bundle import open_archive
        from ledgerfed.audit.older_bundle import require_nothing_lost

        if output.exists():
            require_nothing_lost(output, open_archive(path).history())
        try:
            with path.open("rb") as file:
                write_output(output, iter(partial(file.read, _PIECE), b""), kind=Kept.BUNDLE)
        except OSError as error:
            raise StoreError(f"{output} cannot be written: {error.strerror}; nothing is erased") from error
    return replace(closing, bundle=output or path, final=final)


def require_output_fit(output: Path, home: Path) -> None:
    """Raise a LedgerFedError unless the copy of a final bundle may be written there."""
    if output.is_dir() or not output.parent.is_dir():
        raise InvalidValueError(f"-o names a file in a folder that exists, such as final.zip; got {output}")
    require_spared([*node_inputs(home), home / FINAL], [output])
    require_replaceable(output, kind=Kept.BUNDLE)


@contextmanager
def _at_rest(folder: Path) -> Iterator[None]:
    """Hold a study's lock, once its node has let go of it."""
    due = time.monotonic() + STOP_SECONDS
    with ExitStack() as stack:
        while True:
            try:
                stack.enter_context(study_held(folder, wait=False))
            except BlockingIOError as error:
                if time.monotonic() >= due:
                    raise WaitTimeoutError(
                        f"the node still works in {folder} after {STOP_SECONDS:g} s, so nothing is erased or "
                        "copied; repeat this later, or stop the node"
                    ) from error
                time.sleep(0.1)
            else:
                break
        yield
