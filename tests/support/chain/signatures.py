"""Further signatures of a digest by one key, which ledgerfed itself never makes."""

from __future__ import annotations

from btclib_secp256k1 import recovery

from ledgerfed.consensus.secagg.scalars import ORDER


def signed_again(key, digest: bytes, nonce: int) -> bytes:
    """Return a valid signature; each `nonce` gives another."""
    signature, parity = recovery.sign(digest, key.private_key, nonce.to_bytes(32))
    return signature + bytes([27 + parity])


def with_high_s(signature: bytes) -> bytes:
    """Return the twin that anybody can make of a signature, and that recovers to the same key."""
    high = ORDER - int.from_bytes(signature[32:64])
    return signature[:32] + high.to_bytes(32) + bytes([55 - signature[64]])
