"""Follows one contract on one chain and keeps the index up to date, through forks too.

Rules:
- up to BATCH blocks are written at once, in one database transaction: headers, events, projections and
  checkpoint together or not at all;
- final blocks are read in ranges, and most empty ones among them are not stored; any other block is written
  only after its parent (`ledger.following`);
- when the chain has changed branch, the index goes back to the common ancestor and keeps the removed blocks,
  marked as not canonical (threat C1); an older head of the same branch is an endpoint that lags;
- a fork deeper than MAX_REORG, or below a final block (`finality`), is never followed: the observer stops and
  reports it. A `movable` chain may lose any block after its last final certificate;
- after a start, and after an answer that may have left out events, the index is compared with the contract's
  state. If they differ, or an event does not fit, indexed blocks are read again (`gaps`);
- wherever it is stopped, starting again leads to the same rows.
"""

from __future__ import annotations

import logging
import threading
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from typing import Final

from sqlalchemy import Connection

from ledgerfed.errors import (
    ChainUnreachableError,
    ConflictError,
    LedgerFedError,
    NotFoundError,
    StoreError,
    VerificationError,
)
from ledgerfed.ledger.confirmation import is_confirmed
from ledgerfed.ledger.following import Block, BranchError, blocks_after, header_at
from ledgerfed.ledger.lag import is_behind
from ledgerfed.ledger.pace import Pace
from ledgerfed.ledger.reader import LedgerReader
from ledgerfed.ledger.rpc import RpcError
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.replay import FederationState
from ledgerfed.protocol.replay.events import BlockHeader, Certified
from ledgerfed.store import Store, chain_log
from ledgerfed.store.indexer import projector
from ledgerfed.store.indexer.finality import MAX_REORG, Finality
from ledgerfed.store.indexer.gaps import fill_gaps
from ledgerfed.store.projections import projected_rows
from ledgerfed.store.reading import lacks_documents
from ledgerfed.store.records import Checkpoint, FederationRecord, RoundRecord

ATTEMPTS: Final = 3
"""So often a poll begins again without progress, when the chain changes branch or its events do not fit."""
FIRST_PAUSE, LONGEST_PAUSE = 2.0, 120.0
"""Seconds that `follow` waits after events that do not fit; the pause doubles, since all is read again."""
TAG_EVERY: Final = 4
"""`follow` asks the chain for its final block once in so many blocks."""
_PASSING: Final = (ChainUnreachableError, NotFoundError, RpcError, StoreError)
_log = logging.getLogger(__name__)


class _MovedError(Exception):
    """Another observer has moved the checkpoint since it was read; start again."""


