"""The tables of the index, made from the records' fields; `migrations/` builds the same in a database.

Rules:
- hashes are 32 bytes and addresses 20 bytes, enforced by CHECK; integers are 64 bits wide;
- `chain_events` and `journal` are append-only, enforced by triggers (see the first migration);
- `rounds` and `reputations` are computed from canonical chain events and documents alone, and can be deleted
  and computed again.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import fields
from types import NoneType
from typing import Annotated, Any, get_args, get_type_hints

from sqlalchemy import (
    BigInteger,
    Boolean,
    CheckConstraint,
    Column,
    Dialect,
    ForeignKey,
    ForeignKeyConstraint,
    Index,
    Integer,
    LargeBinary,
    MetaData,
    String,
    Table,
    Text,
    TypeDecorator,
    UniqueConstraint,
    column,
    table,
)
from sqlalchemy.types import TypeEngine

from ledgerfed.protocol.canonical import canonical_json
from ledgerfed.protocol.hashing import Address, Hash
from ledgerfed.protocol.outbox import OutboxEntry
from ledgerfed.protocol.replay.events import BlockHeader
from ledgerfed.store import records

metadata = MetaData(
    naming_convention={
        "pk": "pk_%(table_name)s",
        "fk": "fk_%(table_name)s_%(column_0_name)s",
        "uq": "uq_%(table_name)s_%(column_0_name)s",
        "ix": "ix_%(table_name)s_%(column_0_name)s",
        "ck": "ck_%(table_name)s_%(constraint_name)s",
    }
)


class Json(TypeDecorator[Any]):
    """An object as canonical JSON."""

    impl = Text
    cache_ok = True

    def process_bind_param(self, value: Any, dialect: Dialect) -> str:  # noqa: ARG002
        """Return the text to store."""
        return canonical_json(value).decode()

    def process_result_value(self, value: Any, dialect: Dialect) -> Any:  # noqa: ARG002
        """Return the value of a stored text."""
        return json.loads(value)


_TYPES: Mapping[Any, TypeEngine[Any]] = {
    int: BigInteger(),
    bool: Boolean(),
    bytes: LargeBinary(),
    str: Text(),
}


def _column(name: str, kind: Any, *, key: bool = False) -> Column[Any]:
    """Return the column for values of a type, such as `Hash | None`; `key`: it is in the primary key."""
    nullable = NoneType in get_args(kind)
    plain = get_args(kind)[0] if nullable else kind
    checks = []
    if plain in _TYPES:
        stored = _TYPES[plain]
    else:
        of, length = get_args(plain)
        stored = String(length) if of is str else LargeBinary()
        if of is bytes:
            checks = [CheckConstraint(f"length({name}) = {length}", name=f"{name}_length")]
    return Column(name, stored, *checks, primary_key=key, nullable=nullable, autoincrement=False)


def _columns(record: type, *keys: str) -> list[Column[Any]]:
    kinds = get_type_hints(record, include_extras=True)
    return [_column(field.name, kinds[field.name], key=field.name in keys) for field in fields(record)]


def _federation() -> Column[int]:
    return Column("federation", Integer, ForeignKey("federations.id"), primary_key=True)


def _table(name: str, record: type, *keys: str) -> Table:
    """Return the table of a record; its primary key is the federation and `keys`."""
    return Table(name, metadata, _federation(), *_columns(record, *keys))


federations = Table(
    "federations",
    metadata,
    Column("id", Integer, primary_key=True),
    _column("chain_id", int),
    _column("contract", Address),
    _column("first_block", int),
    Column("contract_version", BigInteger, nullable=False, server_default="2"),
    UniqueConstraint("chain_id", "contract"),
)

blocks = _table("blocks", BlockHeader, "hash")
blocks.append_column(_column("canonical", bool))
Index(None, blocks.c.federation, blocks.c.number)

chain_events = Table(
    "chain_events",
    metadata,
    Column("federation", Integer, primary_key=True, autoincrement=False),
    _column("block_hash", Hash, key=True),
    _column("log_index", int, key=True),
    _column("tx_hash", Hash),
    _column("kind", Annotated[str, 32]),
    _column("round", int),
    Column("arguments", Json, nullable=False),
    ForeignKeyConstraint(["federation", "block_hash"], ["blocks.federation", "blocks.hash"]),
    Index(None, "federation", "round"),
)

audit_trail = table(
    "audit_trail",
    column("federation"),
    *map(column, ("block_number", "log_index", "block_hash", "tx_hash", "kind", "round", "timestamp")),
    column("arguments", Json),
    column("canonical", Boolean),
)
"""A view of all events, each with its block."""

checkpoints = _table("checkpoints", records.Checkpoint)

rounds = _table("rounds", records.RoundRecord, "number")
reputations = _table("reputations", records.ReputationRecord, "round", "node")

Index("ix_rounds_transcript", rounds.c.federation, rounds.c.transcript)
Index("ix_rounds_phase", rounds.c.federation, rounds.c.phase, rounds.c.number)
_waits = rounds.c.manifest.is_not(None) & ~rounds.c.unfolded
Index("ix_rounds_waiting", rounds.c.federation, rounds.c.number, sqlite_where=_waits, postgresql_where=_waits)
Index("ix_reputations_node", reputations.c.federation, reputations.c.node, reputations.c.round)

responses = Table(
    "responses",
    metadata,
    _federation(),
    _column("transcript", Hash, key=True),
    _column("resource", Annotated[str, 200], key=True),
    _column("body", bytes),
)

outbox = Table(
    "outbox",
    metadata,
    *_columns(OutboxEntry, "chain_id", "contract", "round_number", "kind", "sender", "attempt"),
)
Index("ix_outbox_sender", outbox.c.chain_id, outbox.c.sender, outbox.c.state)

journal = Table(
    "journal",
    metadata,
    _column("chain_id", int, key=True),
    _column("contract", Address, key=True),
    _column("node", int, key=True),
    _column("round", int, key=True),
    _column("step", Annotated[str, 64], key=True),
    _column("data", bytes),
)
