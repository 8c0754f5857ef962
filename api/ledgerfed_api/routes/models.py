"""Global models."""

from __future__ import annotations

from typing import Annotated

from fastapi import APIRouter, Path
from fastapi.responses import Response

from ledgerfed.errors import NotFoundError
from ledgerfed.protocol.hashing import from_hex, to_hex
from ledgerfed.protocol.transcript import Phase
from ledgerfed.store.reading import read_round_by_model, read_rounds
from ledgerfed.store.records import RoundRecord
from ledgerfed_api import present
from ledgerfed_api.paging import PageAsked, cut
from ledgerfed_api.replies import reply, reply_live
from ledgerfed_api.risk_figures import model_notes
from ledgerfed_api.routes.parameters import DeskOf, FederationId
from ledgerfed_api.schemas import ModelAnswer, ModelList, ModelSummary
from ledgerfed_api.view import View

router = APIRouter(prefix="/v1/federations/{federation}/models", tags=["models"])
ModelHash = Annotated[str, Path(pattern="^0x[0-9a-fA-F]{64}$", description="The model hash")]


@router.get("", response_model=ModelList, summary="Every model, newest first")
def list_models(desk: DeskOf, federation: FederationId, asked: PageAsked) -> Response:
    """The last one is that of genesis."""
    with desk.look(federation) as view:
        page = cut(
            view,
            desk.cursors,
            asked,
            lambda after, limit: _models(view, int(after[0]) if after else None, limit),
            lambda found: (found.number,),
        )
        items = [
            ModelSummary(
                hash=to_hex(found.model or b""),
                round=found.number,
                base_model=to_hex(found.base_model) if found.number else None,
                finalized=view.is_final(found),
            )
            for found in page.items
        ]
        document = ModelList(items=items, next_cursor=page.next_cursor, next=page.next, meta=view.meta())
        return reply_live(document)


@router.get("/{model_hash}", response_model=ModelAnswer, summary="One model")
def get_model(desk: DeskOf, federation: FederationId, model_hash: ModelHash) -> Response:
    """Coefficients by column, and the exact integers behind them; of a network, tensors and shards."""
    digest = from_hex("the model hash", model_hash.lower())
    with desk.look(federation) as view:
        found = (
            view.genesis_round()
            if digest == view.begun().model
            else read_round_by_model(view.connection, view.id, digest)
        )
        if found is None:
            raise NotFoundError(f"no round of this federation left the model {model_hash}")

        def build() -> ModelAnswer:
            model = present.model(view, found, digest)
            return ModelAnswer(model=model, notes=model_notes(view, found), meta=view.meta(found))

        return reply(view, found, model_hash, "model", build)


def _models(view: View, after: int | None, limit: int) -> list[RoundRecord]:
    """Return the rounds that left a model, newest first, and genesis behind them."""
    if view.state.genesis is None or after == 0:
        return []
    found = read_rounds(view.connection, view.id, after=after, limit=limit, phase=Phase.CERTIFIED)
    return [*found, view.genesis_round()][:limit]
