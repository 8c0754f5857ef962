"""Notes in the site's record who has got what, and keeps it out of caches; `rights` says of which content.

Rules:
- the entry is written before the first byte leaves. If it cannot be written, nothing leaves;
- a page is a `view`, and anything else a `download`. An open page renews itself every few seconds, so the
  same view is noted once in VIEW_SECONDS;
- an entry has the path without the query, which may name a patient, and says if the figures were exact;
- a node without a `site.toml` records only exact figures;
- at a site with people, who may share a browser, no cache keeps anything that needs a sign-in.
"""

from __future__ import annotations

import time
from http import HTTPStatus
from threading import Lock
from typing import Final

from fastapi import Request
from starlette.concurrency import run_in_threadpool
from starlette.datastructures import MutableHeaders
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from ledgerfed.errors import StoreError
from ledgerfed.node.runtime.results import is_members
from ledgerfed.store.site_record import DOWNLOAD, VIEW, acting, note
from ledgerfed.store.study_folders import is_study, study_name
from ledgerfed_api.access import is_guarded, person_of, route_path
from ledgerfed_api.problems import problem
from ledgerfed_api.rights import RIGHTS, Content
from ledgerfed_api.settings import Settings

VIEW_SECONDS: Final = 600
_SHOWN: Final = "ledgerfed.shown"


def mark_shown(scope: Scope, content: Content) -> None:
    """Say that the answer to a request holds this kind of content."""
    scope.setdefault(_SHOWN, set()).add(content)


def is_recorded(scope: Scope) -> bool:
    """Return whether the answer to a request holds content that a site's record notes."""
    return any(RIGHTS[content].is_recorded for content in scope.get(_SHOWN, ()))


class Downloads:
    """ASGI middleware that applies the rules above."""

    def __init__(self, app: ASGIApp, settings: Settings) -> None:
        self._app, self._directory = app, settings.workspace
        self._last_views: dict[tuple[str, str], float] = {}
        self._lock = Lock()

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Pass a request on."""
        if scope["type"] != "http" or scope[_SHOWN] == {Content.OPEN}:
            await self._app(scope, receive, send)
            return
        is_refused = False

        async def send_noted(message: Message) -> None:
            nonlocal is_refused
            if message["type"] == "http.response.start":
                request = Request(scope)
                try:
                    message = await self._begin_answer(request, message)
                except StoreError as error:
                    is_refused = True
                    await problem(request, error.code, str(error))(scope, receive, send)
            if not is_refused:
                await send(message)

        await self._app(scope, receive, send_noted)

    async def _begin_answer(self, request: Request, start: Message) -> Message:
        """Note an answer, and return its start with what caches may do."""
        rights = [RIGHTS[content] for content in request.scope[_SHOWN]]
        is_at_site = request.app.state.setup is not None
        is_given = start["status"] < HTTPStatus.BAD_REQUEST
        is_exact = Content.EXACT in request.scope[_SHOWN] and is_members(self._directory)
        if is_given and (is_exact or (is_at_site and is_recorded(request.scope))):
            await run_in_threadpool(self._note, request)

        start = {**start, "headers": list(start["headers"])}  # the memory keeps the original
        headers, is_closed = MutableHeaders(scope=start), is_guarded(self._directory)
        is_secret = any(right.shows_patients and (is_closed or not right.is_public) for right in rights)
        if is_at_site or is_secret:
            headers["cache-control"] = "no-store"
        elif is_closed and "cache-control" in headers:
            headers["cache-control"] = headers["cache-control"].replace("public", "private")
        return start

    def _note(self, request: Request) -> None:
        study = study_name(self._directory) if is_study(self._directory) else ""
        person, path, now = person_of(request).in_record, route_path(request.scope), time.monotonic()
        is_page = not path.startswith("/v1/") and Content.REPORTS not in request.scope[_SHOWN]
        what = f"{path} (exact)" if Content.EXACT in request.scope[_SHOWN] else path
        with self._lock, acting(person=person):
            self._last_views = {view: at for view, at in self._last_views.items() if now - at < VIEW_SECONDS}
            view = person, str(request.url)
            if not is_page:
                note(self._directory, DOWNLOAD, study, what=what, always=True)
            elif view not in self._last_views:
                note(self._directory, VIEW, study, what=what, always=True)
                self._last_views[view] = now
