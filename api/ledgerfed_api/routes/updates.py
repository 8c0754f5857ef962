"""The REST route for the table of updates: what each member sent in each round, and the verdict on it.

A row has the update's hash, the verdict with its reason, the weight, the member's reputation before and
after, and the transactions that recorded it. The demo, the audit report and `updates.csv` show the same rows.

`desk.look` opens a `view`, one snapshot of the index that this server keeps of the chain's events. Rows are
made from it a round at a time, and only until the page is full. A page ends with a cursor, which holds the
key of its last row: the round, and the member's index in the contract's registry.

The route's docstring is its description in the OpenAPI document.
"""

from __future__ import annotations

from collections.abc import Callable
from itertools import islice
from typing import Annotated

from fastapi import APIRouter, Depends
from fastapi.responses import Response
from pydantic import Field

from ledgerfed.results.updates import ON_HIDDEN, RowVerdict, UpdateRow
from ledgerfed_api import present
from ledgerfed_api.paging import Key, PageAsked, cut
from ledgerfed_api.patterns import ROUND_PATTERN
from ledgerfed_api.query import filter_query
from ledgerfed_api.replies import reply_live
from ledgerfed_api.routes.parameters import DeskOf, FederationId, member_of
from ledgerfed_api.schemas import UpdateTable
from ledgerfed_api.update_table import UpdateFilter, read_updates
from ledgerfed_api.view import View

router = APIRouter(prefix="/v1/federations/{federation}", tags=["audit"])
_Member = Annotated[str, Field(min_length=1, max_length=64)]
_Round = Annotated[str, Field(pattern=ROUND_PATTERN)]


def _read_filters(
    member: Annotated[
        tuple[_Member, ...], filter_query("Only this member: its name, registry index or key")
    ] = (),
    verdict: Annotated[tuple[RowVerdict, ...], filter_query("Only with this verdict")] = (),
    rounds: Annotated[tuple[_Round, ...], filter_query("Only this round, as in a path", alias="round")] = (),
) -> Callable[[View], UpdateFilter]:
    # A member's name or a round such as `latest` has a meaning only in the snapshot that the route opens.
    def resolve(view: View) -> UpdateFilter:
        return UpdateFilter(
            nodes={member_of(view, name) for name in dict.fromkeys(member)},
            verdicts=set(verdict),
            rounds={view.round(name).number for name in dict.fromkeys(rounds)},
        )

    return resolve


FilterAsked = Annotated[Callable[[View], UpdateFilter], Depends(_read_filters)]
"""Returns what a request's filters mean in a federation; NotFoundError: it has no such member or round."""


@router.get("/updates", response_model=UpdateTable, summary="Every update: hash, verdict and reputation")
def list_update_rows(
    desk: DeskOf, federation: FederationId, asked: PageAsked, filter_in: FilterAsked
) -> Response:
    """Oldest round first, in registry order. An aborted round has one row, without a member. So has a round
    whose documents are not here: its verdict is `unknown`, and it passes `member` and `verdict`."""
    with desk.look(federation) as view:
        wanted = filter_in(view)

        def read_page(after: Key | None, limit: int) -> list[UpdateRow]:
            if after is None:
                return list(islice(read_updates(view, wanted), limit))
            # The page before may have ended in the middle of a round.
            rows = read_updates(view, wanted, first=int(after[0]))
            return list(islice((row for row in rows if _row_key(row) > after), limit))

        page = cut(view, desk.cursors, asked, read_page, key_of=_row_key)
        document = UpdateTable(
            items=[present.update_row(view, row) for row in page.items],
            notes=[ON_HIDDEN] if view.is_hidden else [],  # under secure aggregation
            next_cursor=page.next_cursor,
            next=page.next,
            meta=view.meta(),
        )
        return reply_live(document)


def _row_key(row: UpdateRow) -> Key:
    """Return what orders the rows; that of a whole round has no member, and takes the index -1."""
    return row.round, -1 if row.node is None else row.node
