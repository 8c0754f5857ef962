"""A member's answer to a proposal, with the path of its table."""

from __future__ import annotations

from typing import Any, Final

from fastapi import APIRouter, Request
from fastapi.responses import JSONResponse, Response

from ledgerfed_api.guarded_route import GuardedRoute
from ledgerfed_api.pages.answering import Reply, answered, require_member
from ledgerfed_api.routes.parameters import StudyName

_LINES: Final[dict[str, Any]] = {
    "schema": {
        "type": "object",
        "properties": {
            "lines": {"type": "array", "items": {"type": "string"}},
            "checked": {"type": "string"},
        },
    },
    "example": {"lines": ["your table fits the plan"]},
}


class _OfMember(GuardedRoute):
    most_bytes, remedy, admit = 1 << 16, "give a shorter reason", require_member


router = APIRouter(route_class=_OfMember, tags=["dashboard"])


@router.post(
    "/studies/{name}",
    summary="Answer a proposal",
    response_class=JSONResponse,
    responses={200: {"content": {"application/json": _LINES}}},
)
def answer_study(request: Request, name: StudyName, reply: Reply) -> Response:
    """Sign the member's answer to a proposal; only a custodian can, and only on its node's page."""
    return answered(request, name, reply)
