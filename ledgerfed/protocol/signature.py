"""Signs digests and recovers their signers, as Ethereum does: ECDSA on secp256k1.

A signature has 65 bytes: r, s, and v, which is 27 or 28 and tells from which of two points the signer's
public key follows. A member is known by its *address*, the last 20 bytes of the hash of that key.

With s, the group's order less s is valid too. Only the lower of the two counts (EIP-2), so nobody can make a
second signature out of another member's.
"""

from __future__ import annotations

from functools import lru_cache

from btclib_secp256k1 import keys, recovery

from ledgerfed.errors import InvalidValueError, VerificationError
from ledgerfed.protocol.hashing import keccak, require_hash

_ORDER = 0xFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFEBAAEDCE6AF48A03BBFD25E8CD0364141
"""The number of points of secp256k1."""
SIGNATURE_BYTES = 65


def address_of(private_key: bytes) -> bytes:
    """Return the 20-byte address of a 32-byte private key; InvalidValueError: it is no private key."""
    return _hash_to_address(keys.pubkey_from_prvkey(_require_key(private_key), compressed=False))


def sign_digest(private_key: bytes, digest: bytes) -> bytes:
    """Return the deterministic (RFC 6979) signature of a 32-byte digest; InvalidValueError for a bad key."""
    signature, parity = recovery.sign(require_hash("the digest", digest), _require_key(private_key))
    return signature + bytes([27 + parity])


@lru_cache(maxsize=2048)
def recover_address(digest: bytes, signature: bytes) -> bytes:
    """Return the 20-byte address that signed `digest`.

    Raises:
        VerificationError: the signature is malformed, malleated (high s) or recovers to nobody.
    """
    require_hash("the digest", digest)
    if len(signature) != SIGNATURE_BYTES or signature[64] not in (27, 28):
        raise VerificationError(f"a signature is 65 bytes ending in 27 or 28, got 0x{signature.hex()}")
    if int.from_bytes(signature[32:64], "big") > _ORDER >> 1:
        raise VerificationError(f"the signature 0x{signature.hex()} has a high s; only the low form counts")
    try:
        return _hash_to_address(
            recovery.recover(digest, signature[:64], signature[64] - 27, compressed=False)
        )
    except ValueError as error:
        raise VerificationError(f"the signature 0x{signature.hex()} recovers to no key") from error


def require_signer(digest: bytes, signature: bytes, expected: bytes, what: str) -> None:
    """Check that the address `expected` (20 bytes) signed `digest`; `what` names the statement in the error.

    Raises:
        VerificationError: another key signed, or the signature is malformed.
    """
    signer = recover_address(digest, signature)
    if signer != expected:
        raise VerificationError(f"{what}: signed by 0x{signer.hex()}, expected 0x{expected.hex()}")


def _hash_to_address(public_key: bytes) -> bytes:
    """Return the address of an uncompressed public key (0x04 ‖ x ‖ y)."""
    return keccak(public_key[1:])[-20:]


def _require_key(private_key: bytes) -> bytes:
    if not isinstance(private_key, bytes) or len(private_key) != 32:
        raise InvalidValueError("a private key must be 32 bytes; its value is not shown")
    if not keys.prvkey_verify(private_key):
        raise InvalidValueError("the private key is not a number from 1 to the group order")
    return private_key


def split_signatures(joined: bytes) -> tuple[bytes, ...]:
    """Return the signatures that stand one after the other in `joined`, the form that the contract takes."""
    return tuple(joined[k : k + SIGNATURE_BYTES] for k in range(0, len(joined), SIGNATURE_BYTES))
