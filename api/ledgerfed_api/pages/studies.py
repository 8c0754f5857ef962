"""The pages of a consortium: its studies, and each study's own. They need no study's index."""

from __future__ import annotations

import os
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, Final
from urllib.parse import quote

from fastapi import Request
from fastapi.responses import Response

from ledgerfed.display.shell import shell_words
from ledgerfed.display.wording import Wording
from ledgerfed.errors import LedgerFedError, StoreError
from ledgerfed.membership.studies.record import Stage, StudyRecord
from ledgerfed.membership.studies.waiting import Action, Awaits
from ledgerfed.node.runtime.health.concerns import (
    MEMBERS_SIT_OUT,
    MEMBERS_UNHEARD,
    NODE_SITS_OUT,
    QUORUM_MISSING,
    TERMS_CHANGED,
    TOO_FEW_UPDATES,
)
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.node.runtime.storage.member_record import FILE as MEMBER_FILE
from ledgerfed.node.runtime.storage.own_checkpoint import kept_checkpoint
from ledgerfed.node.runtime.studies.condition import StudyState
from ledgerfed.node.runtime.studies.overview import Part, StudySummary
from ledgerfed.node.runtime.studies.review.brief import brief_of
from ledgerfed.node.runtime.studies.review.disclosing import disclosure_of, may_load, naming_offer
from ledgerfed.node.runtime.studies.review.exposure import Exposure, Exposures
from ledgerfed.node.runtime.studies.review.wording import for_people, proposed_in_words
from ledgerfed.node.runtime.studies.validations import training_study
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.task import STATISTICS
from ledgerfed.sdk.study_view import unlisted_notes
from ledgerfed.store.study_folders import consortium_home, is_study, study_name
from ledgerfed_api.access import may_get_report, may_read, person_of
from ledgerfed_api.below_path import top_of
from ledgerfed_api.pages.answering import may_answer
from ledgerfed_api.pages.frame import frame_of
from ledgerfed_api.pages.navigation import Tab
from ledgerfed_api.pages.progress import progress_of
from ledgerfed_api.pages.rendering import banner_concerns, rendered
from ledgerfed_api.pages.validation import validation_context
from ledgerfed_api.plain_review import in_page_order, in_short
from ledgerfed_api.problems import KeyRequiredError
from ledgerfed_api.site.present_studies import study_events, study_item, study_warnings
from ledgerfed_api.site.study_directory import BROKEN, STUDIES_ARE_PRIVATE, ListedStudy, StudyDirectory
from ledgerfed_api.site.study_schemas import StudyEvent
from ledgerfed_api.view import Desk, View

_USUAL_DIRECTORY: Final = "ledgerfed-node"
_GOOD: Final = ("running", "finished")
_PENDING: Final = ("proposed", "starting", "stopped", "leaving")
_TOLD_BY_A_WAIT: Final = (QUORUM_MISSING, MEMBERS_UNHEARD, NODE_SITS_OUT, TERMS_CHANGED)
"""At a site with people, a waiting study's headline and buttons stand for these concerns."""
_NEEDING_A_SUCCESSOR: Final = (Stage.CLOSED, StudyState.PAUSED, StudyState.LEFT)


def studies_page(request: Request, desk: Desk) -> Response:
    """Return the page of all studies that a request may read."""
    studies: StudyDirectory = request.app.state.studies
    home, frame = desk.settings.workspace, frame_of(None, "")
    cards = [_card(request, study) for study in studies.readable(request)]
    members: list[str] = []
    if may_read(request, home):
        file = require_founded(home)
        whole, members = frame_of(file.config, to_hex(file.federation.contract)), [*file.places]
        frame = whole if whole["consortium"] else frame | {"federation": whole["federation"]}
    context = {
        "cards": cards[::-1],
        "waiting": [card for card in cards if card["is_due"]],
        "members": members,
        "drafts": _drafts(request),
        "unconfirmed": _unconfirmed_data(request),
        "is_stranger": person_of(request).scope is None,
        "proposing": _command("ledgerfed study propose NAME TABLE --purpose TEXT", request, home),
    }
    return rendered(request, frame, "studies.html", _of_the_node(request, desk, frame) | context)


def keyed_studies_page(request: Request, desk: Desk) -> Response:
    """Return the same page; a stranger's browser asks for a key first, also where `/` needs none."""
    if person_of(request).scope is None:
        raise KeyRequiredError(STUDIES_ARE_PRIVATE)
    return studies_page(request, desk)


