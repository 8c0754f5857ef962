"""Encrypts a share to its holder: HPKE (RFC 9180), base mode, with X25519, HKDF-SHA256 and ChaCha20-Poly1305.

A letter is the encapsulated key and the ciphertext. It opens only under the terms, member and seat that it
was sealed for. It does not prove its sender: the holder checks the share against the sender's commitments.
The dealer must know that the key is the holder's. Keys and letters draw from the system's generator.
"""

from __future__ import annotations

from typing import Final

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey, X25519PublicKey
from cryptography.hazmat.primitives.hpke import AEAD, KDF, KEM, Suite

from ledgerfed.consensus.secagg.scalars import encode, expand
from ledgerfed.consensus.secagg.terms import Terms
from ledgerfed.errors import InvalidValueError

LETTER_OVERHEAD: Final = 48
"""The bytes that a letter has more than its share."""
_SUITE: Final = Suite(KEM.X25519, KDF.HKDF_SHA256, AEAD.CHACHA20_POLY1305)


class HolderKey:
    """A new key pair, which lives in memory only; `public` has 32 bytes."""

    def __init__(self) -> None:
        self._private = X25519PrivateKey.generate()
        self.public = self._private.public_key().public_bytes_raw()

    def open(self, terms: Terms, member: int, seat: int, letter: bytes) -> bytes:
        """Return the share in a letter; InvalidValueError: it was changed, or sealed for something else."""
        try:
            return _SUITE.decrypt(letter, self._private, _info(terms, member, seat))
        except (InvalidTag, ValueError) as error:
            raise InvalidValueError(
                f"the letter of member {member} does not open with the key of seat {seat}"
            ) from error


def seal(terms: Terms, member: int, seat: int, public: bytes, share: bytes) -> bytes:
    """Return the letter with a member's share for a seat; InvalidValueError: `public` is no usable key."""
    try:
        return _SUITE.encrypt(share, X25519PublicKey.from_public_bytes(public), _info(terms, member, seat))
    except ValueError as error:
        raise InvalidValueError(f"the key of seat {seat} is no X25519 key: {public[:40].hex()}") from error


def _info(terms: Terms, member: int, seat: int) -> bytes:
    return expand(32, b"letter", terms.hash(), encode((member, seat)))
