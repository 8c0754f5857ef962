"""Estimates, signs, sends and looks up a single Ethereum transaction, over JSON-RPC.

Nothing here keeps state: `ledger.outbox` decides when a transaction is sent, and remembers it. Endpoints word
their refusals differently, so this file also turns them into errors that say what to do. In all functions,
`what` names the call in such a message, `payload` is its calldata, and `to` is None for a deployment.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from ledgerfed.errors import ChainAwayError, ConfigurationError, ConflictError, LedgerFedError, NotFoundError
from ledgerfed.ledger.calls import TransactionKind, kind_of
from ledgerfed.ledger.fees import Fees
from ledgerfed.ledger.keys import Signer
from ledgerfed.ledger.rpc import JsonRpc, data, quantity, reverted
from ledgerfed.ledger.rpc_errors import RpcError
from ledgerfed.protocol.hashing import keccak, to_hex
from ledgerfed.protocol.replay.certificates import signatures_of

TRANSACTION_GAS_CAP = 1 << 24
"""The highest gas limit of a transaction since Ethereum's Osaka upgrade (EIP-7825)."""
_FITS_ANY_BLOCK = 1_000_000
"""Up to so much gas, the chain is not asked for the gas limit of its blocks."""
_CANNOT_PAY = ("insufficient funds", "upfront cost exceeds", "insufficientfunds", "insufficient balance")
"""In the words of geth, Besu, Nethermind and EthereumJS."""
_REMEDIES = {
    "not authorized to send": (
        "the chain's allowlist lacks this account: every member adds its line with `ledgerfed chain init "
        "--later LINE`, and restarts its validator"
    ),
    "exceeds block gas limit": "ask who runs the chain to raise the gas limit of its blocks",
    "gas limit cap exceeded": "one transaction may not use so much gas: found with fewer members at first",
    "below configured minimum gas price": (
        "fund the account, or ask who runs the chain for `min-gas-price = 0` and `tx-pool-min-gas-price = 0`"
    ),
    "fee cap exceeded": "ask who runs the endpoint to raise `rpc-tx-feecap`, or use another",
}
"""What helps against the refusals that last, by Besu's words for them."""


class NotIndexedError(ChainAwayError):
    """The endpoint cannot tell yet whether a transaction is mined."""


@dataclass(frozen=True, slots=True)
class MinedTransaction:
    """A transaction that has succeeded, in its present block.

    Attributes:
        kind: what it did.
        round: the round that it belongs to; the epoch for a call that announces or opens one, and 0 for a
            deployment and for changes of the owner.
        hash: the transaction's.
        block_number: the number of its block.
        block_hash: the hash of that block.
        gas_used: the gas that it cost.
        sender: the address that signed it.
    """

    kind: TransactionKind
    round: int
    hash: bytes
    block_number: int
    block_hash: bytes
    gas_used: int
    sender: bytes


@dataclass(frozen=True, slots=True)
class Receipt:
    """The chain's receipt for a mined transaction.

    Attributes:
        succeeded: False if it was reverted.
        block_number: the number of its block.
        block_hash: the hash of that block.
        gas_used: the gas that it cost.
        contract: the address that a deployment has made; None for any other transaction.
    """

    succeeded: bool
    block_number: int
    block_hash: bytes
    gas_used: int
    contract: bytes | None


@dataclass(frozen=True, slots=True)
class ObservedTransaction:
    """What a reader of the chain can tell of anybody's transaction.

    Attributes:
        kind: the contract's function that it called; None if it did so through another contract.
        gas_used: the gas that it cost.
        sender: the address that signed it.
    """

    kind: TransactionKind | None
    gas_used: int
    sender: bytes


