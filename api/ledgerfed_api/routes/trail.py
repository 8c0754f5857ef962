"""REST routes for the audit trail: every event that the contract emitted, and events and updates as files.

A round leaves three events: `Sealed` has the Merkle root of the members' commitments to their updates,
`Scored` that of the validators' commitments to their scores, and `Certified` the outcome that a quorum
signed. The others record the deployment, aborted rounds, disputes, and changes of members or owner.

`desk.look` opens a `view`, one snapshot of the index that this server keeps of those events. The list keeps
events that a fork of the chain took back, and marks them; the files have only those of the canonical branch.
The routes' docstrings are their descriptions in the OpenAPI document.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from threading import Lock
from typing import Annotated, Any, Literal

from fastapi import APIRouter, Path
from fastapi.responses import Response

from ledgerfed.data.tables.formats.write import Columns, encode_table
from ledgerfed.errors import StoreError
from ledgerfed.protocol.replay.events import LedgerEvent
from ledgerfed.protocol.replay.words import event_columns, namer
from ledgerfed.results.updates import update_columns
from ledgerfed.store.chain_log import canonical_events
from ledgerfed.store.reading import read_trail
from ledgerfed.store.records import TrailRecord
from ledgerfed_api import present
from ledgerfed_api.paging import Key, PageAsked, cut
from ledgerfed_api.query import filter_query
from ledgerfed_api.replies import reply_live, saved_as
from ledgerfed_api.routes.parameters import DeskOf, FederationId, RoundNumber
from ledgerfed_api.routes.updates import FilterAsked
from ledgerfed_api.schemas import Trail
from ledgerfed_api.update_table import read_updates
from ledgerfed_api.view import Desk

router = APIRouter(prefix="/v1/federations/{federation}/audit", tags=["audit"])
Kind = Literal[
    "Genesis",
    "MemberRegistered",
    "MemberLeft",
    "Sealed",
    "Forced",
    "Scored",
    "Certified",
    "Aborted",
    "Disputed",
    "QuorumSigned",
    "EpochProposed",
    "EpochOpened",
    "OwnershipProposed",
    "OwnershipTransferred",
]
KindFilter = Annotated[tuple[Kind, ...], filter_query("Only events of this kind")]
RoundFilter = Annotated[
    tuple[RoundNumber, ...], filter_query("Only events of this round; 0: of none", alias="round")
]
TableEnding = Annotated[Literal["csv", "parquet"], Path(description="The kind of file", examples=["csv"])]
WAIT_SECONDS = 5.0
"""How long a request for a table waits for its turn, before it is told to try again."""
_WRITING = Lock()
"""One table at a time: each holds all its rows in memory, and anybody may ask for it."""
_MEDIA_TYPES = {"csv": "text/csv", "parquet": "application/vnd.apache.parquet"}
_CONTENT = {media_type: {"schema": {"type": "string"}} for media_type in _MEDIA_TYPES.values()}
_FILE: dict[str, Any] = {
    "response_class": Response,
    "responses": {200: {"description": "The file", "content": _CONTENT}},
}
"""How the OpenAPI document describes a route that answers with a table's file, and not with JSON."""


@router.get("/trail", response_model=Trail, summary="Every event, with block, transaction and time")
def list_trail(
    desk: DeskOf,
    federation: FederationId,
    asked: PageAsked,
    kind: KindFilter = (),
    rounds: RoundFilter = (),
) -> Response:
    """Oldest first. What a fork took back is kept and marked; each event carries the transcript after it."""
    with desk.look(federation) as view:

        def read_page(after: Key | None, limit: int) -> Sequence[TrailRecord]:
            return read_trail(
                view.connection,
                view.id,
                after=_decode_key(after),
                limit=limit,
                kind=kind or None,
                round_number=rounds or None,
            )

        page = cut(view, desk.cursors, asked, read_page, key_of=_encode_key)
        items = [present.trail_entry(view, event) for event in page.items]
        document = Trail(items=items, next_cursor=page.next_cursor, next=page.next, meta=view.meta())
        return reply_live(document)


@router.get("/events.{ending}", summary="The same as a table, for spreadsheets and data frames", **_FILE)
def get_event_table(
    desk: DeskOf,
    federation: FederationId,
    ending: TableEnding,
    kind: KindFilter = (),
    rounds: RoundFilter = (),
) -> Response:
    """One row an event: when, in which round, what happened, whom it is about. What forks took back is not
    in it."""

    def is_wanted(event: LedgerEvent) -> bool:
        is_of_kind = not kind or type(event).__name__ in kind
        is_of_round = not rounds or getattr(event, "round", 0) in rounds  # 0 selects the events of no round
        return is_of_kind and is_of_round

    def read_columns() -> Columns:
        with desk.look(federation) as view:
            events = filter(is_wanted, canonical_events(view.connection, view.id))
            # Events are worded by whether updates are hidden, and whether the rounds follow a study's plan.
            return event_columns(events, namer(view.names), hidden=view.is_hidden, planned=view.has_plan)

    return _reply_with_table(desk, federation, "events", ending, read_columns)


@router.get("/updates.{ending}", summary="Every update as a table, for spreadsheets and data frames", **_FILE)
def get_update_table(
    desk: DeskOf, federation: FederationId, ending: TableEnding, filter_in: FilterAsked
) -> Response:
    """The rows of the federation's `updates`, with the same filters, in one file."""

    def read_columns() -> Columns:
        with desk.look(federation) as view:
            return update_columns(read_updates(view, filter_in(view)), namer(view.names))

    return _reply_with_table(desk, federation, "updates", ending, read_columns)


def _reply_with_table(
    desk: Desk, federation: str, stem: str, ending: str, read_columns: Callable[[], Columns]
) -> Response:
    """Answer with a table to download. Its rows are read only once it is this request's turn."""
    if not _WRITING.acquire(timeout=WAIT_SECONDS):
        raise StoreError("other tables are being written; try again in a minute")
    try:
        table = encode_table(f".{ending}", read_columns())
    finally:
        _WRITING.release()
    with desk.look(federation) as view:
        headers = {"Cache-Control": "no-cache", **saved_as(view.download_name(f"{stem}.{ending}"))}
    return Response(table, 200, headers, _MEDIA_TYPES[ending])


def _encode_key(event: TrailRecord) -> Key:
    """Return an event's key for a cursor. It has the block's hash, since forks repeat a block's number."""
    return event.block_number, event.block_hash.hex(), event.log_index


def _decode_key(key: Key | None) -> tuple[int, bytes, int] | None:
    if key is None:
        return None
    number, block_hash, log_index = key
    return int(number), bytes.fromhex(str(block_hash)), int(log_index)
