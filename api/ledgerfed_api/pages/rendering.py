"""How pages and their files leave: in the frame, under the content security policy, and compressed."""

from __future__ import annotations

import gzip
from collections.abc import Callable, Coroutine, Mapping
from contextlib import suppress
from functools import cache, partial
from hashlib import sha256
from importlib.resources import files
from pathlib import PurePath
from typing import Any, Final
from urllib.parse import urlencode

from fastapi import Request
from fastapi.concurrency import run_in_threadpool
from fastapi.exceptions import RequestValidationError
from fastapi.responses import Response
from fastapi.routing import APIRoute
from jinja2 import Environment, PackageLoader, StrictUndefined, select_autoescape

from ledgerfed.errors import ConfigurationError, InvalidValueError, LedgerFedError, NotFoundError, StoreError
from ledgerfed.node.runtime.health.concerns import Concern
from ledgerfed.store.study_folders import is_study, study_name
from ledgerfed_api.access import STUDY_PREFIX, base_of, gets_whole_models, may_read, person_of, route_path
from ledgerfed_api.backlog_notice import backlog_concern
from ledgerfed_api.below_path import top_of
from ledgerfed_api.condition import OF_THE_NODE, concerns_of
from ledgerfed_api.damage_notice import damage_concern
from ledgerfed_api.demo_federations import TOP
from ledgerfed_api.pages.contexts import Page
from ledgerfed_api.pages.frame import frame_of
from ledgerfed_api.pages.navigation import navigation_of, site_names
from ledgerfed_api.pages.showcase import demo_bar, showcase_of
from ledgerfed_api.pages.site_wording import add_wording, problem_title, problem_wording
from ledgerfed_api.person import Credential
from ledgerfed_api.problems import CATALOGUE, KeyRequiredError, field_problems, problem
from ledgerfed_api.site.study_directory import page_of
from ledgerfed_api.studies import held_in_words
from ledgerfed_api.view import Desk

HEADERS: Final = {
    "Cache-Control": "no-cache",
    "Content-Security-Policy": (
        "default-src 'self'; img-src 'self' data:; frame-ancestors 'none'; base-uri 'none'"
    ),
    "X-Content-Type-Options": "nosniff",
    "Referrer-Policy": "no-referrer",
}
KINDS: Final = {".css": "text/css", ".js": "text/javascript", ".txt": "text/plain"}
"""The files under static/ that are served, by their ending."""


class PageRoute(APIRoute):
    """A route that answers a browser's error with a page, which has the banner and keeps trying."""

    def get_route_handler(self) -> Callable[[Request], Coroutine[Any, Any, Response]]:
        """Return the handler; programs get problem documents, as everywhere."""
        handle = super().get_route_handler()

        async def explained(request: Request) -> Response:
            try:
                return await handle(request)
            except RequestValidationError as error:
                wrong = (f"{one.pointer.rpartition('/')[2]}: {one.detail}" for one in field_problems(error))
                invalid = InvalidValueError(f"the address cannot be used ({'; '.join(wrong)})")
                if not _wants_page(request, invalid):
                    raise
                return await run_in_threadpool(_problem_page, request, invalid)
            except LedgerFedError as error:
                told = _with_its_reason(request, error)
                if _wants_page(request, told):
                    return await run_in_threadpool(_problem_page, request, told)
                if told is error:
                    raise
                raise told from error

        return explained


def rendered(
    request: Request, frame: Mapping[str, Any], template: str, context: Mapping[str, Any]
) -> Response:
    """Return a page; `frame` is that of `Page.frame`, and `context` may replace any of its values."""
    desk, person, base = request.app.state.desk, person_of(request), base_of(request.scope)
    directory, studies = desk.settings.workspace, request.app.state.studies
    is_reader, is_listed = may_read(request, directory), studies.are_listed()
    is_study_of_many = is_listed and not frame["consortium"] and frame["contract"]
    around = {
        "at_home": person.sees_own,
        "signed_in": None if person.credential in (None, Credential.ACCOUNT) else person,
        "is_account": person.credential is Credential.ACCOUNT,
        "has_session": person.credential is Credential.SESSION,
        "own": person.sees_own and (directory / "member.json").exists(),
        "base": base,
        "top": top_of(request.scope),
        "has_people": request.app.state.setup is not None,
        "gets_models": gets_whole_models(request, directory),
        "path": route_path(request.scope),
        "overview": base + ("/overview" if is_listed or TOP in request.scope else "/"),
        "demo": demo_bar(request.scope, directory),
        "listed": is_listed,
        "study_option": "",
        "reads_all_pages": is_reader,
        "study_page": is_study_of_many and top_of(request.scope) + page_of(directory, frame["federation"]),
        "stream": frame["contract"] and f"{base}/v1/federations/{frame['contract']}/events",
        "banner": f"{base}/banner",
        "held_results": partial(held_in_words, request),
        "concerns": banner_concerns(request, desk),
    }
    if is_study(directory):  # this site's name for it may have a suffix
        around |= {"federation": study_name(directory), "study_option": f" --study {study_name(directory)}"}
    # The one tells of a damaged showcase, and the other may be about another of the demo's federations.
    if frame["contract"] and template not in ("problem.html", "study.html"):
        around |= showcase_of(directory, with_forecasts=template == "overview.html")
    page = {**frame, **around, **context}
    navigation = navigation_of(request, page)
    body = _templates(request).get_template(template).render(page, navigation=navigation).encode()
    return _small(request, body, "text/html")


