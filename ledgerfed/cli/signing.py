"""A key that lies outside a node's directory: in a keystore file or in the environment.

Neither key nor password is ever taken from the command line, printed, or written anywhere.
"""

from __future__ import annotations

import os
import sys
from getpass import getpass
from pathlib import Path
from typing import TYPE_CHECKING, Final

from ledgerfed.errors import ConfigurationError

if TYPE_CHECKING:
    from ledgerfed.ledger.keys import LocalSigner

KEY_VARIABLE: Final = "LEDGERFED_PRIVATE_KEY"
PASSWORD_VARIABLE: Final = "LEDGERFED_KEY_PASSWORD_FILE"


def open_signer(keystore: Path | None, password_file: Path | None) -> LocalSigner:
    """Return the signer of a keystore, or else of the key in LEDGERFED_PRIVATE_KEY. No key is ever made.

    Raises:
        ConfigurationError: there is neither, one of them is no key, or there is no password.
        NotFoundError: there is no such keystore.
        VerificationError: the password is wrong.
    """
    from ledgerfed.ledger.keys import read_keystore, signer_of

    if keystore is not None:
        return read_keystore(keystore, read_password(password_file, f"Password of {keystore}"))
    text = os.environ.get(KEY_VARIABLE)
    if text is None:
        raise ConfigurationError(f"no key to sign with; give --keystore, or set {KEY_VARIABLE}")
    try:
        return signer_of(bytes.fromhex(text.strip().removeprefix("0x")))
    except ValueError:  # its message might show the key
        raise ConfigurationError(f"{KEY_VARIABLE} is no private key of 32 bytes in hex") from None


def read_password(password_file: Path | None, prompt: str, *, twice: bool = False) -> str:
    """Return the first line of `password_file` or of the file in LEDGERFED_KEY_PASSWORD_FILE, or else ask.

    ConfigurationError: there is no file that can be read, and no terminal to ask.
    """
    path = password_file or os.environ.get(PASSWORD_VARIABLE)
    if path:
        try:
            # Not `decode_text`: stored keystores have the file's byte-order mark in their password.
            return (Path(path).read_text("utf-8").splitlines() or [""])[0]
        except OSError as error:
            raise ConfigurationError(f"cannot read the password file {path}: {error.strerror}") from error
        except UnicodeDecodeError:  # its message shows a byte of the password
            raise ConfigurationError(f"cannot read the password file {path}; save it as UTF-8") from None
    if sys.stdin is None or not sys.stdin.isatty():
        raise ConfigurationError(
            f"a password is needed; give --password-file, or set {PASSWORD_VARIABLE} to the path of a file"
        )
    password = getpass(f"{prompt}: ")
    if twice and getpass("Once more: ") != password:
        raise ConfigurationError("the two passwords differ; nothing was written")
    return password
