"""The results of a federation that runs a plan of analyses.

Internal: it may change in any release.
"""

from __future__ import annotations

from typing import Annotated
from urllib.parse import quote

from fastapi import APIRouter, Depends, Path, Request
from fastapi.responses import Response

from ledgerfed.errors import NotFoundError
from ledgerfed.measures.study_csv import csv_of
from ledgerfed.measures.study_text import without_rows
from ledgerfed.replay.words import namer
from ledgerfed_api.access import reads_released
from ledgerfed_api.paging import WholeAsked, cut_in_order
from ledgerfed_api.replies import reply_live
from ledgerfed_api.result_schemas import Result, ResultAnswer, ResultList
from ledgerfed_api.routes.parameters import DeskOf, FederationId
from ledgerfed_api.studies import awaited, study_of

router = APIRouter(prefix="/v1/federations/{federation}/results", tags=["results"])
ResultId = Annotated[
    str, Path(description="An analysis' id, or its name if that has no / and no .csv", examples=["table1"])
]


def _is_released(request: Request, desk: DeskOf) -> bool:
    return reads_released(request, desk.settings.workspace)


IsReleased = Annotated[bool, Depends(_is_released)]


@router.get("", response_model=ResultList, summary="All analyses, and how far the plan is")
def list_results(
    desk: DeskOf, federation: FederationId, asked: WholeAsked, is_released: IsReleased
) -> Response:
    """The newest certified tables, the members' sizes, and who is awaited.

    They are exact for the member and for a key for exact totals, and released for any other key.
    """
    with desk.look(federation) as view:
        found, study = study_of(view, is_released=is_released)
        document = study.document(namer(view.names))
        page = cut_in_order(view, desk.cursors, asked, document.pop("results"), str(found.number))
        return reply_live(
            ResultList(
                round=found.number,
                awaited=awaited(view, study),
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
    summary="One analysis as a table, for spreadsheets and data frames",
)
def get_result_table(
    desk: DeskOf, federation: FederationId, result_id: ResultId, is_released: IsReleased
) -> Response:
    """UTF-8, with all digits. An apostrophe stands before text that would start a formula."""
    with desk.look(federation) as view:
        stem, shown = study_of(view, is_released=is_released)[1].table(result_id, namer(view.names))
    if not shown.rows:
        raise NotFoundError(without_rows(shown))
    headers = {
        "Cache-Control": "no-cache",
        "Content-Disposition": f"attachment; filename*=UTF-8''{quote(stem)}.csv",
        "X-Content-Type-Options": "nosniff",
    }
    return Response(csv_of(shown), 200, headers, "text/csv")


@router.get("/{result_id}", response_model=ResultAnswer, summary="One analysis")
def get_result(
    desk: DeskOf, federation: FederationId, result_id: ResultId, is_released: IsReleased
) -> Response:
    """Its rows and notes; while it runs or if it failed, its status and no rows."""
    with desk.look(federation) as view:
        found, study = study_of(view, is_released=is_released)
        stem, shown = study.table(result_id, namer(view.names))
        result = Result(id=stem, **shown.document())
        return reply_live(ResultAnswer(round=found.number, result=result, meta=view.meta()))
