"""The ways on from a waiting study: a custodian's buttons, and whose press is still awaited."""

from __future__ import annotations

import time
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

from ledgerfed.display.wording import error_wording
from ledgerfed.errors import LedgerFedError
from ledgerfed.membership.consent import open_offers
from ledgerfed.membership.studies.record import Stage, StudyRecord
from ledgerfed.membership.studies.waiting import Action, Awaits, Wait
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.node.runtime.studies.going_on import SmallerStudy, smaller_study
from ledgerfed.node.runtime.studies.overview import Part, StudySummary
from ledgerfed.node.runtime.studies.review.disclosing import disclosure_of
from ledgerfed.node.runtime.studies.review.exposure import Exposure, Exposures
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.sdk.datasets import SiteData
from ledgerfed.store.site_record import entries
from ledgerfed.store.study_folders import consortium_home
from ledgerfed_api.pages.progress import join_names
from ledgerfed_api.pages.review import may_approve_anew

_UNKNOWN: Final = "A file of this site cannot be read, so it is not known how the study can go on."


@dataclass(frozen=True, slots=True, kw_only=True)
class Button:
    """It sends `body` to the study's resource `route`.

    Attributes:
        explanation: what it does; the confirmation repeats that.
        consents: what must be ticked first.
        is_due: the others wait for it. Any other button is only a choice.
    """

    label: str
    route: str
    body: dict[str, Any] = field(default_factory=dict)
    explanation: str
    consents: Sequence[str] = ()
    is_due: bool = True


@dataclass(slots=True)
class WaysOn:
    """A custodian's `buttons`; the `notes`, for everybody, say whose press is awaited."""

    buttons: list[Button] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)

    @property
    def is_due(self) -> bool:
        """Whether the others wait for this site's custodian."""
        return any(button.is_due for button in self.buttons)


def ways_on(study: StudySummary, record: StudyRecord | None) -> WaysOn:
    """Return how a study that has not ended can go on; a root study has no `record`."""
    ways = WaysOn()
    if study.has_ended:
        return ways
    try:
        _add_terms(ways, study)
        if record is not None and study.wait is not None:
            _add_action(ways, study, study.wait, record)
            if (smaller := smaller_study(study, record)) is not None:
                _add_smaller(ways, study.wait, record, smaller)
            elif not study.last_round:
                _add_exposures(ways, study, record)
    except LedgerFedError as error:
        ways.notes.append(error_wording(error, _UNKNOWN))
    return ways


def other_answers(study: StudySummary, record: StudyRecord) -> dict[str, Any]:
    """Return what else a custodian can do for a study, whether or not it waits."""
    home = consortium_home(record.folder)
    is_proposed = study.state == Stage.PROPOSED
    is_proposer = study.own is not None and study.proposer == study.own.member
    invited = {reply.member for reply in study.answers}
    may_invite = is_proposed and study.part is Part.APPROVED
    return {
        "may_approve_anew": may_approve_anew(study),
        "approved_data": _approved_data(home, study.name) if may_approve_anew(study) else "",
        "guests": [name for name in require_founded(home).places if may_invite and name not in invited],
        "may_leave": study.part in (Part.APPROVED, Part.MEMBER) and not study.has_ended,
        "may_close": not study.has_ended and (study.part is Part.MEMBER or (is_proposed and is_proposer)),
    }


def _approved_data(home: Path, study: str) -> str:
    """Return the name of the data set in the site's newest approval; nothing for a table without one."""
    names = [entry["data"] for entry in entries(home) if entry.get("study") == study and "data" in entry]
    return str(names[-1]) if names and names[-1] in SiteData.all(home) else ""


def _add_action(ways: WaysOn, study: StudySummary, wait: Wait, record: StudyRecord) -> None:
    """Add the site's next action. A start without somebody, a consent and a removal are `_add_smaller`'s."""
    is_proposer = study.own is not None and study.proposer == study.own.member
    if wait.action is Action.INVITE:
        explanation = f"{wait.member} takes part once it has approved, and all approvers have invited it."
        body = {"members": [wait.member]}
        ways.buttons.append(
            Button(label=f"Invite {wait.member}", route="invitations", body=body, explanation=explanation)
        )
    elif wait.awaits is Awaits.START and wait.action is Action.START:
        if record.is_hurried and not is_proposer:
            ways.notes.append("Otherwise this site's node starts it in its turn.")
        elif not is_proposer:
            explanation = "This site's node starts the study, in place of the proposer's."
            ways.buttons.append(
                Button(label="Start it from this site", route="start", explanation=explanation, is_due=False)
            )
    elif record.start is None:
        if wait.action is Action.CLOSE:
            explanation = "No other site is left to invite."
            ways.buttons.append(Button(label="Withdraw the proposal", route="close", explanation=explanation))
    elif wait.action is Action.CLOSE or wait.until <= time.time():
        _add_closing(ways, study, wait, record)


