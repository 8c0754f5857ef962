"""The REST route that streams the contract's events as they happen (server-sent events).

Each listener reads the server's index from its *place* on: the block number, block hash and log index of the
last event that it was sent. It then sleeps until the `Bell` rings or a short time has passed. The route's
docstring is its description in the OpenAPI document.
"""

from __future__ import annotations

import asyncio
import json
import time
from collections.abc import AsyncIterator
from contextlib import suppress
from typing import Annotated, Final

from fastapi import APIRouter, Header, Request
from fastapi.responses import StreamingResponse
from starlette.concurrency import run_in_threadpool

from ledgerfed.errors import StoreError
from ledgerfed.store.reading import read_trail
from ledgerfed.store.records import Checkpoint
from ledgerfed_api import present
from ledgerfed_api.event_names import EventPlace, event_name, event_place
from ledgerfed_api.routes.parameters import DeskOf, FederationId
from ledgerfed_api.view import Desk

router = APIRouter(prefix="/v1/federations/{federation}", tags=["audit"])
LOOK_SECONDS: Final = 0.5
"""So often every listener looks into the index, if nobody rings the bell before."""
SILENCE_SECONDS: Final = 15.0
"""After so long without a word a comment goes out, so that no proxy closes the connection."""
MOST: Final = 100
"""How many may listen at once."""
_STREAM = "text/event-stream"
_UNBUFFERED: Final = {"Cache-Control": "no-cache", "X-Accel-Buffering": "no"}
"""Without the second header, nginx holds events back until its buffer is full."""


class Bell:
    """Wakes all who listen, from any thread: the index may have something new."""

    def __init__(self) -> None:
        self._asleep: set[tuple[asyncio.AbstractEventLoop, asyncio.Event]] = set()

    def ring(self) -> None:
        """Wake them."""
        for loop, event in self._asleep.copy():
            with suppress(RuntimeError):  # the server has just ended
                loop.call_soon_threadsafe(event.set)

    async def sleep(self, seconds: float) -> None:
        """Return when the bell rings, or after some seconds."""
        place = (asyncio.get_running_loop(), asyncio.Event())
        self._asleep.add(place)
        try:
            async with asyncio.timeout(seconds):
                await place[1].wait()
        except TimeoutError:
            pass
        finally:
            self._asleep.discard(place)


@router.get(
    "/events",
    response_class=StreamingResponse,
    responses={200: {"content": {_STREAM: {"schema": {"type": "string"}}}}},
    summary="Events as they happen",
)
async def listen_to_events(
    request: Request,
    desk: DeskOf,
    federation: FederationId,
    last_event_id: Annotated[
        str | None, Header(description="The id of the last event that was heard; the stream goes on after it")
    ] = None,
) -> StreamingResponse:
    """`ledger` holds an event as the audit trail has it, `block` the newest block that is indexed.

    Without Last-Event-ID the stream begins now.
    """
    after = None if last_event_id is None else event_place(last_event_id)
    await run_in_threadpool(_look, desk, federation, after)  # an unknown federation is said before it begins
    state = request.app.state
    if getattr(state, "listeners", 0) >= MOST:
        raise StoreError(f"{MOST} clients listen already; try again later")
    return StreamingResponse(
        _stream(request, desk, federation, after), media_type=_STREAM, headers=_UNBUFFERED
    )


async def _stream(
    request: Request, desk: Desk, federation: str, after: EventPlace | None
) -> AsyncIterator[str]:
    state = request.app.state
    state.listeners = getattr(state, "listeners", 0) + 1
    reached: Checkpoint | None = None
    last_sent = time.monotonic()
    try:
        while not getattr(state, "closing", False) and not await request.is_disconnected():
            indexed, after, lines = await run_in_threadpool(_look, desk, federation, after)
            if indexed != reached and indexed is not None:
                reached = indexed
                block = {"number": indexed.number, "head": indexed.head, "finalized": indexed.finalized}
                lines.append(f"event: block\ndata: {json.dumps(block)}\n\n")
            if not lines and time.monotonic() - last_sent >= SILENCE_SECONDS:
                lines = [": still here\n\n"]
            if lines:
                last_sent = time.monotonic()
                yield "".join(lines)
            await state.bell.sleep(LOOK_SECONDS)
    finally:
        state.listeners -= 1


def _look(
    desk: Desk, federation: str, after: EventPlace | None
) -> tuple[Checkpoint | None, EventPlace | None, list[str]]:
    """Return how far the index is, and the events behind a place; without one, the newest place."""
    with desk.look(federation) as view:
        reached = view.reached
        if after is None:
            start = -1 if reached is None else reached.number
            return reached, (start, b"\xff" * 32, 1 << 30), []  # it sorts after every event of that block
        events = read_trail(view.connection, view.id, after=after, limit=200)
        lines = []
        for event in events:
            after = (event.block_number, event.block_hash, event.log_index)
            entry = present.trail_entry(view, event).model_dump_json()
            lines.append(f"id: {event_name(event)}\nevent: ledger\ndata: {entry}\n\n")
        return reached, after, lines
