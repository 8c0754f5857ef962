"""What a site knows of each study, for `study list`, `status`, Python and REST alike.

It reads the directory alone, opens no key, loads no task and writes nothing.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import asdict, dataclass, replace
from datetime import UTC, datetime
from enum import StrEnum
from pathlib import Path
from typing import Any, Final

from ledgerfed.errors import ConfigurationError, LedgerFedError, NotFoundError
from ledgerfed.membership.federation_file import FOUNDED, FederationFile, read_federation_file
from ledgerfed.membership.secure_settings import mode_of
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.record import Stage, StudyRecord
from ledgerfed.node.runtime.health.standing import read_sight
from ledgerfed.node.runtime.storage.directory import KEY, require_founded
from ledgerfed.node.runtime.studies.condition import StudyState, study_condition
from ledgerfed.node.runtime.studies.final_bundle import FINAL
from ledgerfed.protocol.charter import Stance
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.privacy import OPEN, SECURE_SUM
from ledgerfed.protocol.task import CONSORTIUM
from ledgerfed.store.study_folders import STUDIES, consortium_home

DAMAGED, STOPPED, ERASED = "damaged", "stopped", "erased"
"""The states besides those of a `Stage` and a `StudyState`."""
_NEEDING_A_NODE: Final = (StudyState.STARTING, StudyState.RUNNING)


class Part(StrEnum):
    """A member's part in a study."""

    ASKED = "asked"
    APPROVED = "approved"
    DECLINED = "declined"
    MEMBER = "member"
    LEFT = "left"
    MISSED = "not in it"
    """It was invited, and the study has started or ended without it."""
    UNINVITED = "not invited"


@dataclass(frozen=True, slots=True, kw_only=True)
class Reply:
    """An invited `member`'s `part`, with the Unix `time` and the `reason` of its newest answer.

    `least` is the fewest members for which its approval holds, and `size` its public bound on its rows. It
    accepts that the study `exposes` these members.
    """

    member: str
    part: Part
    time: int | None = None
    reason: str = ""
    least: int | None = None
    size: int | None = None
    votes_to_close: bool = False
    exposes: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class StudySummary:
    """A study in `folder`; the one on the consortium's own contract `is_root`, and has no proposal.

    `state` is a word, and `detail` says more. `part` and `own` answer are this site's, and `waits` the
    command that it should run, if any. `members` are those in it now, or those that have approved.
    Times are Unix seconds.
    """

    name: str
    folder: Path
    state: str
    detail: str
    is_root: bool = False
    task: str | None = None
    privacy: str | None = None
    purpose: str = ""
    part: Part | None = None
    own: Reply | None = None
    waits: str | None = None
    members: tuple[str, ...] = ()
    answers: tuple[Reply, ...] = ()
    proposer: str | None = None
    proposed_at: int | None = None
    deadline: int | None = None
    least: int | None = None
    predecessor: str | None = None
    contract: str | None = None
    last_round: int | None = None

    @property
    def has_ended(self) -> bool:
        """Whether it is closed, withdrawn or erased."""
        return self.state in (Stage.CLOSED, Stage.WITHDRAWN, ERASED)

    def document(self) -> dict[str, Any]:
        """Return the JSON object, without the folder."""
        return {key: value for key, value in asdict(self).items() if key != "folder"}


def study_overview(directory: Path) -> tuple[StudySummary, ...]:
    """Return all studies, oldest first; NotFoundError: the directory belongs to no federation."""
    book = StudyBook(directory)
    file, records = require_founded(book.home), book.read()
    root = () if file.config.task_name == CONSORTIUM else (_of_root(book.home, file),)
    known = {file.genesis_transcript: file.config.name}
    known |= {record.proposal.hash(): name for name, record in records.items()}
    own = _own_address(book.home) if records else b""
    damaged = (
        StudySummary(name=name, folder=book.home / STUDIES / name, state=DAMAGED, detail=str(error))
        for name, error in book.damaged.items()
    )
    return *root, *(_of_record(record, file, own, known) for record in records.values()), *damaged


def summary_named(directory: Path, name: str) -> StudySummary:
    """Return one study; NotFoundError: there is none of that name."""
    studies = {one.name: one for one in study_overview(directory)}
    if name not in studies:
        known = f"it knows {', '.join(studies)}" if studies else "it knows none yet"
        raise NotFoundError(
            f"{consortium_home(directory)} has no study {name!r:.80}; {known}, and its running node learns "
            "of new ones"
        )
    return studies[name]


def node_runs(directory: Path) -> bool:
    """Return whether the site's node runs, and so tells the other members what the site signs."""
    node = read_sight(consortium_home(directory))
    return node is not None and node.runs


def clock(moment: int) -> str:
    """Return a Unix time as people read it."""
    return datetime.fromtimestamp(moment, UTC).strftime("%Y-%m-%d %H:%M UTC")


def _own_address(home: Path) -> bytes:
    try:
        return bytes.fromhex(json.loads((home / KEY).read_bytes())["address"])
    except (OSError, ValueError, KeyError, TypeError) as error:
        raise ConfigurationError(f"{home / KEY} names no address ({error!r}); restore a backup") from error


