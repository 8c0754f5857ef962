"""Stores blocks and events as read from the chain, forks included, and the index's progress.

Events are never changed or deleted: after a fork they stay as evidence, and their block is marked as not
canonical. Every function works inside the caller's transaction, so that a block is written completely or not
at all.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import asdict, replace
from typing import Any

from sqlalchemy import Connection, Row, case, func, insert, select, update

from ledgerfed.errors import ConflictError
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.replay.events import BlockHeader, LedgerEvent, Place, arguments_of, make_event
from ledgerfed.protocol.versions import CONTRACT, CONTRACTS, NEWEST_CONTRACT, Contract
from ledgerfed.store.database import insert_new
from ledgerfed.store.records import Checkpoint, FederationRecord
from ledgerfed.store.tables import audit_trail, blocks, chain_events, checkpoints, federations


def register_federation(
    connection: Connection, federation: Federation, first_block: int, contract: Contract = NEWEST_CONTRACT
) -> FederationRecord:
    """Insert a federation and return its record; return the existing one if there is one.

    `contract` is what the chain has; it replaces what a migration has assumed.

    Raises:
        ConflictError: the federation is indexed from another first block.
    """
    key = {"chain_id": federation.chain_id, "contract": federation.contract}
    insert_new(
        connection, federations, key | {"first_block": first_block, "contract_version": contract.version}
    )
    held = find_federation(connection, federation)
    assert held is not None
    if held.first_block != first_block:
        raise ConflictError(
            f"federation 0x{federation.contract.hex()} is indexed from block {held.first_block}, "
            f"not {first_block}; use another database to index it anew"
        )
    if held.contract != contract:
        connection.execute(
            update(federations).where(federations.c.id == held.id).values(contract_version=contract.version)
        )
    return replace(held, contract=contract)


def find_federation(connection: Connection, federation: Federation) -> FederationRecord | None:
    """Return a federation that this store indexes, or None."""
    c = federations.c
    query = select(federations).where(c.chain_id == federation.chain_id, c.contract == federation.contract)
    row = connection.execute(query).one_or_none()
    return None if row is None else _federation(row)


def list_federations(connection: Connection) -> list[FederationRecord]:
    """Return all federations in the order in which they were inserted."""
    return [_federation(row) for row in connection.execute(select(federations).order_by(federations.c.id))]


def hold_federation(connection: Connection, federation: int) -> None:
    """Lock out every other indexer of a federation until the transaction ends."""
    connection.execute(select(federations.c.id).where(federations.c.id == federation).with_for_update())


def checkpoint(connection: Connection, federation: int) -> Checkpoint | None:
    """Return up to which block the federation is indexed; None before the first."""
    row = connection.execute(select(checkpoints).where(checkpoints.c.federation == federation)).one_or_none()
    if row is None:
        return None
    return Checkpoint(row.number, row.hash, row.finalized, row.head, row.trouble)


def set_checkpoint(connection: Connection, federation: int, reached: Checkpoint) -> None:
    """Store the index's progress."""
    values = asdict(reached)
    change = update(checkpoints).where(checkpoints.c.federation == federation).values(values)
    if connection.execute(change).rowcount == 0:
        connection.execute(insert(checkpoints).values(federation=federation, **values))


def add_blocks(
    connection: Connection, federation: int, found: Sequence[tuple[BlockHeader, Sequence[LedgerEvent]]]
) -> None:
    """Insert canonical blocks with their events, in ascending order; empty ones between may be left out.

    A block that a fork had removed is marked as canonical again, and a stored one gets the events it lacks.
    """
    c, first, last = blocks.c, found[0][0].number, found[-1][0].number
    here = (c.federation == federation) & c.number.between(first, last)
    known = set(connection.execute(select(c.hash).where(here)).scalars())
    stored, e = set[tuple[bytes, int]](), chain_events.c
    for block, _ in found:
        if block.hash in known:
            held = select(e.log_index).where(e.federation == federation, e.block_hash == block.hash)
            stored |= {(block.hash, index) for index in connection.execute(held).scalars()}
            same = (c.federation == federation) & (c.hash == block.hash)
            connection.execute(update(blocks).where(same).values(canonical=True))
    new = [block for block, _ in found if block.hash not in known]
    new_row = {"federation": federation, "canonical": True}
    if new:
        connection.execute(insert(blocks), [new_row | asdict(block) for block in new])
    rows = [
        _event_values(federation, block, event)
        for block, events in found
        for event in events
        if (block.hash, event.at.log_index) not in stored
    ]
    if rows:
        connection.execute(insert(chain_events), rows)