def estimate_gas(
    rpc: JsonRpc, what: str, sender: bytes, to: bytes | None, payload: bytes, block: str = "pending"
) -> int:
    """Return the gas limit for a call: the estimate and a quarter, as far as the chain allows that.

    The estimate is for the pending block, since deadlines are block numbers: a call may be valid in the next
    block and not in this one. For a transaction that already waits use the latest block, since the pending
    one includes it.
    Raises:
        TransactionRevertedError: the contract would refuse it, with its reason.
    """
    request = call_request(sender, to, payload)
    try:
        estimate = quantity(rpc.call("eth_estimateGas", request, block))
    except RpcError as error:
        raise _explain_refusal(error, what, sender) from error
    with_margin = estimate + estimate // 4
    if with_margin <= _FITS_ANY_BLOCK:
        return with_margin
    limit = block_gas_limit(rpc)
    limit -= limit // 1024  # the next block's may be so much lower
    if estimate <= TRANSACTION_GAS_CAP:  # the margin must not lift a transaction above the cap
        limit = min(limit, TRANSACTION_GAS_CAP)
    return max(estimate, min(with_margin, limit))


def block_gas_limit(rpc: JsonRpc) -> int:
    """Return the gas limit of the newest block."""
    return quantity(rpc.call("eth_getBlockByNumber", "latest", False)["gasLimit"])


def sign(
    signer: Signer, chain_id: int, nonce: int, gas: int, to: bytes | None, payload: bytes, fees: Fees
) -> bytes:
    """Return the raw bytes of a signed call: EIP-1559 where blocks have a base fee, else EIP-155."""
    fields: dict[str, Any] = {"chainId": chain_id, "nonce": nonce, "gas": gas, "value": 0, "data": payload}
    if to is not None:
        fields["to"] = to
    return signer.sign_transaction(fields | fees.fields())


def transmit(rpc: JsonRpc, what: str, sender: bytes, raw: bytes) -> None:
    """Send the raw bytes of a transaction; repeating this does no harm.

    Raises:
        ChainAwayError: no endpoint takes transactions now.
        ConfigurationError: the sender cannot pay, or the chain's settings forbid the transaction.
        ConflictError: the chain refuses it, because another transaction has the nonce.
    """
    try:
        rpc.call("eth_sendRawTransaction", to_hex(raw))
    except RpcError as error:
        # Some nodes answer a repetition, or a transaction that failed in its block, with an error.
        message = error.message.lower()
        is_repetition = "already known" in message or message.startswith("known transaction")
        if is_repetition or is_known(rpc, keccak(raw)):
            return
        raise _explain_refusal(error, what, sender) from error


def is_known(rpc: JsonRpc, tx_hash: bytes) -> bool:
    """Return whether the chain has the transaction, waiting or mined, as far as it can tell yet."""
    with suppress(NotIndexedError):
        return _look_up(rpc, "eth_getTransactionByHash", tx_hash) is not None
    return False


def receipt_of(rpc: JsonRpc, tx_hash: bytes) -> Receipt | None:
    """Return the receipt of a mined transaction; None if there is none, or none yet."""
    with suppress(NotIndexedError):
        return _read_receipt(rpc, tx_hash)
    return None


def mined_among(rpc: JsonRpc, hashes: Sequence[bytes], *, expected: bool) -> tuple[bytes, Receipt] | None:
    """Return the first of these transactions that is mined, with its receipt.

    If one is `expected`, because their nonce is used, the chain is asked several times: behind a load
    balancer, a node that lags may answer.
    Raises:
        NotIndexedError: one is expected, and the endpoint cannot tell yet.
    """
    not_indexed = None
    attempts = 3 if expected else 1
    for tx_hash in list(hashes) * attempts:
        try:
            if receipt := _read_receipt(rpc, tx_hash):
                return tx_hash, receipt
        except NotIndexedError as error:
            not_indexed = error
    if expected and not_indexed:
        raise not_indexed
    # A node that is storing a block can show the new nonce before the receipt. It still has the transaction,
    # whereas it drops one whose nonce another has used.
    if expected and any(is_known(rpc, tx_hash) for tx_hash in hashes):
        raise NotIndexedError(f"{rpc.shown} has a transaction, but not yet its receipt; try again later")
    return None


