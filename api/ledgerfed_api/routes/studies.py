"""The studies of a consortium: proposals, answers, and where each one's resources are."""

from __future__ import annotations

from fastapi import APIRouter, Request
from fastapi.responses import Response

from ledgerfed.protocol.charter import LAST_TIME
from ledgerfed_api.paging import Key, PageAsked, cut_list
from ledgerfed_api.replies import reply_live
from ledgerfed_api.routes.parameters import DeskOf, StudiesOf, StudyName
from ledgerfed_api.site.present_studies import study_disclosure, study_events, study_item
from ledgerfed_api.site.study_directory import ListedStudy
from ledgerfed_api.site.study_schemas import StudyDetails, StudyList

router = APIRouter(prefix="/v1/studies", tags=["studies"])


@router.get("", response_model=StudyList, summary="The studies that this site knows")
def list_studies(request: Request, desk: DeskOf, studies: StudiesOf, asked: PageAsked) -> Response:
    """Oldest first, with those that this site has declined. A reader key gets only those of its scope."""
    page = cut_list(None, desk.cursors, asked, sorted(studies.readable(request), key=_place), _place)
    items = [study_item(study) for study in page.items]
    return reply_live(StudyList(items=items, next_cursor=page.next_cursor, next=page.next))


@router.get("/{name:path}", response_model=StudyDetails, summary="One study")
def get_study(request: Request, studies: StudiesOf, name: StudyName) -> Response:
    """Who has proposed and answered what, and when; and in plain words what leaves a site that is in it."""
    study = studies.named(request, name)
    details = StudyDetails(
        study=study_item(study),
        events=study_events(study.record, studies.names_by_address()),
        disclosure=study_disclosure(study.record),
    )
    return reply_live(details)


def _place(study: ListedStudy) -> Key:
    """Return the key that puts the root study first, and a damaged one, whose time is not known, last."""
    summary = study.summary
    if summary.is_root:
        return 0 if study.base else -1, summary.name  # the demo has further ones below its first
    return LAST_TIME if summary.proposed_at is None else summary.proposed_at, summary.name
