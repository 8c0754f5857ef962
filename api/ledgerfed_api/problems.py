"""Every error as one kind of answer: an RFC 9457 problem document, never a traceback.

`type` is a page of this server, `/problems/{code}`, which says what the code means and what to do.
"""

from __future__ import annotations

import logging
import secrets
from collections.abc import Mapping
from dataclasses import dataclass
from http import HTTPStatus

from fastapi import FastAPI, Request
from fastapi.exceptions import RequestValidationError
from fastapi.responses import Response
from pydantic import BaseModel, ConfigDict, Field
from starlette.exceptions import HTTPException
from starlette.routing import compile_path

from ledgerfed.errors import InvalidValueError, LedgerFedError
from ledgerfed_api.below_path import top_of
from ledgerfed_api.patterns import pattern_in_words

MEDIA_TYPE = "application/problem+json"
_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class Kind:
    """What a problem code means."""

    status: int
    title: str
    remedy: str


CATALOGUE: Mapping[str, Kind] = {
    "invalid-request": Kind(422, "The request is malformed", "See errors for each field and correct it."),
    "invalid-value": Kind(422, "A value is not allowed", "See detail and correct the value."),
    "invalid-cursor": Kind(404, "The list has no such page", "Start again without a cursor."),
    "cursor-stale": Kind(410, "The list has changed under the cursor", "Start again without a cursor."),
    "not-found": Kind(404, "There is no such resource", "Follow the links of the collection above it."),
    "key-required": Kind(
        401,
        "The federation is private",
        "The member makes a key with `ledgerfed key reader NAME`. Send it as `Authorization: Bearer KEY`, or "
        "give it to a browser as the password.",
    ),
    "out-of-scope": Kind(
        403,
        "The key is for other studies",
        "Follow the links of /v1/studies, or ask the member for a key with `--study NAME`.",
    ),
    "unknown-host": Kind(
        421, "The server is not known by this name", "Use its IP address, or name it in LEDGERFED_HOSTS."
    ),
    "indexing": Kind(
        503, "The index has not caught up yet", "Try again; /v1/node/health says how far it is."
    ),
    "forbidden": Kind(
        403, "Your role does not allow this", "Ask your site's IT for the role that detail names."
    ),
    "too-many": Kind(429, "Too many requests", "Wait as long as Retry-After says."),
    "provider": Kind(502, "The site's sign-in service has failed", "Try again, or tell your site's IT."),
    "busy": Kind(503, "The server is computing for other requests", "Try again later."),
    "conflict": Kind(409, "Two statements that cannot both stand", "See detail."),
    "method-not-allowed": Kind(405, "This resource has no such method", "The header Allow has its methods."),
    "too-large": Kind(413, "The request is too large", "Send fewer cases at a time."),
    "verification-failed": Kind(
        500,
        "What is stored contradicts the chain",
        "Nothing wrong was served. The operator can have the chain read into a new database: name one in "
        "LEDGERFED_DATABASE_URL, and start `ledgerfed serve` again.",
    ),
    "store": Kind(503, "The store cannot be read", "Try again later; the operator finds it in the log."),
    "internal": Kind(500, "The server failed", "Report trace_id to the operator."),
}


class KeyRequiredError(LedgerFedError):
    """A stranger asks for what is private."""

    code = "key-required"


class OutOfScopeError(LedgerFedError):
    """The reader key is valid, but not for this study."""

    code = "out-of-scope"


class ForbiddenError(LedgerFedError):
    """Somebody is known, and has not the role."""

    code = "forbidden"


class TooManyError(LedgerFedError):
    """One sender has made too many requests."""

    code = "too-many"


class ProviderError(LedgerFedError):
    """The OpenID Connect provider does not answer, or not as it must."""

    code = "provider"


class CursorError(InvalidValueError):
    """The cursor was not made by this server for this list."""

    code = "invalid-cursor"


class CursorStaleError(LedgerFedError):
    """A fork took back the block that the cursor was made at, or the list was computed anew."""

    code = "cursor-stale"


class IndexingError(LedgerFedError):
    """What was asked for may be on the chain, which has not been read yet."""

    code = "indexing"


class BusyError(LedgerFedError):
    """Too many requests wait for a computation."""

    code = "busy"


class TooLargeError(LedgerFedError):
    """The body of a request is beyond what the server reads."""

    code = "too-large"


class FieldProblem(BaseModel):
    """What is wrong with one field of a request."""

    pointer: str = Field(description="Where: the part of the request and the name", examples=["query/limit"])
    detail: str = Field(examples=["Input should be less than or equal to 200"])


