"""The natural logarithm in integers, to about five decimals.

Internal: it may change in any release.
"""

from __future__ import annotations

from typing import Final

LOG_PLACES: Final = 32
LOG_2: Final = 2977044472
_UNIT: Final = 1 << LOG_PLACES


def natural_log(value: int) -> int:
    """Return the logarithm of a value from 1 on, both with LOG_PLACES binary places.

    That of its mantissa m is 2 artanh((m - 1) / (m + 1)), by four terms of the series.
    """
    doublings = value.bit_length() - 1 - LOG_PLACES
    mantissa = value >> doublings
    ratio = ((mantissa - _UNIT) << LOG_PLACES) // (mantissa + _UNIT)
    return doublings * LOG_2 + 2 * sum((ratio**k >> LOG_PLACES * (k - 1)) // k for k in (1, 3, 5, 7))
