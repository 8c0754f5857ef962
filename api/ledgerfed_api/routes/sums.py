"""The sums of a federation that hides its updates."""

from __future__ import annotations

from fastapi import APIRouter
from fastapi.responses import Response

from ledgerfed_api.paging import PageAsked, cut
from ledgerfed_api.present import hidden_sum
from ledgerfed_api.replies import reply_live
from ledgerfed_api.risk_figures import certified_rounds
from ledgerfed_api.routes.parameters import DeskOf, FederationId
from ledgerfed_api.schemas import SumList
from ledgerfed_api.sum_figures import sum_figures

router = APIRouter(prefix="/v1/federations/{federation}", tags=["sums"])


@router.get("/sums", response_model=SumList, summary="The sums of secure aggregation, newest first")
def list_sums(desk: DeskOf, federation: FederationId, asked: PageAsked) -> Response:
    """Each with batch, roster, holders and proven faults; the batches given up, and the privacy budget."""
    with desk.look(federation) as view:
        page = cut(
            view,
            desk.cursors,
            asked,
            lambda after, limit: certified_rounds(view, int(after[0]) if after else None, limit),
            lambda found: (found.number,),
        )
        figures = sum_figures(view, page.items).document()
        return reply_live(
            SumList(
                items=[hidden_sum(view, one) for one in figures["sums"][::-1]],
                given_up=figures["given_up"],
                differential_privacy=figures["differential_privacy"],
                notes=figures["notes"],
                next_cursor=page.next_cursor,
                next=page.next,
                meta=view.meta(),
            )
        )
