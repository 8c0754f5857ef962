"""A browser signs in with the link of `ledgerfed key link`, and signs out.

The link has its secret in the fragment, which reaches no proxy's log; the page's script sends it in a body.

Internal: it may change in any release.
"""

from __future__ import annotations

import time
from typing import Any, Final

from fastapi import APIRouter, Request
from fastapi.responses import HTMLResponse, JSONResponse, Response
from pydantic import Field

from ledgerfed_api.access import cookie_name, require_own_page
from ledgerfed_api.guarded_route import GuardedRoute
from ledgerfed_api.pages.rendering import HEADERS, sign_in_page
from ledgerfed_api.routes.parameters import DeskOf
from ledgerfed_api.schemas import Schema
from ledgerfed_api.sign_ins import PATH, SESSION_SECONDS, begin_session, end_session

_STATE: Final[dict[str, Any]] = {
    "schema": {"type": "object", "properties": {"signed_in": {"type": "boolean"}}},
    "example": {"signed_in": True},
}
_CHANGE: Final[dict[str, Any]] = {
    "response_class": JSONResponse,
    "responses": {200: {"content": {"application/json": _STATE}}},
}


class SignInLink(Schema):
    """What the script of the sign-in page sends."""

    secret: str = Field(max_length=200, description="What follows # in the link")


def _admit(request: Request) -> None:
    if request.method != "GET":
        require_own_page(request)


class _OfOwnPage(GuardedRoute):
    most_bytes, remedy, admit = 1 << 12, "send only the link's secret", _admit


router = APIRouter(route_class=_OfOwnPage, tags=["dashboard"])


@router.get(PATH, summary="Page: sign in", response_class=HTMLResponse)
def show_sign_in(request: Request) -> Response:
    """Where the link of `ledgerfed key link` leads; it tells nothing of the federation."""
    return sign_in_page(request)


@router.post(PATH, summary="Sign in", **_CHANGE)
def sign_in(request: Request, desk: DeskOf, link: SignInLink) -> Response:
    """Use up a link, and set the cookie of a custodian's session; only the page's own script can."""
    return _with_cookie(request, begin_session(desk.settings.workspace, link.secret, time.time()))


@router.delete(PATH, summary="Sign out", **_CHANGE)
def sign_out(request: Request, desk: DeskOf) -> Response:
    """End the session of the request's cookie; only the page's own script can."""
    end_session(desk.settings.workspace, request.cookies.get(cookie_name(request), ""))
    return _with_cookie(request, "")


def _with_cookie(request: Request, session: str) -> Response:
    answer = JSONResponse({"signed_in": bool(session)}, headers=HEADERS | {"Cache-Control": "no-store"})
    answer.set_cookie(
        cookie_name(request),
        session,
        max_age=SESSION_SECONDS if session else 0,
        secure=request.headers["origin"].startswith("https:"),
        httponly=True,
        samesite="lax",
    )
    return answer
