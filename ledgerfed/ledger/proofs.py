"""Collects proofs of what a block holds: its header, and nodes of its Merkle tries.

An Ethereum node returns the parts of headers, transactions and receipts; here they are encoded as the chain
hashes them, and compared with the block's own hash. Checking the proofs needs no chain.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from ledgerfed.errors import UnprovableError
from ledgerfed.ledger.lag import AT_LENGTH, all_of
from ledgerfed.ledger.rpc import JsonRpc, RpcError, data, quantity
from ledgerfed.protocol.hashing import keccak, to_hex, word

_NUMBERS = frozenset(
    (
        *("difficulty", "number", "gasLimit", "gasUsed", "timestamp"),
        *("baseFeePerGas", "blobGasUsed", "excessBlobGas", "slotNumber"),
    )
)
# In this order; those of later forks stand at the end, and only where the chain has them.
_HEADER = (
    *("parentHash", "sha3Uncles", "miner", "stateRoot", "transactionsRoot", "receiptsRoot", "logsBloom"),
    *("difficulty", "number", "gasLimit", "gasUsed", "timestamp", "extraData", "mixHash", "nonce"),
    *("baseFeePerGas", "withdrawalsRoot", "blobGasUsed", "excessBlobGas", "parentBeaconBlockRoot"),
    *("requestsHash", "blockAccessListHash", "slotNumber"),
)
_FEE_MARKET = ("chainId", "nonce", "maxPriorityFeePerGas", "maxFeePerGas", "gas", "to", "value", "input")
_SIGNATURE = ("yParity", "r", "s")
# By type: legacy, EIP-2930, EIP-1559, EIP-4844, EIP-7702.
_TRANSACTION = {
    0: ("nonce", "gasPrice", "gas", "to", "value", "input", "v", "r", "s"),
    1: ("chainId", "nonce", "gasPrice", "gas", "to", "value", "input", "accessList", *_SIGNATURE),
    2: (*_FEE_MARKET, "accessList", *_SIGNATURE),
    3: (*_FEE_MARKET, "accessList", "maxFeePerBlobGas", "blobVersionedHashes", *_SIGNATURE),
    4: (*_FEE_MARKET, "accessList", "authorizationList", *_SIGNATURE),
}


def prove_block(rpc: JsonRpc, block_hash: bytes, transactions: Iterable[bytes]) -> dict[bytes, bytes]:
    """Return a block's header and the trie nodes that prove these transactions and their receipts, by hash.

    Raises:
        NotFoundError: the chain does not know the block (any more).
        UnprovableError: the endpoint lacks a method, or blocks are not encoded as Ethereum's.
    """
    sought = set(transactions)
    (block,) = _ask(rpc, "eth_getBlockByHash", (to_hex(block_hash), bool(sought)))
    proofs = dict([_header(block, block_hash)])
    if sought:
        listed = block["transactions"]
        wanted = [place for place, told in enumerate(listed) if data(told["hash"]) in sought]
        proofs |= _revealed(data(block["transactionsRoot"]), _transactions(rpc, block), wanted)
        proofs |= _revealed(data(block["receiptsRoot"]), [*map(_receipt, _receipts(rpc, block))], wanted)
    return proofs


def prove_storage(rpc: JsonRpc, contract: bytes, slot: int, number: int) -> dict[bytes, bytes]:
    """Return the trie nodes that prove a word of a contract's storage, and its code's hash, after a block.

    For an account without code, Besu proves no storage.
    Raises:
        UnprovableError: the endpoint lacks the method, or leaves out a contract's storage.
    """
    (told,) = _ask(rpc, "eth_getProof", (to_hex(contract), [to_hex(word(slot))], hex(number)))
    stored = told.get("storageProof") or ()
    if not stored and told.get("codeHash") not in (None, to_hex(bytes(32)), to_hex(keccak(b""))):
        raise UnprovableError(f"{rpc.shown} proves no storage in eth_getProof; another endpoint may (--rpc)")
    nodes = [data(node) for node in (*told["accountProof"], *(n for one in stored for n in one["proof"]))]
    return {keccak(node): node for node in nodes}


def _header(block: Mapping[str, Any], block_hash: bytes) -> tuple[bytes, bytes]:
    import rlp

    parts = {
        name: _number(block[name]) if name in _NUMBERS else data(block[name])
        for name in _HEADER
        if block.get(name) is not None
    }
    for extra in _as_hashed(parts["extraData"]):
        header = rlp.encode([*(parts | {"extraData": extra}).values()])
        if keccak(header) == block_hash:
            return block_hash, header
    raise UnprovableError(
        f"the header of block {to_hex(block_hash)} is not written as Ethereum's, so nothing proves what "
        "stands in it"
    )


def _as_hashed(extra: bytes) -> Iterator[bytes]:
    """Yield the forms in which a block's hash may cover its `extraData`.

    Under QBFT that is a list of vanity, validators, vote, round and seals, hashed with round 0 and no seals.
    """
    import rlp

    yield extra
    try:
        parts = rlp.decode(extra)
    except rlp.DecodingError:
        return
    if isinstance(parts, list) and len(parts) == 5:
        yield rlp.encode([*parts[:3], b"", []])


def _transactions(rpc: JsonRpc, block: Mapping[str, Any]) -> list[bytes]:
    """Return a block's transactions as it hashes them; the endpoint must encode those of unknown types."""
    encoded = [_transaction(told) for told in block["transactions"]]
    unknown = [place for place, found in enumerate(encoded) if found is None]
    try:
        raw = _ask(
            rpc, "eth_getRawTransactionByBlockHashAndIndex", *((block["hash"], hex(n)) for n in unknown)
        )
    except UnprovableError:
        raw = _ask(
            rpc, "eth_getRawTransactionByHash", *((block["transactions"][n]["hash"],) for n in unknown)
        )
    others = map(data, raw)
    return [found or next(others) for found in encoded]


