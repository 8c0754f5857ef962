"""The pages of a site's researchers and custodians; their forms send the requests of `routes.site`.

Internal: it may change in any release.
"""

from __future__ import annotations

from typing import Annotated, Any, Final, Literal

from fastapi import APIRouter, Query, Request
from fastapi.responses import HTMLResponse, Response

from ledgerfed.errors import InvalidValueError
from ledgerfed_api.access import person_of
from ledgerfed_api.pages.frame import frame_of
from ledgerfed_api.pages.rendering import PageRoute, rendered
from ledgerfed_api.paging import PageAsked
from ledgerfed_api.readers import Role
from ledgerfed_api.record_schemas import KeptHead
from ledgerfed_api.routes.parameters import DeskOf
from ledgerfed_api.routes.site import Name, data_sets, get_record, require_role, site_desk

router = APIRouter(route_class=PageRoute, tags=["dashboard"], default_response_class=HTMLResponse)
Chosen = Annotated[str, Query(max_length=200, description="A name that the page offers", examples=["stroke"])]
_FORMS: Final = {
    "statistics": "Table 1, survival curves and regressions",
    "risk": "The risk of an event",
    "forecast": "Forecasts of series",
}


@router.get("/data", summary="Page: the data sets")
def show_data(request: Request, data: Chosen = "") -> Response:
    """For researchers: the site's data sets, and the columns of one."""
    require_role(request, Role.RESEARCHER)
    site = site_desk(request)
    context = {
        "sets": data_sets(site),
        "chosen": data,
        "tables": site.columns(data) if data else {},
    }
    return _page(request, "data.html", context)


@router.get("/propose", summary="Page: draft a study")
def show_new_draft(
    request: Request,
    data: Chosen = "",
    task: Annotated[
        Literal["statistics", "risk", "forecast"], Query(description="What kind of study")
    ] = "statistics",
    predecessor: Chosen = "",
) -> Response:
    """For researchers: a form from a data set's columns and the task's declared settings."""
    from ledgerfed.sdk.drafts import TASKS, offered_settings

    require_role(request, Role.RESEARCHER)
    site = site_desk(request)
    known = (study.summary for study in request.app.state.studies.readable(request))
    earlier = {one.name: one.task for one in known if one.task in TASKS and not one.is_root}
    kind = earlier.get(predecessor) or task
    context = {
        "sets": data_sets(site),
        "chosen": data,
        "task": kind,
        "tasks": _FORMS,
        "earlier": [*earlier],
        "predecessor": predecessor if predecessor in earlier else "",
        "columns": site.columns(data)["outcomes"] if data else {},
        "offered": offered_settings(kind).values(),
        "members": site.site.members,
    }
    return _page(request, "propose.html", context)


@router.get("/drafts/{name}", summary="Page: a draft")
def show_draft(request: Request, name: Name) -> Response:
    """For researchers. A custodian checks and signs the draft here."""
    from ledgerfed_api.pages.review import draft_review

    require_role(request, Role.RESEARCHER)
    site = site_desk(request)
    draft = site.drafts.named(name)
    review = draft_review(site, draft) if person_of(request).may_sign else None
    return _page(request, "draft.html", {"draft": site.shown(draft), "review": review})


@router.get("/record", summary="Page: the site's record")
def show_record(
    request: Request,
    desk: DeskOf,
    asked: PageAsked,
    head: KeptHead = "",
) -> Response:
    """For custodians: who signed or downloaded what, when, and under which ethics reference."""
    from ledgerfed.node.runtime.studies.overview import clock

    require_role(request, Role.CUSTODIAN)
    site, refusal = site_desk(request), ""
    try:
        record = get_record(site, desk, asked, head)
    except InvalidValueError as error:
        record, refusal = get_record(site, desk, asked), str(error)
    return _page(request, "record.html", {"record": record, "when": clock, "kept": head, "refusal": refusal})


def _page(request: Request, template: str, context: dict[str, Any]) -> Response:
    frame = frame_of(None, "") | {"federation": site_desk(request).site.name}
    return rendered(request, frame, template, context)
