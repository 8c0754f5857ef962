"""Finds numbers that stand for a missing value, such as -999.

Rules:
- any number but 0 is a code if it repeats very far outside all others (`far_repeats`);
- one of the usual `CODES` need not repeat, but it too must lie far outside a column's real values;
- -1 and -9 are codes among values that are 0, or 10 and more, and that keep well away from them;
- -9.9, -9.99 and -9.999 are codes if they repeat, and lie half their range below the others;
- a lower number is a code if nothing else is negative, or if it lies half their range below the others;
- a positive number is a code if it is 2.5 times as large as all others. Below 9999 it must also be the rarer
  case among several different values, since a price may be 999.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Booleans, Floats

_NINES: Final = (99.9, 99.99, 999, 999.9, 999.99, 9999, 9999.9, 9999.99, 99999, 99999.9, 999999, 9999999)
_LIMITS: Final = (-32768, -32767, 32767, 65535, -(2**31), 2**31 - 1, 1e20, 1e30, -1e30, 9.96921e36)
_OTHERS: Final = (-1, -9, -99, -200, -888, -8888, -7777, 99999999, -99999999)
_DECIMALS: Final = (-9.9, -9.99, -9.999)
CODES: Final = np.sort([*_NINES, *(-code for code in _NINES), *_LIMITS, *_OTHERS, *_DECIMALS])
_DIGITS: Final = 1e-7
"""A code may have been stored in single precision."""
_SMALL: Final = 10
_LARGE: Final = 9999
_ABOVE: Final = 2.5
_APART: Final = 3.0
"""How many times the range of the lowest tenth of the real values a code lies below them."""
_FEWEST: Final = 4
_MANY: Final = 10
"""Among fewer different values, such as doses, a far one is no surprise."""
_DOUBTFUL, _CERTAIN, _CERTAIN_ABOVE = 3.0, 10.0, 100.0
"""How many times the others' range a repeated value lies outside it."""
_COMMON: Final = 0.1
"""A largest value in this share of the rows may be a limit, such as the end of follow-up."""
_MIDDLES: Final = (CODES[1:] + CODES[:-1]) / 2


def coded(values: Floats, fewest: int = _FEWEST) -> Booleans:
    """Return which values [T] of one column of a series are codes for a missing value.

    A positive code below 9999 needs at least `fewest` different values beside it.
    """
    usual = _usual_codes(values, fewest)
    certain, _ = far_repeats(values[~usual])
    return usual | np.isin(values, certain)


def far_repeats(values: Floats) -> tuple[list[float], list[float]]:
    """Return the values that repeat far outside all others: those that are codes, and those that may be.

    A low one is a code if it is negative and 10 times their range below them. A high one must be 100 times
    above, and not round, since an order of 1,000 can be real. From 3 times the range on, three rows raise
    a doubt; but a high value that is common raises none unless it is 100 times above.
    """
    values = values[np.isfinite(values)]
    if not len(values) or max((values == values.min()).sum(), (values == values.max()).sum()) < 2:
        return [], []
    different, counts = np.unique(values, return_counts=True)
    if len(different) <= _MANY:
        return [], []

    # Either end may have two codes, if both repeat and lie very far from the values further in.
    gaps, inner = np.diff(different), np.ptp(different[2:-2])
    first, last = int(gaps[0] >= _DOUBTFUL * inner), len(different) - 1 - int(gaps[-1] >= _DOUBTFUL * inner)
    if gaps[1] >= _CERTAIN * inner and counts[:2].min() > 1:
        first = 2
    if gaps[-2] >= _CERTAIN * inner and counts[-2:].min() > 1:
        last = len(different) - 3
    low, high = different[first], different[last]

    certain, doubtful = [], []
    for at in (*range(first), *range(last + 1, len(different))):
        value, count = float(different[at]), int(counts[at])
        distance = max(low - value, value - high) / (high - low)
        if value == 0 or count < 2 or 2 * count >= len(values):
            continue
        is_common_limit = value > high and count >= _COMMON * len(values)
        if value < low:
            is_certain = value < 0 and distance >= _CERTAIN
        else:
            is_certain = distance >= _CERTAIN_ABOVE and value % 10 != 0 and not is_common_limit
        if is_certain:
            certain.append(value)
        elif count > 2 and distance >= (_CERTAIN_ABOVE if is_common_limit else _DOUBTFUL):
            doubtful.append(value)
    return certain, doubtful


def on_doubtful_code(value: float, count: int) -> str:
    """Return the question on a value of a series that may be a code."""
    return (
        f"{value:.10g} comes {count:,} times, far outside all other values. If it stands for a missing "
        "value, empty those cells or leave their rows out with --where; if it is real, confirm it with "
        "--keep-unusual"
    )


def _usual_codes(values: Floats, fewest: int) -> Booleans:
    nearest = _nearest(values)
    suspect = is_code(values, nearest)
    if not suspect.any():
        return suspect
    real = values[~suspect & ~np.isnan(values)]
    for code in np.unique(nearest[suspect]).tolist():
        same = suspect & (nearest == code)
        count = int(same.sum())
        if not (_far_above(code, count, real, fewest) if code > 0 else _far_below(code, count, real)):
            suspect &= ~same
    return suspect


def codes_among(values: Floats, fewest: int = _FEWEST) -> list[float]:
    """Return the different codes that `coded` finds, ascending."""
    ends = np.array([np.fmin.reduce(values, initial=np.inf), np.fmax.reduce(values, initial=-np.inf)])
    usual = np.zeros(len(values), np.bool_)
    if is_code(ends, _nearest(ends)).any():  # a code lies beyond all real values
        usual = _usual_codes(values, fewest)
    certain, _ = far_repeats(values[~usual])
    return sorted([*np.unique(_nearest(values[usual])).tolist(), *certain])


def is_code(values: Floats, code: float | Floats) -> Booleans:
    """Return which values are this code, also in single precision."""
    same: Booleans = np.abs(values - code) <= _DIGITS * np.abs(code)
    return same


def _nearest(values: Floats) -> Floats:
    return CODES[np.searchsorted(_MIDDLES, values)]


def _far_above(code: float, count: int, real: Floats, fewest: int) -> bool:
    if not real.size or code < _ABOVE * np.abs(real).max():
        return False
    return bool(real.any()) if code >= _LARGE else count < len(real) and len(np.unique(real)) >= fewest


def _far_below(code: float, count: int, real: Floats) -> bool:
    if code in _DECIMALS:
        return count > 1 and len(real) >= _FEWEST and _well_below(code, real)
    if code > -_SMALL:
        sizes = real[real != 0]
        return len(sizes) >= _FEWEST and float(sizes.min()) >= _SMALL and _apart(code, sizes)
    if not real.size or real.min() >= 0:
        return True
    return _well_below(code, real)


def _well_below(code: float, real: Floats) -> bool:
    return bool(real.min() - code >= np.ptp(real) / 2) and _apart(code, real)


def _apart(code: float, real: Floats) -> bool:
    return bool(real.min() - code > _APART * (np.quantile(real, 0.1) - real.min()))
