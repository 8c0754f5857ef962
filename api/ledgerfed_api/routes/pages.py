"""The pages at `/`, made by the server from the same index as the API."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from threading import Lock
from typing import Annotated, Any, Literal

from fastapi import APIRouter, Path, Query, Request
from fastapi.responses import HTMLResponse, JSONResponse, Response
from pydantic import Field

from ledgerfed.errors import InvalidValueError, NotFoundError, StoreError
from ledgerfed.limits import MOST_NAMED
from ledgerfed.protocol.task import LINKED
from ledgerfed.results.updates import RowVerdict
from ledgerfed_api.access import base_of, may_get_report, may_read, person_of
from ledgerfed_api.damage_notice import damage_concern
from ledgerfed_api.event_names import event_place
from ledgerfed_api.own_forecasts import Asked, forecasts_document, models_document
from ledgerfed_api.pages.contexts import Page
from ledgerfed_api.pages.forecast_schemas import PARAMETERS, ForecastModels, Forecasts
from ledgerfed_api.pages.navigation import Tab
from ledgerfed_api.pages.reference import resources
from ledgerfed_api.pages.rendering import HEADERS, KINDS, PageRoute, banner, rendered, static_file
from ledgerfed_api.pages.risks import ranked_list
from ledgerfed_api.pages.search import Search
from ledgerfed_api.pages.studies import (
    confirming_hashes,
    keyed_studies_page,
    signed_events,
    studies_page,
    study_page,
)
from ledgerfed_api.paging import WholeAsked
from ledgerfed_api.patterns import ROUND_PATTERN
from ledgerfed_api.plug_ins import refuse_plug_in_at
from ledgerfed_api.present_forecasts import forecasts_page, models_page
from ledgerfed_api.query import filter_query, query_pairs
from ledgerfed_api.replies import JSON, saved_as
from ledgerfed_api.rights import Content
from ledgerfed_api.routes.parameters import (
    DATA_PARAMETER,
    MAPPING_PARAMETERS,
    DeskOf,
    StudyName,
    member_of,
)
from ledgerfed_api.update_table import UpdateFilter
from ledgerfed_api.validations import TAKES_EXACT, audience_of, validations_after
from ledgerfed_api.view import Desk

router = APIRouter(route_class=PageRoute)
_PAGE: dict[str, Any] = {"tags": ["dashboard"], "response_class": HTMLResponse}
_OWN: dict[str, Any] = {"tags": ["forecasts"], "response_class": JSONResponse}
_ROUND: dict[str, Any] = {"pattern": ROUND_PATTERN}
"""Only described: `View.round` refuses other names, and says which there are."""
Before = Annotated[int | None, Query(ge=1, lt=1 << 32, description="Only rounds below this number")]
_Member = Annotated[str, Field(max_length=64)]
_Number = Annotated[str, Field(json_schema_extra={"pattern": "^[0-9]{0,9}$"})]
_WRITING = Lock()
"""One report at a time."""


def _file(*kinds: str) -> dict[str, Any]:
    content = {kind: {"schema": {"type": "string", "format": "binary"}} for kind in kinds}
    return {"tags": ["dashboard"], "response_class": Response, "responses": {200: {"content": content}}}


@router.get("/", summary="Page: the studies, or the overview", **_PAGE)
def show_overview(request: Request, desk: DeskOf) -> Response:
    """A consortium's studies, and what waits for this site; without further studies, the overview."""
    directory = desk.settings.workspace
    if request.app.state.studies.is_consortium() or not may_read(request, directory):
        return studies_page(request, desk)
    return show_own_overview(request, desk)


@router.get("/overview", summary="Page: overview", **_PAGE)
def show_own_overview(request: Request, desk: DeskOf) -> Response:
    """The contract, the report and the newest updates; the round under way, the members, a plan's results."""
    with _page(request, desk) as page:
        if page.frame()["consortium"]:
            raise NotFoundError("a consortium has no rounds; each of its studies has an overview")
        context = page.overview(at_home=person_of(request).sees_own)
        context["reports"] = _writes_reports(request) is not None
        context["damaged"] = [
            Search(page.view, page.name, digest.hex()).answer()["hits"][:1]
            for digest in desk.blob_check.find_damaged()[:MOST_NAMED]
        ]
        if context["study"] is not None and context["study"].state == "finished":
            context["sections"] = page.results(request)["sections"]
        return _rendered(request, page, "overview.html", context)


