"""Quotes for suggested commands: single ones for a POSIX shell, double ones for cmd.exe and PowerShell."""

import os
import re
import shlex
import sys
from typing import Final

_PLAIN_ON_WINDOWS: Final = re.compile(r"[\w+=:./\\-]+")
_BACKSLASHES_BEFORE_QUOTE: Final = re.compile(r'(\\+)(?="|\Z)')
_ACTIVE_IN_POWERSHELL: Final = re.compile(r"\$(?=[\w({$?^:])|[`“”„]")
"""Escaped, so that a partner's name runs nothing. No escape suits both shells: cmd.exe keeps the backtick."""


def shell_words(*words: str | os.PathLike[str]) -> str:
    """Return the words as one pastes them into this system's shell, with quotes where they need any."""
    quote = _quote_for_windows if sys.platform == "win32" else shlex.quote
    return " ".join(quote(os.fspath(word)) for word in words)


def _quote_for_windows(word: str) -> str:
    if _PLAIN_ON_WINDOWS.fullmatch(word):
        return word
    # The C runtime reads 2n backslashes before a quote as n, and two quotes as one.
    word = _BACKSLASHES_BEFORE_QUOTE.sub(r"\1\1", word).replace('"', '""')
    word = _ACTIVE_IN_POWERSHELL.sub(r"`\g<0>", word)
    return f'"{word}"'
