"""Reads what a member needs from the RLP of a block, without executing it.

All functions raise InvalidValueError for bytes that are no block.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from typing import Final

import rlp
from rlp.codec import consume_length_prefix

from ledgerfed.errors import InvalidValueError
from ledgerfed.ledger.calls import TransactionKind, kind_of
from ledgerfed.ledger.events import certificate_topic
from ledgerfed.ledger.logs import in_bloom
from ledgerfed.protocol.hashing import EMPTY, keccak
from ledgerfed.store.final_rounds import Certificate

_BLOOM: Final = 6
"""The place of the logs' bloom filter among a header's fields."""
_RECIPIENT: Final = {b"": 3, b"\x01": 4, b"\x02": 5, b"\x04": 5}
"""Its place among a transaction's fields, by the type (EIP-2718). The value and the calldata follow it."""
_ROUND, _MANIFEST = slice(4, 36), slice(36, 68)
"""The first two arguments in the calldata of `certify`."""
_MALFORMED: Final = (rlp.exceptions.RLPException, RecursionError, LookupError, TypeError, ValueError)


def hash_of(raw: bytes) -> bytes:
    """Return a block's hash."""
    return keccak(_first_item(raw))


def parent_of(raw: bytes) -> bytes:
    """Return the hash of a block's parent."""
    return _first_item(_first_item(raw))[1:]


def are_linked(parent: bytes, blocks: Sequence[bytes]) -> bool:
    """Return whether each block follows the one before, and the first the hash `parent`; EMPTY for none."""
    for raw in blocks:
        if parent not in (EMPTY, parent_of(raw)):
            return False
        parent = hash_of(raw)
    return True


def has_transactions(raw: bytes) -> bool:
    """Return whether a block has any."""
    header_end = consume_length_prefix(raw, 0)[3] + len(_first_item(raw))
    return raw[header_end : header_end + 1] != b"\xc0"  # an empty list


def certificates_in(blocks: Iterable[bytes]) -> frozenset[Certificate]:
    """Return the certificates of all contracts in some blocks.

    A call of `certify` counts if the block's bloom filter allows that its contract has logged a certificate.
    So one that the contract refused counts only beside one that it took.
    """
    with _reading():
        return frozenset(found for raw in filter(has_transactions, blocks) for found in _certificates(raw))


@contextmanager
def _reading() -> Iterator[None]:
    try:
        yield
    except _MALFORMED as error:
        raise InvalidValueError(f"these bytes are no block: {error}") from error


def _certificates(raw: bytes) -> Iterator[Certificate]:
    header, transactions, *_ = rlp.decode(raw)
    bloom = int.from_bytes(header[_BLOOM], "big")
    for transaction in transactions:
        kind, fields = b"", transaction
        if isinstance(transaction, bytes):
            kind, fields = transaction[:1], rlp.decode(transaction[1:])
        contract, _value, calldata = fields[_RECIPIENT[kind] :][:3]
        is_logged = in_bloom(bloom, contract, [certificate_topic()])
        if is_logged and kind_of(calldata) is TransactionKind.CERTIFY:
            yield Certificate(contract, int.from_bytes(calldata[_ROUND], "big"), calldata[_MANIFEST])


def _first_item(encoded: bytes) -> bytes:
    """Return the first item of an RLP list, still encoded; decoding a whole block takes far longer."""
    with _reading():
        start = consume_length_prefix(encoded, 0)[3]
        _, _, length, content = consume_length_prefix(encoded, start)
    return encoded[start : content + length]
