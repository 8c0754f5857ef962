"""Shows numbers of any size with the digits that count."""

from __future__ import annotations

from math import floor, isfinite, log10
from typing import Final

_SMALLEST, _LARGEST = 1e-4, 1e15
"""Beyond these, a number is mostly zeros, or has more digits than a float knows."""
_DIGITS: Final = 4


def needs_exponent(value: float) -> bool:
    """Return whether a finite number is too small or too large to be read without an exponent."""
    return value != 0 and not _SMALLEST <= abs(value) < _LARGEST


def format_for(largest: float) -> str:
    """Return the format, such as `.1f` or `.3e`, that gives a finite number four digits."""
    if needs_exponent(largest):
        return f".{_DIGITS - 1}e"
    before = floor(log10(abs(largest))) + 1 if largest else 1
    return f".{max(0, _DIGITS - before)}f"


def readable(value: float) -> str:
    """Return a number for a sentence: 12,346, 98.5 or 1.04e-09."""
    whole = isfinite(value) and format_for(value) == ".0f"
    return format(value, ",.0f" if whole else f",.{_DIGITS}g")
