"""Collects Merkle proofs that transactions, events and storage are in a block, for an offline audit.

A block's hash covers its header, and the header has the roots of three Merkle Patricia tries: of the
transactions, of their *receipts* (which hold the contract's events, the *logs*), and of the state. So the
header and the trie nodes on the way to an item prove that item to anybody who trusts the block's hash. A
proof is returned as a dict of such byte strings, each under its keccak-256 hash.

An endpoint gives proofs of the state only. Of headers, transactions and receipts it gives the fields, as
JSON. So for those this file:
1. encodes each one as the chain hashes it: the fields in a fixed order, in RLP, Ethereum's serialisation;
2. builds the two tries of the block again, and takes the wanted paths from them;
3. compares every result with the hash or root that the block states, and raises UnprovableError if the chain
   encodes things otherwise than Ethereum.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from ledgerfed.errors import UnprovableError
from ledgerfed.ledger.lag import AT_LENGTH, all_of
from ledgerfed.ledger.rpc import JsonRpc, data, quantity
from ledgerfed.ledger.rpc_errors import RpcError
from ledgerfed.protocol.hashing import keccak, to_hex, word

_NUMERIC_HEADER_FIELDS = frozenset(
    (
        *("difficulty", "number", "gasLimit", "gasUsed", "timestamp"),
        *("baseFeePerGas", "blobGasUsed", "excessBlobGas", "slotNumber"),
    )
)
# A header's fields as they are hashed. Those of later upgrades stand at the end, where the chain has them.
_HEADER_FIELDS = (
    *("parentHash", "sha3Uncles", "miner", "stateRoot", "transactionsRoot", "receiptsRoot", "logsBloom"),
    *("difficulty", "number", "gasLimit", "gasUsed", "timestamp", "extraData", "mixHash", "nonce"),
    *("baseFeePerGas", "withdrawalsRoot", "blobGasUsed", "excessBlobGas", "parentBeaconBlockRoot"),
    *("requestsHash", "blockAccessListHash", "slotNumber"),
)
_FEE_MARKET_FIELDS = (
    "chainId",
    "nonce",
    "maxPriorityFeePerGas",
    "maxFeePerGas",
    "gas",
    "to",
    "value",
    "input",
)
_SIGNATURE_FIELDS = ("yParity", "r", "s")
# A transaction's fields as they are hashed, by its type: legacy, EIP-2930, EIP-1559, EIP-4844, EIP-7702.
_FIELDS_BY_TYPE = {
    0: ("nonce", "gasPrice", "gas", "to", "value", "input", "v", "r", "s"),
    1: ("chainId", "nonce", "gasPrice", "gas", "to", "value", "input", "accessList", *_SIGNATURE_FIELDS),
    2: (*_FEE_MARKET_FIELDS, "accessList", *_SIGNATURE_FIELDS),
    3: (*_FEE_MARKET_FIELDS, "accessList", "maxFeePerBlobGas", "blobVersionedHashes", *_SIGNATURE_FIELDS),
    4: (*_FEE_MARKET_FIELDS, "accessList", "authorizationList", *_SIGNATURE_FIELDS),
}


def prove_block(rpc: JsonRpc, block_hash: bytes, transactions: Iterable[bytes]) -> dict[bytes, bytes]:
    """Return a block's header, and the trie nodes that prove the `transactions` (hashes) and their receipts.

    Raises:
        NotFoundError: the chain does not know the block (any more).
        UnprovableError: the endpoint lacks a method, or blocks are not encoded as Ethereum's.
    """
    wanted_hashes = set(transactions)
    needs_whole_transactions = bool(wanted_hashes)
    (block,) = _call_each(rpc, "eth_getBlockByHash", (to_hex(block_hash), needs_whole_transactions))
    proofs = {block_hash: _encode_header(block, block_hash)}
    if not wanted_hashes:
        return proofs
    positions = []
    for position, transaction in enumerate(block["transactions"]):
        if data(transaction["hash"]) in wanted_hashes:
            positions.append(position)
    proofs |= _prove_items(data(block["transactionsRoot"]), _encode_transactions(rpc, block), positions)
    receipts_root = data(block["receiptsRoot"])
    receipts = [_encode_receipt(receipt) for receipt in _fetch_receipts(rpc, block)]
    proofs |= _prove_items(receipts_root, receipts, positions)
    return proofs


def prove_storage(rpc: JsonRpc, contract: bytes, slot: int, number: int) -> dict[bytes, bytes]:
    """Return the trie nodes that prove a contract's storage `slot` and its code's hash after block `number`.

    Raises:
        UnprovableError: the endpoint lacks the method, or leaves out a contract's storage.
    """
    (answer,) = _call_each(rpc, "eth_getProof", (to_hex(contract), [to_hex(word(slot))], hex(number)))
    storage_proofs = answer.get("storageProof") or ()
    has_code = answer.get("codeHash") not in (None, to_hex(bytes(32)), to_hex(keccak(b"")))
    if has_code and not storage_proofs:  # for an account without code, Besu proves no storage
        raise UnprovableError(f"{rpc.shown} proves no storage in eth_getProof; another endpoint may (--rpc)")
    hex_nodes = list(answer["accountProof"])
    for storage_proof in storage_proofs:
        hex_nodes.extend(storage_proof["proof"])
    nodes = [data(hex_node) for hex_node in hex_nodes]
    return {keccak(node): node for node in nodes}


def _encode_header(block: Mapping[str, Any], block_hash: bytes) -> bytes:
    """Return the bytes whose hash is `block_hash`, from the block's JSON object."""
    import rlp

    fields = {}
    for name in _HEADER_FIELDS:
        if (value := block.get(name)) is not None:
            fields[name] = _quantity_bytes(value) if name in _NUMERIC_HEADER_FIELDS else data(value)
    for extra_data in _list_extra_data_forms(fields["extraData"]):
        fields["extraData"] = extra_data
        header: bytes = rlp.encode(list(fields.values()))
        if keccak(header) == block_hash:
            return header
    raise UnprovableError(
        f"the header of block {to_hex(block_hash)} is not written as Ethereum's, so nothing proves what "
        "stands in it"
    )


