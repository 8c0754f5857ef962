"""REST routes for what anybody may see of a risk model: odds ratios, validation, modalities and convergence.

A risk model is a logistic regression that members fit by Newton steps, one a round. Its basis
(`ledgerfed.protocol.risk.basis`) names the features of each modality. The figures of its validation come from
the summaries in open updates (`ledgerfed.results.risk.reported`). Under secure aggregation (`view.is_hidden`)
there are no summaries.

`desk.look` opens a `view`, one snapshot of the index that this server keeps of the chain's events, and
`require_risk` answers 404 for another task. A `cut` function takes the page that was `asked` for. `reply`
stores the bytes of an answer about a round that can no longer change, and calls `build` only if it has none;
`reply_live` stores nothing. The routes' docstrings are their descriptions in the OpenAPI document.
"""

from __future__ import annotations

from dataclasses import asdict
from math import isnan
from typing import Annotated, Any

from fastapi import APIRouter, Query
from fastapi.responses import Response

from ledgerfed.protocol.hashing import to_hex
from ledgerfed.results.risk.defence_notes import member_rows, notes_on
from ledgerfed.results.risk.figures import NO_DEVICE, NOISY, SELF_REPORTED, UNREPORTED, modality_use
from ledgerfed.results.risk.odds_ratios import OddsRatio as Term
from ledgerfed.results.risk.reported import LEVEL
from ledgerfed.store.records import RoundRecord
from ledgerfed_api.paging import Key, PageAsked, WholeAsked, cut, cut_in_order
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
        record = view.round(round_id)

        def build() -> OddsRatioList:
            certified = defences_of(view, record)  # the model, with what is known of members and columns
            terms = certified.terms(level)  # one for each feature; a withheld one has no standard error
            items = [_present_ratio(term.document()) for term in terms if not isnan(term.std_error)]
            page = cut_in_order(view, desk.cursors, asked, items, record.transcript.hex())
            return OddsRatioList(
                round=record.number,
                model=to_hex(certified.model.hash()),
                outcome=certified.basis.outcome,
                horizon=certified.basis.horizon,
                level=level,
                items=[*page.items],
                next_cursor=page.next_cursor,
                next=page.next,
                withheld=[_present_withheld(term) for term in terms if isnan(term.std_error)],
                notes=notes_on(certified),
                members=[MemberCases(**view.named(row)) for row in member_rows(certified)],
                notice=f"{NOISY} {NO_DEVICE}" if is_noisy(view) else NO_DEVICE,
                meta=view.meta(record),
            )

        is_plain = level == LEVEL and asked.is_whole
        return reply(view, record, round_id, "coefficients", build) if is_plain else reply_live(build())


@router.get(
    "/rounds/{round_id}/validation",
    response_model=ValidationAnswer,
    summary="ROC curve, calibration and gain by member",
)
def get_validation(desk: DeskOf, federation: FederationId, round_id: RoundId) -> Response:
    """Self-reported, binned, held out by unit, and about the round's base model as each member uses it."""
    with desk.look(federation) as view:
        require_risk(view)
        record = view.round(round_id)

        def build() -> ValidationAnswer:
            # During a refit, a round leaves the model of an earlier one, whose summaries then count.
            reported = whole_round(view, fitting_round(view, record)).validation
            return ValidationAnswer(
                round=record.number,
                base_model=to_hex(record.base_model),
                validation=None if reported is None else _present_validation(view, asdict(reported)),
                notice=f"{UNREPORTED if view.is_hidden else SELF_REPORTED} {NO_DEVICE}",
                meta=view.meta(record),
            )

        return reply(view, record, round_id, "validation", build)


@router.get("/rounds/{round_id}/modalities", response_model=ModalityList, summary="Modalities and encoders")
def list_modalities(desk: DeskOf, federation: FederationId, round_id: RoundId, asked: WholeAsked) -> Response:
    """Each with its settings and weight hash, and which of the round's admitted members lack it, if known."""
    from ledgerfed.tasks.risk.model.predictions.needed_history import history_in_words

    with desk.look(federation) as view:
        basis, record = require_risk(view), view.round(round_id)

        def build() -> ModalityList:
            summaries = whole_round(view, record).summaries if record.number and not view.is_hidden else {}
            needs, uses = history_in_words(basis), modality_use(basis, summaries)
            items = [Modality(**use.document(), history=needs.get(use.encoding.name, "")) for use in uses]
            page = cut_in_order(view, desk.cursors, asked, items, record.transcript.hex())
            return ModalityList(
                round=record.number,
                items=[*page.items],
                next_cursor=page.next_cursor,
                next=page.next,
                meta=view.meta(record),
            )

        return reply(view, record, round_id, "modalities", build) if asked.is_whole else reply_live(build())


@router.get("/convergence", response_model=Convergence, summary="Newton steps by round, newest first")
def list_newton_steps(desk: DeskOf, federation: FederationId, asked: PageAsked) -> Response:
    """How far the coefficients moved, and the held-out log loss that the members report."""
    with desk.look(federation) as view:
        require_risk(view)

        def read_page(after: Key | None, limit: int) -> list[RoundRecord]:
            last_shown = int(after[0]) if after else None
            return certified_rounds(view, last_shown, limit)

        page = cut(view, desk.cursors, asked, read_page, key_of=lambda record: (record.number,))
        # A round whose fit is not known here is None, and is left out.
        risk_rounds = filter(None, (round_as_known(view, record) for record in page.items))
        items = [NewtonStep(**risk_round.document()) for risk_round in risk_rounds]
        return reply_live(
            Convergence(items=items, next_cursor=page.next_cursor, next=page.next, meta=view.meta())
        )


def _present_ratio(term: dict[str, Any]) -> OddsRatio:
    return OddsRatio(**{name: term[name] for name in OddsRatio.model_fields})


def _present_withheld(term: Term) -> WithheldTerm:
    """Return a term without a standard error; if nothing else is wrong with it, it keeps its odds ratio."""
    return WithheldTerm(
        modality=term.modality,
        feature=term.feature,
        coefficient=term.coefficient,
        reasons=(term.withheld or "no interval").split(", "),
        per=None if term.withheld else term.per,
        odds_ratio=None if term.withheld else term.odds_ratio,
    )


def _present_validation(view: View, reported: dict[str, Any]) -> Validation:
    return Validation.model_validate(reported | {"members": [*map(view.named, reported["members"])]})
