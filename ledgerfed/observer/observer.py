"""Follows one contract on one chain and keeps the index up to date, through forks too.

Rules:
- up to BATCH blocks are written at once, in one database transaction: headers, events, projections and
  checkpoint together or not at all;
- a block is written only after its parent; when the chain has changed branch, the index goes back to the
  common ancestor and keeps the removed blocks, marked as not canonical (threat C1);
- a fork deeper than MAX_REORG, or below a final block (`finality`), is never followed: the observer stops and
  reports it;
- wherever it is stopped, starting again leads to the same rows.
"""

from __future__ import annotations

import logging
import threading
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace

from sqlalchemy import Connection

from ledgerfed.errors import ChainUnreachableError, ConflictError, LedgerFedError, NotFoundError, StoreError
from ledgerfed.ledger.reader import LedgerReader
from ledgerfed.observer import projector
from ledgerfed.observer.finality import MAX_REORG, Finality
from ledgerfed.protocol.federation import Federation
from ledgerfed.replay import FederationState
from ledgerfed.replay.events import BlockHeader, LedgerEvent
from ledgerfed.store import Store, chain_log
from ledgerfed.store.projections import projected_rows
from ledgerfed.store.reading import lacks_documents
from ledgerfed.store.records import Checkpoint, FederationRecord, RoundRecord

_Read = tuple[BlockHeader, Sequence[LedgerEvent]]
_log = logging.getLogger(__name__)


class _MovedError(Exception):
    """Another observer has moved the checkpoint since it was read; start again."""


@dataclass(eq=False)
class Observer:
    """The indexer of one federation. Two observers of the same store only do the work twice."""

    _store: Store
    _source: LedgerReader
    _record: FederationRecord
    _finality: Finality

    def advance(self) -> None:
        """Index all blocks up to the newest, and the rows of every document that is here.

        ConflictError: the chain removed final blocks, or more than MAX_REORG.
        """
        try:
            self._catch_up()
        except ChainUnreachableError:
            raise
        except LedgerFedError as error:
            self._note(str(error))
            raise
        with self._store.database.read() as connection:
            after = 0 if lacks_documents(connection, self._record.id) else None
        while after is not None:
            with self._store.database.write() as connection:
                chain_log.hold_federation(connection, self._record.id)
                state = self._state(connection, chain_log.checkpoint(connection, self._record.id))
                after = projector.unfold_next(connection, self._record, state, self._store.blobs, after)

    def _catch_up(self) -> None:
        while True:
            head = self._source.head()
            final = self._finality.newest_final(self._source, head.number)
            with self._store.database.read() as connection:
                reached = chain_log.checkpoint(connection, self._record.id)
            try:
                if reached is not None:
                    ancestor = self._common_ancestor(reached)
                    if ancestor.number < reached.number:
                        self._step_back(reached, ancestor, head.number)
                        continue
                    if reached.number >= head.number:
                        self._finalize(reached, head.number, final)
                        return
                self._enter_up_to(head.number, final, reached)
            except _MovedError:
                continue

    def _common_ancestor(self, reached: Checkpoint) -> BlockHeader:
        """Return the newest indexed block that the chain still has."""
        number = reached.number
        while True:
            with self._store.database.read() as connection:
                own = chain_log.canonical_block(connection, self._record.id, number)
            if own is None or number < reached.finalized or reached.number - number > MAX_REORG:
                raise ConflictError(
                    f"the chain took back block {number + 1}, which is final or more than {MAX_REORG} "
                    "blocks deep; index it anew in another database, and keep this one as evidence"
                )
            seen = self._source.block(number)
            if seen is not None and seen.hash == own.hash:
                return own
            number -= 1

    def _step_back(self, reached: Checkpoint, ancestor: BlockHeader, head: int) -> None:
        with self._store.database.write() as connection:
            self._require_unmoved(connection, reached)
            chain_log.orphan_blocks(connection, self._record.id, ancestor.number)
            projector.rebuild(connection, self._record, self._store.blobs)
            moved = replace(reached, number=ancestor.number, hash=ancestor.hash, head=head, trouble=None)
            chain_log.set_checkpoint(connection, self._record.id, moved)

    def _enter_up_to(self, head: int, final: int, reached: Checkpoint | None) -> None:
        """Write the blocks after the checkpoint; stop early if the chain changes branch during that."""
        if reached is None and head < self._record.first_block:
            raise ConflictError(
                f"the chain ends at block {head}, before the contract's block {self._record.first_block}; "
                "is it the right chain?"
            )
        number = self._record.first_block if reached is None else reached.number + 1
        while number <= head:
            last = min(head, number + projector.BATCH - 1)
            found, trouble = self._read(number, last, None if reached is None else reached.hash)
            if found:
                reached = self._enter(found, reached, head, final)
            if trouble is not None:
                raise trouble
            number += len(found)
            if number <= last:
                break

    def _read(self, first: int, last: int, parent: bytes | None) -> tuple[list[_Read], LedgerFedError | None]:
        """Return the blocks from `first` to `last` after a parent block.

        They end early if the chain changes branch, or with the error if it stops answering.
        """
        found: list[_Read] = []
        try:
            for number in range(first, last + 1):
                block = self._source.block(number)
                if block is None or (parent is not None and block.parent_hash != parent):
                    break
                try:
                    events = self._source.events(block.hash)
                except NotFoundError:
                    if self._source.block(number) == block:
                        raise
                    break
                found.append((block, events))
                parent = block.hash
        except LedgerFedError as error:
            return found, error
        return found, None

    def _enter(self, found: Sequence[_Read], reached: Checkpoint | None, head: int, final: int) -> Checkpoint:
        """Write blocks; if an event in them is impossible, write the blocks before it and raise the error."""
        with self._store.database.write() as connection:
            self._require_unmoved(connection, reached)
            state = self._state(connection, reached)
            changed, entered, trouble = dict[int, RoundRecord](), 0, None
            for _, events in found:
                try:
                    state, more = projector.follow_events(state, events)
                except LedgerFedError as error:
                    if not entered:
                        raise
                    trouble = error
                    break
                changed |= more
                entered += 1
            block = found[entered - 1][0]
            finalized = max(final, -1 if reached is None else reached.finalized)
            moved = Checkpoint(block.number, block.hash, min(block.number, finalized), head)
            chain_log.add_blocks(connection, self._record.id, found[:entered])
            projector.write_rounds(connection, self._record, state, changed)
            chain_log.set_checkpoint(connection, self._record.id, moved)
        self._store.states.keep(self._record, state.seen(block.number, block.hash))
        if trouble is not None:
            raise trouble
        return moved

    def _state(self, connection: Connection, reached: Checkpoint | None) -> FederationState:
        return self._store.states.read(connection, self._record, reached)

    def _finalize(self, reached: Checkpoint, head: int, final: int) -> None:
        finalized = max(reached.finalized, min(reached.number, final))
        moved = replace(reached, finalized=finalized, head=head, trouble=None)
        if moved != reached:
            with self._store.database.write() as connection:
                self._require_unmoved(connection, reached)
                chain_log.set_checkpoint(connection, self._record.id, moved)

    def _require_unmoved(self, connection: Connection, expected: Checkpoint | None) -> None:
        chain_log.hold_federation(connection, self._record.id)
        found = chain_log.checkpoint(connection, self._record.id)
        if (found and (found.number, found.hash)) != (expected and (expected.number, expected.hash)):
            raise _MovedError

    def _note(self, trouble: str) -> None:
        with self._store.database.write() as connection:
            chain_log.hold_federation(connection, self._record.id)
            reached = chain_log.checkpoint(connection, self._record.id)
            if reached is not None:
                chain_log.set_checkpoint(connection, self._record.id, replace(reached, trouble=trouble))


