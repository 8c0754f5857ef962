"""Says on pages and over REST that the site lacks certified rounds, as the commands do."""

from __future__ import annotations

import logging
import time
from pathlib import Path
from typing import Final

from starlette.concurrency import run_in_threadpool
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from ledgerfed.display.wording import Wording
from ledgerfed.errors import LedgerFedError
from ledgerfed.node.runtime.health.concerns import Concern
from ledgerfed.node.runtime.storage.backlog import read_backlog
from ledgerfed.node.runtime.storage.inputs import file_stamp
from ledgerfed.node.runtime.studies.ending.final_bundle import NOTE
from ledgerfed.node.runtime.studies.running.lost_contract import MARK
from ledgerfed.store.kept_history import FILE as HISTORY
from ledgerfed.transport.peers_note import FILE as PEERS
from ledgerfed_api.downloads import is_recorded
from ledgerfed_api.memory import IMMUTABLE

BACKLOG_HEADER: Final = "Ledgerfed-Backlog"
FETCH_SECONDS: Final = 30
"""Every node lacks a new round for a moment, which is worth no notice."""
_up_to_date: Final[dict[Path, object]] = {}
"""By directory, the stamps of its files when it last lacked nothing; a long history is slow to read."""
_log = logging.getLogger(__name__)


def backlog_concern(directory: Path) -> Concern | None:
    """Return the notice of a directory whose results are out of date."""
    stamps = *(file_stamp(directory / name) for name in (HISTORY, NOTE, MARK)), (directory / PEERS).exists()
    if _up_to_date.get(directory) == stamps:
        return None
    try:
        backlog = read_backlog(directory)
    except LedgerFedError as error:
        _log.warning("it is not known whether this site has all certified rounds: %s", error)
        return None
    if backlog is None:
        _up_to_date[directory] = stamps
        return None
    if abs(time.time() - backlog.since) < FETCH_SECONDS:
        return None
    return Concern("backlog", Wording(backlog.fact, backlog.fact), Wording(backlog.advice, backlog.advice))


class BacklogNotice:
    """ASGI middleware that adds BACKLOG_HEADER to results, models, predictions, reports and bundles."""

    def __init__(self, app: ASGIApp, directory: Path) -> None:
        self._app, self._directory = app, directory

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Pass a request on."""

        async def send_with_notice(message: Message) -> None:
            if message["type"] == "http.response.start" and is_recorded(scope):
                may_change = (b"cache-control", IMMUTABLE.encode()) not in message["headers"]
                if may_change and (concern := await run_in_threadpool(backlog_concern, self._directory)):
                    header = BACKLOG_HEADER.lower().encode(), concern.what.encode()
                    message = {**message, "headers": [*message["headers"], header]}
            await send(message)

        await self._app(scope, receive, send_with_notice)
