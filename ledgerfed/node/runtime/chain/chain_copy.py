"""Keeps a member's copy of the embedded chain up with its endpoint, and finds where the two part.

The member executes nothing. `runtime.chain.finality` decides whether the copy may follow another branch.

Internal: it may change in any release.
"""

from __future__ import annotations

import logging
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from ledgerfed.errors import ConflictError, NotFoundError
from ledgerfed.files import write_whole
from ledgerfed.ledger.chain import block_number
from ledgerfed.ledger.events import certificate_topic
from ledgerfed.ledger.rpc import JsonRpc, RpcError, data, quantity
from ledgerfed.node.runtime.chain.raw_blocks import are_linked, certificates_in, has_transactions, hash_of
from ledgerfed.node.runtime.chain.replica import PART_BLOCKS, hand_out, shared_blocks
from ledgerfed.protocol.hashing import EMPTY, to_hex
from ledgerfed.store.block_copy import BlockCopy
from ledgerfed.store.final_rounds import Certificate

AT_ONCE: Final = 300
"""The most blocks that a node asks for in one batch."""
LOOK_AHEAD: Final = 2000
"""A certificate that was sent again is looked for up to so many blocks beyond the copy's end."""
PROGRESS_SECONDS: Final = 5.0
_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class Fork:
    """How a copy differs from the endpoint's chain.

    Attributes:
        shared: how many blocks both have. If those are all of the copy's, the rest is empty.
        dropped: the copy's later blocks that have transactions.
        lacking: their certificates that the chain does not have, in any block.
        replacement: the chain's blocks after the shared ones, as far as they have the other certificates.
    """

    shared: int
    dropped: tuple[bytes, ...] = ()
    lacking: frozenset[Certificate] = frozenset()
    replacement: tuple[bytes, ...] = ()


class ChainCopy:
    """One member's copy, and the endpoint that it follows; for one thread at a time.

    Methods that ask the endpoint raise NotFoundError if it does not hand out a block that it has named.
    """

    def __init__(self, rpc: JsonRpc, blocks: BlockCopy) -> None:
        self._rpc, self._blocks = rpc, blocks

    def __len__(self) -> int:
        return len(self._blocks)

    def hash_at(self, number: int) -> bytes:
        """Return the hash of a copied block; EMPTY if the copy has none of this number."""
        found = self._blocks.read(number, 1)
        return hash_of(found[0]) if found else EMPTY

    def follow(self, head: int) -> bool:
        """Copy what is new up to block `head`; return False at blocks that do not continue the copy."""
        told_at = time.monotonic()
        while (first := len(self)) <= head:
            blocks = self._fetch(range(first, min(head + 1, first + AT_ONCE)))
            if not are_linked(self.hash_at(first - 1), blocks):
                return False
            self._blocks.append(blocks, durable=bool(certificates_in(blocks)))
            if len(self) <= head and time.monotonic() - told_at >= PROGRESS_SECONDS:
                told_at = time.monotonic()
                _log.warning("copying the chain: %d of %d blocks", len(self), head + 1)
        return True

    def fork(self) -> Fork:
        """Return how the copy differs from the endpoint's chain."""
        # 1. Where they part. Mostly they do not, which the copy's newest block shows.
        length, count = block_number(self._rpc) + 1, len(self)
        if not count or (count <= length and hash_of(self._block(count - 1)) == self.hash_at(count - 1)):
            return Fork(count)
        shared = shared_blocks(self._blocks, length, self._block)

        # 2. What the copy would give up.
        dropped: list[bytes] = []
        for first in range(shared, count, PART_BLOCKS):
            dropped += filter(has_transactions, self._blocks.read(first, PART_BLOCKS))
        certificates = certificates_in(dropped)

        # 3. Members send a lost certificate again, so the chain may have it in another block.
        replacement: list[bytes] = []
        if certificates and shared < length:
            last = self._last_block_with(certificates, shared, min(length, count + LOOK_AHEAD) - 1)
            replacement = self._fetch(range(shared, last + 1))
        if not are_linked(self.hash_at(shared - 1), replacement):
            raise NotFoundError("the chain has changed branch while it was read; read again")
        return Fork(shared, tuple(dropped), certificates - certificates_in(replacement), tuple(replacement))

    def align(self, aside: Path, accepted: Fork | None = None) -> int:
        """Give up the blocks that the endpoint's chain lacks; return how many of them have transactions.

        Those are written to the file `aside` first, one after the other.

        Raises:
            ConflictError: the chain lacks a certificate, and no fork was `accepted`.
        """
        fork = accepted or self.fork()
        if accepted is None and fork.lacking:
            raise ConflictError(f"the chain lacks {len(fork.lacking)} certified rounds of this copy")
        if fork.dropped:
            write_whole(aside, b"".join(fork.dropped))
        if fork.shared < len(self):
            self._blocks.replace_from(fork.shared, fork.replacement, durable=True)
        return len(fork.dropped)

    def answer(self, _sender: int, asked: bytes) -> bytes:
        """Answer a member's request for blocks."""
        return hand_out(self._blocks, _sender, asked)

    def _last_block_with(self, certificates: frozenset[Certificate], first: int, last: int) -> int:
        """Return the last block of a range that the endpoint names for one of these; `first - 1` if none."""
        wanted = {"fromBlock": hex(first), "toBlock": hex(last), "topics": [to_hex(certificate_topic())]}
        manifests = {certificate.manifest for certificate in certificates}
        logs = self._rpc.call("eth_getLogs", wanted)
        numbers = [quantity(log["blockNumber"]) for log in logs if data(log["data"])[:32] in manifests]
        return min(last, max(numbers, default=first - 1))

    def _block(self, number: int) -> bytes:
        return self._fetch(range(number, number + 1))[0]

    def _fetch(self, numbers: range) -> list[bytes]:
        failure = f"the chain does not hand out its blocks from {numbers.start} on"
        try:
            told = self._rpc.batch([("debug_getRawBlock", [hex(number)]) for number in numbers])
        except RpcError as error:
            raise NotFoundError(f"{failure}: {error}") from error
        if not all(told):
            raise NotFoundError(failure)
        return [data(raw) for raw in told]
