"""A browser signs in with the link of `ledgerfed key link`, a key or its site's provider, and signs out.

The link has its secret in the fragment, which reaches no proxy's log; the page's script sends it in a body.
"""

from __future__ import annotations

import logging
import re
import time
from typing import TYPE_CHECKING, Any, Final, Literal
from urllib.parse import quote, unquote

from fastapi import APIRouter, Request
from fastapi.responses import HTMLResponse, JSONResponse, RedirectResponse, Response
from pydantic import Field

from ledgerfed.errors import ConfigurationError, NotFoundError
from ledgerfed.store.site_setup import as_texts
from ledgerfed_api.access import cookie_name, require_own_page
from ledgerfed_api.below_path import top_of
from ledgerfed_api.guarded_route import GuardedRoute
from ledgerfed_api.pages.rendering import HEADERS, sign_in_page
from ledgerfed_api.problems import CATALOGUE, ForbiddenError, ProviderError
from ledgerfed_api.query import single_values
from ledgerfed_api.rate_limit import sender_address
from ledgerfed_api.readers import holder_of
from ledgerfed_api.routes.parameters import NEXT_PARAMETER, PROVIDER_PARAMETERS, DeskOf
from ledgerfed_api.schemas import Schema
from ledgerfed_api.site.sign_ins import PATH, SESSION_SECONDS, begin_session, begin_session_of, end_session

if TYPE_CHECKING:
    from ledgerfed_api.site.oidc import SignIns

BACK, _PENDING = "/signed-in", "-pending"
_UNKEPT: Final = HEADERS | {"Cache-Control": "no-store"}
_REDIRECT: Final[dict[str, Any]] = {"response_class": RedirectResponse, "status_code": 303}
_LEADS_ON: Final = {"parameters": [NEXT_PARAMETER]}
_FROM_PROVIDER: Final = {"parameters": PROVIDER_PARAMETERS}
_STATE: Final[dict[str, Any]] = {
    "schema": {"type": "object", "properties": {"signed_in": {"type": "boolean"}}},
    "example": {"signed_in": True},
}
_CHANGE: Final[dict[str, Any]] = {
    "response_class": JSONResponse,
    "responses": {200: {"content": {"application/json": _STATE}}},
}
_REFUSALS: Final = {
    "key": "this site has no such key; check that you have copied all of it, or ask your IT for a new one",
    "link": "this link was used, has expired, or is another node's; ask your IT for a new one",
}
_log = logging.getLogger(__name__)


class SignInLink(Schema):
    """What the script of the sign-in page sends."""

    secret: str = Field(
        max_length=200, description="What follows # in the link; at a site with people, or a key"
    )
    kind: Literal["key", "link"] = Field("key", description="What a site's refusal calls the secret")


def _admit(request: Request) -> None:
    if request.method != "GET":
        require_own_page(request)


class _OfOwnPage(GuardedRoute):
    most_bytes, remedy, admit = 1 << 12, "send only the link's secret", _admit


router = APIRouter(route_class=_OfOwnPage, tags=["dashboard"])


@router.get(PATH, summary="Page: sign in", openapi_extra=_LEADS_ON, response_class=HTMLResponse)
def show_sign_in(request: Request) -> Response:
    """Where the link of `ledgerfed key link` leads; it tells nothing of the federation."""
    return sign_in_page(request, _next(request, single_values(request).get("next", "")))


@router.post(PATH, summary="Sign in", **_CHANGE)
def sign_in(request: Request, desk: DeskOf, link: SignInLink) -> Response:
    """Use up a link or take a key, and set the cookie of a session; only the page's own script can."""
    directory, now = desk.settings.workspace, time.time()
    if request.app.state.setup is not None and (holder := holder_of(directory, link.secret)):
        return _with_cookie(request, begin_session_of(directory, holder, now, by_key=True))
    try:
        return _with_cookie(request, begin_session(directory, link.secret, now))
    except NotFoundError as error:
        if request.app.state.setup is None:
            raise
        _count_failure(request)
        raise NotFoundError(_REFUSALS[link.kind]) from error


