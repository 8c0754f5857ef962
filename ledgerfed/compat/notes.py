"""Deprecation notes: one line on stderr for a command, a warning for Python."""

from __future__ import annotations

import sys
import warnings

from ledgerfed.released import amend


def note(old: str, instead: str) -> None:
    """Tell the user of the command line that `old` is deprecated, and what to use `instead`."""
    amend()  # an old spelling runs as it did in its release
    sys.stderr.write(f"note: {_sentence(old, instead)}\n")


def warn(old: str, instead: str, stacklevel: int = 2) -> None:
    """Warn the caller of the function that calls this; a FutureWarning shows on stderr by default."""
    warnings.warn(_sentence(old, instead), FutureWarning, stacklevel=stacklevel + 1)


def _sentence(old: str, instead: str) -> str:
    return f"{old} is deprecated and keeps working; use {instead}"
