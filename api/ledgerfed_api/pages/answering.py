"""A member answers a proposal in its browser. Nothing else that is served signs or changes anything.

Rules:
- only the page of a running node takes an answer; `ledgerfed serve` never does;
- the request comes from the account that runs the node, which could run the command as well. Where the system
  does not say which account asks, nobody can answer here;
- it comes from the page's own script: it names the page's origin, and has no reader key.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Literal

from fastapi import Request
from fastapi.responses import JSONResponse, Response
from pydantic import Field

from ledgerfed.errors import InvalidValueError, LedgerFedError, NotFoundError
from ledgerfed_api.access import is_at_home
from ledgerfed_api.accounts import TABLES
from ledgerfed_api.pages.rendering import HEADERS
from ledgerfed_api.schemas import Schema

Answerer = Callable[[str, str, str, str], list[str]]
"""Takes a study's name, and the `does`, `table` and `reason` of a `Reply`; returns lines for the member."""


class Reply(Schema):
    """What a button of the page asks for; to `check` a table signs nothing."""

    does: Literal["check", "approve", "decline"]
    table: str = Field("", max_length=4096)
    reason: str = Field("", max_length=2000)


def may_answer(request: Request) -> bool:
    """Return whether whoever asks may sign for the member."""
    is_offered = request.app.state.answer is not None and Path(TABLES[0]).exists()
    return is_offered and is_at_home(request) and "authorization" not in request.headers


def require_member(request: Request) -> None:
    """Raise NotFoundError unless the page's own script asks for the member."""
    if not may_answer(request) or "origin" not in request.headers:
        raise NotFoundError(
            "only the member answers, on its node's own page or with `ledgerfed study approve`"
        )


def answered(request: Request, name: str, reply: Reply) -> Response:
    """Return the lines that say what was done for the member; InvalidValueError says why nothing was."""
    answer: Answerer = request.app.state.answer
    try:
        return JSONResponse({"lines": answer(name, reply.does, reply.table, reply.reason)}, headers=HEADERS)
    except LedgerFedError as error:
        raise InvalidValueError(f"Nothing was signed: {error}") from error
