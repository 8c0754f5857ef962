"""The REST route for a member's learning curves: what its own client has measured in each round.

In a federation that trains a neural network, the *client* is the member's own model and training loop, as in
Flower. Its `fit` and `evaluate` return metrics, which the node keeps in its directory. They are not on the
chain, so the path names no federation: `desk.newest` opens a `view` of the one that this server shows.

The docstrings of the route and of the schemas are their descriptions in the OpenAPI document.
"""

from __future__ import annotations

from typing import Annotated, Literal

from fastapi import APIRouter, Query
from fastapi.responses import Response
from pydantic import Field

from ledgerfed.protocol.hashing import to_hex
from ledgerfed.store.round_metrics import STAGES, RoundMetrics, in_json
from ledgerfed_api.networks import require_network
from ledgerfed_api.own_metrics import metrics_of
from ledgerfed_api.paging import Key, PageAsked, cut_list
from ledgerfed_api.query import filter_query
from ledgerfed_api.replies import JSON
from ledgerfed_api.routes.parameters import DeskOf
from ledgerfed_api.schemas import Hash, Page, Schema
from ledgerfed_api.view import View

router = APIRouter(tags=["networks"])
Stage = Literal["fit", "evaluate"]


class HistoryItem(Schema):
    """What a member's client returned from one call."""

    round: int = Field(description="In which `fit` began, or whose certified model `evaluate` measured")
    stage: Stage
    node: int = Field(description="The member's registry index; only a simulation has more than one")
    member: str | None
    model: Hash = Field(description="The model that `fit` began from, or that `evaluate` measured")
    examples: int
    metrics: dict[str, float | Literal["NaN", "Infinity", "-Infinity"]] = Field(
        description="By the client's names; `loss` is the one that `evaluate` returns"
    )


class History(Page):
    """The member's metrics, oldest first."""

    items: list[HistoryItem]
    notes: list[str] = Field(description="What could not be read")


@router.get("/v1/history", response_model=History, summary="The metrics of the member's client, by round")
def list_history(
    desk: DeskOf,
    asked: PageAsked,
    stage: Annotated[tuple[Stage, ...], filter_query("Only this stage")] = (),
    first: Annotated[int, Query(ge=0, lt=1 << 32, description="Only from this round on")] = 0,
) -> Response:
    """Of `fit`, and of `evaluate` on each certified model. Only on its machine, or with a service's key."""
    with desk.newest() as view:
        require_network(view)
        metrics = metrics_of(view)
        stages = stage or STAGES
        wanted = [entry for entry in metrics.entries if entry.stage in stages and entry.round >= first]
        page = cut_list(view, desk.cursors, asked, wanted, _entry_key)
        answer = History(
            items=[_present_entry(view, entry) for entry in page.items],
            notes=[*metrics.notes],
            next_cursor=page.next_cursor,
            next=page.next,
            meta=view.meta(),
        )
    return Response(answer.model_dump_json(), media_type=JSON)


def _entry_key(entry: RoundMetrics) -> Key:
    """Return what orders the entries, and so marks where a page has ended."""
    return entry.round, STAGES.index(entry.stage), entry.member


def _present_entry(view: View, entry: RoundMetrics) -> HistoryItem:
    return HistoryItem.model_validate(
        {
            "round": entry.round,
            "stage": entry.stage,
            "node": entry.member,
            "member": view.name(entry.member),
            "model": to_hex(entry.model),
            "examples": entry.examples,
            "metrics": {name: in_json(value) for name, value in entry.values.items()},
        }
    )
