"""Stores transactions before they are sent to the chain, as `protocol.outbox.OutboxStore` demands."""

from __future__ import annotations

import hashlib
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import asdict
from pathlib import Path

from sqlalchemy import ColumnElement, Select, and_, bindparam, delete, select, text, update

from ledgerfed.errors import ConflictError
from ledgerfed.protocol.outbox import OutboxEntry, OutboxState
from ledgerfed.store.database import Database, insert_new
from ledgerfed.store.lock import locked
from ledgerfed.store.tables import outbox

_KEY = ("chain_id", "contract", "round_number", "kind", "sender", "attempt")
KEPT_ROUNDS = 16
"""So many rounds keep their ended transactions. A certified one outlasts the deepest reorganisation."""
ROUND_KINDS = ("seal", "seal_leaves", "force", "scores", "certify", "abort")
"""The calls that the contract refuses after their round, so that no entry must keep them from a repeat."""


def _has(*names: str) -> ColumnElement[bool]:
    """Return the condition that these columns have the values which `_wanted` binds."""
    return and_(*(outbox.c[name] == bindparam(f"wanted_{name}") for name in names))


def _wanted(**values: object) -> dict[str, object]:
    return {f"wanted_{name}": value for name, value in values.items()}


_LATEST = select(outbox).where(_has(*_KEY[:-1])).order_by(outbox.c.attempt.desc()).limit(1)
_IN_FLIGHT = (
    select(outbox)
    .where(_has("chain_id", "sender"), outbox.c.state.in_((OutboxState.SIGNED, OutboxState.SENT)))
    .order_by(outbox.c.nonce)
)
_FORGET = delete(outbox).where(
    _has("chain_id", "contract", "sender"),
    outbox.c.round_number <= bindparam("wanted_last_round"),
    outbox.c.kind.in_(ROUND_KINDS),
    outbox.c.state.not_in((OutboxState.SIGNED, OutboxState.SENT)),
)
_REPLACE = update(outbox).where(_has(*_KEY, "state"))


class Outbox:
    """The outbox table. Every write is on disk, safe from a power failure, before a method returns."""

    def __init__(self, database: Database, lock_directory: Path) -> None:
        self._database = database
        self._locks = lock_directory

    def latest(
        self, chain_id: int, contract: bytes, round_number: int, kind: str, sender: bytes
    ) -> OutboxEntry | None:
        """Return the entry of the highest attempt under this business key, or None."""
        key = zip(_KEY, (chain_id, contract, round_number, kind, sender), strict=False)
        found = self._read(_LATEST, **dict(key))
        return found[0] if found else None

    def add(self, entry: OutboxEntry) -> None:
        """Insert an entry, and delete those of long-past rounds that are not in flight.

        Raises:
            ConflictError: there is one with the same key and attempt.
        """
        old = _wanted(
            chain_id=entry.chain_id,
            contract=entry.contract,
            sender=entry.sender,
            last_round=entry.round_number - KEPT_ROUNDS,
        )
        with self._database.write(durable=True) as connection:
            if not insert_new(connection, outbox, asdict(entry)):
                raise ConflictError(f"{_named(entry)} is in the outbox already")
            connection.execute(_FORGET, old)

    def update(self, entry: OutboxEntry, expected_state: str) -> None:
        """Replace an entry if its state is `expected_state`; ConflictError: it is another."""
        key = _wanted(**{name: getattr(entry, name) for name in _KEY})
        with self._database.write(durable=True) as connection:
            replaced = connection.execute(_REPLACE, asdict(entry) | key | _wanted(state=expected_state))
            if replaced.rowcount != 1:
                state = connection.execute(select(outbox.c.state).where(_has(*_KEY)), key).scalar()
                raise ConflictError(
                    f"{_named(entry)} is {state or 'not in the outbox'}, expected {expected_state}; "
                    "does another process use the same key?"
                )

    def in_flight(self, chain_id: int, sender: bytes) -> tuple[OutboxEntry, ...]:
        """Return the entries in state signed or sent of a sender, of all federations, by ascending nonce."""
        return self._read(_IN_FLIGHT, chain_id=chain_id, sender=sender)

    def exclusive(self, chain_id: int, sender: bytes) -> AbstractContextManager[None]:
        """Lock out every other writer of this sender, in any thread or process, without a transaction.

        SQLite: a lock file beside the database. PostgreSQL: a session's advisory lock, so that machines that
        share the database share the lock.
        """
        if self._database.is_sqlite:
            self._locks.mkdir(parents=True, exist_ok=True)
            return locked(self._locks / f"{chain_id}-{sender.hex()}.lock")
        return _advisory_lock(self._database, chain_id, sender)

    def _read(self, query: Select[tuple[object, ...]], **values: object) -> tuple[OutboxEntry, ...]:
        with self._database.read() as connection:
            rows = connection.execute(query, _wanted(**values)).mappings()
            return tuple(OutboxEntry(**row) for row in rows)


@contextmanager
def _advisory_lock(database: Database, chain_id: int, sender: bytes) -> Iterator[None]:
    digest = hashlib.sha256(b"outbox" + chain_id.to_bytes(8, "big") + sender).digest()
    key = {"key": int.from_bytes(digest[:8], "big", signed=True)}
    with database.session() as connection:
        connection.execute(text("SELECT pg_advisory_lock(:key)"), key)
        try:
            yield
        finally:
            connection.execute(text("SELECT pg_advisory_unlock(:key)"), key)


def _named(entry: OutboxEntry) -> str:
    return f"{entry.kind} of round {entry.round_number} by 0x{entry.sender.hex()}, attempt {entry.attempt}"