@router.get(
    "/studies/{name:path}",
    summary="Page: a study",
    openapi_extra={"parameters": [DATA_PARAMETER, *MAPPING_PARAMETERS]},
    **_PAGE,
)
def show_study(
    request: Request,
    desk: DeskOf,
    name: StudyName,
    tab: Annotated[
        Literal["progress", "results", "audit"], Query(description="Of a study without rounds at this site")
    ] = "progress",
) -> Response:
    """Its steps and for whom they wait; who has answered; and what leaves the site.

    If this site is in the study, all other pages and resources are below this path.
    """
    if not name:
        return keyed_studies_page(request, desk)
    return study_page(request, desk, name.removesuffix("/"), Tab(tab))


@router.get("/history", summary="Page: verdicts, reputation and error over time", **_PAGE)
def show_history(request: Request, desk: DeskOf, before: Before = None) -> Response:
    """Members and rounds as a heat map of verdicts, with charts of the same rounds.

    For a network these include the members' weights, and on the member's machine its learning curves.
    """
    with _page(request, desk) as page:
        return _rendered(
            request, page, "history.html", page.history(before, at_home=person_of(request).sees_own)
        )


@router.get("/peers", summary="Page: the peer graph", **_PAGE)
def show_peers(request: Request, desk: DeskOf) -> Response:
    """Whom the node here hears, directly or not; where members listen is shown only on its machine."""
    with _page(request, desk) as page:
        return _rendered(request, page, "peers.html", page.peers())


@router.get("/search", summary="Page: search", **_PAGE)
def show_search(
    request: Request,
    desk: DeskOf,
    q: Annotated[str, Query(max_length=200, description="A round, a name, or a hash or its beginning")] = "",
) -> Response:
    """Rounds, members, and the hashes of models, manifests, updates, transactions and addresses."""
    with _page(request, desk) as page:
        found = Search(page.view, page.name, q).answer()
        return _rendered(request, page, "search.html", {"q": q.strip(), **found})


@router.get("/banner", summary="The warnings above every page", **_PAGE)
def show_banner(
    request: Request,
    desk: DeskOf,
    of_node: Annotated[bool, Query(description="Only what holds up every study")] = False,
) -> Response:
    """What holds the federation up, or waits for somebody; empty if nothing does. Open pages poll it."""
    return banner(request, desk, of_node=of_node)


@router.get("/rounds", summary="Page: all rounds", **_PAGE)
def show_rounds(request: Request, desk: DeskOf, before: Before = None) -> Response:
    """All rounds, newest first."""
    with _page(request, desk) as page:
        return _rendered(request, page, "rounds.html", page.rounds(before))


@router.get("/rounds/{number}", summary="Page: a round", **_PAGE)
def show_round(
    request: Request, desk: DeskOf, number: Annotated[str, Path(examples=["1"], json_schema_extra=_ROUND)]
) -> Response:
    """Who was heard in a round, who was rejected and why, who signed, and what it cost."""
    with _page(request, desk) as page:
        return _rendered(
            request, page, "round.html", page.round(page.view.round(number), request.app.state.observe)
        )


@router.get("/members/{node}", summary="Page: a member", **_PAGE)
def show_member(request: Request, desk: DeskOf, node: str) -> Response:
    """How a member fared."""
    with _page(request, desk) as page:
        return _rendered(request, page, "member.html", page.member(member_of(page.view, node)))


