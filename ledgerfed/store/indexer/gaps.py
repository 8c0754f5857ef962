"""Reads indexed blocks again, and adds the events that an endpoint had left out.

Rules:
- events are only added, so an answer that leaves out others does no harm, and final blocks stay final;
- nothing is added from another branch than the indexed one, or unless all events together replay.

Internal: it may change in any release.
"""

from __future__ import annotations

from sqlalchemy import Connection

from ledgerfed.ledger.following import Block
from ledgerfed.ledger.reader import LedgerReader
from ledgerfed.store import Store, chain_log
from ledgerfed.store.indexer import projector
from ledgerfed.store.records import FederationRecord


def fill_gaps(store: Store, source: LedgerReader, record: FederationRecord, *, whole: bool) -> int:
    """Return how many events were added: from the last stored event on, or in the `whole` history.

    Raises:
        VerificationError: the events do not fit to the stored ones; nothing was added.
    """
    with store.database.read() as connection:
        reached = chain_log.checkpoint(connection, record.id)
        newest = max(_places(connection, record), default=None)
    if reached is None:
        return 0
    first = record.first_block if whole or newest is None else newest[0]
    told = [block for found in source.ranges(first, reached.number) for block in found]
    try:
        with store.database.write() as connection:
            chain_log.hold_federation(connection, record.id)
            lacking = _lacking(connection, record, told)
            if lacking:
                chain_log.add_blocks(connection, record.id, lacking)
                projector.rebuild(connection, record, store.blobs)
    finally:
        store.states.forget(record)  # also if another process has filled the gap
    return sum(len(events) for _, events in lacking)


def _lacking(connection: Connection, record: FederationRecord, told: list[Block]) -> list[Block]:
    """Return the blocks with those of their events that are not stored; none if `told` is another branch."""
    last = told[-1][0]
    if chain_log.canonical_block(connection, record.id, last.number) != last:
        return []
    stored, lacking = _places(connection, record), []
    for header, events in told:
        if new := tuple(event for event in events if (header.number, event.at.log_index) not in stored):
            if chain_log.canonical_block(connection, record.id, header.number) not in (None, header):
                return []
            lacking.append((header, new))
    return lacking


def _places(connection: Connection, record: FederationRecord) -> set[tuple[int, int]]:
    events = chain_log.canonical_events(connection, record.id)
    return {(event.at.block_number, event.at.log_index) for event in events}
