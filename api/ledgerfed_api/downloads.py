"""Notes in the site's record who has fetched results, models, predictions, reports or evidence.

Internal: it may change in any release.
"""

from __future__ import annotations

import re
from typing import Final

from fastapi import Request
from starlette.concurrency import run_in_threadpool
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from ledgerfed.store.site_record import acting, note
from ledgerfed.store.study_folders import is_study, study_name
from ledgerfed_api.access import person_of, route_path
from ledgerfed_api.settings import Settings

_DOWNLOAD: Final = re.compile(
    r"/report\.\w+|/(risks|forecasts)\.\w+|/v1/(risks|forecasts)(/.*)?"
    r"|/v1/federations/[^/]+/(results|bundle|audit|(rounds/[^/]+/)?(models?|weights|coefficients))\b.*"
)


class Downloads:
    """ASGI middleware that notes a download before its first byte leaves."""

    def __init__(self, app: ASGIApp, settings: Settings) -> None:
        self._app, self._directory = app, settings.workspace

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Pass a request on."""
        if scope["type"] != "http" or not _DOWNLOAD.fullmatch(route_path(scope)):
            await self._app(scope, receive, send)
            return

        async def noted(message: Message) -> None:
            if message["type"] == "http.response.start" and message["status"] == 200:
                await run_in_threadpool(self._note, Request(scope))
            await send(message)

        await self._app(scope, receive, noted)

    def _note(self, request: Request) -> None:
        study = study_name(self._directory) if is_study(self._directory) else ""
        with acting(person=person_of(request).in_record):
            note(self._directory, "download", study, what=route_path(request.scope))
