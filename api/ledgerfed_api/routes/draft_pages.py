"""The pages on which a study is drafted, and its draft is read and previewed.

The form's lists follow from its choices, so its script sends them and gets the page anew.
"""

from __future__ import annotations

from collections.abc import Callable, Coroutine
from typing import TYPE_CHECKING, Annotated, Any, Literal
from urllib.parse import quote

from fastapi import APIRouter, Query, Request
from fastapi.responses import HTMLResponse, RedirectResponse, Response

from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed_api.access import person_of
from ledgerfed_api.below_path import top_of
from ledgerfed_api.guarded_route import GuardedRoute
from ledgerfed_api.pages.rendering import PageRoute
from ledgerfed_api.problems import FieldProblem, problem
from ledgerfed_api.rate_limit import MOST_BYTES
from ledgerfed_api.readers import Role
from ledgerfed_api.routes.drafts import draft_desk
from ledgerfed_api.routes.parameters import MAPPING_PARAMETERS
from ledgerfed_api.routes.site import Name, require_role, site_desk
from ledgerfed_api.routes.site_pages import Chosen, site_page
from ledgerfed_api.site import draft_schemas as schemas

if TYPE_CHECKING:
    from ledgerfed.results.value import Results
    from ledgerfed_api.site.form_desk import FormDesk


def _require_researcher(request: Request) -> None:
    # A redraw changes nothing and follows each choice, so like a page it does not count towards the limit.
    require_role(request, Role.RESEARCHER, is_counted=not request.url.path.endswith("/form"))


class _FormRoute(GuardedRoute):
    """Takes the form, and names every field that has a mistake."""

    most_bytes, remedy, admit = MOST_BYTES, "send a shorter plan", _require_researcher

    def get_route_handler(self) -> Callable[[Request], Coroutine[Any, Any, Response]]:
        handle = super().get_route_handler()

        async def marking(request: Request) -> Response:
            try:
                return await handle(request)
            except InvalidValueError as error:
                if not (mistakes := getattr(error, "mistakes", ())):
                    raise
                fields = [
                    FieldProblem(
                        pointer="/".join(("body", *(quote(key, safe="") for key in mistake.field))),
                        detail=str(mistake),
                    )
                    for mistake in mistakes
                ]
                return problem(request, error.code, str(error), fields)

        return marking


router = APIRouter(route_class=PageRoute, tags=["dashboard"], default_response_class=HTMLResponse)
of_the_form = APIRouter(prefix="/propose", route_class=_FormRoute, tags=["site"])


@router.get("/propose", summary="Page: draft a study")
def show_new_draft(
    request: Request,
    *,
    data: Chosen = "",
    task: Annotated[
        Literal["statistics", "risk", "forecast"], Query(description="What kind of study")
    ] = "statistics",
    predecessor: Chosen = "",
    copy: Chosen = "",
    draft: Chosen = "",
) -> Response:
    """For researchers: a form from a codebook. It edits a `draft`, or starts from an earlier study."""
    require_role(request, Role.RESEARCHER)
    forms = _form_desk(request)
    if draft:
        choices = forms.open_draft(draft)
    elif copy or forms.can_start_from(predecessor):
        choices = forms.open_study(copy or predecessor, data, extends=not copy)
    else:
        choices = forms.open_new(data, task)
    return site_page(request, "propose.html", forms.context(choices) | {"unfolds": True})


@of_the_form.post("/form", summary="Page: the form of a draft, after a choice", response_class=HTMLResponse)
def redraw_form(request: Request, filled: schemas.FilledForm) -> Response:
    """For the form's script: the page with the lists that these choices lead to. Nothing is kept."""
    forms = _form_desk(request)
    return site_page(
        request, "propose.html", forms.context(forms.read(filled)) | {"unfolds": bool(filled.upload)}
    )


@of_the_form.post("/preview", summary="Page: the form's preview", response_class=HTMLResponse)
def preview_form(request: Request, filled: schemas.FilledForm) -> Response:
    """For the form's script: what these choices would give on generated rows. Nothing is kept."""
    forms = _form_desk(request)
    return _preview_page(request, forms.preview(forms.read(filled)), "")


@of_the_form.post("/draft", summary="Draft a study from the form")
def send_form(request: Request, filled: schemas.FilledForm) -> schemas.DraftItem:
    """For the form's script; programs send a plan to /v1/drafts."""
    forms = _form_desk(request)
    return forms.drafts.describe(forms.send(forms.read(filled)))


@router.get("/drafts/{name}", summary="Page: a draft", openapi_extra={"parameters": MAPPING_PARAMETERS})
def show_draft(request: Request, name: Name) -> Response:
    """For researchers. A custodian checks and signs or returns it here; a signed one leads to its study."""
    from ledgerfed.membership.studies.waiting import clock
    from ledgerfed_api.pages.draft_facts import draft_facts
    from ledgerfed_api.pages.review import draft_review

    require_role(request, Role.RESEARCHER)
    drafts = draft_desk(request)
    try:
        draft = drafts.store.named(name)
    except NotFoundError:
        if name not in site_desk(request).site.studies:
            raise
        return RedirectResponse(f"{top_of(request.scope)}/studies/{quote(name)}", 303)
    is_to_sign = person_of(request).may_sign and draft.returned is None
    review = draft_review(site_desk(request), draft) if is_to_sign else None
    context = {"draft": drafts.describe(draft), "review": review, "when": clock}
    return site_page(request, "draft.html", context | draft_facts(drafts, draft))


@router.get("/drafts/{name}/preview", summary="Page: a draft's results on generated rows")
def show_preview(request: Request, name: Name) -> Response:
    """For researchers. No row of the site is read."""
    require_role(request, Role.RESEARCHER)
    drafts = draft_desk(request)
    return _preview_page(request, drafts.preview(drafts.store.named(name)), name)


def _form_desk(request: Request) -> FormDesk:
    from ledgerfed_api.site.form_desk import FormDesk  # the SDK is loaded by the first such request

    return FormDesk(request)


def _preview_page(request: Request, results: Results, name: str) -> Response:
    from ledgerfed.report.page_reader import PageReader
    from ledgerfed.sdk.drafting.preview import labels_of
    from ledgerfed_api.pages.result_sections import page_sections

    context = {
        "name": name,
        "notes": results.notes,
        "sections": page_sections(results, PageReader(labels=labels_of(results), has_terminal=False)),
        "has_figures": any(table.marking for table in results.tables),
        "is_still": True,
    }
    return site_page(request, "draft_preview.html", context)
