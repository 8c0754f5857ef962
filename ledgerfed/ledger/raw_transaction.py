"""Encodes a transaction as the signed bytes that are sent to the chain, and reads those bytes again.

There are two forms: EIP-1559, which begins with its type, and the older EIP-155 for a chain with a plain gas
price. The outbox reads stored bytes again when it replaces a waiting transaction by one with higher fees.

eth-account does the encoding. Its `Account.sign_transaction` needs the private key and signs in pure Python,
not in constant time. So the functions below it are used, and the caller's function signs the digest.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

from ledgerfed.errors import StoreError
from ledgerfed.ledger.fees import DYNAMIC_FEE, Fees
from ledgerfed.ledger.libraries import imported

_EIP_1559_PREFIX = bytes([DYNAMIC_FEE])


@dataclass(frozen=True, slots=True)
class SignedCall:
    """What a replacement needs to know of a signed transaction.

    Attributes:
        fees: what it offers for each unit of gas.
        gas: the most gas that it may use.
        data: the encoded call of the contract; empty for a plain transfer.
    """

    fees: Fees
    gas: int
    data: bytes


def write_signed(fields: Mapping[str, Any], sign: Callable[[bytes], bytes]) -> bytes:
    """Return the signed bytes of a transaction.

    Args:
        fields: by their names in eth-account: `to` and `data` as bytes, and the others as integers.
        sign: returns the 65 bytes r ‖ s ‖ v of an ECDSA signature over a digest.
    """
    encoding = imported("eth_account._utils.legacy_transactions")
    unsigned = encoding.serializable_unsigned_transaction_from_dict(dict(fields))
    signature = sign(unsigned.hash())
    r, s = int.from_bytes(signature[:32], "big"), int.from_bytes(signature[32:64], "big")
    parity = signature[64] - 27  # the signer's v is 27 or 28
    # EIP-155 folds the chain's id into v; an EIP-1559 transaction has the bare parity.
    v = parity + 35 + 2 * fields["chainId"] if "gasPrice" in fields else parity
    return bytes(encoding.encode_transaction(unsigned, (v, r, s)))


def read_signed(raw: bytes) -> SignedCall:
    """Return fees, gas limit and calldata from the bytes of a signed transaction.

    Raises:
        StoreError: the bytes are no transaction that this program signs.
    """
    from hexbytes import HexBytes
    from rlp.exceptions import RLPException

    encoding = imported("eth_account._utils.legacy_transactions")
    try:
        if raw[:1] == _EIP_1559_PREFIX:
            fields = encoding.TypedTransaction.from_bytes(HexBytes(raw)).as_dict()
            fees = Fees(fields["maxFeePerGas"], fields["maxPriorityFeePerGas"])
        else:
            fields = encoding.Transaction.from_bytes(raw).as_dict()
            fees = Fees(fields["gasPrice"])
        return SignedCall(fees, fields["gas"], bytes(fields["data"]))
    except (RLPException, TypeError, ValueError) as error:
        raise StoreError(
            f"a transaction in the outbox cannot be read ({type(error).__name__}); was the database edited?"
        ) from error