def study_page(request: Request, desk: Desk, name: str, tab: Tab = Tab.PROGRESS) -> Response:
    """Return a study's Progress tab, or another `tab` of a study that has no rounds at this site."""
    studies: StudyDirectory = request.app.state.studies
    study, person = studies.named(request, name), person_of(request)
    card, record = _card(request, study, _output_states(request, study)), study.record
    frame = frame_of(study.config, (study.config and study.summary.contract) or "") | {"federation": name}
    pages = {other.summary.name: other.page for other in studies.readable(request)}
    is_proposal = record is not None and record.start is None
    brief = brief_of(record, at_home=person.is_member) if record and is_proposal else {}
    is_weakened = bool(record and is_proposal and disclosure_of(record).weakened)
    context = {
        **_of_the_node(request, desk, frame),
        "tab": tab if study.base is None else Tab.PROGRESS,
        "card": card,
        "signed": study_events(record, studies.names_by_address()),
        "disclosure": disclosure_of(record).sections() if record else (),
        "brief": in_page_order(brief, is_weakened=is_weakened),
        "short_brief": in_page_order(in_short(brief, {}), is_weakened=is_weakened),
        "unlisted": unlisted_notes(record) if record and person.is_member else (),
        "settings": for_people(proposed_in_words(record, loads=may_load(record, None)))
        if record and (person.sees_own or person.may_draft)
        else {},
        "may_answer": may_answer(request),
        "is_weakened": is_weakened,
        "review": None,
        "draft": None,
        "form": None,
        **_custodians_forms(request, study),
        **validation_context(request, study),
        "new_drafts": _new_drafts(request, study.summary),
        "signing_in": request.app.state.answer
        and _command("ledgerfed key link", request, desk.settings.workspace),
        "predecessor_page": pages.get(study.summary.predecessor or ""),
        "reports": may_get_report(request) and request.app.state.report is not None,
        "study_page": study.page,
        "base": study.base or study.top,
        "overview": f"{study.base}/overview",
        "own": person.sees_own and (study.summary.folder / MEMBER_FILE).exists(),
        "reads_all_pages": study.base is not None,
    }
    return rendered(request, frame, "study.html", context)


def _drafts(request: Request) -> list[Any]:
    """Return the site's drafts, for those who may see them."""
    if request.app.state.setup is None or not person_of(request).may_draft:
        return []
    from ledgerfed.sdk.drafts import Drafts

    return Drafts(consortium_home(request.app.state.desk.settings.workspace)).all()


def _unconfirmed_data(request: Request) -> list[str]:
    """Return, for a site's custodian, the data sets without a codebook that is confirmed and can be read."""
    if request.app.state.setup is None or not person_of(request).may_sign:
        return []
    from ledgerfed.sdk.datasets import SiteData

    unconfirmed = []
    for name, data in SiteData.all(consortium_home(request.app.state.desk.settings.workspace)).items():
        try:
            is_confirmed = data.codebook() is not None
        except StoreError:  # the data set's page says why
            is_confirmed = False
        if not is_confirmed:
            unconfirmed.append(name)
    return unconfirmed


def _output_states(request: Request, study: ListedStudy) -> list[str]:
    """Return the state of each of a study's results that needs a custodian's check."""
    summary = study.summary
    if request.app.state.setup is None or summary.task != STATISTICS or not summary.last_round:
        return []
    from ledgerfed.tasks.statistics.outputs import site_outputs

    try:
        return [output.state for output in site_outputs(summary.folder) if output.study == summary.name]
    except StoreError:  # nothing is released then, and the page of outputs says why
        return ["waiting"]


def _new_drafts(request: Request, study: StudySummary) -> dict[str, str]:
    """Return, by label, the address of each form that makes a draft from a study."""
    if request.app.state.setup is None or not person_of(request).may_draft or study.is_root:
        return {}
    from ledgerfed.sdk.drafts import TASKS

    if study.task not in TASKS:
        return {}
    form, name, links = f"{top_of(request.scope)}/propose", quote(study.name, safe=""), {}
    is_stuck = study.wait is not None and study.wait.action is Action.CLOSE
    is_over_here = study.state in _NEEDING_A_SUCCESSOR or study.part in (Part.DECLINED, Part.MISSED)
    has_successor = study.wait is not None and bool(study.wait.steps) and study.wait.to_propose is None
    if study.state == StudyState.FINISHED:
        links["Extend this study"] = f"{form}?predecessor={name}"
    elif study.contract is not None and (is_stuck or is_over_here) and not has_successor:
        links["Draft a successor"] = f"{form}?predecessor={name}"
    return links | {"Copy as a new draft": f"{form}?copy={name}"}


def _custodians_forms(request: Request, study: ListedStudy) -> dict[str, Any]:
    """Return the `review` of a custodian at a site with people, or else the `form` of its other answers."""
    if study.record is None or not may_answer(request):
        return {}
    if request.app.state.setup is None:
        return _choices(study.record) if study.summary.part is Part.ASKED else {}
    from ledgerfed_api.pages.answer_form import other_answers
    from ledgerfed_api.pages.review import approval_review

    if (review := approval_review(request, study.summary, study.record)) is not None:
        return {"review": review}
    return {"form": other_answers(study.summary, study.record)}


