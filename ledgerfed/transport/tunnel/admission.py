"""The first three messages in a WebSocket, by which a port admits a caller.

1. The port sends NONCE_BYTES random bytes.
2. The caller sends a `Claim`: the pin that it expects, and its proof over service, pin and nonce. A member
   signs them with its TLS key, and adds its pass. An invitee gives their HMAC-SHA-256 under the hash of its
   invitation's token.
3. The port sends ADMITTED, or closes with a `Refusal`. All later messages are bytes of the inner TLS.

A proxy that opens the outer TLS could take over an admitted connection. It gains nothing: chain and links
demand the key again in the inner TLS, and the join endpoint the invitation's secret.
"""

from __future__ import annotations

import hmac
from dataclasses import dataclass
from enum import IntEnum
from typing import Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.transport.tunnel.services import Key

NONCE_BYTES: Final = 32
ADMITTED: Final = b"admitted"


class Refusal(IntEnum):
    """Why a port closes a WebSocket; the codes from 4000 on are for applications (RFC 6455, 7.4.2)."""

    MALFORMED = 4400
    STRANGER = 4403
    NOT_OFFERED = 4404
    OTHER_KEY = 4421
    TOO_MANY = 4429


@dataclass(frozen=True, slots=True)
class Claim:
    """A caller's `proof`, with its pass if it is a member. `pin` is empty if it does not know the port's."""

    pin: str
    proof: bytes
    vouched: bytes = b""

    @classmethod
    def of(cls, credential: Key | bytes, service: str, pin: str, nonce: bytes) -> Claim:
        """Return the claim of a member's key, or of the hash of an invitation's token."""
        said = statement(service, pin, nonce)
        if isinstance(credential, bytes):
            return cls(pin, hmac.digest(credential, said, "sha256"))
        return cls(pin, credential.sign(said), credential.vouched)

    def to_bytes(self) -> bytes:
        """Return pin, proof and pass with a space between them, the last two in hexadecimal."""
        return f"{self.pin} {self.proof.hex()} {self.vouched.hex()}".encode()

    @classmethod
    def from_bytes(cls, data: bytes) -> Claim:
        """Read a caller's message; InvalidValueError: it is malformed."""
        try:
            pin, proof, vouched = data.decode("ascii").split(" ")
            return cls(pin, bytes.fromhex(proof), bytes.fromhex(vouched))
        except ValueError as error:
            raise InvalidValueError(f"this is no claim to be admitted: {error}") from error


def statement(service: str, pin: str, nonce: bytes) -> bytes:
    """Return what a caller signs."""
    return f"ledgerfed admission to {service} at {pin} ".encode() + nonce
