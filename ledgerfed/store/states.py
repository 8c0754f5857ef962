"""Keeps the states of the indexed federations in memory, so that each event is replayed once."""

from __future__ import annotations

from collections import defaultdict, deque
from functools import partial
from threading import Lock
from typing import Final

from sqlalchemy import Connection

from ledgerfed.protocol.replay import FederationState, apply
from ledgerfed.store.chain_log import canonical_block, canonical_events
from ledgerfed.store.records import Checkpoint, FederationRecord

KEPT: Final = 4
"""So many states of a federation are kept: whoever began to read before the newest block needs the last."""


class States:
    """The states after the stored events; safe to share between threads."""

    def __init__(self) -> None:
        self._lock = Lock()
        self._kept: dict[int, deque[FederationState]] = defaultdict(partial(deque, maxlen=KEPT))

    def read(
        self, connection: Connection, record: FederationRecord, reached: Checkpoint | None
    ) -> FederationState:
        """Return a federation's state at its checkpoint.

        Raises:
            VerificationError: a stored event was removed or changed.
        """
        state = FederationState(record.federation, contract=record.contract)
        if reached is None:
            return state
        with self._lock:
            kept = self._kept[record.id]
            newest_first = sorted(kept, key=lambda found: -found.block)
            state = next((found for found in newest_first if _stands(connection, record, found)), state)
            if state.block_hash == reached.hash:
                return state
            for event in canonical_events(connection, record.id, after=state.block):
                state = apply(state, event)
            state = state.seen(reached.number, reached.hash)
            kept.appendleft(state)
            return state

    def keep(self, record: FederationRecord, state: FederationState) -> None:
        """Keep the state at a checkpoint that was just written."""
        with self._lock:
            self._kept[record.id].appendleft(state)

    def forget(self, record: FederationRecord) -> None:
        """Replay a federation's events anew, since some were added to earlier blocks."""
        with self._lock:
            self._kept[record.id].clear()


def _stands(connection: Connection, record: FederationRecord, state: FederationState) -> bool:
    """Return whether the block after which the state was is indexed, and no fork removed it."""
    block = canonical_block(connection, record.id, state.block)
    return block is not None and block.hash == state.block_hash