def _choices(record: StudyRecord) -> dict[str, Any]:
    """Return what an answer can have besides a table, at a site without people."""
    try:
        exposures = Exposures(consortium_home(record.folder)).of(record)
    except StoreError:  # the five lines say why
        exposures = []
    return {
        "naming_offer": naming_offer(record),
        "trained_in": training_study(record),
        "exposed": {exposure.site: exposure.earlier for exposure in exposures},
    }


def confirming_hashes(request: Request, view: View) -> dict[str, Any]:
    """Return the two hashes of the served study's newest round, and the command for those of any round."""
    folder = view.store.directory
    kept = kept_checkpoint(folder, view.record.federation)
    option = f" --study {shell_words(study_name(folder))}" if is_study(folder) else ""
    return {
        "hashes": {} if kept is None else kept.labelled(),
        "hashing": _command(f"ledgerfed audit hashes{option} --round N", request, consortium_home(folder)),
    }


def signed_events(request: Request, desk: Desk) -> list[StudyEvent]:
    """Return the signed documents of the study whose folder is served; none for another directory."""
    if not is_study(desk.settings.workspace):
        return []
    studies: StudyDirectory = request.app.state.studies
    names = studies.names_by_address()
    return [event for study in studies.readable(request) for event in study_events(study.record, names)]


def _of_the_node(request: Request, desk: Desk, frame: dict[str, Any]) -> dict[str, Any]:
    """Return the banner of a page that shows a study's own concerns with that study."""
    if frame["consortium"]:
        return {}
    concerns = banner_concerns(request, desk, of_node=True)
    return {"concerns": concerns, "banner": f"{top_of(request.scope)}/banner?of_node=true", "stream": ""}


def _card(request: Request, study: ListedStudy, outputs: Sequence[str] = ()) -> dict[str, Any]:
    """Return what the list and the study's own page show of a study; `outputs` are `progress_of`'s."""
    summary, item = study.summary, study_item(study)
    home, ways, concerns = consortium_home(summary.folder), None, [*study.concerns]
    if request.app.state.setup is not None:
        from ledgerfed_api.pages.answer_form import ways_on  # only a site with people loads the SDK

        ways = ways_on(summary, study.record)
        told: tuple[str, ...] = _TOLD_BY_A_WAIT if summary.wait is not None else ()
        if summary.state == StudyState.PAUSED:  # nobody's node is at fault
            told += (TOO_FEW_UPDATES, MEMBERS_SIT_OUT)
        concerns = [concern for concern in concerns if concern.kind not in told]
    steps = summary.wait.steps if summary.wait is not None else ""
    if steps:
        concerns = [concern for concern in concerns if concern.kind != QUORUM_MISSING]
    replies = ("approve {} TABLE", "decline {} --reason TEXT") if summary.part is Part.ASKED else ()
    tone = "good" if summary.state in _GOOD else "wait" if summary.state in _PENDING else "none"
    is_asked = summary.part is Part.ASKED and bool(item.waits)
    has_results = study.base is not None and summary.state == StudyState.FINISHED
    exposures = _awaited_exposures(study)
    return {
        "item": item,
        "opens": f"{study.base}/results" if has_results else item.links.page,
        "tone": "bad" if study.is_held_up else tone,
        "progress": progress_of(summary, outputs, exposures),
        "reason_for_it": _reason_for_it(summary),
        "ways": ways,
        "steps": steps,
        "is_due": bool(item.waits) if ways is None else is_asked or ways.is_due,
        "concerns": concerns,
        "warnings": study_warnings(study) if item.warnings else [],  # the schema drops their plain form
        "command": item.waits and _command(item.waits, request, home),
        "replies": [
            _command(f"ledgerfed study {reply.format(summary.name)}", request, home) for reply in replies
        ],
    }


def _awaited_exposures(study: ListedStudy) -> list[Exposure]:
    """Return what must be accepted before the first sum, if that is why this site's node holds back."""
    summary, record = study.summary, study.record
    if record is None or summary.last_round or summary.wait is None or summary.wait.awaits is not Awaits.SITE:
        return []
    try:
        exposures = Exposures(record.folder).of(record)
    except LedgerFedError:  # the study's ways on say why
        return []
    declined = {reply.member for reply in summary.answers if reply.part is not Part.MEMBER}
    return [replace(one, may_answer=one.may_answer and one.site not in declined) for one in exposures]


def _reason_for_it(study: StudySummary) -> str:
    """Return why this site's own files or limits hold a study up, which only its IT can mend."""
    is_own = study.wait is not None and study.wait.awaits is Awaits.SITE
    return Wording(study.detail, is_for_it=is_own or study.state in BROKEN)


def _command(words: str, request: Request, home: Path) -> str:
    """Return a command as it can be pasted; only the member is told where its directory is."""
    whole = Path(os.path.abspath(home))
    needs_place = whole.name != _USUAL_DIRECTORY and person_of(request).sees_own
    return f"{words} --dir {shell_words(whole)}" if needs_place else words
