"""Asks an Ethereum endpoint for the chain's id and its blocks, and mines blocks on a development chain.

Nothing here knows the federation's contract. A block is named by its number, its hash, or a *tag* such as
`latest`. Its *header* here is number, hash, parent's hash and time. JSON-RPC writes everything as hexadecimal
text, which `quantity` reads as a number and `data` as bytes.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from contextlib import suppress
from threading import Lock
from typing import Any

from ledgerfed.errors import ChainUnreachableError, ConfigurationError, NotFoundError
from ledgerfed.ledger.lag import patiently
from ledgerfed.ledger.rpc import JsonRpc, data, quantity
from ledgerfed.ledger.rpc_errors import RpcError
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.replay.events import BlockHeader

# The nodes of a simulation share a process and a chain: without the lock each would mine the missing blocks.
_MINING = Lock()


def connected_chain_id(rpc: JsonRpc, expected: int | None) -> int:
    """Return the chain id behind a connection, and keep the connection to the `expected` chain from now on.

    Raises:
        ChainUnreachableError: nobody answers, or it is not the expected chain.
    """
    if expected is not None:
        rpc.expect(expected)
    chain_id = quantity(rpc.call("eth_chainId"))
    if expected is not None and chain_id != expected:
        raise ChainUnreachableError(
            f"{rpc.shown} is chain {chain_id}, expected chain {expected}; check URL and chain id"
        )
    return chain_id


def block_number(rpc: JsonRpc) -> int:
    """Return the number of the newest block."""
    return quantity(rpc.call("eth_blockNumber"))


def read_header(rpc: JsonRpc, block: int | bytes) -> BlockHeader:
    """Return the header of a block by number or hash.

    Raises:
        NotFoundError: the chain has no such block (any more).
    """
    answer = read_block(rpc, block)
    if answer is None:
        raise NotFoundError(f"the chain has no block {to_hex(block) if isinstance(block, bytes) else block}")
    return header_of(answer)


def read_block(rpc: JsonRpc, block: int | bytes | str) -> dict[str, Any] | None:
    """Return the JSON object of a block by number, hash or tag; None if the endpoint has none."""
    if isinstance(block, bytes):
        method, name = "eth_getBlockByHash", to_hex(block)
    else:
        method, name = "eth_getBlockByNumber", block if isinstance(block, str) else hex(block)
    answer: dict[str, Any] | None = rpc.call(method, name, False)
    return answer


def header_of(block: Mapping[str, Any]) -> BlockHeader:
    """Return the header in the JSON object of a block."""
    return BlockHeader(
        quantity(block["number"]),
        data(block["hash"]),
        data(block["parentHash"]),
        quantity(block["timestamp"]),
    )


def read_hashes(rpc: JsonRpc, numbers: Collection[int]) -> dict[int, bytes]:
    """Return the hashes of blocks by their numbers; blocks that the chain lacks are left out."""
    hashes: dict[int, bytes] = {}

    def fetch_missing() -> bool | None:
        missing = sorted({*numbers} - hashes.keys())
        blocks = rpc.batch([("eth_getBlockByNumber", (hex(number), False)) for number in missing])
        for number, block in zip(missing, blocks, strict=True):
            if block:
                hashes[number] = data(block["hash"])
        # The endpoint may lag, so None makes `patiently` ask a few times more, and then raise NotFoundError.
        return True if all(blocks) else None

    with suppress(NotFoundError):
        patiently(fetch_missing, "such blocks")
    return hashes


def tagged_block(rpc: JsonRpc, tag: str) -> int:
    """Return the number of the block that the chain gives a tag, such as `finalized`.

    Raises:
        ConfigurationError: the chain has no such block, because it has no finality of its own.
    """
    try:
        answer = read_block(rpc, tag)
    except RpcError as error:
        if error.limited or error.syncing:  # a rate limit, or a node that catches up, says nothing of the tag
            raise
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
    """Mine so many blocks in one call, by anvil's method, if the chain has that."""
    try:
        rpc.call("anvil_mine", hex(count))
    except RpcError as error:
        if not error.unavailable:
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
