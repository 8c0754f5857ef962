"""Reads the blocks between the last one that a reader knows and the newest, the *head*, with few calls.

Nodes and the indexer follow the federation's contract this way. Old blocks are read in ranges. The newest may
still be replaced by another *branch* in a reorganisation. So they are read one by one, each linked to its
parent, and their events by the block's hash: those of another branch cannot get among them. An empty block
costs one call, since the bloom filter in its header can rule out events.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
from typing import Final

from ledgerfed.errors import LedgerFedError, NotFoundError
from ledgerfed.ledger.lag import patiently
from ledgerfed.ledger.reader import LedgerReader
from ledgerfed.protocol.replay.events import BlockHeader, LedgerEvent

Block = tuple[BlockHeader, tuple[LedgerEvent, ...]]
"""A block's header, and the contract's events in it."""
NEWEST: Final = 8
"""So many blocks up to the head are never read in a range."""


class BranchError(NotFoundError):
    """A block does not follow the one that was read before it."""


def blocks_after(
    ledger: LedgerReader,
    number: int,
    parent: bytes | None,
    head: BlockHeader,
    settled: int,
    doubt: Callable[[], None] = lambda: None,
) -> Iterator[list[Block]]:
    """Yield the blocks after block `number` up to `head`, in lists. What was read before an error is yielded.

    Args:
        parent: the hash of block `number`; None if it is not known.
        settled: the last block that may be read in a range, where empty ones are left out.
        doubt: is called when an answer may have left out events, so that the caller compares its state with
            the contract's: for ranges, and for a block without events whose bloom filter allows some.

    Raises:
        BranchError: the chain has changed branch, before or during the read.
        NotFoundError: the endpoint lacks a block below its head.
    """
    if number >= head.number and parent != head.hash:
        raise _make_branch_error(head.number)

    # 1. The old blocks, in ranges; none if the connection's cache reaches back to block `number`.
    cached_blocks = getattr(ledger, "kept_blocks", 0)  # a program's own ledger or connection lacks it
    is_within_cache = head.number - number <= cached_blocks
    settled = number if is_within_cache else min(settled, head.number - NEWEST)
    if settled > number + 1:
        if parent is not None and header_at(ledger, number).hash != parent:
            raise _make_branch_error(number)
        doubt()
        for block_range in ledger.ranges(number + 1, settled):
            yield block_range
            last, _ = block_range[-1]
            number, parent = last.number, last.hash

    # 2. The newest blocks, one by one.
    blocks: list[Block] = []
    try:
        for next_number in range(number + 1, head.number + 1):
            block = head if next_number == head.number else header_at(ledger, next_number)
            if parent not in (None, block.parent_hash):
                raise _make_branch_error(next_number - 1)
            events = ledger.events(block.hash)
            if not events and not ledger.is_blank(block.hash):
                doubt()
            blocks.append((block, events))
            parent = block.hash
    except LedgerFedError:
        if blocks:
            yield blocks
        raise
    if blocks:
        yield blocks


def header_at(ledger: LedgerReader, number: int) -> BlockHeader:
    """Return the header of a block that the chain has reached; NotFoundError if several tries find none."""
    return patiently(partial(ledger.block, number), f"block {number}")


def _make_branch_error(number: int) -> BranchError:
    return BranchError(f"block {number} left the chain while it was read; read again")
