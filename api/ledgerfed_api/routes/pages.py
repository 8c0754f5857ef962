"""The pages at `/`, made by the server from the same index as the API."""

from __future__ import annotations

import gzip
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import cache
from hashlib import sha256
from importlib.resources import files
from threading import Lock
from typing import Annotated, Any, Literal

from fastapi import APIRouter, Query, Request
from fastapi.responses import Response
from jinja2 import Environment, PackageLoader, StrictUndefined, select_autoescape

from ledgerfed.display.text import on_page
from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.protocol.hashing import to_hex
from ledgerfed_api.access import is_at_home, require_home, require_reader
from ledgerfed_api.event_names import event_place
from ledgerfed_api.pages.contexts import Page
from ledgerfed_api.pages.reference import resources
from ledgerfed_api.pages.risks import ranked_list
from ledgerfed_api.replies import JSON
from ledgerfed_api.routes.parameters import DeskOf, member_of
from ledgerfed_api.view import Desk

router = APIRouter(include_in_schema=False)
_STYLES, _SCRIPTS = ("pico.css", "page.css"), ("live.js", "check.js", "sha3.js")
_STATIC = dict.fromkeys(_STYLES, "text/css") | dict.fromkeys(_SCRIPTS, "text/javascript")
_HEADERS = {
    "Cache-Control": "no-cache",
    "Content-Security-Policy": (
        "default-src 'self'; img-src 'self' data:; frame-ancestors 'none'; base-uri 'none'"
    ),
    "X-Content-Type-Options": "nosniff",
    "Referrer-Policy": "no-referrer",
}
_WRITING = Lock()
"""One report at a time."""


@router.get("/")
def show_overview(request: Request, desk: DeskOf) -> Response:
    """How the federation is, the round under way, what the last one decided, and its members."""
    with _page(desk) as page:
        return _rendered(request, desk, page, "overview.html", page.overview(at_home=is_at_home(request)))


@router.get("/rounds")
def show_rounds(
    request: Request, desk: DeskOf, before: Annotated[int | None, Query(ge=1, lt=1 << 32)] = None
) -> Response:
    """All rounds, newest first."""
    with _page(desk) as page:
        return _rendered(request, desk, page, "rounds.html", page.rounds(before))


@router.get("/rounds/{number}")
def show_round(request: Request, desk: DeskOf, number: str) -> Response:
    """Who was heard in a round, who was refused and why, who signed, and what it cost."""
    with _page(desk) as page:
        return _rendered(
            request, desk, page, "round.html", page.round(page.view.round(number), request.app.state.observe)
        )


@router.get("/members/{node}")
def show_member(request: Request, desk: DeskOf, node: str) -> Response:
    """How a member fared."""
    with _page(desk) as page:
        return _rendered(request, desk, page, "member.html", page.member(member_of(page.view, node)))


@router.get("/trail")
def show_trail(
    request: Request, desk: DeskOf, kind: str = "", of_round: str = "", after: str | None = None
) -> Response:
    """Every event of the ledger in a sentence."""
    if of_round and (not of_round.isdecimal() or len(of_round) > 9):
        raise InvalidValueError(f"a round is a number, got {of_round!r}")
    number = int(of_round) if of_round else None
    with _page(desk) as page:
        context = page.trail(kind or None, number, None if after is None else event_place(after))
        context["reports"] = _writes_reports(request) is not None
        return _rendered(request, desk, page, "trail.html", context)


@router.get("/report.{ending}")
def get_report(request: Request, ending: Literal["pdf", "html"]) -> Response:
    """The audit report as of now; it takes some time, so only people at this machine can ask for it."""
    write = _writes_reports(request)
    if write is None:
        raise NotFoundError(
            "reports are written here only for people at this machine, while the server follows the chain; "
            "`ledgerfed audit report` writes one, too"
        )
    with _WRITING:
        body = write(ending)
    shown = {"Content-Disposition": f'attachment; filename="report.{ending}"'}
    kind = "application/pdf" if ending == "pdf" else "text/html"
    return Response(body, media_type=kind, headers={**_HEADERS, **shown})


