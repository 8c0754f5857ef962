"""The passphrase of a backup: from a file, the environment or the terminal, and never the command line."""

from __future__ import annotations

import os
import sys
from getpass import getpass
from pathlib import Path
from typing import Final

from ledgerfed.errors import ConfigurationError

VARIABLE: Final = "LEDGERFED_BACKUP_PASSPHRASE"
WAYS: Final = f"give --passphrase-file FILE, or set {VARIABLE}"


def passphrase_for(backup: Path, file: Path | None, *, is_new: bool) -> str | None:
    """Return the first line of `file`, else the variable, else what is typed; None without a terminal.

    A passphrase that `is_new` is typed twice.
    Raises:
        ConfigurationError: it is empty, the file cannot be read, or the two typed ones differ.
    """
    if file is not None:
        found, source = _first_line(file), f"the first line of {file}"
    elif VARIABLE in os.environ:
        found, source = os.environ[VARIABLE], VARIABLE
    elif sys.stdin is not None and sys.stdin.isatty() and sys.stderr.isatty():
        found, source = _typed(f"Passphrase for {backup}: "), "the passphrase"
        if is_new and found.strip() and _typed("Once more: ") != found:
            raise ConfigurationError("the two passphrases differ; nothing was written")
    else:
        return None
    if not found.strip():
        remedy = "choose one, or give --no-passphrase" if is_new else f"give that of {backup}"
        raise ConfigurationError(f"{source} is empty; {remedy}")
    return found.strip()  # editors and `echo` add blanks that nobody sees


def _typed(prompt: str) -> str:
    try:
        return getpass(prompt)
    except EOFError:
        return ""


def _first_line(file: Path) -> str:
    try:
        data = file.read_bytes()
        text = data.decode("utf-16" if data[:2] in (b"\xff\xfe", b"\xfe\xff") else "utf-8-sig")
    except OSError as error:
        raise ConfigurationError(f"cannot read the passphrase file {file}: {error.strerror}") from error
    except UnicodeDecodeError:  # its message shows a byte of the passphrase
        raise ConfigurationError(f"cannot read the passphrase file {file}; save it as UTF-8") from None
    return (text.strip().splitlines() or [""])[0]
