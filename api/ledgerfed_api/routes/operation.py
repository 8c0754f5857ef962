"""Routes that say whether the server lives, is ready and has caught up, and what its problem codes mean.

The server's index may be behind the chain. A *concern* is something that an operator should know about the
federation, such as a missing quorum; it fails a check only if it `stops` rounds. Everybody is told the kind
of a concern, and only those who may read the federation its details. The routes' docstrings are their
descriptions in the OpenAPI document.
"""

from __future__ import annotations

from typing import Annotated

from fastapi import APIRouter, Path, Request
from fastapi.responses import Response

from ledgerfed.errors import NotFoundError, StoreError
from ledgerfed.node.runtime.health.concerns import CHAIN_AWAY, TITLES
from ledgerfed_api.access import may_read, person_of
from ledgerfed_api.condition import concerns_of
from ledgerfed_api.problems import CATALOGUE
from ledgerfed_api.replies import JSON
from ledgerfed_api.routes.parameters import DeskOf, StudiesOf
from ledgerfed_api.schemas import Check, Health, NodeHealth, ProblemKind
from ledgerfed_api.site.study_directory import ListedStudy, StudyDirectory
from ledgerfed_api.view import Desk, View

router = APIRouter(tags=["operation"])
_NOT_READY = {"model": Health, "description": "It is not: see checks"}


@router.get("/healthz", response_model=Health, summary="Whether the process lives")
def get_liveness() -> Response:
    """200 as long as it answers at all."""
    return _health(200, "ok", [])


@router.get(
    "/readyz", response_model=Health, responses={503: _NOT_READY}, summary="Whether requests can be answered"
)
def get_readiness(request: Request, desk: DeskOf) -> Response:
    """503 while the database or the chain is away, an index stands still, or it has not caught up once."""
    own, concerns, _ = _checks(request, desk)
    checks = [*own, *(check for check in concerns if check.name == CHAIN_AWAY)]
    if not all(check.ok for check in checks):
        return _health(503, "failing", checks)
    return _health(503, "syncing", checks) if desk.pending() else _health(200, "ready", checks)


@router.get(
    "/v1/node/health",
    response_model=NodeHealth,
    responses={
        206: {"model": NodeHealth, "description": "Ready, but behind the chain"},
        503: _NOT_READY | {"model": NodeHealth},
    },
    summary="Whether rounds can go on, and the index has caught up",
)
def get_node_health(request: Request, desk: DeskOf, studies: StudiesOf) -> Response:
    """200 caught up, 206 syncing, 503 failing.

    The checks node-stopped, chain-away, disk-full, quorum-missing, rules-missing and too-few-updates fail it.
    So do invalid-block, rounds-lacking and host-waits, rounds-abort from the second round in a row, and
    terms-changed once the terms are in force.
    The checks members-sit-out, node-sits-out, data-unreadable and change-waits do not.
    A study that is held up is listed under `studies`, and fails only /studies/NAME/v1/node/health.
    """
    own, concerns, syncing = _checks(request, desk)
    checks, of_studies = [*own, *concerns], _study_checks(request, studies)
    if not all(check.ok for check in checks):
        return _health(503, "failing", checks, of_studies)
    return _health(206 if syncing else 200, "syncing" if syncing else "ready", checks, of_studies)


@router.get("/problems/{code}", response_model=ProblemKind, summary="What a problem code means")
def get_problem_kind(
    code: Annotated[
        str, Path(max_length=64, description="Code of a problem document", examples=["not-found"])
    ],
) -> Response:
    """What a problem code means, and what to do about it."""
    kind = CATALOGUE.get(code)
    if kind is None:
        raise NotFoundError(f"there is no problem {code!r}; there are {', '.join(CATALOGUE)}")
    page = ProblemKind(code=code, status=kind.status, title=kind.title, remedy=kind.remedy)
    return Response(page.model_dump_json(), media_type=JSON)


def _checks(request: Request, desk: Desk) -> tuple[list[Check], list[Check], bool]:
    """Return the server's checks, the federation's concerns, and whether an index is behind its chain."""
    try:
        with desk.store.database.read() as connection:
            views = [desk.view(connection, record) for record in desk.served(connection)]
            indexes = [_index_check(view, desk.trouble()) for view in views]
            syncing = any(view.syncing() for view in views) or desk.pending() is not None
        concerns = concerns_of(desk, at_home=person_of(request).sees_own)
        sees_details = may_read(request, desk.settings.workspace)
    except StoreError as error:
        return [Check(name="database", ok=False, detail=str(error))], [], False
    concern_checks = [
        Check(name=concern.kind, ok=not concern.stops, detail=concern.what, remedy=concern.remedy)
        if sees_details
        else Check(
            name=concern.kind,
            ok=not concern.stops,
            detail=TITLES[concern.kind],
            remedy="See `ledgerfed status`.",
        )
        for concern in concerns
    ]
    return [Check(name="database", ok=True, detail="reachable"), *indexes], concern_checks, syncing


def _study_checks(request: Request, studies: StudyDirectory) -> list[Check]:
    """Return how many studies are held up, which everybody is told, and each one that may be read."""
    if not studies.are_listed():
        return []
    try:
        listed = studies.everything(request)
    except StoreError as error:
        return [Check(name="studies", ok=False, detail=str(error))]
    held_up = sum(study.is_held_up for study, _ in listed)
    remedy = "See `ledgerfed status`." if held_up else None
    count = Check(name="studies", ok=not held_up, detail=f"{held_up} held up", remedy=remedy)
    return [count, *(_study_check(study) for study, is_readable in listed if is_readable)]


def _study_check(study: ListedStudy) -> Check:
    summary, worst = study.summary, next(iter(study.concerns), None)
    detail = f"{summary.state}: {summary.detail if worst is None else worst.what}"
    remedy = summary.waits and f"`{summary.waits}`" if worst is None else worst.remedy
    return Check(name=f"study {summary.name}", ok=not study.is_held_up, detail=detail, remedy=remedy)


def _index_check(view: View, trouble: str | None) -> Check:
    name = f"index of 0x{view.record.federation.contract.hex()}"
    reached = view.reached
    if trouble := (reached and reached.trouble) or trouble:
        return Check(name=name, ok=False, detail=trouble)
    if reached is None:
        return Check(name=name, ok=True, detail="not begun")
    return Check(name=name, ok=True, detail=f"block {reached.number} of {reached.head}")


def _health(status: int, word: str, checks: list[Check], studies: list[Check] | None = None) -> Response:
    fields = {"status": word, "checks": checks}
    health = (
        Health.model_validate(fields)
        if studies is None
        else NodeHealth.model_validate(fields | {"studies": studies})
    )
    return Response(health.model_dump_json(), status, {"Cache-Control": "no-store"}, JSON)