def observe(
    store: Store, source: LedgerReader, federation: Federation, first_block: int, finality: Finality
) -> Observer:
    """Return the observer of a federation whose contract was deployed in block `first_block`."""
    with store.database.write() as connection:
        record = chain_log.register_federation(connection, federation, first_block, source.contract)
    return Observer(store, source, record, finality)


def check_index(store: Store, record: FederationRecord) -> tuple[str, ...]:
    """Return the names of the projected rows that do not follow from the stored events; change nothing.

    A row that was edited, added or deleted is named by table and key (threat P2), and so are blocks that are
    missing among the canonical ones, whose events are not seen. VerificationError: an event was removed or
    changed.
    """
    with store.database.write() as connection:
        chain_log.hold_federation(connection, record.id)
        doubtful = [f"blocks number={number}" for number in chain_log.doubtful_blocks(connection, record)]
        found = dict(projected_rows(connection, record.id))
        with connection.begin_nested() as trial:
            projector.rebuild(connection, record, store.blobs)
            expected = dict(projected_rows(connection, record.id))
            trial.rollback()
    wrong = (n for n in found.keys() | expected.keys() if found.get(n) != expected.get(n))
    return tuple(sorted((*doubtful, *wrong)))


def follow(
    observer: Observer, stop: threading.Event, seconds: float, tell: Callable[[], None] = lambda: None
) -> None:
    """Advance every `seconds` until `stop` is set, and call `tell` after each; the target of a thread.

    If the chain or the database does not answer, it says so once and tries again. Any other error ends it:
    the checkpoint then holds the error, which the API's health check shows.
    """
    is_waiting = False
    while not stop.is_set():
        try:
            observer.advance()
            tell()
            is_waiting = False
        except (ChainUnreachableError, StoreError) as error:
            if not is_waiting:
                _log.warning("the index waits: %s", error)
            is_waiting = True
        except LedgerFedError as error:
            _log.error("the index stands still: %s", error)
            return
        stop.wait(seconds)
