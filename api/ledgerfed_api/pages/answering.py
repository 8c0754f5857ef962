"""A member without a `site.toml` answers a proposal in its browser; one with it uses `routes.site`.

Rules:
- only the page of a running node takes an answer; `ledgerfed serve` never does;
- the request's `Person` may sign;
- it has a bearer key, or comes from the page's own script, which names the page's origin.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Literal

from fastapi import Request
from fastapi.responses import JSONResponse, Response
from pydantic import Field

from ledgerfed.errors import InvalidValueError, LedgerFedError, NotFoundError
from ledgerfed_api.access import person_of, require_own_page
from ledgerfed_api.pages.rendering import HEADERS
from ledgerfed_api.person import Credential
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
    return request.app.state.answer is not None and person_of(request).may_sign


def require_member(request: Request) -> None:
    """Raise NotFoundError unless somebody who may sign has meant to send the request."""
    if person_of(request).credential is not Credential.BEARER:
        require_own_page(request)
    if request.app.state.setup is not None:
        raise NotFoundError(
            "this site names its data sets, and takes no path; send the answer to /v1/studies"
        )
    if not may_answer(request):
        raise NotFoundError(
            "only the member answers: on its node's own page after signing in (`ledgerfed key link`), with a "
            "custodian's key, or with `ledgerfed study approve`"
        )


def answered(request: Request, name: str, reply: Reply) -> Response:
    """Return the lines that say what was done for the member; InvalidValueError says why nothing was."""
    answer: Answerer = request.app.state.answer
    try:
        return JSONResponse({"lines": answer(name, reply.does, reply.table, reply.reason)}, headers=HEADERS)
    except LedgerFedError as error:
        raise InvalidValueError(f"Nothing was signed: {error}") from error
