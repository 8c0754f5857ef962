"""Lets a request through only if the table of `rights` gives its person what its route has.

Rules:
- a route without a kind of content is closed;
- a private directory gives a stranger only what is open. Models, scores and verdicts all derive from the
  members' updates;
- a key for other studies than the directory's own gets only the paths that list studies, or lead to one;
- a request under a host name that the settings do not know is refused, with or without a key: another site
  may have pointed its name at this machine (DNS rebinding);
- the guard stands before the answers in memory.
"""

from __future__ import annotations

from pathlib import Path
from urllib.parse import urlencode, urlsplit

from fastapi import Request
from fastapi.responses import RedirectResponse, Response
from starlette.concurrency import run_in_threadpool
from starlette.types import ASGIApp, Receive, Scope, Send

from ledgerfed.errors import LedgerFedError, NotFoundError, StoreError
from ledgerfed.node.runtime.storage.directory import founded
from ledgerfed.protocol.task import STATISTICS
from ledgerfed.store.privacy import is_private
from ledgerfed.store.study_folders import is_study
from ledgerfed_api.access import (
    OUT_OF_SCOPE,
    host_of,
    is_guarded,
    is_known_host,
    person_of,
    require_right,
    route_path,
    study_below,
)
from ledgerfed_api.downloads import mark_shown
from ledgerfed_api.pages.rendering import refusal
from ledgerfed_api.problems import (
    ForbiddenError,
    KeyRequiredError,
    OutOfScopeError,
    is_browser_at_site,
    problem,
)
from ledgerfed_api.rights import EXACT_IN_STATISTICS, RIGHTS, Content
from ledgerfed_api.route_contents import RouteContents
from ledgerfed_api.settings import Settings
from ledgerfed_api.site.sign_ins import PATH as SIGN_IN


class Guard:
    """ASGI middleware that applies the rules above."""

    def __init__(self, app: ASGIApp, settings: Settings) -> None:
        self._app, self._settings = app, settings
        self._routes: RouteContents | None = None

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Refuse a request, or pass it on."""
        refused = await self._refusal(Request(scope)) if scope["type"] == "http" else None
        await (refused or self._app)(scope, receive, send)

    async def _refusal(self, request: Request) -> Response | None:
        self._routes = self._routes or RouteContents(request.app)
        path = route_path(request.scope)
        is_handed_on = study_below(path) is not None  # that study's application has a guard of its own
        content = Content.STUDIES if is_handed_on else self._routes.content_at(request.method, path)
        if content is None:
            detail = "this route has no kind of content; its author must name it in route_contents.py"
            return problem(request, ForbiddenError.code, detail)
        mark_shown(request.scope, content)
        if RIGHTS[content].is_public and not (self._settings.hosts or is_guarded(self._settings.workspace)):
            return None
        return await run_in_threadpool(self._check, request, content)

    def _check(self, request: Request, content: Content) -> Response | None:
        host, setup = host_of(request), request.app.state.setup
        named = self._settings.hosts + (f",{urlsplit(setup.url).hostname}" if setup else "")
        if (named or is_private(self._settings.workspace)) and not is_known_host(host, named):
            detail = (
                f"this server is not known as {host[:253]!r}; its operator can name it in LEDGERFED_HOSTS"
            )
            return problem(request, "unknown-host", detail)
        try:
            self._require(request, content)
        except KeyRequiredError as error:
            if setup and request.method == "GET" and "text/html" in request.headers.get("accept", ""):
                return RedirectResponse(f"{setup.path}{SIGN_IN}?{urlencode({'next': request.url.path})}", 303)
            return problem(request, error.code, str(error))
        except OutOfScopeError as error:
            has_pages = setup is not None and person_of(request).reads(self._settings.workspace)
            return refusal(request, error) if has_pages else problem(request, error.code, str(error))
        except StoreError as error:
            return problem(request, error.code, str(error))
        except (ForbiddenError, NotFoundError) as error:
            return refusal(request, error)
        return None

    def _require(self, request: Request, content: Content) -> None:
        directory = self._settings.workspace
        is_closed = is_guarded(directory)
        if content is Content.OPEN or (RIGHTS[content].is_public and not is_closed):
            return
        person = person_of(request)
        if person.scope is None and is_closed:
            if is_browser_at_site(request):
                raise KeyRequiredError("you are not signed in, or your session has ended; sign in again")
            raise KeyRequiredError(
                "this federation is private; ask the member for a reader key (`ledgerfed key reader NAME`), "
                "or sign in as its operator (`ledgerfed key link`)"
            )
        lists_studies = content is Content.STUDIES and not is_study(directory)  # each gets its own scope's
        if person.scope is not None and not person.reads(directory) and not lists_studies:
            raise OutOfScopeError(OUT_OF_SCOPE)
        if content in EXACT_IN_STATISTICS and _may_have_statistics(directory):
            content = Content.EXACT
            mark_shown(request.scope, content)
        require_right(request, content)


def _may_have_statistics(directory: Path) -> bool:
    try:
        file = founded(directory)
    except LedgerFedError:  # the index could still answer
        return True
    return file is None or file.config.task_name == STATISTICS
