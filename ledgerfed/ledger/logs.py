"""Reads one contract's logs from endpoints that limit ranges, and that lag.

Rules:
- logs are asked for in one batch with the header of their last block: a node that lacks it would answer with
  too few logs, and is asked again. A load balancer may still split the batch (`ledger.confirmation`);
- a range that is refused is halved, and the size that was taken is kept. It is doubled again now and then,
  since a limit may be one of results and not of blocks.
"""

from __future__ import annotations

import logging
import time
from collections.abc import Iterable, Iterator
from functools import lru_cache, partial
from typing import Any, Final

from ledgerfed.ledger.lag import AT_LENGTH, patiently
from ledgerfed.ledger.rpc import JsonRpc, RpcError
from ledgerfed.protocol.hashing import keccak, to_hex

Json = dict[str, Any]
DOUBLED_AFTER: Final = 64
"""So many ranges in a row must be taken before a longer one is tried."""
TELL_SECONDS: Final = 10.0
_log = logging.getLogger(__name__)


class Logs:
    """The logs of the contract at `address`, in ranges of `most` blocks or fewer."""

    def __init__(self, rpc: JsonRpc, address: bytes, most: int) -> None:
        self._rpc, self._address = rpc, to_hex(address)
        self._most = self._size = most
        self._taken = 0

    def of_block(self, block_hash: bytes) -> tuple[Json, list[Json]]:
        """Return a block and its logs; NotFoundError: the chain does not know it (any more)."""
        block = to_hex(block_hash)
        return patiently(partial(self._with, "eth_getBlockByHash", block, blockHash=block), f"block {block}")

    def ranges(self, first: int, last: int) -> Iterator[tuple[Json, list[Json]]]:
        """Yield the last block and the logs of each range from `first` to `last`, both included.

        Raises:
            NotFoundError: the chain ends before `last`.
            RpcError: the endpoint refuses the logs of a single block.
        """
        told = time.monotonic()
        while first <= last:
            end, found = self._longest(first, last)
            yield found
            first = end + 1
            if time.monotonic() - told > TELL_SECONDS:
                told = time.monotonic()
                _log.warning("reading the chain: at block %d of %d", end, last)

    def _longest(self, first: int, last: int) -> tuple[int, tuple[Json, list[Json]]]:
        wanted = size = min(self._size, last - first + 1)
        while True:
            end = first + size - 1
            ask = partial(
                self._with, "eth_getBlockByNumber", hex(end), fromBlock=hex(first), toBlock=hex(end)
            )
            try:
                found = patiently(ask, f"block {end}", AT_LENGTH)
            except RpcError as error:
                if size == 1 or error.limited or error.unavailable:
                    raise
                size = (size + 1) // 2
                continue
            self._taken += 1
            if size < wanted:
                self._size, self._taken = size, 0
            elif self._taken % DOUBLED_AFTER == 0:
                self._size = min(2 * self._size, self._most)
            return end, found

    def _with(self, method: str, block: str, **wanted: str) -> tuple[Json, list[Json]] | None:
        calls = [(method, (block, False)), ("eth_getLogs", (wanted | {"address": self._address},))]
        header, logs = self._rpc.batch(calls)
        return None if header is None or logs is None else (header, logs)


def in_bloom(bloom: int, address: bytes, topics: Iterable[bytes]) -> bool:
    """Return whether a block with this bloom filter may have a log of the address with one of the topics."""
    return _holds(bloom, address) and any(_holds(bloom, topic) for topic in topics)


def _holds(bloom: int, item: bytes) -> bool:
    return bloom & _bits(item) == _bits(item)


@lru_cache(maxsize=256)
def _bits(item: bytes) -> int:
    """Return the three of 2048 bits that an item sets (Ethereum yellow paper, "Transaction Receipt")."""
    digest = keccak(item)
    return sum({1 << int.from_bytes(digest[at : at + 2]) % 2048 for at in (0, 2, 4)})