@dataclass(eq=False)
class Observer:
    """The indexer of one federation. Two observers of the same store only do the work twice.

    `last_look` is the Unix time of the last poll that reached the chain's head, `last_error` says what was
    wrong with the latest look, and `head` is the number of the newest block seen.
    """

    _store: Store
    _source: LedgerReader
    _record: FederationRecord
    _finality: Finality
    _movable: bool = False
    last_look: float | None = field(default=None, init=False)
    last_error: str | None = field(default=None, init=False)
    head: int = field(default=-1, init=False)
    _tagged: tuple[int, int] | None = field(default=None, init=False)
    _confirmed: bytes | None = field(default=None, init=False)

    def advance(self) -> None:
        """Index all blocks up to the newest, and the rows of every document that is here.

        Raises as `look`.
        """
        self._tagged = None
        self.look()
        self.unfold()

    def look(self, source: Callable[[], LedgerReader] | None = None) -> None:
        """Index all blocks up to the newest; `source` returns the connection to use from now on.

        ConflictError: the chain removed what was final, or more than MAX_REORG blocks. VerificationError:
        the endpoint's events do not fit together, or to the contract's state, however often they are read.
        """
        try:
            self._source = self._source if source is None else source()
            self.last_error = self._insist()
        except LedgerFedError as error:
            self.last_error = str(error)
            if not isinstance(error, _PASSING):
                self._note(str(error))
            raise
        if self.last_error is None:
            self.last_look = time.time()

    def unfold(self) -> None:
        """Index the rows of every document that is here; the chain is not asked."""
        with self._store.database.read() as connection:
            after = 0 if lacks_documents(connection, self._record.id) else None
        while after is not None:
            with self._store.database.write() as connection:
                chain_log.hold_federation(connection, self._record.id)
                state = self._state(connection, chain_log.checkpoint(connection, self._record.id))
                after = projector.unfold_next(connection, self._record, state, self._store.blobs, after)

    def _insist(self) -> str | None:
        failures, stored = 0, None
        while True:
            try:
                return self._catch_up(self._source.head())
            except _MovedError:
                continue
            except (BranchError, VerificationError) as error:
                with self._store.database.read() as connection:
                    before, stored = stored, chain_log.count_events(connection, self._record.id)
                failures = failures + 1 if stored == before else 1
                if failures == ATTEMPTS:
                    raise
                if isinstance(error, VerificationError):
                    self._read_again(whole=failures > 1)

    def _read_again(self, *, whole: bool) -> None:
        self._doubt()
        if added := fill_gaps(self._store, self._source, self._record, whole=whole):
            _log.warning("the endpoint had left out events; the index has read %d more", added)

    def _doubt(self) -> None:
        self._confirmed = None

    def _catch_up(self, head: BlockHeader) -> str | None:
        """Index the blocks up to `head`; return how the endpoint lags, if it does."""
        with self._store.database.read() as connection:
            reached = chain_log.checkpoint(connection, self._record.id)
        if reached is None and head.number < self._record.first_block:
            raise NotFoundError(
                f"the chain ends at block {head.number}, before the contract's block "
                f"{self._record.first_block}; the endpoint lags, or it is another chain"
            )
        if reached is not None and self._is_behind(head, reached):
            return f"the endpoint is at block {head.number}, behind the index at block {reached.number}"
        self.head, final = head.number, self._final(head.number)
        if reached is None or reached.hash != self._confirmed:
            self._doubt()
        try:
            reached = self._enter_up_to(head, final, reached)
        except BranchError:
            reached = self._enter_up_to(head, final, self._step_back(head))
        if self._confirmed is None and not self._is_confirmed(reached):
            return (
                f"the endpoint cannot tell the contract's state at block {reached.number}, the index's last"
            )
        self._confirmed = reached.hash
        self._finalize(reached, head.number, final)
        return None

    def _is_confirmed(self, reached: Checkpoint) -> bool:
        with self._store.database.read() as connection:
            self._require_at(connection, reached)
            state = self._state(connection, reached)
        return is_confirmed(self._source, state)

    def _is_behind(self, head: BlockHeader, reached: Checkpoint) -> bool:
        if head.number >= reached.number:
            return False
        with self._store.database.read() as connection:
            last = chain_log.canonical_block(connection, self._record.id, reached.number)
            known = chain_log.canonical_block(connection, self._record.id, head.number)
        return last is not None and is_behind(head, last, None if known is None else known.hash)

    def _final(self, head: int) -> int:
        is_fresh = self._tagged is not None and 0 <= head - self._tagged[0] < TAG_EVERY
        if self._tagged is None or self._finality.tag is None or not is_fresh:
            self._tagged = head, self._finality.newest_final(self._source, head)
        return self._tagged[1]

    def _step_back(self, head: BlockHeader) -> Checkpoint | None:
        """Take back the indexed blocks that the chain no longer has."""
        with self._store.database.read() as connection:
            reached = chain_log.checkpoint(connection, self._record.id)
        if reached is None or (ancestor := self._common_ancestor(reached, head)).hash == reached.hash:
            return reached
        moved = Checkpoint(
            ancestor.number, ancestor.hash, min(reached.finalized, ancestor.number), head.number
        )
        with self._store.database.write() as connection:
            self._require_unmoved(connection, reached)
            chain_log.orphan_blocks(connection, self._record.id, ancestor.number)
            projector.rebuild(connection, self._record, self._store.blobs)
            chain_log.set_checkpoint(connection, self._record.id, moved)
        return moved

    def _common_ancestor(self, reached: Checkpoint, head: BlockHeader) -> BlockHeader:
        """Return the newest indexed block that the chain still has."""
        number = min(reached.number, head.number)
        while True:
            with self._store.database.read() as connection:
                own = chain_log.canonical_up_to(connection, self._record.id, number)
                if own is None or not self._may_return_to(connection, own.number, reached):
                    raise ConflictError(
                        f"the chain took back block {number + 1}, which is final or more than {MAX_REORG} "
                        "blocks deep; index it anew in another database, and keep this one as evidence"
                    )
            if header_at(self._source, own.number).hash == own.hash:
                return own
            number = own.number - 1

    def _may_return_to(self, connection: Connection, number: int, reached: Checkpoint) -> bool:
        if not self._movable:
            return number >= reached.finalized and reached.number - number <= MAX_REORG
        lost = [*chain_log.canonical_events(connection, self._record.id, after=number)]
        return not any(isinstance(e, Certified) and e.at.block_number <= reached.finalized for e in lost)

    def _enter_up_to(self, head: BlockHeader, final: int, reached: Checkpoint | None) -> Checkpoint:
        """Write the blocks after the checkpoint; each height that a fork has emptied gets its block."""
        with self._store.database.read() as connection:
            emptied = chain_log.highest_block(connection, self._record.id)
        stages = [(head, max(final, head.number - MAX_REORG - 1))]
        if reached is not None and reached.number < emptied:
            stages.insert(0, (head if emptied >= head.number else header_at(self._source, emptied), -1))
        for last, settled in stages:
            number = self._record.first_block - 1 if reached is None else reached.number
            parent = None if reached is None else reached.hash
            for found in blocks_after(self._source, number, parent, last, settled, self._doubt):
                for at in range(0, len(found), projector.BATCH):
                    reached = self._enter(found[at : at + projector.BATCH], reached, head.number, final)
        assert reached is not None  # the head is not before the first block
        return reached

    def _enter(self, found: Sequence[Block], reached: Checkpoint | None, head: int, final: int) -> Checkpoint:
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
        self._require_at(connection, expected)

    def _require_at(self, connection: Connection, expected: Checkpoint | None) -> None:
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
    store: Store,
    source: LedgerReader,
    federation: Federation,
    first_block: int,
    finality: Finality,
    *,
    movable: bool = False,
) -> Observer:
    """Return the observer of a federation whose contract was deployed in block `first_block`.

    The embedded chain is `movable`: when it moves to another member, it may lose blocks that were final.
    """
    with store.database.write() as connection:
        record = chain_log.register_federation(connection, federation, first_block, source.contract)
    return Observer(store, source, record, finality, movable)


