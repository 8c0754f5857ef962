"""REST routes for who governs a federation: its epochs, its owner, and the faults that were proven.

Epochs are numbered from 0. A change of members, committee or configuration is first proposed, which the owner
may do alone, and then opens the next epoch. The faults are those of the disputes that the contract has
accepted (`ledgerfed.protocol.transition`).

`desk.look` opens a `view`, one snapshot of the index that this server keeps of the chain's events. Its
`state` is the contract's, replayed from those events; `state.genesis` is None until the deployment is
indexed. `present` turns a part of it into the schema of the answer, and `cut_list` takes the page that was
`asked` for. Every answer can change, so none is stored (`reply_live`).

The routes' docstrings are their descriptions in the OpenAPI document.
"""

from __future__ import annotations

from typing import Annotated

from fastapi import APIRouter, Path
from fastapi.responses import Response

from ledgerfed.errors import NotFoundError
from ledgerfed_api import present_epochs as present
from ledgerfed_api.paging import PageAsked, cut_list
from ledgerfed_api.patterns import EPOCH_PATTERN
from ledgerfed_api.query import filter_query
from ledgerfed_api.replies import reply_live
from ledgerfed_api.routes.parameters import DeskOf, FederationId, RoundNumber
from ledgerfed_api.schemas import DisputeList, EpochAnswer, EpochList, OwnerAnswer

router = APIRouter(prefix="/v1/federations/{federation}")
EpochId = Annotated[
    str,
    Path(pattern=EPOCH_PATTERN, description="A number, or head for the present one", examples=["0"]),
]
RoundFilter = Annotated[
    tuple[RoundNumber, ...], filter_query("Only faults that belong to this round", alias="round")
]


@router.get("/epochs", response_model=EpochList, summary="Epochs, newest first", tags=["epochs"])
def list_epochs(desk: DeskOf, federation: FederationId, asked: PageAsked) -> Response:
    """Each with its committee and what it changed, and what is announced for the next one."""
    with desk.look(federation) as view:
        epochs = view.state.epochs[::-1] if view.state.genesis else ()
        # The keys of a list must ascend, and this one has the newest first.
        page = cut_list(view, desk.cursors, asked, epochs, key_of=lambda epoch: (-epoch.number,))
        document = EpochList(
            items=[present.epoch(view, epoch) for epoch in page.items],
            proposal=present.proposal(view.state, view.name),
            next_cursor=page.next_cursor,
            next=page.next,
            meta=view.meta(),
        )
        return reply_live(document)


@router.get("/epochs/{epoch_id}", response_model=EpochAnswer, summary="One epoch", tags=["epochs"])
def get_epoch(desk: DeskOf, federation: FederationId, epoch_id: EpochId) -> Response:
    """Its committee by seat, its configuration, what it changed and who was removed in it."""
    with desk.look(federation) as view:
        number = view.state.epoch.number if epoch_id == "head" else int(epoch_id)
        if number >= len(view.state.epochs) or view.state.genesis is None:
            raise NotFoundError(f"epoch {epoch_id} is not known here; ask for head to see the present one")
        epoch = present.epoch(view, view.state.epochs[number])
        return reply_live(EpochAnswer(epoch=epoch, meta=view.meta()))


@router.get("/owner", response_model=OwnerAnswer, summary="Who may propose epochs", tags=["epochs"])
def get_owner(desk: DeskOf, federation: FederationId) -> Response:
    """And who may take over. No call of an owner moves a phase."""
    with desk.look(federation) as view:
        return reply_live(OwnerAnswer(owner=present.owner(view.state), meta=view.meta()))


@router.get("/disputes", response_model=DisputeList, summary="Faults that were proven", tags=["disputes"])
def list_disputes(
    desk: DeskOf,
    federation: FederationId,
    asked: PageAsked,
    rounds: RoundFilter = (),
) -> Response:
    """Oldest first, each with its culprits and what it led to."""
    with desk.look(federation) as view:
        numbered = enumerate(view.state.disputes, 1)
        wanted = [
            (number, dispute) for number, dispute in numbered if not rounds or dispute.event.round in rounds
        ]
        page = cut_list(view, desk.cursors, asked, wanted, key_of=lambda pair: (pair[0],))
        document = DisputeList(
            items=[present.dispute(view, number, dispute) for number, dispute in page.items],
            next_cursor=page.next_cursor,
            next=page.next,
            meta=view.meta(),
        )
        return reply_live(document)
