"""The journal: a node writes each message here before it sends it, so that a restart sends the same bytes.

A node that signed one leaf and after a crash another has equivocated, so each step is written once. A journal
restored from a backup may lack the newest steps; special rows record that, and since which round.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from sqlalchemy import ColumnElement, and_, bindparam, func, select

from ledgerfed.errors import ConflictError
from ledgerfed.protocol.federation import Federation
from ledgerfed.store.database import Database, insert_new
from ledgerfed.store.tables import journal


@dataclass(frozen=True, slots=True)
class Restored:
    """Says that a journal comes from a backup.

    `round` was the current round when its node started again; `with_chain`: the chain was restored too.
    `number` counts the restores. `node.rounds.restore_mark` says which contract's round that is.
    """

    round: int
    with_chain: bool
    number: int = field(default=1, compare=False)


class Journal:
    """The write-once journal of the nodes that share this store."""

    def __init__(self, database: Database) -> None:
        self._database = database

    def record(self, federation: Federation, index: int, round_number: int, step: str, data: bytes) -> None:
        """Write a step; it is on disk, safe from a power failure, when this returns.

        Raises:
            ConflictError: the step was written before with other bytes.
        """
        key = _key(federation, index, round_number, step)
        with self._database.write(durable=True) as connection:
            if insert_new(connection, journal, key | {"data": data}):
                return
            if connection.execute(_DATA, key).scalar() != data:
                raise ConflictError(
                    f"node {index} has written {step} of round {round_number} already, with other bytes; "
                    "it must repeat those bytes, or skip the round"
                )

    def recall(self, federation: Federation, index: int, round_number: int, step: str) -> bytes | None:
        """Return the bytes written for a step, or None."""
        with self._database.read() as connection:
            return connection.execute(_DATA, _key(federation, index, round_number, step)).scalar()

    def newest(self, federation: Federation, prefix: str) -> tuple[int, bytes | None]:
        """Return round and bytes of the newest step with this `prefix`, under any index; or 0, None."""
        place, c = {"chain_id": federation.chain_id, "contract": federation.contract}, journal.c
        query = select(c.round, c.data).where(_where(place), c.step.startswith(prefix))
        with self._database.read() as connection:
            found = connection.execute(query.order_by(c.round.desc()).limit(1)).first()
        return (0, None) if found is None else (found.round, found.data)

    def steps(
        self, federation: Federation, prefix: str, index: int | None = None, *, suffix: str = ""
    ) -> list[tuple[int, bytes]]:
        """Return round and bytes of the steps that begin and end so, oldest first; by default of any node."""
        place, c = {"chain_id": federation.chain_id, "contract": federation.contract}, journal.c
        if index is not None:
            place["node"] = index
        has_name = and_(c.step.startswith(prefix), c.step.endswith(suffix))
        query = select(c.round, c.data).where(_where(place), has_name).order_by(c.round)
        with self._database.read() as connection:
            return [(row.round, row.data) for row in connection.execute(query)]

    def federations(self) -> frozenset[Federation]:
        """Return the federations for which steps were written."""
        query = select(journal.c.chain_id, journal.c.contract).where(journal.c.chain_id != 0).distinct()
        with self._database.read() as connection:
            return frozenset(Federation(*row) for row in connection.execute(query))

    def mark_restored(self, *, with_chain: bool) -> None:
        """Record that this journal comes from a backup, and `with_chain` whether the chain does too.

        Its node may have written more after the backup.
        """
        with self._database.write(durable=True) as connection:
            number = (connection.execute(_LAST_RESTORE).scalar() or 0) + 1
            insert_new(connection, journal, _restore(number, "restored") | {"data": bytes((with_chain,))})

    def last_restore(self) -> tuple[int, bool] | None:
        """Return the `number` and `with_chain` of the last restore, None if there was none."""
        with self._database.read() as connection:
            if (number := connection.execute(_LAST_RESTORE).scalar()) is None:
                return None
            return number, connection.execute(_DATA, _restore(number, "restored")).scalar_one() == b"\1"

    def awaits_start(self) -> bool:
        """Return whether the journal comes from a backup, and its node has not run since."""
        with self._database.read() as connection:
            if (number := connection.execute(_LAST_RESTORE).scalar()) is None:
                return False
            return connection.execute(_DATA, _restore(number, "begun anew")).first() is None

    def restored(self, round_number: int) -> Restored | None:
        """Return when the journal was last restored, None if it never was.

        `round_number`, the current round, is stored at the first call after that.
        """
        with self._database.read() as connection:
            number = connection.execute(_LAST_RESTORE).scalar()
        if number is None:
            return None
        begun, key = {"data": round_number.to_bytes(8, "big")}, _restore(number, "begun anew")
        with self._database.write(durable=True) as connection:
            insert_new(connection, journal, key | begun)
            chain, settled = (
                connection.execute(_DATA, place).scalar_one() for place in (_restore(number, "restored"), key)
            )
        return Restored(int.from_bytes(settled, "big"), chain == b"\1", number)


_DATA = select(journal.c.data).where(*(column == bindparam(column.name) for column in journal.primary_key))
_LAST_RESTORE = select(func.max(journal.c.round)).where(journal.c.chain_id == 0)


def _restore(number: int, step: str) -> dict[str, object]:
    """Return the key of a row about the journal itself; it uses chain 0, where no federation is."""
    return {"chain_id": 0, "contract": bytes(20), "node": 0, "round": number, "step": step}


def _key(federation: Federation, index: int, round_number: int, step: str) -> dict[str, object]:
    return {
        "chain_id": federation.chain_id,
        "contract": federation.contract,
        "node": index,
        "round": round_number,
        "step": step,
    }


def _where(key: Mapping[str, object]) -> ColumnElement[bool]:
    return and_(*(journal.c[name] == value for name, value in key.items()))