def check_index(store: Store, record: FederationRecord) -> tuple[str, ...]:
    """Return the names of the projected rows that do not follow from the stored events; change nothing.

    A row that was edited, added or deleted is named by table and key (threat P2), and so are blocks that were
    taken from the canonical ones, whose events are not seen. VerificationError: an event was removed or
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
    observer: Observer,
    stop: threading.Event,
    seconds: float,
    tell: Callable[[], None] = lambda: None,
    source: Callable[[], LedgerReader] | None = None,
) -> None:
    """Keep the index up to date until `stop` is set; the target of a thread.

    The chain is asked when a block is due (`ledger.pace`), through the connection that `source` returns.
    Every `seconds`, new documents are indexed, and `tell` is called if the last poll was good.

    If the chain or the database fails, it says so once and tries again. While events do not fit, the
    checkpoint holds the error, which the API's health check shows. Only a fork that is too deep ends it.
    """
    pace, is_waiting, pause = Pace(seconds), False, FIRST_PAUSE
    while not stop.is_set():
        try:
            if pace.pause(time.monotonic()) == 0:
                try:
                    observer.look(source)
                finally:
                    pace.saw(observer.head, time.monotonic())
            observer.unfold()
            if observer.last_error is None:
                tell()
                is_waiting, pause = False, FIRST_PAUSE
        except _PASSING as error:
            if not is_waiting:
                _log.warning("the index waits: %s", error)
            is_waiting = True
        except VerificationError as error:
            _log.error("the index stands still, and reads again in %.0f s: %s", pause, error)
            stop.wait(pause)
            pause = min(2 * pause, LONGEST_PAUSE)
        except LedgerFedError as error:
            _log.error("the index stands still: %s", error)
            return
        stop.wait(min(seconds, pace.pause(time.monotonic()) or seconds))
