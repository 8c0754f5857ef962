"""A member without a `site.toml` answers a proposal in its browser; one with it uses `routes.site`.

Rules:
- only the page of a running node takes an answer; `ledgerfed serve` never does;
- the request's `Person` may sign;
- it has a bearer key, or comes from the page's own script, which names the page's origin;
- the check of a file returns its hash, and an approval with that hash takes no other rows.
"""

from __future__ import annotations

import os
from collections.abc import Callable
from typing import Literal

from fastapi import Request
from fastapi.responses import JSONResponse, Response
from pydantic import Field

from ledgerfed.data.tables.consistent_read import consistent_read, require_unchanged
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import InvalidValueError, LedgerFedError, NotFoundError
from ledgerfed.node.runtime.studies.review.check_hash import data_hash, require_checked
from ledgerfed_api.access import person_of, require_own_page
from ledgerfed_api.pages.rendering import HEADERS
from ledgerfed_api.person import Credential
from ledgerfed_api.schemas import Schema

Answerer = Callable[..., list[str]]
"""Takes a study's name, and a `Reply`'s `does`, `table`, `reason` and each of `expose`; returns lines."""


class Reply(Schema):
    """What a button of the page asks for; to `check` a table signs nothing.

    `approve-named` also consents that the site appears by name beside its own estimates.
    """

    does: Literal["check", "approve", "approve-named", "decline"]
    table: str = Field("", max_length=4096)
    reason: str = Field("", max_length=2000)
    expose: list[str] = Field(
        [], max_length=1024, description="Members whose figures a difference from an earlier study may show"
    )
    checked: str = Field(
        "", max_length=200, description="What the check returned; other rows are then refused"
    )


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
    """Return the lines that say what was done for the member.

    Raises:
        ConflictError: the table has changed since its check. InvalidValueError: why else nothing was done.
    """
    is_check = reply.does == "check" and os.path.isfile(reply.table)
    if not is_check and not (reply.does.startswith("approve") and reply.checked):
        return JSONResponse({"lines": _answer(request, name, reply)}, headers=HEADERS)
    with consistent_read():
        try:
            present = data_hash(Source(reply.table), {})
        except OSError as error:
            raise InvalidValueError(
                f"{reply.table} cannot be read: {error.strerror}; make it accessible"
            ) from error
        if not is_check:
            require_checked(reply.checked, present)
        lines = _answer(request, name, reply)
        if is_check:
            require_unchanged()
    return JSONResponse({"lines": lines, "checked": present}, headers=HEADERS)


def _answer(request: Request, name: str, reply: Reply) -> list[str]:
    answer: Answerer = request.app.state.answer
    try:
        return answer(name, reply.does, reply.table, reply.reason, *reply.expose)
    except LedgerFedError as error:
        raise InvalidValueError(f"Nothing was signed: {error}") from error
