"""A backup under a passphrase: a zip whose entry `encrypted` holds the plain backup.

Rules:
- the key is Argon2id of the passphrase (NFKC, UTF-8) and a random salt, with the second parameters that
  RFC 9106 recommends: 64 MiB, three passes, four lanes;
- the entry is the salt, and then pieces of 1 MiB under AES-256-GCM. A piece's nonce is its number and whether
  it is the last, which is the only shorter one: so none can be moved, dropped or added (STREAM, Hoang,
  Reyhanitabar, Rogaway and Vizár 2015);
- the zip's checksum tells a damaged file from a wrong passphrase.
"""

from __future__ import annotations

import io
import os
import unicodedata
from itertools import count
from typing import IO, TYPE_CHECKING, Final

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.kdf.argon2 import Argon2id

from ledgerfed.errors import VerificationError
from ledgerfed.protocol.versions import Format

if TYPE_CHECKING:
    from _typeshed import ReadableBuffer

ENCRYPTED_BACKUP: Final = Format("encrypted backup", 1)
ENTRY: Final = "encrypted"
PIECE_BYTES: Final = 1 << 20
_SALT_BYTES, _TAG_BYTES = 16, 16


class Encrypting(io.RawIOBase):
    """A stream that writes to `target` under a passphrase; `finish` writes its last piece."""

    def __init__(self, target: IO[bytes], passphrase: str) -> None:
        salt = os.urandom(_SALT_BYTES)
        self._target = target
        self._cipher = _cipher(passphrase, salt)
        self._numbers = count()
        self._held = bytearray()
        target.write(salt)

    def writable(self) -> bool:
        return True

    def write(self, data: ReadableBuffer, /) -> int:
        self._held += data
        while len(self._held) >= PIECE_BYTES:
            self._seal(PIECE_BYTES)
        return memoryview(data).nbytes

    def finish(self) -> None:
        """Write what is left."""
        self._seal(len(self._held))

    def _seal(self, size: int) -> None:
        nonce = _nonce(next(self._numbers), is_last=size < PIECE_BYTES)
        self._target.write(self._cipher.encrypt(nonce, bytes(self._held[:size]), None))
        del self._held[:size]


def decrypt(source: IO[bytes], target: IO[bytes], passphrase: str, name: object) -> None:
    """Write what `Encrypting` was given; VerificationError: the passphrase does not open the file `name`."""
    cipher = _cipher(passphrase, source.read(_SALT_BYTES).ljust(_SALT_BYTES))
    for number in count():
        piece = source.read(PIECE_BYTES + _TAG_BYTES)
        is_last = len(piece) < PIECE_BYTES + _TAG_BYTES
        try:
            target.write(cipher.decrypt(_nonce(number, is_last=is_last), piece, None))
        except InvalidTag:
            while source.read(PIECE_BYTES):  # at its end, a zip's entry raises if it is damaged
                pass
            if number:
                raise VerificationError(
                    f"{name} was changed after it was written; use another copy"
                ) from None
            raise VerificationError(
                f"the passphrase does not open {name}; give the one that it was written with"
            ) from None
        if is_last:
            return


def _cipher(passphrase: str, salt: bytes) -> AESGCM:
    typed = unicodedata.normalize("NFKC", passphrase).encode("utf-8", "surrogateescape")
    return AESGCM(Argon2id(salt=salt, length=32, iterations=3, lanes=4, memory_cost=1 << 16).derive(typed))


def _nonce(number: int, *, is_last: bool) -> bytes:
    return number.to_bytes(11, "big") + bytes((is_last,))
