"""REST routes for a federation's global models: their list, and one model by its hash.

Each certified round leaves one model. The genesis model is shown as that of a round 0. The chain holds only a
model's hash; its numbers come from this server's store.

`desk.look` opens a `view`, one snapshot of the index that this server keeps of the chain's events, and `cut`
takes the page that was `asked` for. `reply` stores the bytes of an answer once neither a fork nor a dispute
can undo its round, and calls `build` only if it has none. `reply_live` stores nothing. An answer's `meta`
says up to which block it holds, and whether it is final.

The routes' docstrings are their descriptions in the OpenAPI document.
"""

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
from ledgerfed_api.paging import Key, PageAsked, cut
from ledgerfed_api.patterns import HASH_PATTERN
from ledgerfed_api.replies import reply, reply_live
from ledgerfed_api.risk_figures import model_notes
from ledgerfed_api.routes.parameters import DeskOf, FederationId
from ledgerfed_api.schemas import ModelAnswer, ModelList, ModelSummary
from ledgerfed_api.view import View

router = APIRouter(prefix="/v1/federations/{federation}/models", tags=["models"])
ModelHash = Annotated[str, Path(pattern=HASH_PATTERN, description="The model hash")]


@router.get("", response_model=ModelList, summary="Every model, newest first")
def list_models(desk: DeskOf, federation: FederationId, asked: PageAsked) -> Response:
    """The last one is that of genesis."""
    with desk.look(federation) as view:

        def read_page(after: Key | None, limit: int) -> list[RoundRecord]:
            last_shown = int(after[0]) if after else None
            return _read_rounds_with_models(view, last_shown, limit)

        page = cut(view, desk.cursors, asked, read_page, key_of=lambda record: (record.number,))
        items = [
            ModelSummary(
                hash=to_hex(record.model or b""),
                round=record.number,
                base_model=to_hex(record.base_model) if record.number else None,  # what it was trained from
                finalized=view.is_final(record),
            )
            for record in page.items
        ]
        document = ModelList(items=items, next_cursor=page.next_cursor, next=page.next, meta=view.meta())
        return reply_live(document)


@router.get("/{model_hash}", response_model=ModelAnswer, summary="One model")
def get_model(desk: DeskOf, federation: FederationId, model_hash: ModelHash) -> Response:
    """Coefficients by column, and the exact integers behind them; of a network, tensors and shards."""
    digest = from_hex("the model hash", model_hash.lower())
    with desk.look(federation) as view:
        is_genesis = digest == view.begun().model  # `begun` gives the event of the deployment
        record = view.genesis_round() if is_genesis else read_round_by_model(view.connection, view.id, digest)
        if record is None:
            raise NotFoundError(f"no round of this federation left the model {model_hash}")

        def build() -> ModelAnswer:
            model = present.model(view, record, digest)
            return ModelAnswer(model=model, notes=model_notes(view, record), meta=view.meta(record))

        return reply(view, record, model_hash, "model", build)


def _read_rounds_with_models(view: View, last_shown: int | None, limit: int) -> list[RoundRecord]:
    """Return the certified rounds before round `last_shown`, newest first, and genesis behind them."""
    if view.state.genesis is None or last_shown == 0:  # nothing is indexed yet, or the list has ended
        return []
    certified = read_rounds(view.connection, view.id, after=last_shown, limit=limit, phase=Phase.CERTIFIED)
    return [*certified, view.genesis_round()][:limit]