def _look_up(rpc: JsonRpc, method: str, tx_hash: bytes) -> Any:
    try:
        return rpc.call(method, to_hex(tx_hash))
    except RpcError as error:
        if error.indexing:  # geth, while it builds its index of transactions
            raise NotIndexedError(f"{rpc.shown} still indexes transactions; try again later") from error
        raise


def _read_receipt(rpc: JsonRpc, tx_hash: bytes) -> Receipt | None:
    answer = _look_up(rpc, "eth_getTransactionReceipt", tx_hash)
    if answer is None:
        return None
    created = answer.get("contractAddress")
    return Receipt(
        succeeded=quantity(answer["status"]) == 1,
        block_number=quantity(answer["blockNumber"]),
        block_hash=data(answer["blockHash"]),
        gas_used=quantity(answer["gasUsed"]),
        contract=data(created) if created else None,
    )


def next_nonce(rpc: JsonRpc, sender: bytes, block: str) -> int:
    """Return the next nonce of `sender`; with the block "pending" after its waiting transactions."""
    return quantity(rpc.call("eth_getTransactionCount", to_hex(sender), block))


def why_reverted(rpc: JsonRpc, sender: bytes, to: bytes | None, payload: bytes, block_number: int) -> str:
    """Return the contract's reason for refusing a mined call, by repeating the call at its block."""
    try:
        rpc.call("eth_call", call_request(sender, to, payload), hex(block_number))
    except RpcError as error:
        return str(reverted(error, "the call"))
    return "it would pass now; another transaction of the same block came first, or it ran out of gas"


def call_request(sender: bytes, to: bytes | None, payload: bytes) -> dict[str, str]:
    """Return the call object of eth_call and eth_estimateGas."""
    request = {"from": to_hex(sender), "data": to_hex(payload)}
    return request if to is None else request | {"to": to_hex(to)}


def observe_transaction(rpc: JsonRpc, tx_hash: bytes) -> ObservedTransaction:
    """Return function, gas and sender of the transaction with this hash.

    Raises:
        NotFoundError: the chain does not know it (any more).
    """
    transaction = _look_up(rpc, "eth_getTransactionByHash", tx_hash)
    receipt = receipt_of(rpc, tx_hash)
    if transaction is None or receipt is None:
        raise NotFoundError(f"the chain has no transaction {to_hex(tx_hash)}")
    kind = _classify_call(transaction["to"], data(transaction["input"]))
    return ObservedTransaction(kind, receipt.gas_used, data(transaction["from"]))


def certificate_of(transaction: Mapping[str, Any]) -> tuple[bytes, ...]:
    """Return the signatures in a transaction's call of `certify`; none if it does not call it directly.

    `transaction` is the JSON object from the chain.
    """
    calldata = data(transaction["input"])
    certifies = _classify_call(transaction["to"], calldata) is TransactionKind.CERTIFY
    return signatures_of(calldata) if certifies else ()


def _classify_call(to: str | None, calldata: bytes) -> TransactionKind | None:
    if to is None:
        return TransactionKind.DEPLOY
    return kind_of(calldata)


def _explain_refusal(error: RpcError, what: str, sender: bytes) -> LedgerFedError:
    """Return the error to raise for an endpoint's refusal, with the remedy where one is known."""
    message = error.message.lower()
    if any(words in message for words in _CANNOT_PAY):
        return ConfigurationError(
            f"0x{sender.hex()} cannot pay for {what}: {error.message}; fund the account"
        )
    if error.method == "eth_sendRawTransaction" and "revert" not in message:
        for words, remedy in _REMEDIES.items():
            if words in message:
                return ConfigurationError(f"{what} by 0x{sender.hex()}: {error.message}; {remedy}")
    if "revert" not in message and ("nonce" in message or "underpriced" in message):
        return ConflictError(
            f"{what} by 0x{sender.hex()}: {error.message}; does another program use the key?"
        )
    return reverted(error, what)
