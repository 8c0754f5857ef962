"""The natural logarithm in integers, to about five decimals."""

from __future__ import annotations

from typing import Final

LOG_PLACES: Final = 32
"""The fractional bits of arguments and results: 2^32 stands for 1."""
LOG_2: Final = 2977044472
"""ln 2, with LOG_PLACES fractional bits."""
_UNIT: Final = 1 << LOG_PLACES


def natural_log(value: int) -> int:
    """Return the logarithm of a value of at least 1; both have LOG_PLACES fractional bits.

    The value is 2^doublings times a mantissa m from 1 to 2. And ln m = 2 artanh(r) for r = (m - 1) / (m + 1),
    of whose series r + r^3 / 3 + r^5 / 5 + ... four terms are summed.
    """
    doublings = value.bit_length() - 1 - LOG_PLACES
    mantissa = value >> doublings
    ratio = ((mantissa - _UNIT) << LOG_PLACES) // (mantissa + _UNIT)
    return doublings * LOG_2 + 2 * sum((ratio**k >> LOG_PLACES * (k - 1)) // k for k in (1, 3, 5, 7))
