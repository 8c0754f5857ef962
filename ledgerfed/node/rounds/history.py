"""The federation's events as far as a node has read them, and the state that follows from them.

Rules:
- a poll costs one call when there is no new block, or one new block without events;
- a head below the newest block read is an endpoint that lags, unless it is of another branch (`ledger.lag`);
- after a change of branch, reading goes on from the newest block that both branches have;
- events that were kept, or whose answers may have left some out, are compared with the contract's state. If
  the newest are missing, the endpoint has NEWEST blocks to tell them;
- when events do not fit together, one may have been left out by a node that lags: they are read again from
  the last one that fits, then from the first block. Only then is the endpoint distrusted.
"""

from __future__ import annotations

import logging
from bisect import bisect_left
from collections import deque
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Final

from ledgerfed.errors import NotFoundError, VerificationError
from ledgerfed.ledger.confirmation import MissingEventsError, is_confirmed
from ledgerfed.ledger.following import NEWEST, Block, BranchError, blocks_after, header_at
from ledgerfed.ledger.lag import is_behind
from ledgerfed.ledger.reader import LedgerReader
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.replay import FederationState, apply
from ledgerfed.protocol.replay.events import BlockHeader, LedgerEvent

if TYPE_CHECKING:
    from ledgerfed.store.kept_history import KeptHistory

RECENT: Final = 256
"""So many of the newest headers are remembered, besides those of blocks with events."""
_log = logging.getLogger(__name__)


class History:
    """Begins with `unread`, the state before the federation's first block, and with what is `kept`."""

    def __init__(self, unread: FederationState, kept: KeptHistory | None = None) -> None:
        self._unread = self._state = unread
        self._kept = kept
        self._blocks: list[Block] = []
        self._recent: deque[BlockHeader] = deque(maxlen=RECENT)
        self._rewound = self._confirmed = False
        self._confirmed_at: int | None = None
        if kept is not None:
            try:
                self._take(kept.load())
            except VerificationError as error:
                _log.warning("%s is of no use: %s; the chain is read again", kept.path, error)
                self._go_back(None)

    def read(self, ledger: LedgerReader) -> tuple[FederationState, bool]:
        """Return the state at the newest block, and whether blocks were taken back since the last call.

        Raises:
            NotFoundError: the chain changed branch during the read, or the endpoint lags; call again.
            VerificationError: the endpoint tells events that the contract cannot have emitted.
        """
        head = ledger.head()
        if head.number <= self._unread.block:
            raise NotFoundError(
                f"the chain ends at block {head.number}, before the federation's first block "
                f"{self._unread.block + 1}; the endpoint lags, or it is another chain"
            )
        if not (self._state.complete and self._is_behind(head)):
            self._insist(ledger, head)
        rewound, self._rewound = self._rewound, False
        return self._state, rewound

    def _is_behind(self, head: BlockHeader) -> bool:
        known = next((block.hash for block in self._recent if block.number == head.number), None)
        return is_behind(head, self._recent[-1], known)

    def _insist(self, ledger: LedgerReader, head: BlockHeader) -> None:
        for attempt in range(3):
            try:
                self._reach(ledger, head)
            except VerificationError as error:
                if header_at(ledger, head.number) != head:
                    raise NotFoundError(
                        f"block {head.number} left the chain while it was read; read again"
                    ) from None
                if attempt == 1 and isinstance(error, MissingEventsError) and self._may_lag(head):
                    raise NotFoundError(
                        f"the endpoint has not told all events up to block {head.number} yet; read again"
                    ) from error
                if attempt == 2:
                    raise
                self._go_back(self._blocks[-1][0] if self._blocks and attempt == 0 else None)
            else:
                return

    def _may_lag(self, head: BlockHeader) -> bool:
        return self._confirmed_at is not None and head.number - self._confirmed_at <= NEWEST

    def _reach(self, ledger: LedgerReader, head: BlockHeader) -> None:
        try:
            self._extend(ledger, head)
        except BranchError:
            self._go_back(self._common_ancestor(ledger, head))
            self._extend(ledger, head)
        require_deployment(self._state, self._unread.block + 1)
        if not self._confirmed:
            self._confirmed = is_confirmed(ledger, self._state)
        if self._confirmed:
            self._confirmed_at = head.number

    def _doubt(self) -> None:
        self._confirmed = False

    def _extend(self, ledger: LedgerReader, head: BlockHeader) -> None:
        number, parent = self._state.block, self._recent[-1].hash if self._recent else None
        for blocks in blocks_after(ledger, number, parent, head, head.number, self._doubt):
            try:
                self._take(blocks)
            finally:
                self._save()

    def _take(self, blocks: Sequence[Block]) -> None:
        for header, events in blocks:
            self._state = after(self._state, events).seen(header.number, header.hash)
            self._recent.append(header)
            if events:
                self._blocks.append((header, events))

    def _common_ancestor(self, ledger: LedgerReader, head: BlockHeader) -> BlockHeader | None:
        read = {block.number: block for block in (*(header for header, _ in self._blocks), *self._recent)}
        known = [read[number] for number in sorted(read) if number <= head.number]
        gone = bisect_left(known, True, key=lambda block: header_at(ledger, block.number) != block)
        return known[gone - 1] if gone else None

    def _go_back(self, to: BlockHeader | None) -> None:
        """Forget the blocks after one, or all."""
        number = self._unread.block if to is None else to.number
        left = [block for block in self._blocks if block[0].number <= number]
        if len(left) < len(self._blocks) or to is None:
            self._state = after(self._unread, (event for _, events in left for event in events))
        earlier = [block for block in self._recent if block.number < number]
        self._blocks, self._recent, self._rewound = left, deque(maxlen=RECENT), True
        if to is not None:
            self._recent += [*earlier, to]
            self._state = self._state.seen(to.number, to.hash)
        self._save()

    def _save(self) -> None:
        if self._kept is not None:
            self._kept.save(self._blocks, self._recent[-1] if self._recent else None)


def after(state: FederationState, events: Iterable[LedgerEvent]) -> FederationState:
    """Return the state after an endpoint's events; VerificationError: one of them is impossible."""
    try:
        for event in events:
            state = apply(state, event)
    except VerificationError as error:
        raise VerificationError(f"{error}; do not trust this endpoint") from error
    return state


def require_deployment(state: FederationState, first: int) -> None:
    """Raise VerificationError unless the events from block `first` on hold a whole deployment."""
    if not state.complete:
        raise VerificationError(
            f"no federation was founded at {to_hex(state.federation.contract)} in the blocks {first} to "
            f"{state.block}; check the address, the block and the chain"
        )
