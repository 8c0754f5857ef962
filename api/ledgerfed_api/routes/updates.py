"""The table of updates, over all rounds.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Callable
from itertools import islice
from typing import Annotated

from fastapi import APIRouter, Depends, Query
from fastapi.responses import Response

from ledgerfed.audit.updates import ON_HIDDEN, RowVerdict, UpdateRow
from ledgerfed_api import present
from ledgerfed_api.paging import Key, PageAsked, cut
from ledgerfed_api.replies import reply_live
from ledgerfed_api.routes.parameters import ROUND_PATTERN, DeskOf, FederationId, member_of
from ledgerfed_api.schemas import UpdateTable
from ledgerfed_api.update_table import UpdateFilter, read_updates
from ledgerfed_api.view import View

router = APIRouter(prefix="/v1/federations/{federation}", tags=["audit"])


def _filter(
    member: Annotated[
        str | None,
        Query(min_length=1, max_length=64, description="Only this member: its name, registry index or key"),
    ] = None,
    verdict: Annotated[RowVerdict | None, Query(description="Only with this verdict")] = None,
    round_id: Annotated[
        str | None, Query(alias="round", pattern=ROUND_PATTERN, description="Only this round, as in a path")
    ] = None,
) -> Callable[[View], UpdateFilter]:
    return lambda view: UpdateFilter(
        node=None if member is None else member_of(view, member),
        verdict=verdict,
        round=None if round_id is None else view.round(round_id).number,
    )


FilterAsked = Annotated[Callable[[View], UpdateFilter], Depends(_filter)]
"""Returns what a request's filters mean in a federation; NotFoundError: it has no such member or round."""


@router.get("/updates", response_model=UpdateTable, summary="Every update: hash, verdict and reputation")
def list_update_rows(
    desk: DeskOf, federation: FederationId, asked: PageAsked, filter_in: FilterAsked
) -> Response:
    """Oldest round first, in registry order. An aborted round has one row, without a member. So has a round
    whose documents are not here: its verdict is `unknown`, and it passes `member` and `verdict`."""
    with desk.look(federation) as view:
        wanted = filter_in(view)

        def behind(after: Key | None, limit: int) -> list[UpdateRow]:
            rows = read_updates(view, wanted, 1 if after is None else int(after[0]))
            return [*islice((row for row in rows if after is None or _key(row) > after), limit)]

        page = cut(view, desk.cursors, asked, behind, _key)
        document = UpdateTable(
            items=[present.update_row(view, row) for row in page.items],
            notes=[ON_HIDDEN] if view.is_hidden else [],
            next_cursor=page.next_cursor,
            next=page.next,
            meta=view.meta(),
        )
        return reply_live(document)


def _key(row: UpdateRow) -> Key:
    return row.round, -1 if row.node is None else row.node