def _of_root(home: Path, file: FederationFile) -> StudySummary:
    summary = StudySummary(
        name=file.config.name,
        folder=home,
        state=Stage.STARTED,
        detail="",
        is_root=True,
        task=file.config.task_name,
        privacy=mode_of(file.config.privacy),
        part=Part.MEMBER,
        members=tuple(file.places),
        contract=to_hex(file.federation.contract),
    )
    return _with_rounds(summary)


def _of_record(
    record: StudyRecord, file: FederationFile, own: bytes, known: Mapping[bytes, str]
) -> StudySummary:
    proposal, names = record.proposal, dict(zip(file.addresses, file.names, strict=True))
    answers = tuple(_reply(record, address, names) for address in proposal.invited)
    before, study, part = proposal.predecessor, record.federation, _part(record, own)
    summary = StudySummary(
        name=record.name,
        folder=record.folder,
        state=str(record.stage),
        detail=_detail(record, part, answers, file),
        task=proposal.task,
        privacy=_privacy(proposal.settings),
        purpose=proposal.purpose,
        part=part,
        own=answers[proposal.invited.index(own)] if own in proposal.invited else None,
        waits=f"ledgerfed study show {record.name}" if record.waits_for(own) else None,
        members=tuple(one.member for one in answers if one.part in (Part.APPROVED, Part.MEMBER)),
        answers=answers,
        proposer=answers[0].member,
        proposed_at=proposal.time,
        deadline=proposal.deadline,
        least=proposal.least,
        predecessor=None if before is None else known.get(before, to_hex(before)),
        contract=None if study is None else to_hex(study.contract),
    )
    if record.is_erased:
        return replace(summary, state=ERASED, detail="this site has erased all but the signed documents")
    has_run = record.runs_at(own) or (record.folder / FOUNDED).exists()
    return _with_rounds(summary) if has_run else summary


def _with_rounds(summary: StudySummary) -> StudySummary:
    """Return the summary of a study that has started with this site, with how its rounds go."""
    condition, folder = study_condition(summary.folder), summary.folder
    if (folder / FOUNDED).exists():
        with suppress(LedgerFedError):  # its condition has that error
            summary = replace(summary, members=tuple(read_federation_file(folder / FOUNDED).places))
    state = STOPPED if condition.state in _NEEDING_A_NODE and not condition.node_runs else condition.state
    last = condition.last_round
    said = [
        *[summary.detail] * (summary.part is Part.LEFT),
        *["this site's node does not run"] * (state == STOPPED),
        condition.reason or (f"round {last} is certified" if last else "no round is certified"),
        *[f"its final bundle is {folder / FINAL}"] * (state == Stage.CLOSED and (folder / FINAL).exists()),
    ]
    return replace(summary, state=str(state), detail="; ".join(said), last_round=last)


def _privacy(settings: str) -> str | None:
    """Return the mode that settings name, without loading their task; None if they cannot be read."""
    try:
        return OPEN if json.loads(settings).get("privacy") is None else SECURE_SUM
    except (ValueError, AttributeError, RecursionError):
        return None


def _part(record: StudyRecord, member: bytes) -> Part:
    stance = record.stance_of(member)
    if member not in record.proposal.invited:
        return Part.UNINVITED
    if member in record.founders:
        return Part.LEFT if member in record.leavers else Part.MEMBER
    if stance not in (None, Stance.APPROVE):
        return Part.DECLINED
    if record.stage is not Stage.PROPOSED:
        return Part.MISSED
    return Part.ASKED if stance is None else Part.APPROVED


def _reply(record: StudyRecord, member: bytes, names: Mapping[bytes, str]) -> Reply:
    reply = Reply(
        member=names.get(member, to_hex(member)),
        part=_part(record, member),
        votes_to_close=member in record.closers,
    )
    if (newest := record.newest(member)) is None:
        return reply
    answer = newest.answer
    least = answer.least if answer.stance is Stance.APPROVE else None
    size = None if answer.stake is None else answer.stake.size
    exposes = tuple(names.get(one, to_hex(one)) for one in answer.exposes)
    return replace(reply, time=answer.time, reason=answer.reason, least=least, size=size, exposes=exposes)


def _detail(record: StudyRecord, part: Part, answers: tuple[Reply, ...], file: FederationFile) -> str:
    if record.stage is Stage.WITHDRAWN:
        return f"{answers[0].member} has withdrawn it"
    if record.stage is Stage.PROPOSED:
        return _of_proposal(record, answers, file)
    if record.stage is Stage.CLOSED and part is Part.MEMBER:
        return "it is closed"
    said = {
        Part.LEFT: "this site has left it",
        Part.DECLINED: "this site has declined it",
        Part.UNINVITED: "this site is not invited",
    }
    return said.get(part, "it has started without this site")


def _of_proposal(record: StudyRecord, answers: tuple[Reply, ...], file: FederationFile) -> str:
    proposal = record.proposal
    approved, asked = _having(answers, Part.APPROVED), _having(answers, Part.ASKED)
    said = f"{len(approved)} of {len(answers)} have approved"
    can_start = record.possible_charter(file.addresses) is not None
    if can_start and (record.is_hurried or not asked):
        return f"{said}; the node of {answers[0].member} starts it"
    if not asked:
        return f"{said}, which are too few to start it"
    until = f" until {clock(proposal.deadline)}" if can_start else ""
    return f"{said}; it waits for {', '.join(asked)}{until}"


def _having(answers: Iterable[Reply], part: Part) -> list[str]:
    return [one.member for one in answers if one.part is part]