@router.get("/trail", summary="Page: the audit trail", **_PAGE)
def show_trail(
    request: Request,
    desk: DeskOf,
    kind: Annotated[tuple[str, ...], filter_query("Only events of this kind")] = (),
    of_round: Annotated[tuple[_Number, ...], filter_query("Only this round")] = (),
    after: Annotated[
        str | None, Query(json_schema_extra={"pattern": "^[0-9]{1,9}-[0-9a-f]{64}-[0-9]{1,9}$"})
    ] = None,
    member: Annotated[tuple[_Member, ...], filter_query("Only this member's updates and events")] = (),
    verdict: Annotated[
        tuple[Literal[RowVerdict, ""], ...], filter_query("Only updates with this verdict")
    ] = (),
) -> Response:
    """Every event of the ledger in a sentence, and each update under its round."""
    for number in filter(None, of_round):
        if not number.isdecimal() or len(number) > 9:
            raise InvalidValueError(f"a round is a number, got {number!r}")
    with _page(request, desk) as page:
        wanted = UpdateFilter(
            nodes={member_of(page.view, name) for name in _chosen(member)},
            verdicts={name for name in _chosen(verdict) if name},
            rounds={int(number) for number in _chosen(of_round)},
        )
        context = page.trail(_chosen(kind), wanted, None if after is None else event_place(after))
        is_narrowed = context["kinds"] or after or context["filters"]
        context["signed"] = [] if is_narrowed else signed_events(request, desk)
        has_hashes = not is_narrowed and not page.frame()["consortium"]
        context |= confirming_hashes(request, page.view) if has_hashes else {"hashes": {}, "hashing": ""}
        context["has_bundle"] = person_of(request).may(
            Content.EXACT if page.view.has_plan else Content.UPDATES
        )
        context["reports"] = _writes_reports(request) is not None
        return _rendered(request, page, "trail.html", context)


@router.get("/report.{ending}", summary="The audit report", **_file("application/pdf", "text/html"))
def get_report(request: Request, desk: DeskOf, ending: Literal["pdf", "html"]) -> Response:
    """The audit report as of now; it takes some time, so only the member and a site's people can ask."""
    write = _writes_reports(request)
    if write is None:
        raise NotFoundError(
            "reports are written here only while the server follows the chain; `ledgerfed audit report` "
            "writes one, too"
        )
    try:
        with _WRITING:
            body = write(ending, audience_of(request))
    except NotFoundError as error:  # the report exists; what it is made from does not
        damage = damage_concern(desk)
        reason = f"{damage.what} {damage.remedy}".rstrip(".") if damage else f"A part is missing: {error}"
        plain = "no report can be written while a part of the audit trail is damaged or missing; tell your IT"
        raise StoreError(f"no report can be written. {reason}", plain=plain) from error
    with desk.newest() as view:
        shown = saved_as(view.download_name(f"report.{ending}"))
    kind = "application/pdf" if ending == "pdf" else "text/html"
    return Response(body, media_type=kind, headers={**HEADERS, **shown})


@router.get("/forecasts", summary="Page: the member's forecasts", **_PAGE)
def show_forecasts(request: Request, desk: DeskOf) -> Response:
    """The member's own series; for a custodian, or the node's account."""
    from ledgerfed_api.pages.forecasts import newest

    refuse_plug_in_at(desk)
    with _page(request, desk) as page:
        context = newest(desk.settings.workspace, page.reader(request))
        return _rendered(request, page, "forecasts.html", context)


@router.get(
    "/v1/forecasts",
    response_model=Forecasts,
    summary="The member's newest forecasts",
    responses={422: {"description": "A value is not allowed"}},
    openapi_extra={"parameters": PARAMETERS},
    **_OWN,
)
def get_forecasts(request: Request, desk: DeskOf, page: WholeAsked) -> Response:
    """A row for each series and time. Only on the member's machine, or with a service's key.

    These are the node's stored forecasts. With `horizon`, `level`, `series` or `total`, they are made for
    each request, as `ledgerfed forecast` makes them.
    """
    refuse_plug_in_at(desk)
    asked = Asked.of(query_pairs(request))
    return _json(forecasts_page(forecasts_document(desk.settings.workspace, asked), desk.cursors, page))


@router.get(
    "/v1/forecasts/models",
    response_model=ForecastModels,
    summary="The models behind them",
    responses={422: {"description": "A value is not allowed"}},
    openapi_extra={"parameters": PARAMETERS},
    **_OWN,
)
def get_forecast_models(request: Request, desk: DeskOf, page: WholeAsked) -> Response:
    """For the same parameters as /v1/forecasts. Only on the member's machine, or with a service's key."""
    refuse_plug_in_at(desk)
    asked = Asked.of(query_pairs(request))
    return _json(models_page(models_document(desk.settings.workspace, asked), desk.cursors, page))