def sign_in_page(request: Request, target: str, refusal: str = "") -> Response:
    """Return the page of a sign-in, which leads to `target`; strangers get it, so it has no links."""
    context = {"top": top_of(request.scope), "setup": request.app.state.setup, "target": target}
    name = person_of(request).name if context["setup"] and not refusal else None
    context["site"] = site_names(request.app.state.desk.settings.workspace).member if context["setup"] else ""
    body = _templates(request).get_template("sign_in.html").render(context, refusal=refusal, name=name)
    page = _small(request, body.encode(), "text/html")
    page.headers["Cache-Control"] = "no-store"
    return page


def banner(request: Request, desk: Desk, *, of_node: bool = False) -> Response:
    """Return what stands above every page."""
    concerns = banner_concerns(request, desk, of_node=of_node)
    reader = {"has_people": request.app.state.setup is not None, "at_home": person_of(request).sees_own}
    body = _templates(request).get_template("banner.html").render(reader, concerns=concerns).encode()
    return _small(request, body, "text/html")


def banner_concerns(request: Request, desk: Desk, *, of_node: bool = False) -> tuple[Concern, ...]:
    """Return a banner's concerns; those `of_node`, which hold up every study, are all that some keys get."""
    try:
        concerns = concerns_of(desk, at_home=person_of(request).sees_own)
    except StoreError as error:
        return (Concern(error.code, f"The index cannot be read: {error}.", "", stops=True),)
    is_told = not of_node and may_read(request, desk.settings.workspace)
    if is_told and (damage := damage_concern(desk)):
        concerns = (damage, *concerns)
    if is_told and (backlog := backlog_concern(desk.settings.workspace)):
        concerns += (backlog,)
    return tuple(one for one in concerns if is_told or one.kind in OF_THE_NODE)


def refusal(request: Request, error: LedgerFedError) -> Response:
    """Return an error of the catalogue: as a page for a browser, and as a problem document for a program."""
    if _wants_page(request, error):
        return _problem_page(request, error)
    return problem(request, error.code, str(error))


def answer_unknown_path(request: Request, _error: Exception) -> Response:
    """Answer a path without a route. Under /v1 that is never a page, since some programs accept HTML too."""
    error = NotFoundError(f"there is nothing at {request.url.path}")
    if route_path(request.scope).startswith("/v1/"):
        return problem(request, error.code, str(error))
    return refusal(request, error)


def static_file(request: Request, name: str) -> Response:
    """Return a file of static/; NotFoundError: there is none of this name."""
    if name not in _static_names():
        raise NotFoundError(f"there is no file {name!r}")
    return _small(request, _static(name), KINDS[PurePath(name).suffix], _packed_once)


def _wants_page(request: Request, error: LedgerFedError) -> bool:
    """Return whether an error is told in a page; a browser asks for a key only after the problem document."""
    is_explained = error.code in CATALOGUE and not isinstance(error, KeyRequiredError)
    return is_explained and "text/html" in request.headers.get("accept", "")


def _with_its_reason(request: Request, error: LedgerFedError) -> LedgerFedError:
    """Return the error to tell: the member reads which of its files is damaged, and nobody else does."""
    if not isinstance(error, ConfigurationError) or error.code in CATALOGUE:
        return error
    hidden = "a file of the member's cannot be read; the same address on its machine says which"
    return StoreError(str(error) if person_of(request).sees_own else hidden)


def _problem_page(request: Request, error: LedgerFedError) -> Response:
    kind, frame = CATALOGUE[error.code], frame_of(None, "")
    desk, is_of_a_study = request.app.state.desk, route_path(request.scope).startswith(STUDY_PREFIX)
    if not is_of_a_study and may_read(request, desk.settings.workspace):
        with suppress(LedgerFedError), desk.newest() as view:  # may be the error
            frame = Page(view).frame()
    answer = rendered(
        request, frame, "problem.html", {"title": problem_title(error), "detail": problem_wording(error)}
    )
    answer.status_code = kind.status
    return answer


def _packed(body: bytes) -> bytes:
    return gzip.compress(body, 6, mtime=0)


_packed_once = cache(_packed)


def _small(request: Request, body: bytes, kind: str, pack: Callable[[bytes], bytes] = _packed) -> Response:
    """Return a page or file, compressed if the client takes that; `memory` sends it again only if changed."""
    headers = {**HEADERS, "ETag": f'W/"{sha256(body).hexdigest()[:32]}"', "Vary": "Accept-Encoding"}
    if "gzip" in request.headers.get("accept-encoding", ""):
        body, headers["Content-Encoding"] = pack(body), "gzip"
    return Response(body, media_type=kind, headers=headers)


def _templates(request: Request) -> Environment:
    return _load_templates(is_at_site=request.app.state.setup is not None)


@cache
def _load_templates(*, is_at_site: bool) -> Environment:
    loader = PackageLoader("ledgerfed_api.pages")
    templates = Environment(
        loader=loader,
        autoescape=select_autoescape(),
        undefined=StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
    )
    templates.filters["query_string"] = partial(urlencode, doseq=True)  # a list repeats its name
    return add_wording(templates, is_at_site=is_at_site)


@cache
def _static_names() -> frozenset[str]:
    found = files("ledgerfed_api.pages").joinpath("static").iterdir()
    return frozenset(file.name for file in found if PurePath(file.name).suffix in KINDS)


@cache
def _static(name: str) -> bytes:
    return files("ledgerfed_api.pages").joinpath("static", name).read_bytes()
