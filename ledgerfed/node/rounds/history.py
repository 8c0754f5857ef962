"""Follows the events of the federation's contract, and replays them to the federation's present state.

A node does not ask the contract for its round or its members. It reads the contract's events from an
endpoint, and applies them one by one. Three things can go wrong: the chain changes branch (a reorganisation);
the endpoint lags, as when several chain nodes share one URL, and then leaves out events without an error; or
the endpoint lies.

Rules:
1. A poll costs one call when there is no new block, or one new block without events.
2. If the endpoint's head is an earlier block of the branch that was read, the endpoint lags. The state stays
   as it is.
3. After a change of branch, reading goes on from the newest block that both branches have.
4. Events from the cache on disk, or from answers that may have left some out, must be *confirmed*: the
   replayed state is compared with a few values in the contract's storage, such as its transcript.
5. If events do not fit together or the contract contradicts them, some may have been left out. They are read
   again from the last block that had events, and then from the first block. Only after that is the endpoint
   distrusted.
6. An endpoint that confirmed the state at most NEWEST blocks ago gets time to deliver missing events, before
   all is read from the first block.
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
"""So many of the newest headers are remembered, to find where a new branch parts from the old one.

The headers of blocks with events are all remembered, so a deeper change of branch is found too."""
_log = logging.getLogger(__name__)


class History:
    """The events that one reader has read so far, and the state after them.

    Args:
        unread: the state before the federation's first block.
        kept: a cache of the events on disk, from which a restart goes on; without it, all are read anew.
    """

    def __init__(self, unread: FederationState, kept: KeptHistory | None = None) -> None:
        self._unread = unread
        self._state = unread  # its `block` is the number of the newest block read
        self._cache = kept
        self._event_blocks: list[Block] = []  # each block that had events, as its header and its events
        self._recent_headers: deque[BlockHeader] = deque(maxlen=RECENT)  # oldest first
        self._has_rewound = False  # since the last `read` that returned
        self._is_confirmed = False  # rule 4
        self._last_confirmed_block: int | None = None
        if kept is not None:
            try:
                self._apply_blocks(kept.load())
            except VerificationError as error:
                _log.warning("%s is of no use: %s; the chain is read again", kept.path, error)
                self._rewind(None)

    def read(self, ledger: LedgerReader) -> tuple[FederationState, bool]:
        """Return the state at the newest block, and whether blocks were taken back since the last call.

        Raises:
            NotFoundError: the chain changed branch during the read, or the endpoint lags; call again.
            VerificationError: the endpoint reports events that the contract cannot have emitted.
        """
        head = ledger.head()
        if head.number <= self._unread.block:
            raise NotFoundError(
                f"the chain ends at block {head.number}, before the federation's first block "
                f"{self._unread.block + 1}; the endpoint lags, or it is another chain"
            )
        # A state is `complete` if it has the deployment and all events of its last transaction.
        keeps_state = self._state.complete and self._is_earlier_block(head)  # rule 2
        if not keeps_state:
            self._read_with_retries(ledger, head)
        has_rewound, self._has_rewound = self._has_rewound, False
        return self._state, has_rewound

    def _is_earlier_block(self, head: BlockHeader) -> bool:
        """Return whether the endpoint's head lies before the newest block read, on the same branch."""
        known_hash = next((block.hash for block in self._recent_headers if block.number == head.number), None)
        return is_behind(head, self._recent_headers[-1], known_hash)

    def _read_with_retries(self, ledger: LedgerReader, head: BlockHeader) -> None:
        """Read up to `head`; if the events do not verify, go further back and read again (rules 5 and 6)."""
        for start in ("newest block", "last block with events", "first block"):
            try:
                self._read_and_confirm(ledger, head)
            except VerificationError as error:
                if header_at(ledger, head.number) != head:  # the events may be of two branches
                    raise NotFoundError(
                        f"block {head.number} left the chain while it was read; read again"
                    ) from None
                if start == "newest block":
                    self._rewind(self._event_blocks[-1][0] if self._event_blocks else None)
                elif start == "last block with events":
                    if isinstance(error, MissingEventsError) and self._was_confirmed_lately(head):
                        raise NotFoundError(
                            f"the endpoint has not told all events up to block {head.number} yet; read again"
                        ) from error
                    self._rewind(None)
                else:
                    raise
            else:
                return

    def _was_confirmed_lately(self, head: BlockHeader) -> bool:
        return self._last_confirmed_block is not None and head.number - self._last_confirmed_block <= NEWEST

    def _read_and_confirm(self, ledger: LedgerReader, head: BlockHeader) -> None:
        """Read up to `head`, also across a change of branch, and confirm the state (rules 3 and 4).

        Raises:
            MissingEventsError: the contract's storage contradicts the events.
            VerificationError: an event is impossible, or the events hold no deployment.
        """
        try:
            self._read_new_blocks(ledger, head)
        except BranchError:  # a new block does not follow the last one that was read
            self._rewind(self._common_ancestor(ledger, head))
            self._read_new_blocks(ledger, head)
        require_deployment(self._state, self._unread.block + 1)
        if not self._is_confirmed:
            self._is_confirmed = is_confirmed(ledger, self._state)  # False if the endpoint cannot say now
        if self._is_confirmed:
            self._last_confirmed_block = head.number

    def _read_new_blocks(self, ledger: LedgerReader, head: BlockHeader) -> None:
        """Apply the blocks after the newest one read, up to `head`, and cache them batch by batch."""
        batches = blocks_after(
            ledger,
            self._state.block,
            self._recent_headers[-1].hash if self._recent_headers else None,
            head,
            head.number,  # up to this block, those without events may be skipped
            self._withdraw_confirmation,
        )
        for blocks in batches:
            try:
                self._apply_blocks(blocks)
            finally:
                self._save_cache()

    def _withdraw_confirmation(self) -> None:
        """Note that an answer of the endpoint may have left out events (rule 4)."""
        self._is_confirmed = False

    def _apply_blocks(self, blocks: Sequence[Block]) -> None:
        for header, events in blocks:
            # `seen` moves the state to this block, whether or not it has events.
            self._state = after(self._state, events).seen(header.number, header.hash)
            self._recent_headers.append(header)
            if events:
                self._event_blocks.append((header, events))

    def _common_ancestor(self, ledger: LedgerReader, head: BlockHeader) -> BlockHeader | None:
        """Return the newest remembered block that the chain still has; None if it has none of them."""
        by_number = {header.number: header for header, _ in self._event_blocks}
        by_number.update({header.number: header for header in self._recent_headers})
        headers = [by_number[number] for number in sorted(by_number) if number <= head.number]

        def is_replaced(header: BlockHeader) -> bool:
            return header_at(ledger, header.number) != header

        # After a replaced block all are replaced, so a binary search finds the first with few calls.
        first_replaced = bisect_left(headers, True, key=is_replaced)
        return headers[first_replaced - 1] if first_replaced else None

    def _rewind(self, to: BlockHeader | None) -> None:
        """Forget the blocks after `to`; with None, all blocks."""
        last_number = self._unread.block if to is None else to.number
        remaining = [
            (header, events) for header, events in self._event_blocks if header.number <= last_number
        ]
        if len(remaining) < len(self._event_blocks) or to is None:
            # An event cannot be undone, so the remaining ones are replayed from the start.
            self._state = after(self._unread, (event for _, events in remaining for event in events))
        earlier_headers = [header for header in self._recent_headers if header.number < last_number]
        self._event_blocks = remaining
        self._recent_headers = deque(maxlen=RECENT)
        self._has_rewound = True
        if to is not None:
            self._recent_headers += [*earlier_headers, to]
            self._state = self._state.seen(to.number, to.hash)
        self._save_cache()

    def _save_cache(self) -> None:
        if self._cache is not None:
            self._cache.save(self._event_blocks, self._recent_headers[-1] if self._recent_headers else None)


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
