"""What anybody may see of a risk model: odds ratios, validation, modalities and convergence."""

from __future__ import annotations

from dataclasses import asdict
from math import isnan
from typing import Annotated, Any

from fastapi import APIRouter, Query
from fastapi.responses import Response

from ledgerfed.audit.results.defence_notes import member_rows, notes_on
from ledgerfed.audit.results.figures import NO_DEVICE, NOISY, SELF_REPORTED, UNREPORTED, modality_use
from ledgerfed.audit.results.odds_ratios import OddsRatio as Term
from ledgerfed.audit.results.reported import LEVEL
from ledgerfed.protocol.hashing import to_hex
from ledgerfed_api.paging import PageAsked, WholeAsked, cut, cut_in_order
from ledgerfed_api.replies import reply, reply_live
from ledgerfed_api.risk_figures import (
    certified_rounds,
    defences_of,
    fitting_round,
    is_noisy,
    require_risk,
    round_as_known,
    whole_round,
)
from ledgerfed_api.risk_schemas import (
    Convergence,
    MemberCases,
    Modality,
    ModalityList,
    NewtonStep,
    OddsRatio,
    OddsRatioList,
    Validation,
    ValidationAnswer,
    WithheldTerm,
)
from ledgerfed_api.routes.parameters import DeskOf, FederationId, RoundId
from ledgerfed_api.view import View

router = APIRouter(prefix="/v1/federations/{federation}", tags=["risk"])
LevelQuery = Annotated[float, Query(ge=1, lt=100, description="Of the confidence intervals, in percent")]


@router.get("/rounds/{round_id}/coefficients", response_model=OddsRatioList, summary="Odds ratios")
def list_coefficients(
    desk: DeskOf, federation: FederationId, round_id: RoundId, asked: WholeAsked, level: LevelQuery = LEVEL
) -> Response:
    """Of the risk model that the round left, with confidence intervals, in the order of its columns."""
    with desk.look(federation) as view:
        require_risk(view)
        found = view.round(round_id)

        def build() -> OddsRatioList:
            done = defences_of(view, found)
            terms = done.terms(level)
            items = [_ratio(t.document()) for t in terms if not isnan(t.std_error)]
            page = cut_in_order(view, desk.cursors, asked, items, found.transcript.hex())
            return OddsRatioList(
                round=found.number,
                model=to_hex(done.model.hash()),
                outcome=done.basis.outcome,
                horizon=done.basis.horizon,
                level=level,
                items=[*page.items],
                next_cursor=page.next_cursor,
                next=page.next,
                withheld=[_withheld(t) for t in terms if isnan(t.std_error)],
                notes=notes_on(done),
                members=[MemberCases(**view.named(row)) for row in member_rows(done)],
                notice=f"{NOISY} {NO_DEVICE}" if is_noisy(view) else NO_DEVICE,
                meta=view.meta(found),
            )

        is_plain = level == LEVEL and asked.is_whole
        return reply(view, found, round_id, "coefficients", build) if is_plain else reply_live(build())


@router.get(
    "/rounds/{round_id}/validation",
    response_model=ValidationAnswer,
    summary="ROC curve, calibration and gain by member",
)
def get_validation(desk: DeskOf, federation: FederationId, round_id: RoundId) -> Response:
    """Self-reported, binned, held out by unit, and about the round's base model as each member uses it."""
    with desk.look(federation) as view:
        require_risk(view)
        found = view.round(round_id)

        def build() -> ValidationAnswer:
            said = whole_round(view, fitting_round(view, found)).validation
            return ValidationAnswer(
                round=found.number,
                base_model=to_hex(found.base_model),
                validation=None if said is None else _validation(view, asdict(said)),
                notice=f"{UNREPORTED if view.is_hidden else SELF_REPORTED} {NO_DEVICE}",
                meta=view.meta(found),
            )

        return reply(view, found, round_id, "validation", build)


@router.get("/rounds/{round_id}/modalities", response_model=ModalityList, summary="Modalities and encoders")
def list_modalities(desk: DeskOf, federation: FederationId, round_id: RoundId, asked: WholeAsked) -> Response:
    """Each with its settings and weight hash, and which of the round's admitted members lack it, if known."""
    from ledgerfed.tasks.risk.model.needed_history import history_in_words

    with desk.look(federation) as view:
        basis, found = require_risk(view), view.round(round_id)

        def build() -> ModalityList:
            summaries = whole_round(view, found).summaries if found.number and not view.is_hidden else {}
            needs, uses = history_in_words(basis), modality_use(basis, summaries)
            items = [Modality(**use.document(), history=needs.get(use.encoding.name, "")) for use in uses]
            page = cut_in_order(view, desk.cursors, asked, items, found.transcript.hex())
            return ModalityList(
                round=found.number,
                items=[*page.items],
                next_cursor=page.next_cursor,
                next=page.next,
                meta=view.meta(found),
            )

        return reply(view, found, round_id, "modalities", build) if asked.is_whole else reply_live(build())


@router.get("/convergence", response_model=Convergence, summary="Newton steps by round, newest first")
def list_newton_steps(desk: DeskOf, federation: FederationId, asked: PageAsked) -> Response:
    """How far the coefficients moved, and the held-out log loss that the members report."""
    with desk.look(federation) as view:
        require_risk(view)
        page = cut(
            view,
            desk.cursors,
            asked,
            lambda after, limit: certified_rounds(view, int(after[0]) if after else None, limit),
            lambda found: (found.number,),
        )
        known = filter(None, (round_as_known(view, found) for found in page.items))
        items = [NewtonStep(**one.document()) for one in known]
        return reply_live(
            Convergence(items=items, next_cursor=page.next_cursor, next=page.next, meta=view.meta())
        )


def _ratio(term: dict[str, Any]) -> OddsRatio:
    return OddsRatio(**{name: term[name] for name in OddsRatio.model_fields})


def _withheld(term: Term) -> WithheldTerm:
    """Return a term without a standard error; if nothing else is wrong with it, it keeps its odds ratio."""
    return WithheldTerm(
        modality=term.modality,
        feature=term.feature,
        coefficient=term.coefficient,
        reasons=(term.withheld or "no interval").split(", "),
        per=None if term.withheld else term.per,
        odds_ratio=None if term.withheld else term.odds_ratio,
    )


def _validation(view: View, said: dict[str, Any]) -> Validation:
    return Validation(**said | {"members": [*map(view.named, said["members"])]})