def _list_extra_data_forms(extra: bytes) -> Iterator[bytes]:
    """Yield the forms in which a block's hash may cover its `extraData`: as it is, and as QBFT hashes it.

    Under QBFT, Besu's consensus for private chains, it is a list of five: free bytes, the chain's validators,
    a vote, the consensus round, and the validators' signatures. It is hashed with round 0 and no signatures.
    """
    import rlp

    yield extra
    try:
        parts = rlp.decode(extra)
    except rlp.DecodingError:
        return
    if isinstance(parts, list) and len(parts) == 5:
        yield rlp.encode([*parts[:3], b"", []])


def _encode_transactions(rpc: JsonRpc, block: Mapping[str, Any]) -> list[bytes]:
    """Return a block's transactions as it hashes them; the endpoint must encode those of unknown types."""
    transactions = block["transactions"]
    encodings = [_encode_transaction(transaction) for transaction in transactions]
    unknown_positions = [position for position, encoding in enumerate(encodings) if encoding is None]
    try:  # no call is made if all types are known
        by_position = [(block["hash"], hex(position)) for position in unknown_positions]
        raw_transactions = _call_each(rpc, "eth_getRawTransactionByBlockHashAndIndex", *by_position)
    except UnprovableError:
        by_hash = [(transactions[position]["hash"],) for position in unknown_positions]
        raw_transactions = _call_each(rpc, "eth_getRawTransactionByHash", *by_hash)
    fetched = map(data, raw_transactions)  # in the order of the gaps that they fill
    return [encoding or next(fetched) for encoding in encodings]


def _encode_transaction(transaction: Mapping[str, Any]) -> bytes | None:
    """Encode a transaction as it was signed (EIP-2718); None if that does not give its hash."""
    import rlp

    type_number = quantity(transaction.get("type") or "0x0")
    try:
        encoded: bytes = rlp.encode([_read_field(transaction, name) for name in _FIELDS_BY_TYPE[type_number]])
    except KeyError, TypeError:  # an unknown type, or a field is missing
        return None
    if type_number:  # a legacy transaction, of type 0, has no prefix
        encoded = bytes([type_number]) + encoded
    return encoded if keccak(encoded) == data(transaction["hash"]) else None