@router.get(
    f"{PATH}/provider", summary="Sign in at the site's provider", openapi_extra=_LEADS_ON, **_REDIRECT
)
def begin_sign_in(request: Request) -> Response:
    """Send the browser to the OpenID Connect provider that `site.toml` names."""
    target = _next(request, single_values(request).get("next", ""))
    try:
        url, secret = _provider(request).begin(time.time())
    except ProviderError as error:
        if "text/html" not in request.headers.get("accept", ""):
            raise
        return _refusal_page(request, target, error)
    answer = RedirectResponse(url, 303, _UNKEPT)
    wanted = quote(target, safe="")
    _set_cookie(request, answer, _PENDING, f"{secret}~{wanted}", 600)
    return answer


@router.get(
    BACK, summary="Where the provider sends a browser back", openapi_extra=_FROM_PROVIDER, **_REDIRECT
)
def finish_sign_in(request: Request, desk: DeskOf) -> Response:
    """Begin the session of whom the provider has signed in, with the role of that person's group."""
    secret, _, wanted = request.cookies.get(cookie_name(request) + _PENDING, "").partition("~")
    provider, target = _provider(request), _next(request, unquote(wanted))
    try:
        holder = provider.finish(secret, single_values(request), time.time())
    except (ForbiddenError, ProviderError) as error:
        return _refusal_page(request, target, error)
    answer = RedirectResponse(target, 303, _UNKEPT)
    session = begin_session_of(desk.settings.workspace, holder, time.time(), by_key=False)
    _set_cookie(request, answer, "", session, SESSION_SECONDS)
    _set_cookie(request, answer, _PENDING, "", 0)
    return answer


@router.delete(PATH, summary="Sign out", **_CHANGE)
def sign_out(request: Request, desk: DeskOf) -> Response:
    """End the session of the request's cookie; only the page's own script can."""
    end_session(desk.settings.workspace, request.cookies.get(cookie_name(request), ""))
    answer = _with_cookie(request, "")
    if request.app.state.setup is None:  # a site's pages are never stored
        answer.headers["Clear-Site-Data"] = '"cache"'
    return answer


def _count_failure(request: Request) -> None:
    """Count and log a wrong secret; TooManyError: its sender has sent too many."""
    address = sender_address(
        peer=request.client.host if request.client else "",
        forwarded=request.headers.getlist("x-forwarded-for"),
        proxies=as_texts(request.app.state.setup.proxies),
    )
    request.app.state.rate_limit.count(f"failed sign-in from {address}", time.monotonic())
    _log.warning("failed sign-in from %s", address)


def _refusal_page(request: Request, target: str, error: ForbiddenError | ProviderError) -> Response:
    page = sign_in_page(request, target, f"The sign-in has failed: {error}.")
    page.status_code = CATALOGUE[error.code].status
    return page


def _provider(request: Request) -> SignIns:
    state = request.app.state
    if state.setup is None or state.setup.oidc is None:
        raise NotFoundError("this site has no provider; sign in with a key or a link")
    if state.provider is None:
        from ledgerfed_api.site.oidc import SignIns

        try:
            state.provider = SignIns(state.setup.oidc, state.setup.link(BACK))
        except ConfigurationError as error:
            _log.error("%s", error)
            raise ProviderError(
                "this node was started without its secret for the provider; tell your IT"
            ) from error
    sign_ins: SignIns = state.provider
    return sign_ins


def _next(request: Request, wanted: str) -> str:
    """Return the page that was asked for before the sign-in, if it is one of this server's."""
    top = top_of(request.scope)
    return wanted if re.fullmatch(rf"{re.escape(top)}(/[\w.~%-]+)+", wanted, re.ASCII) else f"{top}/"


def _with_cookie(request: Request, session: str) -> Response:
    answer = JSONResponse({"signed_in": bool(session)}, headers=_UNKEPT)
    _set_cookie(request, answer, "", session, SESSION_SECONDS if session else 0)
    return answer


def _set_cookie(request: Request, answer: Response, suffix: str, value: str, seconds: int) -> None:
    setup = request.app.state.setup
    answer.set_cookie(
        cookie_name(request) + suffix,
        value,
        max_age=seconds,
        path=top_of(request.scope) or "/",
        secure=(setup.origin if setup else request.headers["origin"]).startswith("https:"),
        httponly=True,
        samesite="lax",
    )
