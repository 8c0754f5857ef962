"""What a site knows of each study, for `study list`, `status`, Python and REST alike.

It reads the directory alone, opens no key, loads no task and writes nothing.
"""

from __future__ import annotations

import json
import time
from collections.abc import Collection, Mapping
from contextlib import suppress
from dataclasses import asdict, dataclass, replace
from enum import StrEnum
from pathlib import Path
from typing import Any, Final

from ledgerfed.errors import LedgerFedError, NotFoundError
from ledgerfed.membership.federation_file import FOUNDED, FederationFile, read_federation_file
from ledgerfed.membership.message_plan import MESSAGES, declares_epsilon
from ledgerfed.membership.retired_rules import is_retired, refusal_of_study
from ledgerfed.membership.secure_settings import mode_of
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.genesis import named_rules
from ledgerfed.membership.studies.record import Stage, StudyRecord
from ledgerfed.membership.studies.waiting import Action, Awaits, Wait, Waiting, clock
from ledgerfed.node.runtime.health.standing import read_sight
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.node.runtime.storage.member_record import remembered
from ledgerfed.node.runtime.storage.showcase import is_simulated
from ledgerfed.node.runtime.studies.condition import StudyState, study_condition
from ledgerfed.node.runtime.studies.ending.final_bundle import FINAL
from ledgerfed.node.runtime.studies.lacking import lack_of
from ledgerfed.node.runtime.studies.lost_site import with_steps_to_go_on, with_steps_to_start
from ledgerfed.node.runtime.studies.member_names import member_names
from ledgerfed.node.runtime.studies.member_versions import member_versions, upgrades_in_words
from ledgerfed.node.runtime.studies.proposals.roles import own_address
from ledgerfed.protocol.charter import Stance
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.privacy import OPEN, SECURE_SUM
from ledgerfed.protocol.task import CONSORTIUM, FORECAST, RISK, STATISTICS
from ledgerfed.store.study_folders import STUDIES, consortium_home

DAMAGED, STOPPED, ERASED, LAPSED = "damaged", "stopped", "erased", "lapsed"
"""The states besides those of a `Stage` and a `StudyState`."""
_AWAITED: Final = {
    Awaits.ANSWERS: "it waits for {}",
    Awaits.INVITATIONS: "it waits for {} to accept a further member",
    Awaits.FEWER: "the approvals of {} hold only for more members",
    Awaits.PARTNERS: "{} has no partner",
    Awaits.START: "it waits for the node of {} to start it",
    Awaits.FIRST_SUM: "its first sum waits for {}",
    Awaits.RETURN: "it goes on once {} can send again",
    Awaits.CLOSE: "it cannot go on with {}",
    Awaits.SITE: "it waits for this site, {}",
}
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

    Its approval states `least` members, and holds for the `fewest`, which the proposal may raise. `size` is
    its public bound on its rows. It accepts that the study `exposes` these members. It proposes `rules`.
    """

    member: str
    part: Part
    time: int | None = None
    reason: str = ""
    least: int | None = None
    size: int | None = None
    votes_to_close: bool = False
    exposes: tuple[str, ...] = ()
    fewest: int | None = None
    rules: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class StudySummary:
    """A study in `folder`; the one on the consortium's own contract `is_root`, and has no proposal.

    `state` is a word, and `detail` says more. `part` and `own` answer are this site's, and `waits` the
    command that it should run, if any. `members` are those in it now, or those that have approved. While
    it waits for somebody, `wait` has the way out. Times are Unix seconds.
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
    wait: Wait | None = None

    @property
    def has_ended(self) -> bool:
        """Whether it is closed, withdrawn, lapsed or erased."""
        return self.state in (Stage.CLOSED, Stage.WITHDRAWN, LAPSED, ERASED)

    @property
    def may_warn_of_harm(self) -> bool:
        """Whether it has certified rounds here, of a task that may train a network; a plug-in may."""
        return bool(self.last_round) and self.task not in (FORECAST, RISK, STATISTICS)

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
    own = own_address(book.home) if records else b""
    damaged = (
        StudySummary(name=name, folder=book.home / STUDIES / name, state=DAMAGED, detail=str(error))
        for name, error in book.damaged.items()
    )
    versions = member_versions(file, read_sight(book.home))
    names = member_names(book, file)
    proposed = (
        _of_record(record, file, own, known, versions, names, records.values()) for record in records.values()
    )
    return *root, *proposed, *damaged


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