def _add_closing(ways: WaysOn, study: StudySummary, wait: Wait, record: StudyRecord) -> None:
    voters = [reply.member for reply in study.answers if reply.votes_to_close]
    if voters:
        others = [member for member in study.members if member not in voters]
        lacking = record.closing.needed - len(voters)
        ways.notes.append(
            f"Voted to close it: {join_names(voters)}. Closing it for all takes {lacking} more of "
            f"{join_names(others)}."
        )
    results = "Its results so far stay, and a successor can have other sites."
    if wait.awaits is Awaits.CLOSE or wait.until <= time.time():
        explanation = f"It ends here at once, and for all with {record.closing.needed} votes. {results}"
        is_due = wait.action is Action.CLOSE
        ways.buttons.append(
            Button(label="Close it for this site", route="close", explanation=explanation, is_due=is_due)
        )
    elif study.own is not None and not study.own.votes_to_close:
        explanation = f"It ends with {record.closing.needed} votes. {results}"
        ways.buttons.append(
            Button(label="Vote to close it", route="close", explanation=explanation, is_due=bool(voters))
        )


def _add_smaller(ways: WaysOn, wait: Wait, record: StudyRecord, smaller: SmallerStudy) -> None:
    label, without = f"Go on with {len(smaller.members)}", join_names(smaller.without)
    if smaller.is_begun:
        agreed = join_names(member for member in smaller.members if member not in smaller.awaited)
        awaited = join_names(smaller.awaited)
        ways.notes.append(f"Agreed to go on without {without}: {agreed}. Yet to press “{label}”: {awaited}.")
    elif smaller.awaited:
        awaited = join_names(smaller.awaited)
        ways.notes.append(f"It goes on without {without} once {awaited} have each pressed “{label}”.")
    elif smaller.removes:
        ways.notes.append(f"All have agreed to go on without {without}; their nodes carry that out.")
    else:
        ways.notes.append(f"It starts without {without} as soon as one of the others presses “{label}”.")
    if smaller.obstacle:
        ways.notes.append(f"This site cannot agree: {smaller.obstacle}.")
    if not smaller.is_offered:
        return
    explanation = f"The study runs with {join_names(smaller.members)}, and {without} cannot join it later."
    size = disclosure_of(record, least=len(smaller.members)).sizes[-1]
    if size.colluders is not None:
        explanation += f" With so few, {size.colluding} can read all of this site's figures."
    exposed = sorted({exposure.site for exposure in smaller.exposures})
    is_only_way = wait.awaits in (Awaits.FEWER, Awaits.FIRST_SUM)
    button = Button(
        label=label,
        route="continuation",
        body={"without": smaller.without, "expose": exposed},
        explanation=explanation,
        consents=[f"I accept that {_difference(exposure)}." for exposure in smaller.exposures],
        is_due=is_only_way or smaller.is_begun,
    )
    ways.buttons.append(button)


def _add_exposures(ways: WaysOn, study: StudySummary, record: StudyRecord) -> None:
    """Add the consents to a difference from an earlier study, which the first sum waits for."""
    has_approved = study.part in (Part.APPROVED, Part.MEMBER)
    own = study.own.member if study.own and has_approved else ""
    exposures = {exposure.site: exposure for exposure in Exposures(record.folder).of(record)}
    for site, exposure in exposures.items():
        ways.notes.append(
            f"The difference from an earlier study would show the figures of {site}. Yet to accept that: "
            f"{join_names(exposure.awaited)}."
        )
        if own in (site, *exposure.awaited):
            button = Button(
                label=f"Accept that {_difference(exposure)}",
                route="approval",
                body={"proposal": to_hex(record.proposal.hash()), "expose": [site]},
                explanation=f"Whoever reads both studies can work out the totals of {site}.",
            )
            ways.buttons.append(button)


def _add_terms(ways: WaysOn, study: StudySummary) -> None:
    for offer in open_offers(study.folder):
        ways.notes.append("New terms disclose more than this site has accepted; its custodian decides.")
        button = Button(
            label="Accept the new terms",
            route="terms",
            body={"change": offer.id},
            explanation=f"What changes: {'; '.join(offer.changes)}. Without that, this site sends nothing.",
        )
        ways.buttons.append(button)


def _difference(exposure: Exposure) -> str:
    return f"the difference from {exposure.earlier} shows the figures of {exposure.site}"
