"""Reads the projections, a page at a time; every function works inside the caller's transaction.

A page starts after a given key, never at an offset.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import Any

from sqlalchemy import (
    ColumnElement,
    Connection,
    FromClause,
    case,
    func,
    select,
    tuple_,
)

from ledgerfed.protocol.transcript import Phase
from ledgerfed.store.records import ReputationRecord, RoundRecord, TrailRecord
from ledgerfed.store.tables import audit_trail, reputations, rounds

_TABLES: Mapping[type, FromClause] = {
    RoundRecord: rounds,
    ReputationRecord: reputations,
    TrailRecord: audit_trail,
}


def read_round(connection: Connection, federation: int, number: int) -> RoundRecord | None:
    """Return a round, or None."""
    return _first(connection, federation, RoundRecord, rounds.c.number == number)


def read_head(connection: Connection, federation: int) -> RoundRecord | None:
    """Return the current round; None before genesis."""
    return _first(connection, federation, RoundRecord, order=(rounds.c.number.desc(),))


def read_final_round(
    connection: Connection, federation: int, finalized: int, challenge_window: int
) -> RoundRecord | None:
    """Return the newest round whose end is final if block `finalized` is, or None."""
    c = rounds.c
    open_for = case((c.phase == int(Phase.CERTIFIED), challenge_window), else_=0)
    final = c.ended_block + open_for <= finalized
    return _first(connection, federation, RoundRecord, final, order=(c.number.desc(),))


def read_round_by_transcript(
    connection: Connection, federation: int, transcript: bytes
) -> RoundRecord | None:
    """Return the round that ended with this transcript, or None; the next round opens with the same one."""
    c = rounds.c
    return _first(connection, federation, RoundRecord, c.transcript == transcript, order=(c.number,))


def read_round_by_model(connection: Connection, federation: int, model: bytes) -> RoundRecord | None:
    """Return the first round that certified this model, or None."""
    return _first(connection, federation, RoundRecord, rounds.c.model == model, order=(rounds.c.number,))


def read_rounds(
    connection: Connection,
    federation: int,
    *,
    after: int | None,
    limit: int,
    phase: int | Collection[int] | None = None,
) -> list[RoundRecord]:
    """Return up to `limit` rounds below number `after` (None: from the newest), newest first.

    `phase` is one value or several, of which a round has any.
    """
    c = rounds.c
    wanted = (after is None or c.number < after, _is_among(c.phase, phase))
    return _all(connection, federation, RoundRecord, *wanted, order=(c.number.desc(),), limit=limit)


def count_rounds(connection: Connection, federation: int) -> tuple[int, int, int]:
    """Return (first number, last number, count) of the rounds; zeros before genesis."""
    c = rounds.c
    query = select(func.min(c.number), func.max(c.number), func.count()).where(c.federation == federation)
    first, last, count = connection.execute(query).one()
    return first or 0, last or 0, count


def unfinished_rounds(
    connection: Connection, federation: int, *, after: int = 0, limit: int | None = None
) -> list[RoundRecord]:
    """Return up to `limit` certified rounds after number `after` that lack documents, oldest first."""
    c = rounds.c
    waits = (c.manifest.is_not(None), ~c.unfolded, c.number > after)
    return _all(connection, federation, RoundRecord, *waits, order=(c.number,), limit=limit)


def lacks_documents(connection: Connection, federation: int) -> bool:
    """Return whether documents of genesis or of a certified round are still missing."""
    begun = last_reputation_round(connection, federation, 0) is not None
    return not begun or bool(unfinished_rounds(connection, federation, limit=1))


def read_reputations(connection: Connection, federation: int, round_number: int) -> list[ReputationRecord]:
    """Return the reputations of all nodes after a round, in registry order."""
    c = reputations.c
    return _all(connection, federation, ReputationRecord, c.round == round_number, order=(c.node,))


def read_reputation_history(
    connection: Connection, federation: int, node: int, *, first: int, last: int, limit: int
) -> list[ReputationRecord]:
    """Return up to `limit` reputations of a node after rounds `first` to `last`, oldest first."""
    c = reputations.c
    wanted = (c.node == node, c.round.between(first, last))
    return _all(connection, federation, ReputationRecord, *wanted, order=(c.round,), limit=limit)


def read_salts(connection: Connection, federation: int, node: int, *, limit: int) -> list[ReputationRecord]:
    """Return a node's records of up to `limit` rounds in which it opened a leaf, newest first."""
    c = reputations.c
    opened = (c.node == node, c.salt.is_not(None))
    return _all(connection, federation, ReputationRecord, *opened, order=(c.round.desc(),), limit=limit)


def last_reputation_round(connection: Connection, federation: int, up_to: int) -> int | None:
    """Return the newest round up to `up_to` with reputations; aborted rounds have none."""
    c = reputations.c
    query = select(func.max(c.round)).where(c.federation == federation, c.round <= up_to)
    return connection.execute(query).scalar()


def read_trail(
    connection: Connection,
    federation: int,
    *,
    after: tuple[int, bytes, int] | None,
    limit: int,
    kind: str | Collection[str] | None = None,
    round_number: int | Collection[int] | None = None,
) -> list[TrailRecord]:
    """Return up to `limit` events after the key (block number, block hash, log index), oldest first.

    `kind` and `round_number` are one value or several, of which an event has any.
    """
    c = audit_trail.c
    key = (c.block_number, c.block_hash, c.log_index)
    newer = after is None or tuple_(*key) > tuple_(*after)
    wanted = (newer, _is_among(c.kind, kind), _is_among(c.round, round_number))
    return _all(connection, federation, TrailRecord, *wanted, order=key, limit=limit)


def _is_among(
    column: ColumnElement[Any], wanted: int | str | Collection[int | str] | None
) -> ColumnElement[bool] | bool:
    """Return the condition that a column has the wanted value, or any of several; None allows all."""
    if wanted is None:
        return True
    return column == wanted if isinstance(wanted, int | str) else column.in_(set(wanted))


def _all[Record](
    connection: Connection,
    federation: int,
    record: type[Record],
    *wanted: ColumnElement[bool] | bool,
    order: Sequence[ColumnElement[Any]] = (),
    limit: int | None = None,
) -> list[Record]:
    """Return the records of a federation that meet the conditions; True is met by all."""
    columns = _TABLES[record].c
    conditions = (condition for condition in wanted if isinstance(condition, ColumnElement))
    query = select(*(column for column in columns if column.name != "federation"))
    query = query.where(columns.federation == federation, *conditions).order_by(*order).limit(limit)
    return [record(**row) for row in connection.execute(query).mappings()]


def _first[Record](
    connection: Connection,
    federation: int,
    record: type[Record],
    *wanted: ColumnElement[bool] | bool,
    order: Sequence[ColumnElement[Any]] = (),
) -> Record | None:
    return next(iter(_all(connection, federation, record, *wanted, order=order, limit=1)), None)