@router.get("/forecasts")
def show_forecasts(request: Request, desk: DeskOf) -> Response:
    """The member's own series; for whoever sits at the machine of its node."""
    from ledgerfed_api.pages.forecasts import newest

    require_home(request, "forecasts")
    with _page(desk) as page:
        return _rendered(request, desk, page, "forecasts.html", newest(desk.settings.workspace))


@router.get("/v1/forecasts")
def get_forecasts(request: Request, desk: DeskOf) -> Response:
    """The same for programs on that machine, and for those with a key that the member gave them."""
    from ledgerfed_api.pages.forecasts import newest_rows

    require_reader(request, desk.settings.workspace, "forecasts")
    return Response(newest_rows(desk.settings.workspace), media_type=JSON, headers=_HEADERS)


@router.get("/v1/forecasts/models")
def get_forecast_models(request: Request, desk: DeskOf) -> Response:
    """The models behind those forecasts, for the same readers."""
    from ledgerfed_api.pages.forecasts import newest_models

    require_reader(request, desk.settings.workspace, "forecasts")
    return Response(newest_models(desk.settings.workspace), media_type=JSON, headers=_HEADERS)


@router.get("/model")
def show_model(request: Request, desk: DeskOf, of_round: str = "latest") -> Response:
    """A risk model: ROC, calibration, gain by member, odds ratios, convergence and modalities."""
    with _page(desk) as page:
        return _rendered(request, desk, page, "model.html", page.model(page.view.round(of_round)))


@router.get("/risks")
def show_risks(
    request: Request,
    desk: DeskOf,
    search: Annotated[str, Query(max_length=200)] = "",
    everybody: bool = False,
    start: Annotated[int, Query(ge=0, lt=1 << 32)] = 0,
) -> Response:
    """The member's own patients or machines, highest risk first; for whoever sits at its node's machine."""
    require_home(request, "risks")
    context = ranked_list(request.app.state.risks, search.strip(), start, everybody=everybody)
    with _page(desk) as page:
        answer = _rendered(request, desk, page, "risks.html", context)
    answer.headers["Cache-Control"] = "no-store"
    return answer


@router.get("/docs")
def show_docs(request: Request, desk: DeskOf) -> Response:
    """What programs can ask, with links that ask it."""
    with _page(desk) as page:
        groups = resources(request.app.openapi(), page.known(), of_risk=page.view.risk is not None)
        return _rendered(request, desk, page, "docs.html", {"groups": groups})


@router.get("/static/{name}")
def get_static(request: Request, name: str) -> Response:
    """What the pages are styled and kept fresh with."""
    if name not in _STATIC:
        raise NotFoundError(f"there is no file {name!r}")
    return _small(request, _static(name), _STATIC[name])


def _writes_reports(request: Request) -> Callable[[str], bytes] | None:
    """Return what writes a report of the given kind, None where nobody may ask for it."""
    return request.app.state.report if is_at_home(request) else None


@contextmanager
def _page(desk: Desk) -> Iterator[Page]:
    with desk.newest() as view:
        yield Page(view)


def _rendered(request: Request, desk: Desk, page: Page, template: str, context: dict[str, Any]) -> Response:
    own = is_at_home(request) and (desk.settings.workspace / "member.json").exists()
    events = f"/v1/federations/{to_hex(page.view.record.federation.contract)}/events"
    frame = {**page.frame(), "own": own, "path": request.url.path, "stream": events}
    body = _templates().get_template(template).render(**frame, **context).encode()
    return _small(request, body, "text/html")


def _small(request: Request, body: bytes, kind: str) -> Response:
    """Return a page or file, compressed if the client takes that; `memory` sends it again only if changed."""
    headers = {**_HEADERS, "ETag": f'W/"{sha256(body).hexdigest()[:32]}"', "Vary": "Accept-Encoding"}
    if "gzip" in request.headers.get("accept-encoding", ""):
        body, headers["Content-Encoding"] = gzip.compress(body, mtime=0), "gzip"
    return Response(body, media_type=kind, headers=headers)


@cache
def _templates() -> Environment:
    loader = PackageLoader("ledgerfed_api.pages")
    return Environment(
        loader=loader,
        autoescape=select_autoescape(),
        finalize=on_page,
        undefined=StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
    )


@cache
def _static(name: str) -> bytes:
    return files("ledgerfed_api.pages").joinpath("static", name).read_bytes()