def canonical_block(connection: Connection, federation: int, number: int) -> BlockHeader | None:
    """Return the canonical block with this number, or None."""
    c = blocks.c
    query = select(blocks).where(c.federation == federation, c.number == number, c.canonical)
    row = connection.execute(query).one_or_none()
    return None if row is None else BlockHeader(row.number, row.hash, row.parent_hash, row.timestamp)


def canonical_up_to(connection: Connection, federation: int, number: int) -> BlockHeader | None:
    """Return the newest stored canonical block up to this number, or None."""
    c = blocks.c
    query = select(blocks).where(c.federation == federation, c.number <= number, c.canonical)
    row = connection.execute(query.order_by(c.number.desc()).limit(1)).one_or_none()
    return None if row is None else BlockHeader(row.number, row.hash, row.parent_hash, row.timestamp)


def block_of(connection: Connection, tx_hash: bytes) -> bytes | None:
    """Return the hash of the canonical block with a transaction that has emitted events, or None."""
    c = audit_trail.c
    found = connection.execute(
        select(c.block_hash).where(c.tx_hash == tx_hash, c.canonical).limit(1)
    ).scalar()
    return None if found is None else bytes(found)


def highest_block(connection: Connection, federation: int) -> int:
    """Return the highest number of a stored block, canonical or not; -1 if there is none."""
    found = connection.execute(select(func.max(blocks.c.number)).where(blocks.c.federation == federation))
    return -1 if (number := found.scalar()) is None else int(number)


def doubtful_blocks(connection: Connection, record: FederationRecord) -> list[int]:
    """Return the numbers up to the checkpoint whose stored blocks have no canonical one, or several."""
    reached, c = checkpoint(connection, record.id), blocks.c
    last = record.first_block - 1 if reached is None else reached.number
    stored = select(c.number).where(c.federation == record.id, c.number <= last).group_by(c.number)
    doubtful = stored.having(func.sum(case((c.canonical, 1), else_=0)) != 1)
    return list(connection.execute(doubtful.order_by(c.number)).scalars())


def orphan_blocks(connection: Connection, federation: int, above: int) -> None:
    """Mark the canonical blocks after number `above` as not canonical."""
    which = (blocks.c.federation == federation) & (blocks.c.number > above)
    connection.execute(update(blocks).where(which).values(canonical=False))


def canonical_events(
    connection: Connection, federation: int, after: int = -1, *, round_number: int | None = None
) -> Iterable[LedgerEvent]:
    """Yield every canonical event after block `after`, or only those of one round, in chain order."""
    c = audit_trail.c
    wanted = (c.federation == federation, c.canonical, c.block_number > after)
    query = select(audit_trail).where(*wanted).order_by(c.block_number, c.log_index)
    if round_number is not None:
        query = query.where(c.round == round_number)
    for row in connection.execute(query):
        at = Place(row.block_number, row.block_hash, row.tx_hash, row.log_index, row.timestamp)
        yield make_event(row.kind, at, row.arguments)


def count_events(connection: Connection, federation: int) -> int:
    """Return how many events are stored, canonical or not."""
    return connection.execute(
        select(func.count()).where(chain_events.c.federation == federation)
    ).scalar_one()


def _event_values(federation: int, block: BlockHeader, event: LedgerEvent) -> dict[str, object]:
    return {
        "federation": federation,
        "block_hash": block.hash,
        "log_index": event.at.log_index,
        "tx_hash": event.at.tx_hash,
        "kind": type(event).__name__,
        "round": getattr(event, "round", 0),
        "arguments": arguments_of(event),
    }


def _federation(row: Row[Any]) -> FederationRecord:
    contract = CONTRACTS[CONTRACT.require(row.contract_version, "a federation in the index")]
    return FederationRecord(row.id, Federation(row.chain_id, row.contract), row.first_block, contract)
