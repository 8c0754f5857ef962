"""The passphrase of a backup: from a file, the environment or the terminal, and never the command line."""

from __future__ import annotations

import codecs
import os
import sys
import warnings
from getpass import getpass
from pathlib import Path
from typing import Final

from ledgerfed.errors import ConfigurationError
from ledgerfed.saved_text import WINDOWS_1252, decode_text

VARIABLE: Final = "LEDGERFED_BACKUP_PASSPHRASE"
WAYS: Final = f"give --passphrase-file FILE, or set {VARIABLE}"


def passphrase_for(backup: Path, file: Path | None, *, is_new: bool) -> str | None:
    """Return the first line of `file`, else the variable, else what is typed; None without a terminal.

    A passphrase that `is_new` is typed twice.
    Raises:
        ConfigurationError: it is empty, the file cannot be read, or the two typed ones differ.
    """
    if file is not None:
        found, source = _first_line(file, is_new=is_new), f"the first line of {file}"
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


def _first_line(file: Path, *, is_new: bool) -> str:
    refusal = f"cannot read the passphrase file {file}"
    try:
        data = file.read_bytes()
        saved = decode_text(file, data)
        # Stored backups were locked with a file in UTF-32 LE taken for UTF-16, whose mark it begins with.
        text = data.decode("utf-16") if data.startswith(codecs.BOM_UTF32_LE) else saved.text
    except OSError as error:
        raise ConfigurationError(f"{refusal}: {error.strerror}") from error
    except ValueError:  # a codec's message shows a byte of the passphrase
        raise ConfigurationError(f"{refusal}; save it as UTF-8") from None

    # Windows-1252 is a guess. A wrong one would lock a new backup with letters that nobody knows.
    if is_new and saved.encoding == WINDOWS_1252:
        raise ConfigurationError(f"{refusal}; save it as UTF-8")
    for note in saved.notes:
        warnings.warn(note, stacklevel=1)
    return (text.strip().splitlines() or [""])[0]
