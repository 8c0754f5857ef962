"""Closes the server of a private directory to everybody but its member and the holders of reader keys.

Rules:
- every path needs a key unless `is_open` names it, so a new route is closed. Models, scores and verdicts all
  derive from the members' updates;
- a key for other studies than the directory's own gets only the paths that list studies, or lead to one;
- of statistics, a key that is not for exact totals gets only the paths that are known to have none;
- a request under a host name that the settings do not know is refused, with or without a key: another site
  may have pointed its name at this machine (DNS rebinding);
- the guard stands before the answers in memory, and no shared cache may keep what it lets through.
"""

from __future__ import annotations

import re
from pathlib import Path
from typing import Final
from urllib.parse import urlencode, urlsplit

from fastapi import Request
from fastapi.responses import RedirectResponse, Response
from starlette.concurrency import run_in_threadpool
from starlette.datastructures import MutableHeaders
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from ledgerfed.errors import LedgerFedError, StoreError
from ledgerfed.node.runtime.storage.directory import founded
from ledgerfed.protocol.task import STATISTICS
from ledgerfed.store.privacy import is_private
from ledgerfed.store.study_folders import is_study
from ledgerfed_api.access import (
    OUT_OF_SCOPE,
    STUDY_PREFIX,
    host_of,
    is_guarded,
    is_known_host,
    may_read,
    person_of,
    route_path,
)
from ledgerfed_api.problems import KeyRequiredError, OutOfScopeError, problem
from ledgerfed_api.settings import Settings
from ledgerfed_api.sign_ins import PATH as SIGN_IN

_OPEN: Final = frozenset(
    {
        "/healthz",
        "/readyz",
        "/v1/node/health",
        "/metrics",
        "/openapi.json",
        SIGN_IN,
        f"{SIGN_IN}/provider",
        "/signed-in",
    }
)
_OPEN_UNDER: Final = ("/static/", "/problems/")
_WITHOUT_TOTALS: Final = re.compile(
    r"/(|overview|history|peers|search|banner|trail|results|sums|docs|report\.\w+|v1/history)"
    r"|/(data|propose)|(/v1)?/drafts(/.*)?|/v1/datasets(/.*)?"
    r"|/rounds(/[^/]+)?|/members/[^/]+|(/v1)?/studies(/.*)?|/v1/federations(/[^/]+)?"
    r"|/v1/federations/[^/]+/(results|nodes|epochs|owner|disputes|sums|proofs|audit|events|updates|abi)(/.*)?"
    r"|/v1/federations/[^/]+/rounds(/[^/]+(/(updates(/[^/]+)?|scores|certificates?))?)?"
)
_ONLY_RELEASED: Final = (
    "this key reads statistics only as they are released, under /results; exact totals need one from "
    "`ledgerfed key reader NAME --exact`"
)


def is_open(path: str) -> bool:
    """Return whether a path answers without a key in a private directory."""
    return path in _OPEN or path.startswith(_OPEN_UNDER)


class Guard:
    """ASGI middleware that applies the rules above."""

    def __init__(self, app: ASGIApp, settings: Settings) -> None:
        self._app, self._settings = app, settings

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Refuse a request, or pass it on."""
        if scope["type"] != "http" or not (self._settings.hosts or is_guarded(self._settings.workspace)):
            await self._app(scope, receive, send)
            return

        async def send_privately(message: Message) -> None:
            if message["type"] == "http.response.start" and is_guarded(self._settings.workspace):
                message = {**message, "headers": list(message["headers"])}  # the memory keeps the original
                headers = MutableHeaders(scope=message)
                if (allowed := headers.get("cache-control", "")).startswith("public"):
                    headers["cache-control"] = allowed.replace("public", "private")
            await send(message)

        refusal = await run_in_threadpool(self._refusal, Request(scope))
        await (refusal or self._app)(scope, receive, send_privately)

    def _refusal(self, request: Request) -> Response | None:
        directory, host = self._settings.workspace, host_of(request)
        setup = request.app.state.setup
        named = self._settings.hosts + (f",{urlsplit(setup.url).hostname}" if setup else "")
        if (named or is_private(directory)) and not is_known_host(host, named):
            detail = (
                f"this server is not known as {host[:253]!r}; its operator can name it in LEDGERFED_HOSTS"
            )
            return problem(request, "unknown-host", detail)
        path = route_path(request.scope)
        try:
            if is_open(path):
                return None
            if may_read(request, directory):
                is_raw = not _WITHOUT_TOTALS.fullmatch(path) and person_of(request).reads_released
                is_refused = is_raw and _may_have_statistics(directory)
                return problem(request, OutOfScopeError.code, _ONLY_RELEASED) if is_refused else None
            has_key = person_of(request).scope is not None
        except StoreError as error:
            return problem(request, error.code, str(error))
        if (
            not has_key
            and setup
            and request.method == "GET"
            and "text/html" in request.headers.get("accept", "")
        ):
            return RedirectResponse(f"{setup.path}{SIGN_IN}?{urlencode({'next': request.url.path})}", 303)
        if not has_key:
            detail = (
                "this federation is private; ask the member for a reader key (`ledgerfed key reader NAME`), "
                "or sign in as its operator (`ledgerfed key link`)"
            )
            return problem(request, KeyRequiredError.code, detail)
        if _lists_studies(path) and not is_study(directory):
            return None
        return problem(request, OutOfScopeError.code, OUT_OF_SCOPE)


def _lists_studies(path: str) -> bool:
    """Return whether a path answers every reader, each with the studies of its scope alone."""
    return path in ("/", "/banner", "/v1/studies") or path.startswith((STUDY_PREFIX, "/v1/studies/"))


def _may_have_statistics(directory: Path) -> bool:
    try:
        file = founded(directory)
    except LedgerFedError:  # the index could still answer
        return True
    return file is None or file.config.task_name == STATISTICS
