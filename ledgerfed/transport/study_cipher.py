"""Encrypts a study's message for several members, with no key that they must agree on.

Rules:
- each message has a fresh content key, under which ChaCha20-Poly1305 (RFC 8439) encrypts it once;
- the content key is sealed for each reader with HPKE (RFC 9180): base mode, X25519, HKDF-SHA256 and
  ChaCha20-Poly1305. So the readers are chosen anew for each message;
- the content key of a message to all is HMAC-SHA256 of a random salt under the sender's key for this set of
  readers. A reader that has fetched that key needs no sealed one (`sender_keys`);
- both are bound to a `context`, which names the study, the sender and the kind of message. The signed
  envelope proves the sender, so nobody can pass off another's ciphertext as their own;
- a node's X25519 key is derived from its node key, so there is no second file to keep. Others know it by its
  `pass`: the public key with the node key's signature.

A sealed message is the number of readers (2 bytes, big-endian), for each its address and the sealed content
key (20 + 80 bytes), and the ciphertext with its tag. A sender's key takes the first place: 20 zero bytes, its
name (16) and the salt (64).
"""

from __future__ import annotations

import hmac
import secrets
from collections.abc import Mapping
from typing import Final

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey, X25519PublicKey
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305
from cryptography.hazmat.primitives.hpke import AEAD, KDF, KEM, Suite

from ledgerfed.errors import VerificationError
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.signature import SIGNATURE_BYTES, recover_address
from ledgerfed.transport.peer import Signs

_PUBLIC_BYTES: Final = 32
KEY_PASS_BYTES: Final = _PUBLIC_BYTES + SIGNATURE_BYTES
_COUNT_BYTES, _ADDRESS_BYTES, _SLOT_BYTES = 2, 20, 100
_NAME_BYTES, _SALT_BYTES = 16, 64
_NOBODY: Final = bytes(_ADDRESS_BYTES)
_NAME_AT: Final = _COUNT_BYTES + _ADDRESS_BYTES
_NONCE: Final = bytes(12)
"""A content key encrypts one message, so one nonce will do."""
_SUITE: Final = Suite(KEM.X25519, KDF.HKDF_SHA256, AEAD.CHACHA20_POLY1305)


class StudyKey:
    """The key with which a node reads the studies of a consortium. `vouched` is its pass."""

    def __init__(self, signer: Signs, consortium: Federation) -> None:
        secret = signer.sign_digest(keccak(b"ledgerfed secret of the study key " + consortium.words()))
        self._private = X25519PrivateKey.from_private_bytes(keccak(secret))
        public = self._private.public_key().public_bytes_raw()
        self.vouched = public + signer.sign_digest(_pass_digest(consortium, public))
        self.address, _ = read_pass(consortium, self.vouched)

    def open(self, context: bytes, sealed: bytes, sender_key: bytes | None = None) -> bytes:
        """Return the content of a message, by the `sender_key` that it names or else by this key.

        Raises:
            VerificationError: it is not for this key, has another context, or was changed.
        """
        end = _COUNT_BYTES + _SLOT_BYTES * int.from_bytes(sealed[:_COUNT_BYTES], "big")
        places = range(_COUNT_BYTES, min(end, len(sealed)), _SLOT_BYTES)
        place = next((at for at in places if sealed.startswith(self.address, at)), None)
        if place is None and sender_key is None:
            raise VerificationError("the message is encrypted for other members")
        try:
            if sender_key is not None:
                key = _content_key(sender_key, sealed[_NAME_AT + _NAME_BYTES : _COUNT_BYTES + _SLOT_BYTES])
            else:
                slot = sealed[place:][_ADDRESS_BYTES:_SLOT_BYTES]
                key = _SUITE.decrypt(slot, self._private, context)
            return ChaCha20Poly1305(key).decrypt(_NONCE, memoryview(sealed)[end:], context + sealed[:end])
        except (InvalidTag, ValueError) as error:
            raise VerificationError("the message was changed, or is of another study or sender") from error


def seal(
    readers: Mapping[bytes, X25519PublicKey], context: bytes, content: bytes, sender_key: bytes | None = None
) -> bytes:
    """Return the content encrypted for these keys, by their members' addresses, and for a `sender_key`."""
    key, slots = ChaCha20Poly1305.generate_key(), []
    if sender_key is not None:
        salt = secrets.token_bytes(_SALT_BYTES)
        key, slots = _content_key(sender_key, salt), [_NOBODY + name_of(sender_key) + salt]
    slots += (address + _SUITE.encrypt(key, public, context) for address, public in readers.items())
    head = len(slots).to_bytes(_COUNT_BYTES, "big") + b"".join(slots)
    return head + ChaCha20Poly1305(key).encrypt(_NONCE, content, context + head)


def name_of(sender_key: bytes) -> bytes:
    """Return what messages call a sender's key."""
    return hmac.digest(sender_key, b"name", "sha256")[:_NAME_BYTES]


def named_key(sealed: bytes) -> bytes | None:
    """Return the name of the sender's key that opens a message; None if only sealed keys do."""
    return sealed[_NAME_AT : _NAME_AT + _NAME_BYTES] if sealed.startswith(_NOBODY, _COUNT_BYTES) else None


def _content_key(sender_key: bytes, salt: bytes) -> bytes:
    return hmac.digest(sender_key, b"content" + salt, "sha256")


def read_pass(consortium: Federation, vouched: bytes) -> tuple[bytes, X25519PublicKey]:
    """Return the address that has signed a pass, and the key in it.

    Raises:
        VerificationError: the pass is malformed, or nothing can be encrypted for its key.
    """
    public, signature = vouched[:_PUBLIC_BYTES], vouched[_PUBLIC_BYTES:]
    address = recover_address(_pass_digest(consortium, public), signature)
    key = X25519PublicKey.from_public_bytes(public)
    try:
        _SUITE.encrypt(b"", key)  # a point of small order would make every message to its study fail
    except ValueError as error:
        raise VerificationError(f"0x{public.hex()} is no usable X25519 key") from error
    return address, key


def _pass_digest(consortium: Federation, public: bytes) -> bytes:
    return keccak(b"ledgerfed study key " + consortium.words() + public)
