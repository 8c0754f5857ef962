"""The REST route for a federation with secure aggregation, in which each certified round opens one sum.

Nobody sees a single update there: the holders sign the roster of the members whose shares are right, and open
only the total of a batch (`ledgerfed.consensus.summed_round`). A federation with open updates has no sums,
and the route answers 404.

`desk.look` opens a `view`, one snapshot of the index that this server keeps of the chain's events, and `cut`
takes the page that was `asked` for. The answer can change with the next round, so it is not stored
(`reply_live`). The route's docstring is its description in the OpenAPI document.
"""

from __future__ import annotations

from fastapi import APIRouter
from fastapi.responses import Response

from ledgerfed.store.records import RoundRecord
from ledgerfed_api.paging import Key, PageAsked, cut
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

        def read_page(after: Key | None, limit: int) -> list[RoundRecord]:
            last_shown = int(after[0]) if after else None
            return certified_rounds(view, last_shown, limit)

        page = cut(view, desk.cursors, asked, read_page, key_of=lambda record: (record.number,))
        figures = sum_figures(view, page.items).document()  # it lists the oldest sum first
        return reply_live(
            SumList(
                items=[hidden_sum(view, sum_document) for sum_document in figures["sums"][::-1]],
                given_up=figures["given_up"],
                differential_privacy=figures["differential_privacy"],
                notes=figures["notes"],
                next_cursor=page.next_cursor,
                next=page.next,
                meta=view.meta(),
            )
        )
