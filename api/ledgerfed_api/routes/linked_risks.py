"""The risks by the model of a service in the task `linked`, for the callers who get a member's own risks.

They have no certified round, interval or reasons, so they do not fit the answers of `/v1/risks`.
"""

from __future__ import annotations

from datetime import datetime
from math import isnan
from typing import TYPE_CHECKING, Annotated, Final

from fastapi import APIRouter, Body, Request
from fastapi.responses import Response

from ledgerfed.display.notes import Weight, weight_of
from ledgerfed.errors import ConfigurationError, InvalidValueError, NotFoundError
from ledgerfed.protocol.task import LINKED
from ledgerfed.tasks.products import product_in
from ledgerfed_api.guarded_route import GuardedRoute
from ledgerfed_api.own_risks import sent_frames
from ledgerfed_api.replies import JSON
from ledgerfed_api.risk_schemas import MOST_BYTES, LinkedRisk, LinkedRiskAnswer, LinkedRiskRequest
from ledgerfed_api.routes.parameters import DeskOf

if TYPE_CHECKING:
    import pandas as pd

EXAMPLE: Final = {
    "cases": [{"unique_id": "007", "ds": 48}],
    "modalities": {"vitals": [{"unique_id": "007", "ds": 36, "pulse": 104, "breaths": 24}]},
}


def _require_linked(request: Request) -> None:
    if product_in(request.app.state.desk.settings.workspace) != LINKED:
        raise NotFoundError(
            "only the service of a study of the task linked has this, below /studies/NAME; a risk study has "
            "/v1/risks"
        )


class _Private(GuardedRoute):
    most_bytes, remedy, admit = MOST_BYTES, "send fewer cases at a time", _require_linked


router = APIRouter(prefix="/v1/linked-risks", tags=["linked"], route_class=_Private)


@router.post("", response_model=LinkedRiskAnswer, summary="The risks of cases, by the service's model")
def predict_linked_risks(
    desk: DeskOf, asked: Annotated[LinkedRiskRequest, Body(examples=[EXAMPLE])]
) -> Response:
    """Nothing is stored, and no file can be named. Only on the service's machine, or with a service's key."""
    import pandas as pd

    from ledgerfed.tasks.linked.member import open_member

    member = open_member(desk.settings.workspace)
    encodings = member.model().basis.encodings
    if asked.cases is None and asked.modalities is None:
        raise InvalidValueError("the request has neither cases nor modalities; send one of them, or both")
    frames = asked.modalities and sent_frames(encodings, asked.modalities, has_cases=asked.cases is not None)
    cases = None
    if asked.cases is not None:
        cases = pd.DataFrame([case.model_dump(exclude_none=True) for case in asked.cases])
    try:
        predictions = member.predictions(cases, frames or None)
    except (ConfigurationError, NotFoundError) as error:  # such as an encoder's failure
        raise InvalidValueError(str(error)) from error
    answer = LinkedRiskAnswer(
        model=member.model_hash,
        alarms=[note for note in predictions.notes if weight_of(note) is Weight.ALARM],
        notes=[*predictions.notes],
        items=_list_risks(predictions.frame),
    )
    return Response(answer.model_dump_json(), media_type=JSON, headers={"X-Content-Type-Options": "nosniff"})


def _list_risks(frame: pd.DataFrame) -> list[LinkedRisk]:
    risks = []
    for row in frame.to_dict("records"):
        ds, is_known = row.get("ds"), not isnan(row["risk"])
        risk = LinkedRisk(
            unique_id=str(row["unique_id"]),
            ds=ds.isoformat() if isinstance(ds, datetime) else ds,
            risk=row["risk"] if is_known else None,
            score=row["score"] if is_known else None,
            doubts=row["doubts"],
        )
        risks.append(risk)
    return risks