def _read_field(fields: Mapping[str, Any], name: str) -> object:
    """Return a field of a transaction, or of an authorisation in it, as bytes or nested lists for RLP."""
    match name:
        case "to" | "input" | "address":
            return data(fields.get(name) or "0x")  # a deployment has no `to`
        case "yParity":
            return _quantity_bytes(fields.get(name) or fields["v"])  # its older name
        case "blobVersionedHashes":
            return [data(blob_hash) for blob_hash in fields[name]]
        case "accessList":
            return [
                [data(entry["address"]), [data(key) for key in entry["storageKeys"]]]
                for entry in fields.get(name) or ()
            ]
        case "authorizationList":
            names = ("chainId", "address", "nonce", *_SIGNATURE_FIELDS)
            return [[_read_field(entry, part) for part in names] for entry in fields[name]]
    return _quantity_bytes(fields[name])


def _fetch_receipts(rpc: JsonRpc, block: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    """Return all receipts of a block: in one call if the endpoint has that method, else in one for each."""
    try:
        (receipts,) = _call_each(rpc, "eth_getBlockReceipts", (block["hash"],))
        return list(receipts)
    except UnprovableError:
        by_hash = [(transaction["hash"],) for transaction in block["transactions"]]
        return _call_each(rpc, "eth_getTransactionReceipt", *by_hash)


def _encode_receipt(receipt: Mapping[str, Any]) -> bytes:
    """Encode a receipt as the chain hashes it (EIP-2718); deposits of rollups have two more parts."""
    import rlp

    logs = [
        [data(log["address"]), [data(topic) for topic in log["topics"]], data(log["data"])]
        for log in receipt["logs"]
    ]
    parts = [
        _quantity_bytes(receipt["status"]),
        _quantity_bytes(receipt["cumulativeGasUsed"]),
        data(receipt["logsBloom"]),
        logs,
    ]
    parts += [
        _quantity_bytes(receipt[name])
        for name in ("depositNonce", "depositReceiptVersion")
        if receipt.get(name)
    ]
    type_number = quantity(receipt.get("type") or "0x0")
    encoded: bytes = rlp.encode(parts)
    return bytes([type_number]) + encoded if type_number else encoded


def _prove_items(root: bytes, items: Sequence[bytes], positions: Sequence[int]) -> dict[bytes, bytes]:
    """Build the trie of all `items`, and return the nodes from its `root` to those at the `positions`."""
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
    proofs = {}
    for position in positions:
        for node in trie.get_proof(rlp.encode(position)):
            encoded = rlp.encode(node)
            node_hash = keccak(encoded)
            # A node that is shorter than a hash stands whole inside its parent, so it needs no entry.
            if len(encoded) >= 32 or node_hash == root:
                proofs[node_hash] = encoded
    return proofs


def _quantity_bytes(hex_number: str) -> bytes:
    """Return a JSON-RPC number as RLP wants it: big-endian without leading zeros, so zero is empty."""
    value = quantity(hex_number)
    return value.to_bytes((value.bit_length() + 7) // 8)


def _call_each(rpc: JsonRpc, method: str, *parameter_lists: Sequence[object]) -> list[Any]:
    """Return a method's result for each list of parameters, from one batch.

    A null result is asked for again for some seconds, since the endpoint may lag; then NotFoundError is
    raised. UnprovableError: the endpoint lacks the method.
    """
    wanted = f"answer to {method} for {parameter_lists[0][0]}" if parameter_lists else ""
    try:
        return all_of(rpc, [(method, params) for params in parameter_lists], wanted, AT_LENGTH)
    except RpcError as error:
        if not error.unavailable:
            raise
        raise UnprovableError(
            f"{rpc.shown} does not answer {method}; another endpoint may (--rpc)"
        ) from error