@router.get("/model", summary="Page: the risk model, or the network", **_PAGE)
def show_model(
    request: Request, desk: DeskOf, of_round: Annotated[str, Query(json_schema_extra=_ROUND)] = "latest"
) -> Response:
    """A risk model: ROC, calibration, gain by member, odds ratios, convergence and modalities.

    A network: its tensors, rule and shards, and what an audit covers.
    """
    with _page(request, desk) as page:
        if page.view.network is not None:
            return _rendered(request, page, "network.html", page.network(page.view.round(of_round)))
        found = page.view.round(of_round)
        validated = {"validations": validations_after(request, page.view, found), "validation_form": None}
        return _rendered(request, page, "model.html", {**page.model(found, request), **validated})


@router.get("/results", summary="Page: the results", dependencies=TAKES_EXACT, **_PAGE)
def show_results(request: Request, desk: DeskOf) -> Response:
    """Any task's tables and figures, with links to CSV; of a plan also the sizes, and who is awaited."""
    with _page(request, desk) as page:
        return _rendered(request, page, "results.html", page.results(request))


@router.get("/sums", summary="Page: secure aggregation", **_PAGE)
def show_sums(request: Request, desk: DeskOf, before: Before = None) -> Response:
    """What is hidden, the privacy budget, and each sum's batch, roster, holders and proven faults."""
    with _page(request, desk) as page:
        return _rendered(request, page, "sums.html", page.sums(before))


@router.get("/risks", summary="Page: the member's risk list", **_PAGE)
def show_risks(
    request: Request,
    desk: DeskOf,
    search: Annotated[str, Query(max_length=200)] = "",
    everybody: bool = False,
    start: Annotated[int, Query(ge=0, lt=1 << 32)] = 0,
    of_round: Annotated[
        int | None, Query(alias="round", ge=0, lt=1 << 32, description="By its model; default: the last")
    ] = None,
) -> Response:
    """The member's own subjects, highest risk first; for a custodian, or the node's account."""
    refuse_plug_in_at(desk)
    with _page(request, desk) as page:
        reader = page.reader(request)
    context = ranked_list(
        request.app.state.risks, search.strip(), start, everybody=everybody, of_round=of_round, reader=reader
    )
    with _page(request, desk) as page:
        return _rendered(request, page, "risks.html", context)


@router.get("/docs", summary="Page: this description", **_PAGE)
def show_docs(request: Request, desk: DeskOf) -> Response:
    """Swagger UI, from this server alone; without scripts, a list of the resources."""
    with _page(request, desk) as page:
        groups = resources(
            request.app.openapi(),
            page.known(),
            of_risk=page.view.risk is not None,
            of_sums=page.view.is_hidden,
            of_network=page.view.network is not None,
            of_plug_in=page.view.plug_in is not None,
            of_plan=page.view.has_plan,
            of_linked=page.view.config is not None and page.view.config.task_name == LINKED,
            of_studies=request.app.state.studies.are_listed(),
        )
        return _rendered(request, page, "docs.html", {"groups": groups, "known": json.dumps(page.known())})


@router.get("/static/{name}", summary="Styles, scripts and their licences", **_file(*KINDS.values()))
def get_static(request: Request, name: Annotated[str, Path(examples=["page.css"])]) -> Response:
    """What the pages are styled and kept fresh with."""
    return static_file(request, name)


def _chosen[Choice: str](values: Sequence[Choice]) -> list[Choice]:
    """Return the values of a form's filter; none if the empty one, which stands for all, is among them."""
    return [] if "" in values else [*dict.fromkeys(values)]


def _json(document: dict[str, Any]) -> Response:
    return Response(json.dumps(document, separators=(",", ":")), media_type=JSON, headers=HEADERS)


def _writes_reports(request: Request) -> Callable[..., bytes] | None:
    """Return what writes a report of the given kind, None where nobody may ask for it."""
    return request.app.state.report if may_get_report(request) else None


@contextmanager
def _page(request: Request, desk: Desk) -> Iterator[Page]:
    with desk.newest() as view:
        yield Page(view, base_of(request.scope))


def _rendered(request: Request, page: Page, template: str, context: dict[str, Any]) -> Response:
    return rendered(request, page.frame(), template, context)
