"""The pages of a site's researchers and custodians; their forms send the requests of `routes.site`."""

from __future__ import annotations

from typing import Annotated, Any

from fastapi import APIRouter, Query, Request
from fastapi.responses import HTMLResponse, Response

from ledgerfed.errors import InvalidValueError
from ledgerfed_api.access import person_of
from ledgerfed_api.pages.frame import frame_of
from ledgerfed_api.pages.rendering import PageRoute, rendered
from ledgerfed_api.paging import PageAsked
from ledgerfed_api.readers import Role
from ledgerfed_api.routes.codebooks import Then
from ledgerfed_api.routes.parameters import DeskOf
from ledgerfed_api.routes.site import Name, data_sets, get_record, require_role, site_desk
from ledgerfed_api.site.record_schemas import KeptHead

router = APIRouter(route_class=PageRoute, tags=["dashboard"], default_response_class=HTMLResponse)
Chosen = Annotated[str, Query(max_length=200, description="A name that the page offers", examples=["stroke"])]


@router.get("/data", summary="Page: the data sets")
def show_data(request: Request, data: Chosen = "") -> Response:
    """For researchers: the site's data sets, and what the codebook of one lists."""
    from ledgerfed_api.pages.review import approved_before_confirmation

    require_role(request, Role.RESEARCHER)
    site = site_desk(request)
    if data:
        site.data(data)
    codebooks = {name: data_set.codebook() for name, data_set in site.site.datasets.items()}
    context = {"sets": data_sets(site), "chosen": data, "codebooks": codebooks}
    approved = approved_before_confirmation(site.home) if person_of(request).may_sign else {}
    return site_page(request, "data.html", context | {"approved_earlier": approved})


@router.get("/data/{name}/codebook", summary="Page: confirm a codebook")
def show_codebook(request: Request, name: Name, then: Then = "") -> Response:
    """For custodians: a form with an entry for each column, beside what the rows hold."""
    from ledgerfed_api.pages.codebook_form import codebook_form

    require_role(request, Role.CUSTODIAN)
    return site_page(request, "codebook.html", codebook_form(site_desk(request).data(name)) | {"then": then})


@router.get("/record", summary="Page: the site's record")
def show_record(
    request: Request,
    desk: DeskOf,
    asked: PageAsked,
    head: KeptHead = "",
) -> Response:
    """For custodians: who signed or downloaded what, when, and under which ethics reference."""
    from ledgerfed.membership.studies.waiting import clock

    require_role(request, Role.CUSTODIAN)
    site, refusal = site_desk(request), ""
    try:
        record = get_record(site, desk, asked, head)
    except InvalidValueError as error:
        record, refusal = get_record(site, desk, asked), str(error)
    return site_page(
        request, "record.html", {"record": record, "when": clock, "kept": head, "refusal": refusal}
    )


def site_page(request: Request, template: str, context: dict[str, Any]) -> Response:
    """Return a page of the site itself, which belongs to no study."""
    frame = frame_of(None, "") | {"federation": site_desk(request).site.name}
    return rendered(request, frame, template, context)