class Problem(BaseModel):
    """A problem document (RFC 9457)."""

    model_config = ConfigDict(
        json_schema_extra={
            "examples": [
                {
                    "type": "/problems/not-found",
                    "title": "There is no such resource",
                    "status": 404,
                    "detail": "round 9 is not known; the newest is 4",
                    "instance": "/v1/federations/0x5fbdb2315678afecb367f032d93f642f64180aa3/rounds/9",
                    "code": "not-found",
                    "errors": [],
                    "trace_id": "4f1c9a7be0d25563",
                }
            ]
        }
    )

    type: str = Field(description="Page that explains the code")
    title: str
    status: int
    detail: str = Field(description="What happened, with which value")
    instance: str = Field(description="Path of the request")
    code: str = Field(description="The kind of problem, for machines")
    errors: list[FieldProblem] = Field(description="Fields of the request that are wrong")
    trace_id: str = Field(description="Stands beside the error in the server's log")


def install(app: FastAPI) -> None:
    """Let one handler answer for every error."""
    for kind in (HTTPException, RequestValidationError, LedgerFedError, Exception):
        app.add_exception_handler(kind, _answer)


def problem(request: Request, code: str, detail: str, errors: list[FieldProblem] | None = None) -> Response:
    """Return the problem document of a code."""
    kind = CATALOGUE[code]
    document = Problem(
        type=f"{top_of(request.scope)}/problems/{code}",
        title=kind.title,
        status=kind.status,
        detail=detail,
        instance=request.url.path,
        code=code,
        errors=errors or [],
        trace_id=secrets.token_hex(8),
    )
    headers = {"Cache-Control": "no-store"}
    if code in (IndexingError.code, BusyError.code):
        headers["Retry-After"] = "2"
    elif code == TooManyError.code:
        headers["Retry-After"] = "60"
    elif kind.status >= HTTPStatus.INTERNAL_SERVER_ERROR:
        _log.error("%s %s: %s", document.trace_id, request.url.path, detail)
    body = document.model_dump_json().encode()
    answer = Response(body, kind.status, headers, MEDIA_TYPE)
    if code == KeyRequiredError.code:
        answer.headers.append("WWW-Authenticate", 'Bearer realm="ledgerfed"')
        if not is_browser_at_site(request):  # a browser would keep that password beyond a sign-out
            answer.headers.append("WWW-Authenticate", 'Basic realm="ledgerfed: the password is a reader key"')
    return answer


def is_browser_at_site(request: Request) -> bool:
    """Return whether a browser asks a node with a `site.toml`, whose people use the sign-in page."""
    is_browser = "sec-fetch-site" in request.headers or "origin" in request.headers
    return is_browser and getattr(request.app.state, "setup", None) is not None


def _answer(request: Request, error: Exception) -> Response:
    match error:
        case RequestValidationError():
            return problem(request, "invalid-request", "the request is malformed", field_problems(error))
        case HTTPException(status_code=HTTPStatus.METHOD_NOT_ALLOWED):
            refusal = problem(request, "method-not-allowed", f"{request.method} is not allowed here")
            refusal.headers["Allow"] = _methods_of(request)
            return refusal
        case HTTPException():
            return problem(request, "not-found", f"there is nothing at {request.url.path}")
        case InvalidValueError() if path := getattr(error, "field", ()):
            named = FieldProblem(pointer="/".join(("body", *path)), detail=str(error))
            return problem(request, error.code, str(error), [named])
        case LedgerFedError() if error.code in CATALOGUE:
            return problem(request, error.code, str(error))
        case _:
            _log.exception("unexpected", exc_info=error)
            return problem(request, "internal", "an unexpected error; nothing was changed")


def _methods_of(request: Request) -> str:
    """Return the methods that the API's description has for a path; what it leaves out is only read."""
    path = request.scope["path"].removeprefix(request.scope.get("root_path", ""))
    for template, operations in request.app.openapi()["paths"].items():
        if compile_path(template)[0].match(path):
            return ", ".join(operations).upper()
    return "GET"


def field_problems(error: RequestValidationError) -> list[FieldProblem]:
    """Return what is wrong with each field of a request, in words."""
    problems = []
    for item in error.errors():
        place = item["loc"]
        if place[0] == "query":
            place = place[:2]  # a filter is named without the position of its value
        detail = item["msg"]
        if item["type"] == "string_pattern_mismatch":
            detail = f"Input should be {pattern_in_words(item['ctx']['pattern'])}"
        problems.append(FieldProblem(pointer="/".join(str(part) for part in place), detail=detail))
    return problems