def _of_root(home: Path, file: FederationFile) -> StudySummary:
    summary = StudySummary(
        name=file.config.name,
        folder=home,
        state=Stage.STARTED,
        detail="",
        is_root=True,
        task=file.config.task_name,
        privacy=mode_of(file.config.privacy) if file.config.message_plan is None else MESSAGES,
        part=Part.MEMBER,
        members=tuple(file.places),
        contract=to_hex(file.federation.contract),
    )
    return _as_simulated(summary) if is_simulated(home) else _with_rounds(summary)


def _as_simulated(summary: StudySummary) -> StudySummary:
    """Return the summary of a workspace in which no node notes its state; only the demo leaves a record."""
    try:
        last = remembered(summary.folder).round
    except NotFoundError:
        return replace(summary, state=STOPPED, detail="it was simulated; its audit trail has its rounds")
    detail = f"it was simulated; round {last} is certified"
    return replace(summary, state=str(StudyState.FINISHED), detail=detail, last_round=last)


def _of_record(
    record: StudyRecord,
    file: FederationFile,
    own: bytes,
    known: Mapping[bytes, str],
    versions: Mapping[str, str | None],
    names: Mapping[bytes, str],
    studies: Collection[StudyRecord],
) -> StudySummary:
    proposal = record.proposal
    answers = tuple(_reply(record, address, names) for address in record.invited)
    before, study, part = proposal.predecessor, record.federation, _part(record, own)
    waiting = Waiting(record, {file.addresses[index]: name for name, index in file.places.items()}, own)
    if (wait := waiting.of_proposal(int(time.time()))) is not None:
        wait = with_steps_to_start(wait, waiting)
    asked = [answer.member for answer in answers if answer.part is Part.ASKED]
    upgrades = upgrades_in_words(proposal.settings, asked, versions) if asked else ""
    on_upgrades = f"{upgrades}; " if upgrades else ""
    summary = StudySummary(
        name=record.name,
        folder=record.folder,
        state=LAPSED if record.stage is Stage.PROPOSED and wait is None else str(record.stage),
        detail=on_upgrades + _detail(record, part, answers, wait),
        task=proposal.task,
        privacy=_privacy(proposal.settings),
        purpose=proposal.purpose,
        part=part,
        own=answers[record.invited.index(own)] if own in record.invited else None,
        waits=_own_turn(record, own, wait),
        wait=wait,
        members=tuple(answer.member for answer in answers if answer.part in (Part.APPROVED, Part.MEMBER)),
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
    summary = _with_rounds(summary) if has_run else summary
    if is_retired(proposal.task, named_rules(proposal.settings)):  # no member's step would help it on
        if summary.state == Stage.PROPOSED:
            return replace(summary, detail=refusal_of_study(record.name), wait=None, waits=None)
        return summary
    if record.runs_at(own) and summary.state != StudyState.FINISHED:
        with suppress(LedgerFedError):  # its condition has that error
            if (lack := lack_of(record, file, own)) is not None:
                wait = with_steps_to_go_on(waiting.of_rounds(lack), waiting, lack, studies)
                on_wait = "" if wait.awaits is Awaits.SITE else f"; {wait_in_words(wait)}"
                detail = summary.detail + on_wait
                return replace(summary, detail=detail, wait=wait, waits=_own_turn(record, own, wait))
    return summary


def _own_turn(record: StudyRecord, own: bytes, wait: Wait | None) -> str | None:
    if wait is not None and record.waits_for(own):
        return f"ledgerfed study show {record.name}"
    return wait.command if wait is not None and wait.is_own else None


def wait_in_words(wait: Wait) -> str:
    """Return for whom a study waits, and its next command, as a clause."""
    if wait.steps and wait.action is Action.CLOSE:  # closing is only the last of them
        return f"{awaited_in_words(wait)}. `ledgerfed status` has the steps to a successor"
    return f"{awaited_in_words(wait)}. {way_out_in_words(wait)}"


def awaited_in_words(wait: Wait) -> str:
    """Return for whom a study waits, as a clause."""
    return _AWAITED[wait.awaits].format(", ".join(wait.awaited))


def way_out_in_words(wait: Wait) -> str:
    """Return a waiting study's next command and its deadline, as sentences without the last full stop."""
    end = f"Since {clock(wait.until)}" if wait.until <= time.time() else f"From {clock(wait.until)}"
    return f"`{wait.command}` {wait.does}. {end}, {wait.at_deadline}"


def _with_rounds(summary: StudySummary) -> StudySummary:
    """Return the summary of a study that has started with this site, with how its rounds go."""
    condition, folder = study_condition(summary.folder), summary.folder
    if (folder / FOUNDED).exists():
        with suppress(LedgerFedError):  # its condition has that error
            summary = replace(summary, members=tuple(read_federation_file(folder / FOUNDED).places))
    state = STOPPED if condition.state in _NEEDING_A_NODE and not condition.node_runs else condition.state
    last = condition.last_round
    details = [summary.detail] if summary.part is Part.LEFT else []
    if state == STOPPED:
        details.append("this site's node does not run")
    details.append(condition.reason or (f"round {last} is certified" if last else "no round is certified"))
    if state == Stage.CLOSED and (folder / FINAL).exists():
        details.append(f"its final bundle is {folder / FINAL}")
    return replace(summary, state=str(state), detail="; ".join(details), last_round=last)


def _privacy(settings: str) -> str | None:
    """Return the mode that settings name, without loading their task; None if they cannot be read."""
    try:
        document = json.loads(settings)
        if declares_epsilon(document):
            return MESSAGES
        return OPEN if document.get("privacy") is None else SECURE_SUM
    except ValueError, AttributeError, RecursionError:
        return None


def _part(record: StudyRecord, member: bytes) -> Part:
    stance = record.stance_of(member)
    if member not in record.invited:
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
    is_approval = answer.stance is Stance.APPROVE
    reply = (
        replace(reply, least=answer.least, fewest=answer.fewest(record.proposal)) if is_approval else reply
    )
    size = None if answer.stake is None else answer.stake.size
    exposes = tuple(names.get(one, to_hex(one)) for one in answer.exposes)
    rules = tuple(rule.label for rule in answer.rules)
    return replace(reply, time=answer.time, reason=answer.reason, size=size, exposes=exposes, rules=rules)


def _detail(record: StudyRecord, part: Part, answers: tuple[Reply, ...], wait: Wait | None) -> str:
    if record.stage is Stage.WITHDRAWN:
        return f"{answers[0].member} has withdrawn it"
    if record.stage is Stage.PROPOSED:
        return _of_proposal(record, answers, wait)
    if record.stage is Stage.CLOSED and part is Part.MEMBER:
        return "it is closed"
    said = {
        Part.LEFT: "this site has left it",
        Part.DECLINED: "this site has declined it",
        Part.UNINVITED: "this site is not invited",
    }
    return said.get(part, "it has started without this site")


def _of_proposal(record: StudyRecord, answers: tuple[Reply, ...], wait: Wait | None) -> str:
    said = f"{sum(one.part is Part.APPROVED for one in answers)} of {len(answers)} have approved"
    if wait is None:
        anew = f"`ledgerfed study propose NAME --from {record.name}` asks anew"
        return f"{said}, and it could not start in time; {anew}"
    if wait.awaits is Awaits.ANSWERS and wait.action is Action.SHOW:
        end = record.proposal.deadline if time.time() < record.proposal.deadline else wait.until
        return f"{said}; {awaited_in_words(wait)} until {clock(end)}"
    return f"{said}; {wait_in_words(wait)}"
