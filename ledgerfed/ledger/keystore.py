"""Decrypts a member's key file with eth-account. Its format is geth's: Web3 Secret Storage, version 3.

The file is a JSON object with the encrypted private key, the settings that derive its AES key from the
password, and a checksum (MAC) that shows whether the password is right.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ledgerfed.errors import VerificationError
from ledgerfed.ledger.libraries import imported


def private_key_of(document: Mapping[str, Any], password: str) -> bytes:
    """Return the private key in a key file's JSON object.

    Raises:
        VerificationError: the password is wrong.
        AttributeError, KeyError, TypeError, ValueError: `document` is no key file.
    """
    encryption = document["crypto"] if "crypto" in document else document["Crypto"]  # both spellings occur
    cipher = encryption["cipher"]
    if cipher != "aes-128-ctr":  # eth-account would decrypt it with that cipher anyway, to a wrong key
        raise ValueError(f"the cipher {cipher!r} is unknown")
    try:
        return bytes(imported("eth_account").Account.decrypt(dict(document), password))
    except AssertionError as error:
        raise ValueError("the key derivation is unknown") from error
    except ValueError as error:
        if "MAC mismatch" in str(error):
            raise VerificationError("the password is wrong") from error
        raise
