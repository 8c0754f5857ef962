"""From a consortium's studies to the schemas of the API."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from datetime import UTC, datetime
from urllib.parse import quote

from ledgerfed.display.wording import Wording
from ledgerfed.errors import LedgerFedError
from ledgerfed.membership.studies.record import StudyRecord
from ledgerfed.membership.studies.waiting import Wait
from ledgerfed.node.runtime.studies.review.disclosing import disclosure_of
from ledgerfed.protocol.charter import LAST_TIME, Answer, Stance
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.task import RISK
from ledgerfed.results.network.checks import WATCHED_ROUNDS
from ledgerfed_api.pages.frame import has_forecasts
from ledgerfed_api.schemas import Check
from ledgerfed_api.site.study_directory import ListedStudy
from ledgerfed_api.site.study_schemas import (
    DisclosureSection,
    EventKind,
    StudyAnswer,
    StudyEvent,
    StudyItem,
    StudyLinks,
    StudyWait,
)


def study_item(study: ListedStudy) -> StudyItem:
    """Return a study as lists have it."""
    summary = study.summary
    answers = [
        StudyAnswer(
            member=one.member,
            part=one.part,
            time=None if one.time is None else _time(one.time),
            reason=one.reason,
            least=one.least,
            votes_to_close=one.votes_to_close,
        )
        for one in summary.answers
    ]
    return StudyItem(
        name=summary.name,
        is_root=summary.is_root,
        purpose=summary.purpose,
        task=summary.task,
        privacy=summary.privacy,
        state=summary.state,
        detail=summary.detail,
        part=summary.part,
        waits=summary.waits,
        wait=None if summary.wait is None else _wait(summary.wait),
        concerns=[Check(name=c.kind, ok=not c.stops, detail=c.what, remedy=c.remedy) for c in study.concerns],
        warnings=study_warnings(study),
        proposer=summary.proposer,
        proposed_at=None if summary.proposed_at is None else _time(summary.proposed_at),
        deadline=None if summary.deadline is None else _time(summary.deadline),
        least=summary.least,
        predecessor=summary.predecessor,
        members=[*summary.members],
        answers=answers,
        contract=summary.contract,
        last_round=summary.last_round,
        links=_links(study),
    )


def study_warnings(study: ListedStudy) -> list[str]:
    """Return the warnings of a network's members whose updates do harm."""
    if study.config is None or study.config.network is None:
        return []
    from ledgerfed.tasks.network.harm_notes import warnings_in  # only a network's server loads the task

    try:
        return [warning.text for warning in warnings_in(study.summary.folder, newest=WATCHED_ROUNDS)]
    except LedgerFedError:  # its text may have a path of this machine
        unread = "its rounds cannot be read here"
        return [Wording(f"{unread}; `ledgerfed status` on the member's machine gives the reason", unread)]


def _wait(wait: Wait) -> StudyWait:
    said = {key: getattr(wait, key) for key in ("awaits", "at_deadline", "command", "does")}
    return StudyWait(awaited=[*wait.awaited], until=_time(min(wait.until, LAST_TIME)), **said)


def study_events(record: StudyRecord | None, names: Mapping[bytes, str]) -> list[StudyEvent]:
    """Return a study's signed documents: the proposal, then the others by their signers' clocks."""
    if record is None:
        return []
    proposal, charter = record.proposal, record.charter
    chartered = set() if charter is None else {proposal.hash(), *(a.answer.hash() for a in charter.approvals)}

    def name(address: bytes) -> str:
        return names.get(address, to_hex(address))

    def event(
        kind: EventKind, author: bytes, time: int, digest: bytes, did: str, why: str = ""
    ) -> StudyEvent:
        return StudyEvent(
            time=_time(time),
            kind=kind,
            member=name(author),
            address=to_hex(author),
            reason=why,
            words=f"{name(author)} {did}.",
            document=to_hex(digest),
            in_charter=digest in chartered,
        )

    did = f"proposed the study to {', '.join(map(name, proposal.invited[1:]))}"
    events = [event("propose", proposal.author, proposal.time, proposal.hash(), did)]
    answers, places = (
        [signed.answer for signed in record.answers],
        {one: k for k, one in enumerate(record.invited)},
    )
    answers.sort(key=lambda one: (one.time, places.get(one.author, 0), one.number))
    for answer in answers:
        did = _deed(record, answer, name)
        if answer.exposes:
            did += f", and accepted exposing {', '.join(map(name, answer.exposes))}"
        events.append(
            event(answer.stance.value, answer.author, answer.time, answer.hash(), did, answer.reason)
        )
    if record.start is not None:
        start, did = record.start.start, f"started the study with {', '.join(map(name, record.founders))}"
        started = event("start", record.start.author(proposal), start.time, start.hash(), did)
        before = [k for k, one in enumerate(events) if one.in_charter or one.time <= started.time]
        events.insert(before[-1] + 1, started)  # after its approvals, whatever the signers' clocks say
    return events


def study_disclosure(record: StudyRecord | None) -> list[DisclosureSection]:
    """Return what leaves a site that is in a study; it has nothing of this site's data or other studies."""
    sections = () if record is None else disclosure_of(record).sections()
    return [DisclosureSection(key=one.key, title=one.title, lines=[*one.lines]) for one in sections]


def _deed(record: StudyRecord, answer: Answer, name: Callable[[bytes], str]) -> str:
    match answer.stance:
        case Stance.APPROVE:
            guests = ", ".join(name(one) for one in answer.invites if one != answer.author)
            approval = "approved"
            if answer.lowers:
                approval += f" for {answer.least} members or more"
            if guests:
                approval += f", with {guests}"
            return approval
        case Stance.DECLINE:
            return "declined"
        case Stance.LEAVE:
            return "left the study"
        case Stance.CLOSE:
            return "withdrew the proposal" if record.start is None else "voted to close the study"


def _links(study: ListedStudy) -> StudyLinks:
    base, config = study.base, study.config
    own, federation = (
        f"{study.top}/v1/studies/{quote(study.summary.name, safe='')}",
        f"{base}/v1/federations/{study.summary.contract}",
    )
    if base is None or config is None:
        absent = dict.fromkeys(("base", "federation", "results", "trail", "bundle", "report"))
        return StudyLinks(study=own, page=study.page, **absent)
    return StudyLinks(
        study=own,
        page=study.page,
        base=base,
        federation=federation,
        results=_results(config, base, federation),
        trail=f"{federation}/audit/trail",
        bundle=f"{federation}/bundle",
        report=f"{base}/report.pdf",
    )


def _results(config: FederationConfig, base: str, federation: str) -> str:
    if config.plan is not None:
        return f"{federation}/results"
    if config.task_name == RISK:
        return f"{base}/v1/risks"
    return f"{base}/v1/forecasts" if has_forecasts(config) else f"{federation}/rounds/latest/model"


def _time(timestamp: int) -> str:
    return datetime.fromtimestamp(timestamp, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
