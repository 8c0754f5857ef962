"""The released calls on a copy of raw blocks, which nodes no longer keep: they execute each block.

Internal: it may change in any release.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Final

from ledgerfed.errors import NotFoundError
from ledgerfed.files import write_whole
from ledgerfed.ledger.chain import block_number
from ledgerfed.ledger.rpc import JsonRpc, RpcError, data
from ledgerfed.node.runtime.chain.raw_blocks import has_transactions, hash_of, parent_of
from ledgerfed.node.runtime.chain.replica import PART_BLOCKS, hand_out, shared_blocks
from ledgerfed.store.block_copy import FOLDER, BlockCopy
from ledgerfed.store.chain_place import BEHIND, FORMER_CHAIN, OWN_CHAIN

if TYPE_CHECKING:
    from ledgerfed.membership.federation_file import FederationFile

AT_ONCE: Final = 300
COPY: Final = "federation-copy"
"""The label of a copy that is served for reading."""


class ChainCopy:
    """Keeps raw `blocks` up with an endpoint, and hands them out. It checks only that they are linked."""

    def __init__(self, rpc: JsonRpc, blocks: BlockCopy) -> None:
        self._rpc, self._blocks = rpc, blocks

    def follow(self, head: int) -> bool:
        """Copy what is new up to block `head`; return False at blocks that do not continue the copy."""
        while (first := len(self._blocks)) <= head:
            numbers = range(first, min(head + 1, first + AT_ONCE))
            try:
                told = self._rpc.batch([("debug_getRawBlock", [hex(number)]) for number in numbers])
                blocks = [data(raw) for raw in told]
            except (RpcError, TypeError) as error:
                raise NotFoundError(f"the chain does not hand out its blocks from {first} on") from error
            if first and parent_of(blocks[0]) != hash_of(self._blocks.read(first - 1, 1)[0]):
                return False
            self._blocks.append(blocks)
        return True

    def align(self, aside: Path) -> int:
        """Give up the blocks that the endpoint's chain lacks; return how many of them have transactions.

        Those are written to the file `aside` first, one after the other.
        """

        def block(number: int) -> bytes:
            return data(self._rpc.call("debug_getRawBlock", hex(number)))

        shared = shared_blocks(self._blocks, block_number(self._rpc) + 1, block)
        dropped = [*filter(has_transactions, self._blocks.read(shared, len(self._blocks)))]
        if dropped:
            write_whole(aside, b"".join(dropped))
        self._blocks.cut(shared)
        return len(dropped)

    def answer(self, _sender: int, asked: bytes) -> bytes:
        """Answer a member's request for blocks."""
        return hand_out(self._blocks, _sender, asked)


def set_aside(home: Path, number: int, copy: BlockCopy) -> Path:
    """Put the chain that a node ran before the move `number` into its `copy`; return where it is kept."""
    from chain_devnet import open_chain
    from chain_devnet.pyevm import PyEvmBackend
    from ledgerfed.node.runtime.chain.recovery import move_away, stored_config

    with closing(open_chain(home / OWN_CHAIN, stored_config(home), PyEvmBackend())) as chain:
        length = chain.head.header.number + 1
        shared = shared_blocks(copy, length, chain.raw_block)
        for first in range(shared, length, PART_BLOCKS):
            copy.replace_from(first, [*map(chain.raw_block, range(first, min(length, first + PART_BLOCKS)))])
    (home / BEHIND).unlink(missing_ok=True)
    return move_away(home, f"{FORMER_CHAIN}{number}")


def replay(copy: BlockCopy, directory: Path, file: FederationFile, tell: Callable[[str], None]) -> None:
    """Make a chain in an empty directory by executing a member's own copy again."""
    from ledgerfed.node.runtime.chain.trials import History

    with closing(History(directory, file.federation.contract, file.federation.chain_id)) as chain:
        while blocks := copy.read(len(chain), PART_BLOCKS):
            tell(f"executing the chain's blocks again: {len(chain):,} of {len(copy):,}")
            chain.extend(blocks)


@contextmanager
def copied_chain(directory: Path, file: FederationFile, copy: BlockCopy) -> Iterator[str]:
    """Yield a URL at which a member's copy can be read; it takes no transaction and makes no block."""
    from chain_devnet import DevnetServer

    with TemporaryDirectory(prefix="replayed-", dir=directory / FOLDER) as scratch:
        replay(copy, Path(scratch), file, logging.getLogger(__name__).warning)
        with DevnetServer(scratch, chain_id=file.federation.chain_id, read_only=True, label=COPY) as server:
            yield server.url
