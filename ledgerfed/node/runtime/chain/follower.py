"""Takes blocks from the embedded chain's host into a member's copy, and finds where the two part.

The host is asked only for its newest block and for raw blocks, and the copy executes those. Whatever else
the host does, the caller gets a ChainAwayError, so that its node stays up and can vote for a move.
`runtime.chain.finality` decides whether the copy may follow another branch.
"""

from __future__ import annotations

import time
from bisect import bisect_left
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Final

from ledgerfed.errors import ChainAwayError, LedgerFedError
from ledgerfed.ledger.rpc import JsonRpc, data, quantity
from ledgerfed.node.runtime.chain.differences import ChainDiffersError
from ledgerfed.node.runtime.chain.executed_copy import AT_ONCE, ExecutedCopy
from ledgerfed.node.runtime.chain.raw_blocks import hash_of

LOOK_AHEAD: Final = 2000
"""Another branch is tried up to so many blocks beyond the copy's end: a lost certificate is sent again."""
WORK_SECONDS: Final = 10.0
"""After so long a node that catches up attends to votes: a host can make endless or costly blocks."""


class CatchingUpError(ChainAwayError):
    """The copy has taken blocks for WORK_SECONDS, and the host has more."""


@dataclass(frozen=True, slots=True)
class Fork:
    """The host's chain has only the copy's first `shared` blocks, and goes on with these `blocks`."""

    shared: int
    blocks: tuple[bytes, ...]


class Follower:
    """A member's `copy`, and the `host` that it follows; for any number of threads."""

    def __init__(self, host: JsonRpc, copy: ExecutedCopy) -> None:
        self.host, self.copy = host, copy

    def follow(self) -> None:
        """Execute the blocks that the host has beyond the copy.

        Raises:
            InvalidBlockError: one of them is invalid.
            ChainDiffersError: the host's chain is shorter than the copy, or another branch.
            CatchingUpError: call again for the rest.
        """
        length = self._length_if_it_continues()
        if length is None:
            raise ChainDiffersError
        deadline = time.monotonic() + WORK_SECONDS
        while (first := len(self.copy)) < length:
            if time.monotonic() > deadline:
                raise CatchingUpError(f"executing the chain's blocks: {first:,} of {length:,}")
            self.copy.extend(self._fetch(range(first, min(length, first + AT_ONCE))), WORK_SECONDS)
            if len(self.copy) <= first:
                raise ChainDiffersError

    def fork(self) -> Fork | None:
        """Return how the host's chain differs from the copy; None if it has all of the copy's blocks."""
        count = len(self.copy)
        length, _ = self._head()

        def is_replaced(number: int) -> bool:  # by the header: only a new block is executed
            with asking_host(f"hand out its block {number}"):
                block_hash = hash_of(self._fetch(range(number, number + 1))[0])
            return not self.copy.knows(block_hash)

        if count <= length and not is_replaced(count - 1):
            return None
        shared = bisect_left(range(min(length, count)), True, key=is_replaced)
        return Fork(shared, tuple(self._fetch(range(shared, min(length, count + LOOK_AHEAD)))))

    def _length_if_it_continues(self) -> int | None:
        """Return how many blocks the host has; None if its newest shows that it lacks some of the copy's."""
        count = len(self.copy)  # first: another thread may extend the copy while the host answers
        length, newest = self._head()
        if length < count or (length == count and not self.copy.knows(newest)):
            return None
        return length

    def _head(self) -> tuple[int, bytes]:
        """Return how many blocks the host says that it has, and the hash of the newest."""
        with asking_host("name its newest block"):
            block = self.host.call("eth_getBlockByNumber", "latest", False)
            return quantity(block["number"]) + 1, data(block["hash"])

    def _fetch(self, numbers: range) -> list[bytes]:
        with asking_host(f"hand out its blocks from {numbers.start} on"):
            told = self.host.batch([("debug_getRawBlock", [hex(number)]) for number in numbers])
            return [data(raw) for raw in told]


@contextmanager
def asking_host(what: str) -> Iterator[None]:
    """Turn a refusal of the host, or a malformed answer, into a ChainAwayError."""
    try:
        yield
    except ChainAwayError:
        raise
    except (LedgerFedError, LookupError, TypeError, ValueError) as error:
        raise ChainAwayError(f"the chain does not {what}: {error}") from error
