"""REST routes for a federation that trains a neural network: what it trains, and its certified weights.

A network's model is a small document that names its shards by their hashes. A node keeps only some rounds'
shards. `ledgerfed.results.network` has the figures and notes on the members, such as their harm.

`desk.look` opens a `view`, one snapshot of the index that this server keeps of the chain's events. The
routes' docstrings are their descriptions in the OpenAPI document.
"""

from __future__ import annotations

from dataclasses import asdict
from typing import Final

from fastapi import APIRouter
from fastapi.responses import Response, StreamingResponse

from ledgerfed.errors import NotFoundError
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.model import decode_model
from ledgerfed.protocol.replay.words import namer
from ledgerfed.results.network.checks import warning_document
from ledgerfed_api.networks import design_of, harm_check, has_weights, require_network, training_finish
from ledgerfed_api.replies import reply_live, saved_as
from ledgerfed_api.routes.parameters import DeskOf, FederationId, RoundId
from ledgerfed_api.schemas import Exemption, HarmWarning, Network, NetworkAnswer, NetworkFinish

router = APIRouter(prefix="/v1/federations/{federation}", tags=["networks"])
_BYTES: Final = "application/octet-stream"


@router.get("/network", response_model=NetworkAnswer, summary="What is trained, and how")
def get_network(desk: DeskOf, federation: FederationId) -> Response:
    """Tensors and settings in force, warnings of harm, what an audit covers, and whether it is finished."""
    with desk.look(federation) as view:
        newest_epoch = len(view.state.epochs) - 1  # an epoch is a run of rounds with the same configuration
        design = design_of(view, newest_epoch)
        pinned = design.basis.pinned and to_hex(design.basis.pinned)  # the hash of frozen weights, if any
        network = Network.model_validate(design.document() | {"pinned": pinned})
        finish = None
        if (ended := training_finish(view)) is not None:
            finish = NetworkFinish(round=ended.round, best_round=ended.best_round, reason=ended.words)
        check = harm_check(view, namer(view.names))
        warnings = [warning_document(warning, view.name(warning.index)) for warning in check.warnings]
        answer = NetworkAnswer(
            network=network,
            finish=finish,
            warnings=[HarmWarning(**warning) for warning in warnings],
            cautions=[*check.cautions],
            exemptions=[Exemption(**view.named(asdict(exemption))) for exemption in check.exemptions],
            meta=view.meta(),
        )
        return reply_live(answer)


@router.get(
    "/rounds/{round_id}/weights",
    response_class=StreamingResponse,
    responses={200: {"content": {_BYTES: {"schema": {"type": "string", "format": "binary"}}}}},
    summary="The weights that the round certified, as safetensors",
)
def get_weights(desk: DeskOf, federation: FederationId, round_id: RoundId) -> Response:
    """While the model's shards are here: a node keeps those of genesis and of the newest rounds."""
    from ledgerfed.tasks.network.clients.export import safetensors_pieces

    with desk.look(federation) as view:
        basis, record = require_network(view), view.round(round_id)
        if record.model is None:
            raise NotFoundError(f"round {record.number} left no model; see rounds/latest/weights")
        model = decode_model(view.store.blobs.get(record.model))
        if not has_weights(view, model):
            raise NotFoundError(
                f"the shards of round {record.number} are not here; `ledgerfed audit verify BUNDLE --weights "
                f"model.safetensors --round {record.number}` computes them from an audit bundle"
            )
        saved = view.download_name(f"round-{record.number}.safetensors")
    headers = {
        **saved_as(saved),
        "ETag": f'"{to_hex(record.model)}.{record.number}"',
        "Cache-Control": "no-cache",
    }
    pieces = safetensors_pieces(basis, model, desk.store.blobs.get, round_number=record.number)
    return StreamingResponse(pieces, 200, headers, _BYTES)
