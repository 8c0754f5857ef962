"""Reads the place of a block in its chain from its RLP, without executing it.

All functions raise InvalidValueError for bytes that are no block.
"""

from __future__ import annotations

import rlp
from rlp.codec import consume_length_prefix

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.hashing import keccak


def hash_of(raw: bytes) -> bytes:
    """Return a block's hash."""
    return keccak(_first_item(raw))


def parent_of(raw: bytes) -> bytes:
    """Return the hash of a block's parent."""
    return _first_item(_first_item(raw))[1:]


def has_transactions(raw: bytes) -> bool:
    """Return whether a block has any."""
    header_end = consume_length_prefix(raw, 0)[3] + len(_first_item(raw))
    return raw[header_end : header_end + 1] != b"\xc0"  # an empty list


def _first_item(encoded: bytes) -> bytes:
    """Return the first item of an RLP list, still encoded; decoding a whole block takes far longer."""
    try:
        start = consume_length_prefix(encoded, 0)[3]
        _, _, length, content = consume_length_prefix(encoded, start)
    except (rlp.exceptions.RLPException, IndexError) as error:
        raise InvalidValueError(f"these bytes are no block: {error}") from error
    return encoded[start : content + length]
