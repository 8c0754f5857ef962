"""Serves each study that this site is in under /studies/NAME/, by the same application over its folder.

Rules:
- a study's application is made when it is first asked for, and closed after IDLE_SECONDS without a request;
- it has its own index in the study's folder, its own answers in memory and its own guard. So no route can
  reach another study, and a damaged study fails alone;
- a study that a request may not read is treated as one that does not exist;
- once a folder is erased or replaced, its application is closed, and nothing in it is made again.
"""

from __future__ import annotations

import threading
import time
from collections import defaultdict
from collections.abc import Callable
from contextlib import AbstractContextManager, ExitStack, nullcontext
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from fastapi import FastAPI, Request
from starlette.concurrency import run_in_threadpool
from starlette.types import ASGIApp, Receive, Scope, Send

from ledgerfed.errors import LedgerFedError, NotFoundError, StoreError
from ledgerfed.membership.federation_file import FOUNDED
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.store.study_folders import study_folders
from ledgerfed.store.workspace import DATABASE_FILE
from ledgerfed_api.access import STUDY_PREFIX, may_read, route_path, study_below
from ledgerfed_api.demo_federations import TOP, other_federations
from ledgerfed_api.pages.rendering import refusal
from ledgerfed_api.settings import Settings

IDLE_SECONDS: Final = 300.0
SWEEP_SECONDS: Final = 2.0

Follow = Callable[[FastAPI], AbstractContextManager[object]]
"""Keeps the index of an application in step with its chain."""


@dataclass(slots=True, eq=False)
class OpenStudy:
    """The application of the study in `folder`; `database` tells its index from one that replaces it."""

    folder: Path
    app: FastAPI
    resources: ExitStack
    database: int | None
    requests: int = 0
    last_used: float = field(default_factory=time.monotonic)

    @property
    def is_gone(self) -> bool:
        """Whether the folder has been erased, or brought back from a backup."""
        return not _is_taken_up(self.folder) or _database_in(self.folder) != self.database


class StudyApps:
    """The applications of a directory's studies, from `make`; who follows the chain sets `follow`."""

    def __init__(self, settings: Settings, make: Callable[[Settings], FastAPI]) -> None:
        self.follow: Follow = nullcontext
        self._settings, self._make = settings, make
        self._lock = threading.Lock()
        self._opening: defaultdict[Path, threading.Lock] = defaultdict(threading.Lock)
        self._open: list[OpenStudy] = []
        self._over = threading.Event()
        self._sweeper = threading.Thread(target=self._keep_sweeping, name="idle studies", daemon=True)

    @property
    def names(self) -> list[str]:
        """The studies whose applications are open."""
        with self._lock:
            return [study.folder.name for study in self._open]

    def acquire(self, folder: Path) -> OpenStudy:
        """Return a study's application, which stays open until `release`.

        Raises:
            NotFoundError: this site has no rounds of the study. StoreError: its folder is damaged.
        """
        with self._lock:
            opening = self._opening[folder]
        with opening:
            with self._lock:
                for study in self._open:
                    if study.folder == folder and not study.is_gone:
                        study.requests += 1
                        return study
            study = self._opened(folder)
            with self._lock:
                self._open.append(study)
                if self._sweeper.ident is None:
                    self._sweeper.start()
            return study

    def release(self, study: OpenStudy) -> None:
        """Note that a request has ended."""
        with self._lock:
            study.requests -= 1
            study.last_used = time.monotonic()

    def sweep(self, idle_seconds: float = IDLE_SECONDS) -> None:
        """Close the applications that are gone, or have been idle for so long."""
        with self._lock:
            ended = []
            for study in self._open:
                study.app.state.closing = study.is_gone or self._over.is_set()  # ends its streams of events
                is_idle = time.monotonic() - study.last_used >= idle_seconds
                if not study.requests and (study.app.state.closing or is_idle):
                    ended.append(study)
            self._open = [study for study in self._open if study not in ended]
        for study in ended:
            study.resources.close()

    def end_streams(self) -> None:
        """Let the streams of events end, which would keep a server running; safe in a signal's handler."""
        self._over.set()
        for study in self._open.copy():
            study.app.state.closing = True

    def close(self) -> None:
        """Close all applications."""
        self.end_streams()
        if self._sweeper.is_alive():
            self._sweeper.join()
        with self._lock:
            ended, self._open = self._open, []
        for study in ended:
            study.resources.close()

    def _keep_sweeping(self) -> None:
        while not self._over.wait(SWEEP_SECONDS):
            self.sweep()

    def _opened(self, folder: Path) -> OpenStudy:
        name = folder.name
        if not _is_taken_up(folder):
            raise NotFoundError(
                f"this site has no rounds of the study {name!r}; {STUDY_PREFIX}{name} says where it stands"
            )
        try:
            federation = require_founded(folder).federation
            own = {
                "workspace": folder,
                "database_url": None,  # a database that is shared would show the other studies
                "federation": f"{federation.chain_id}:0x{federation.contract.hex()}",
                "origins": "",  # the consortium's application has answered for them
            }
            with ExitStack() as stack:
                app = self._make(self._settings.model_copy(update=own))
                stack.enter_context(app.state.desk.store)
                stack.enter_context(self.follow(app))
                app.state.closing = self._over.is_set()
                return OpenStudy(folder, app, stack.pop_all(), _database_in(folder), requests=1)
        except (LedgerFedError, OSError) as error:
            raise StoreError(f"the study {name!r} cannot be served: {error}") from error


class StudyDispatch:
    """ASGI middleware that hands a request below /studies/NAME/ to that study's application."""

    def __init__(self, app: ASGIApp, home: Path, apps: StudyApps) -> None:
        self._app, self._home, self._apps = app, home, apps

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Answer a request."""
        name = study_below(route_path(scope)) if scope["type"] == "http" else None
        if name is None:
            await self._app(scope, receive, send)
            return
        request = Request(scope)
        try:
            study = await run_in_threadpool(self._acquire, request, name)
        except (NotFoundError, StoreError) as error:
            await (await run_in_threadpool(refusal, request, error))(scope, receive, send)
            return
        if study is None:
            await self._app(scope, receive, send)
            return
        try:
            base = scope.get("root_path", "") + STUDY_PREFIX + name
            await study.app({**scope, "root_path": base, TOP: self._home}, receive, send)
        finally:
            self._apps.release(study)

    def _acquire(self, request: Request, name: str) -> OpenStudy | None:
        folder = next((one for one in study_folders(self._home) if one.name == name), None)
        folder = folder or other_federations(request.scope, self._home).get(name)
        return self._apps.acquire(folder) if folder is not None and may_read(request, folder) else None


def _is_taken_up(folder: Path) -> bool:
    return _identity(folder / FOUNDED) is not None


def _database_in(folder: Path) -> int | None:
    return _identity(folder / DATABASE_FILE)


def _identity(path: Path) -> int | None:
    """Return what tells a file from another of its name; None if it cannot be reached."""
    try:
        return path.stat().st_ino
    except OSError:
        return None