def _transaction(told: Mapping[str, Any]) -> bytes | None:
    """Encode a transaction as it was signed (EIP-2718); None if that does not give its hash."""
    import rlp

    kind = quantity(told.get("type") or "0x0")
    try:
        encoded: bytes = rlp.encode([_field(told, name) for name in _TRANSACTION[kind]])
    except (KeyError, TypeError):
        return None
    encoded = bytes([kind]) + encoded if kind else encoded
    return encoded if keccak(encoded) == data(told["hash"]) else None


def _field(told: Mapping[str, Any], name: str) -> object:
    match name:
        case "to" | "input" | "address":
            return data(told.get(name) or "0x")
        case "yParity":
            return _number(told.get(name) or told["v"])
        case "blobVersionedHashes":
            return [*map(data, told[name])]
        case "accessList":
            return [[data(one["address"]), [*map(data, one["storageKeys"])]] for one in told.get(name) or ()]
        case "authorizationList":
            return [
                [_field(one, n) for n in ("chainId", "address", "nonce", *_SIGNATURE)] for one in told[name]
            ]
    return _number(told[name])


def _receipts(rpc: JsonRpc, block: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    try:
        return list(_ask(rpc, "eth_getBlockReceipts", (block["hash"],))[0])
    except UnprovableError:
        return _ask(rpc, "eth_getTransactionReceipt", *((told["hash"],) for told in block["transactions"]))


def _receipt(told: Mapping[str, Any]) -> bytes:
    """Encode a receipt as the chain hashes it (EIP-2718); deposits of rollups have two more parts."""
    import rlp

    logs = [
        [data(log["address"]), [data(topic) for topic in log["topics"]], data(log["data"])]
        for log in told["logs"]
    ]
    parts = [_number(told["status"]), _number(told["cumulativeGasUsed"]), data(told["logsBloom"]), logs]
    parts += [_number(told[name]) for name in ("depositNonce", "depositReceiptVersion") if told.get(name)]
    kind = quantity(told.get("type") or "0x0")
    encoded: bytes = rlp.encode(parts)
    return bytes([kind]) + encoded if kind else encoded


def _revealed(root: bytes, items: Sequence[bytes], wanted: Sequence[int]) -> dict[bytes, bytes]:
    """Return the trie nodes between the root of an indexed trie and the wanted items."""
    import rlp
    from trie.hexary import HexaryTrie

    trie: Any = HexaryTrie({})
    for index, item in enumerate(items):
        trie[rlp.encode(index)] = item
    if trie.root_hash != root:
        raise UnprovableError(
            f"transactions or receipts are not written as Ethereum's: their root is {to_hex(trie.root_hash)} "
            f"and not {to_hex(root)}"
        )
    ways = (trie.get_proof(rlp.encode(index)) for index in wanted)
    nodes = [rlp.encode(node) for way in ways for node in way]
    return {keccak(node): node for node in nodes if len(node) >= 32 or keccak(node) == root}


def _number(told: str) -> bytes:
    value = quantity(told)
    return value.to_bytes((value.bit_length() + 7) // 8)


def _ask(rpc: JsonRpc, method: str, *asked: Sequence[object]) -> list[Any]:
    """Return a method's results for each list of parameters."""
    wanted = f"answer to {method} for {asked[0][0]}" if asked else ""
    try:
        return all_of(rpc, [(method, params) for params in asked], wanted, AT_LENGTH)
    except RpcError as error:
        if not error.unavailable:
            raise
        raise UnprovableError(
            f"{rpc.shown} does not answer {method}; another endpoint may (--rpc)"
        ) from error
