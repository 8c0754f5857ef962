"""Shows numbers of any size with the digits that count."""

from __future__ import annotations

from math import floor, isfinite, log10
from typing import Final

_SMALLEST, _LARGEST = 1e-4, 1e15
"""Beyond these, a number is mostly zeros, or has more digits than a float knows."""
_DIGITS: Final = 4
_FINEST_SHARE, _NARROWEST = 10, 1e-10
"""What lies beyond so many decimals of a share, or this part of a number, may be the error of a float."""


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


def share_decimals(share: float, least: int) -> int:
    """Return the decimals, `least` or more, that give a share and its rest to 1 two significant digits."""
    smaller = round(min(share, 1 - share), _FINEST_SHARE)
    return max(least, 1 - floor(log10(smaller))) if smaller > 0 else least


def decimals_for_size(rows: int) -> int:
    """Return the decimals, two or more, of which the last stands for one to ten of so many rows."""
    return max(2, len(str(rows)) - 1)


def tell_apart(value: float, low: float, high: float) -> list[str]:
    """Return a value and its interval as `readable` does, with more digits if the interval is narrow."""
    numbers, largest = (value, low, high), max(abs(low), abs(high))
    if not (isfinite(largest) and largest * _NARROWEST < high - low < largest / 100) or needs_exponent(
        largest
    ):
        return [*map(readable, numbers)]
    decimals = max(0, 1 - floor(log10(high - low)))
    return [f"{number:,.{decimals}f}" for number in numbers]


def ratio_text(ratio: float) -> str:
    """Return a ratio as journals print it: with two decimals, and never with fewer than two digits."""
    if ratio >= 100 or ratio == 0:
        return readable(ratio)
    return format(ratio, ".2f" if ratio >= 0.1 else "#.2g")


def ratio_texts(ratio: float, low: float, high: float) -> list[str]:
    """Return a ratio and its interval as `ratio_text` does; all get more decimals if two would be equal."""
    numbers = ratio, low, high
    texts = [*map(ratio_text, numbers)]
    if len({*texts}) == len(texts) or not high * _NARROWEST < high - low or needs_exponent(high):
        return texts
    decimals = max(3, 1 - floor(log10(high - low)))
    return [f"{number:,.{decimals}f}" for number in numbers]
