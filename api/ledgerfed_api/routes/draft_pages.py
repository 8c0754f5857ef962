"""The pages on which a study is drafted and its draft is read.

Internal: it may change in any release.
"""

from __future__ import annotations

from typing import Annotated, Final, Literal

from fastapi import APIRouter, Query, Request
from fastapi.responses import HTMLResponse, Response

from ledgerfed_api.access import person_of
from ledgerfed_api.pages.rendering import PageRoute
from ledgerfed_api.readers import Role
from ledgerfed_api.routes.drafts import draft_desk
from ledgerfed_api.routes.site import Name, data_sets, require_role, site_desk
from ledgerfed_api.routes.site_pages import Chosen, site_page

router = APIRouter(route_class=PageRoute, tags=["dashboard"], default_response_class=HTMLResponse)
_FORMS: Final = {
    "statistics": "Table 1, survival curves and regressions",
    "risk": "The risk of an event",
    "forecast": "Forecasts of series",
}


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
    return site_page(request, "propose.html", context)


@router.get("/drafts/{name}", summary="Page: a draft")
def show_draft(request: Request, name: Name) -> Response:
    """For researchers. A custodian checks and signs the draft here."""
    from ledgerfed_api.pages.review import draft_review

    require_role(request, Role.RESEARCHER)
    site = site_desk(request)
    draft = site.drafts.named(name)
    review = draft_review(site, draft) if person_of(request).may_sign else None
    return site_page(request, "draft.html", {"draft": draft_desk(request).describe(draft), "review": review})
