"""Nodes and their reputation."""

from __future__ import annotations

from typing import Annotated

from fastapi import APIRouter, Query
from fastapi.responses import Response

from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.store.reading import last_reputation_round, read_reputation_history, read_reputations
from ledgerfed.store.records import ReputationRecord
from ledgerfed_api import present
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
_LAST = (1 << 32) - 1


@router.get("", response_model=NodeList, summary="The registry")
def list_nodes(desk: DeskOf, federation: FederationId, asked: PageAsked) -> Response:
    """In registry order, with the nodes that left, each with its keys and its newest reputation."""
    with desk.look(federation) as view:
        latest = _latest_reputations(view)
        page = cut_list(view, desk.cursors, asked, range(len(view.state.members)), lambda node: (node,))
        document = NodeList(
            items=[_node(view, index, latest.get(index)) for index in page.items],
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
        latest = _latest_reputations(view).get(index)
        return reply_live(NodeAnswer(node=_node(view, index, latest), meta=view.meta()))


@router.get(
    "/{node}/reputation", response_model=ReputationList, summary="A node's reputation, round by round"
)
def list_reputations(
    desk: DeskOf,
    federation: FederationId,
    node: NodeId,
    asked: PageAsked,
    first: Annotated[int, Query(alias="from", ge=0, le=_LAST, description="First round; 0 is genesis")] = 0,
    last: Annotated[int, Query(alias="to", ge=0, le=_LAST, description="Last round")] = _LAST,
) -> Response:
    """Oldest first; a round that was aborted leaves no entry, because it changes no reputation."""
    with desk.look(federation) as view:
        index = member_of(view, node)
        page = cut(
            view,
            desk.cursors,
            asked,
            lambda after, limit: read_reputation_history(
                view.connection,
                view.id,
                index,
                first=max(first, int(after[0]) + 1 if after else 0),
                last=last,
                limit=limit,
            ),
            lambda record: (record.round,),
        )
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
        found = newest_statement(view, index)
        statement = None
        if found is not None:
            number, said = found
            signature = to_hex(said.signature)
            statement = Statement(round=number, answers=Answers(**said.answers), signature=signature)
        return reply_live(
            StatementAnswer(node=index, member=view.name(index), statement=statement, meta=view.meta())
        )


def _latest_reputations(view: View) -> dict[int, ReputationRecord]:
    newest = last_reputation_round(view.connection, view.id, _LAST)
    if newest is None:
        return {}
    return {record.node: record for record in read_reputations(view.connection, view.id, newest)}


def _node(view: View, index: int, latest: ReputationRecord | None) -> Node:
    state, committee = view.state, view.state.committee
    keys = [(epoch, address) for epoch, address in state.keys_of(index) if address != VACANT]
    last, address = state.keys_of(index)[-1]
    return Node(
        index=index,
        name=view.name(index),
        address=to_hex(keys[-1][1]),
        joined=keys[0][0],
        left=last if address == VACANT else None,
        seat=committee.index(index) if index in committee else None,
        removed=index in state.convicted,
        keys=[Key(epoch=epoch, address=to_hex(address)) for epoch, address in keys],
        reputation=None if latest is None else present.reputation(latest),
    )
