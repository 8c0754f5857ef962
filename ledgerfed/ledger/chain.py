"""Reads an Ethereum node: chain id, blocks, and mining on a development chain."""

from __future__ import annotations

from collections.abc import Collection
from threading import Lock

from ledgerfed.errors import ChainUnreachableError, ConfigurationError, NotFoundError
from ledgerfed.ledger.rpc import METHOD_NOT_FOUND, JsonRpc, RpcError, data, quantity
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.replay.events import BlockHeader

# The nodes of a simulation share a process and a chain: without the lock each would mine the missing blocks.
_MINING = Lock()


def connected_chain_id(rpc: JsonRpc, expected: int | None) -> int:
    """Return the chain id behind a connection.

    Raises:
        ChainUnreachableError: nobody answers, or it is not the expected chain.
    """
    found = quantity(rpc.call("eth_chainId"))
    if expected is not None and found != expected:
        raise ChainUnreachableError(
            f"{rpc.shown} is chain {found}, expected chain {expected}; check URL and chain id"
        )
    return found


def block_number(rpc: JsonRpc) -> int:
    """Return the number of the newest block."""
    return quantity(rpc.call("eth_blockNumber"))


def read_header(rpc: JsonRpc, block: int | bytes) -> BlockHeader:
    """Return the header of a block by number or hash.

    Raises:
        NotFoundError: the chain has no such block (any more).
    """
    if isinstance(block, bytes):
        answer = rpc.call("eth_getBlockByHash", to_hex(block), False)
    else:
        answer = rpc.call("eth_getBlockByNumber", hex(block), False)
    if answer is None:
        raise NotFoundError(f"the chain has no block {to_hex(block) if isinstance(block, bytes) else block}")
    return BlockHeader(
        quantity(answer["number"]),
        data(answer["hash"]),
        data(answer["parentHash"]),
        quantity(answer["timestamp"]),
    )


def read_hashes(rpc: JsonRpc, numbers: Collection[int]) -> dict[int, bytes]:
    """Return the hashes of blocks by their numbers; blocks that the chain lacks are left out."""
    asked = sorted(numbers)
    told = rpc.batch([("eth_getBlockByNumber", (hex(number), False)) for number in asked])
    return {number: data(block["hash"]) for number, block in zip(asked, told, strict=True) if block}


def tagged_block(rpc: JsonRpc, tag: str) -> int:
    """Return the number of the block that the chain gives a tag, such as `finalized`.

    Raises:
        ConfigurationError: the chain has no such block, because it has no finality of its own.
    """
    try:
        answer = rpc.call("eth_getBlockByNumber", tag, False)
    except RpcError as error:
        answer, why = None, error.message
    else:
        why = "it answers with nothing"
    if answer is None:
        raise ConfigurationError(
            f"{rpc.shown} has no {tag!r} block ({why}); give a number of blocks as finality instead"
        )
    return quantity(answer["number"])


def mine_towards(rpc: JsonRpc, number: int) -> int:
    """Mine a development chain's blocks up to `number`; return the newest block's number.

    Raises:
        ConfigurationError: the chain does not mine on demand.
    """
    with _MINING:
        missing = number - block_number(rpc)
        if missing > 0:
            _mine(rpc, missing)
        return block_number(rpc)


def _mine(rpc: JsonRpc, count: int) -> None:
    try:
        rpc.call("anvil_mine", hex(count))
    except RpcError as error:
        if error.number != METHOD_NOT_FOUND:
            raise
        _mine_one_by_one(rpc, count)


def _mine_one_by_one(rpc: JsonRpc, count: int) -> None:
    try:
        for _ in range(count):
            rpc.call("evm_mine")
    except RpcError as error:
        raise ConfigurationError(
            f"{rpc.shown} does not mine on demand ({error.message}); connect with mine_on_demand off"
        ) from error
