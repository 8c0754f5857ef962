"""REST routes for the results of a federation, whatever its task: all tables, or one as JSON or CSV.

`desk.look` opens a `view`, one snapshot of the index that this server keeps of the chain's events.
`results_of` gives the newest certified round, its tables as the caller may see them, and for statistics the
`study`, the state of its plan of analyses. The routes' docstrings are their descriptions in the OpenAPI
document.
"""

from __future__ import annotations

from typing import Annotated

from fastapi import APIRouter, Path, Request
from fastapi.responses import Response

from ledgerfed.errors import NotFoundError
from ledgerfed.results.csv_tables import csv_of
from ledgerfed_api.backlog_notice import backlog_concern
from ledgerfed_api.paging import WholeAsked, cut_in_order
from ledgerfed_api.replies import reply_live, saved_as
from ledgerfed_api.result_schemas import Result, ResultAnswer, ResultList
from ledgerfed_api.routes.parameters import DeskOf, FederationId
from ledgerfed_api.studies import awaited, results_of
from ledgerfed_api.validations import TAKES_EXACT

router = APIRouter(prefix="/v1/federations/{federation}/results", tags=["results"], dependencies=TAKES_EXACT)
ResultId = Annotated[
    str, Path(description="A table's id, or its name if that has no / and no .csv", examples=["table1"])
]


@router.get("", response_model=ResultList, summary="All tables of results")
def list_results(desk: DeskOf, federation: FederationId, asked: WholeAsked, request: Request) -> Response:
    """The newest certified tables; of a plan also how far it is, the members' sizes, and who is awaited.

    Statistics are redacted and rounded. `exact=true` gives all figures to the member and to a key for exact
    totals; any other key gets no result that is held. The member also gets the tables that only it knows.
    """
    with desk.look(federation) as view:
        record, results, study = results_of(view, request)
        document = results.document()
        if backlog := backlog_concern(desk.settings.workspace):  # this site's results are out of date
            document["notes"] = [backlog.what, *document["notes"]]
        page = cut_in_order(view, desk.cursors, asked, document.pop("results"), str(record.number))
        return reply_live(
            ResultList(
                round=record.number,
                awaited=(awaited_nodes := awaited(view, study)),
                awaited_members=None if awaited_nodes is None else [*map(view.name, awaited_nodes)],
                items=[*page.items],
                next_cursor=page.next_cursor,
                next=page.next,
                meta=view.meta(),
                **document,
            )
        )


@router.get(
    "/{result_id}.csv",
    response_class=Response,
    responses={200: {"description": "The file", "content": {"text/csv": {"schema": {"type": "string"}}}}},
    summary="One table, for spreadsheets and data frames",
)
def get_result_table(
    desk: DeskOf, federation: FederationId, result_id: ResultId, request: Request
) -> Response:
    """UTF-8, with all digits. An apostrophe stands before text that would start a formula."""
    with desk.look(federation) as view:
        _, results, _ = results_of(view, request)
        stem, table = results.named(result_id)
        saved = view.download_name(f"{stem}.csv")
    if not table.rows:
        raise NotFoundError(table.why_empty)
    headers = {
        "Cache-Control": "no-cache",
        **saved_as(saved),
        "X-Content-Type-Options": "nosniff",
    }
    return Response(csv_of(table), 200, headers, "text/csv")


@router.get("/{result_id}", response_model=ResultAnswer, summary="One table")
def get_result(desk: DeskOf, federation: FederationId, result_id: ResultId, request: Request) -> Response:
    """Its rows and notes; while it runs or if it failed, its status and no rows."""
    with desk.look(federation) as view:
        record, results, _ = results_of(view, request)
        stem, table = results.named(result_id)
        result = Result(id=stem, **table.document())
        return reply_live(ResultAnswer(round=record.number, result=result, meta=view.meta()))
