"""REST routes for a federation's members, here called nodes: their keys, reputations and statements.

A member keeps its index in the contract's registry for good: it may change its key with a new epoch, and once
it has left, the index holds VACANT. Each certified round gives every member a new reputation, which weights
its later updates and scores.

`desk.look` opens a `view`, one snapshot of the index that this server keeps of the chain's events, and a
`cut` function takes the page that was `asked` for. Every answer can change with the next round, so none is
stored (`reply_live`). The routes' docstrings are their descriptions in the OpenAPI document.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Annotated

from fastapi import APIRouter, Query
from fastapi.responses import Response

from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.store.reading import last_reputation_round, read_reputation_history, read_reputations
from ledgerfed.store.records import ReputationRecord
from ledgerfed_api import paging, present
from ledgerfed_api.member_models import newest_model
from ledgerfed_api.paging import PageAsked, cut, cut_list
from ledgerfed_api.replies import reply_live
from ledgerfed_api.routes.parameters import DeskOf, FederationId, NodeId, member_of
from ledgerfed_api.schemas import (
    Answers,
    Key,
    Node,
    NodeAnswer,
    NodeList,
    ReputationList,
    Statement,
    StatementAnswer,
)
from ledgerfed_api.statements import newest_statement
from ledgerfed_api.view import View

router = APIRouter(prefix="/v1/federations/{federation}/nodes", tags=["nodes"])
_LAST_ROUND = (1 << 32) - 1
"""The greatest round number that a query may name; as a bound, it means "up to the newest round"."""


@router.get("", response_model=NodeList, summary="The registry")
def list_nodes(desk: DeskOf, federation: FederationId, asked: PageAsked) -> Response:
    """In registry order, with the nodes that left, each with its keys and its newest reputation."""
    with desk.look(federation) as view:
        latest = _read_latest_reputations(view)
        indices = range(len(view.state.members))
        page = cut_list(view, desk.cursors, asked, indices, key_of=lambda index: (index,))
        document = NodeList(
            items=[_present_node(view, index, latest.get(index)) for index in page.items],
            next_cursor=page.next_cursor,
            next=page.next,
            meta=view.meta(),
        )
        return reply_live(document)


@router.get("/{node}", response_model=NodeAnswer, summary="One node")
def get_node(desk: DeskOf, federation: FederationId, node: NodeId) -> Response:
    """By registry index, by name, or by any key that it had."""
    with desk.look(federation) as view:
        index = member_of(view, node)
        latest = _read_latest_reputations(view).get(index)
        return reply_live(NodeAnswer(node=_present_node(view, index, latest), meta=view.meta()))


@router.get(
    "/{node}/reputation", response_model=ReputationList, summary="A node's reputation, round by round"
)
def list_reputations(
    desk: DeskOf,
    federation: FederationId,
    node: NodeId,
    asked: PageAsked,
    first: Annotated[
        int, Query(alias="from", ge=0, le=_LAST_ROUND, description="First round; 0 is genesis")
    ] = 0,
    last: Annotated[int, Query(alias="to", ge=0, le=_LAST_ROUND, description="Last round")] = _LAST_ROUND,
) -> Response:
    """Oldest first; a round that was aborted leaves no entry, because it changes no reputation."""
    with desk.look(federation) as view:
        index = member_of(view, node)

        def read_page(after: paging.Key | None, limit: int) -> Sequence[ReputationRecord]:
            start = max(first, int(after[0]) + 1) if after else first
            return read_reputation_history(
                view.connection, view.id, index, first=start, last=last, limit=limit
            )

        page = cut(view, desk.cursors, asked, read_page, key_of=lambda record: (record.round,))
        document = ReputationList(
            node=index,
            member=view.name(index),
            items=[present.reputation(record) for record in page.items],
            next_cursor=page.next_cursor,
            next=page.next,
            meta=view.meta(),
        )
        return reply_live(document)


@router.get("/{node}/statement", response_model=StatementAnswer, summary="What a node's member says")
def get_statement(desk: DeskOf, federation: FederationId, node: NodeId) -> Response:
    """About purpose, data, people and limits. Signed and bound to the ledger, but not proved."""
    with desk.look(federation) as view:
        index = member_of(view, node)
        statement = None
        # A statement is a member's signed answers about itself; it may have made several, or none.
        if (newest := newest_statement(view, index)) is not None:
            round_number, signed = newest
            statement = Statement(
                round=round_number, answers=Answers(**signed.answers), signature=to_hex(signed.signature)
            )
        return reply_live(
            StatementAnswer(node=index, member=view.name(index), statement=statement, meta=view.meta())
        )


def _read_latest_reputations(view: View) -> dict[int, ReputationRecord]:
    """Return the newest reputations that the index has, by registry index."""
    newest = last_reputation_round(view.connection, view.id, _LAST_ROUND)
    if newest is None:
        return {}
    return {record.node: record for record in read_reputations(view.connection, view.id, newest)}


def _present_node(view: View, index: int, latest: ReputationRecord | None) -> Node:
    """Return the member with a registry index; `latest` is its newest reputation, if it has one yet."""
    state, committee = view.state, view.state.committee
    history = state.keys_of(index)  # each address with the first epoch that had it
    keys = [(epoch, address) for epoch, address in history if address != VACANT]
    first_epoch, _ = keys[0]
    _, newest_key = keys[-1]
    changed_in, present_entry = history[-1]
    model = newest_model(view, index)
    return Node(
        index=index,
        name=view.name(index),
        address=to_hex(newest_key),
        joined=first_epoch,
        left=changed_in if present_entry == VACANT else None,
        seat=committee.index(index) if index in committee else None,
        removed=index in state.convicted,  # for a fault that was proved to the contract
        keys=[Key(epoch=epoch, address=to_hex(address)) for epoch, address in keys],
        reputation=None if latest is None else present.reputation(latest),
        family=None if model is None else model.family,
        family_words=None if model is None or model.family is None else model.family_words,
        modalities=None if model is None else [*model.modalities],
    )
