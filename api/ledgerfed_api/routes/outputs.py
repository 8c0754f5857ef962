"""A custodian reads why results wait, and releases them to the site's researchers and readers."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Any

from fastapi import APIRouter, Query, Request
from fastapi.responses import HTMLResponse, Response

from ledgerfed.membership.studies.waiting import clock
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.results.value import Results
from ledgerfed.store.site_record import acting
from ledgerfed_api.access import person_of
from ledgerfed_api.below_path import top_of
from ledgerfed_api.downloads import mark_shown
from ledgerfed_api.pages.column_labels import reader_of
from ledgerfed_api.pages.frame import frame_of
from ledgerfed_api.pages.rendering import PageRoute, rendered
from ledgerfed_api.pages.result_sections import page_sections
from ledgerfed_api.paging import WholeAsked, cut_list
from ledgerfed_api.readers import Role
from ledgerfed_api.result_schemas import CheckedOutput, NewRelease, OutputList
from ledgerfed_api.rights import Content
from ledgerfed_api.routes.parameters import DeskOf
from ledgerfed_api.routes.site import of_custodians, require_role

if TYPE_CHECKING:
    from ledgerfed.tasks.statistics.outputs import Output

router = APIRouter(prefix="/v1", tags=["site"], route_class=of_custodians.route_class)
pages = APIRouter(route_class=PageRoute, tags=["dashboard"], default_response_class=HTMLResponse)
Named = Annotated[str, Query(description="Give study and result to check one")]


@router.get("/outputs", summary="The results that need a custodian's release")
def list_outputs(request: Request, desk: DeskOf, asked: WholeAsked) -> OutputList:
    """For custodians: each with its reasons, and who has released or refused it."""
    from ledgerfed.tasks.statistics.outputs import site_outputs

    mark_shown(request.scope, Content.EXACT)
    outputs = sorted(site_outputs(desk.settings.workspace), key=_place)
    page = cut_list(None, desk.cursors, asked, outputs, _place)
    items = [_item(request, output) for output in page.items]
    return OutputList(items=items, next_cursor=page.next_cursor, next=page.next)


@router.post("/releases", summary="Release a result, or keep it held")
def release_result(request: Request, desk: DeskOf, release: NewRelease) -> CheckedOutput:
    """For custodians. This site's researchers and readers then get it; other sites decide for themselves."""
    from ledgerfed.tasks.statistics.outputs import decide_output

    with acting(person=person_of(request).in_record):
        output = decide_output(
            desk.settings.workspace,
            release.study,
            release.result,
            release.digest,
            releases=not release.refuse,
        )
    return _item(request, output)


@pages.get("/outputs", summary="Page: output checking")
def show_outputs(request: Request, desk: DeskOf, study: Named = "", result: Named = "") -> Response:
    """For custodians: the results that wait; or one, with its reasons and the button that releases it."""
    from ledgerfed.tasks.statistics.outputs import output_named, site_outputs

    require_role(request, Role.CUSTODIAN)
    home = desk.settings.workspace
    frame = frame_of(None, "") | {"federation": require_founded(home).config.name}
    context: dict[str, Any] = {"outputs": site_outputs(home), "when": clock}
    if not result:
        return rendered(request, frame, "outputs.html", context)
    mark_shown(request.scope, Content.EXACT)
    output = output_named(home, study, result)
    reader = reader_of(request, output.folder, require_founded(output.folder).config)
    context |= {"output": output, "sections": page_sections(Results(tables=[output.preview]), reader)}
    return rendered(request, frame, "output.html", context)


def _place(output: Output) -> tuple[str, str]:
    return output.study, output.result.name


def _item(request: Request, output: Output) -> CheckedOutput:
    return CheckedOutput(**output.document(), page=f"{top_of(request.scope)}/outputs")
