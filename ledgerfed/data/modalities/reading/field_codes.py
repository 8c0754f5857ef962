"""Finds the codes for a missing value that forms and registries use: 9, 88, 998, -7 and their like.

Unlike the 9999 of a logger (`tables.values.missing_codes`), most could be measured. So they count only beyond
all other values, after a gap. Rules:
1. 7, 8 and 9 count beside a scale: whole numbers up to 5, without a hole. If they are rare and the scale
   thins out, they are the tail of a count. Without a 9 they are in doubt, since days go 0, 1, 7.
2. A larger code is 2.5 times as large as all other values. It is in doubt if it is rare and less than 5 times
   as large, or if it fills 5 rows and is only 1.5 times as large.
3. A negative code counts by rule 2, or if nothing else is negative. Then a rare -7, -8 or -9 is in doubt.
4. A code that fills most rows is in doubt.
"""

from __future__ import annotations

from enum import Enum, auto
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.values.labels import Codes

_RUNS: Final = [int(digit * width) for digit in "789" for width in range(1, 7)]
_BELOW_NINES: Final = [10**width - less for width in range(2, 7) for less in (2, 3)]
FIELD_CODES: Final = np.array(sorted(sign * code for code in _RUNS + _BELOW_NINES for sign in (-1, 1)), float)
_NINE: Final = 9
_LONGEST_SCALE: Final = 5
_APART, _FAR, _VERY_FAR = 1.5, 2.5, 5
_REPEATED, _HEAPED = 3, 5
"""So many equal values after a gap are no tail of a distribution; the second holds for a narrow gap."""
_FEWEST_ROWS: Final = 10
"""Among fewer values, one that is a few times as large is no surprise."""
_FULL_END: Final = 0.1
"""A scale's highest grade has this share of the rows, and a count's highest value has less."""


class _Reading(Enum):
    VALUE = auto()
    DOUBT = auto()
    CODE = auto()


def find_field_codes(numbers: Floats) -> tuple[list[float], list[float]]:
    """Return the codes among a column's numbers, and those that may as well be values."""
    numbers = numbers[np.isfinite(numbers)]
    if not len(numbers) or not np.isin([numbers.min(), numbers.max()], FIELD_CODES).any():
        return [], []
    values, counts = np.unique(numbers, return_counts=True)
    ordinary = np.flatnonzero(~np.isin(values, FIELD_CODES))
    if not len(ordinary):
        return [], []

    # The values from `first` to `last` are real. Each end moves outwards until a gap sets the rest apart.
    first, last = ordinary[0], ordinary[-1]
    found: dict[_Reading, list[float]] = {reading: [] for reading in _Reading}
    while last + 1 < len(values):
        real, rest = slice(first, last + 1), slice(last + 1, None)
        reading = _read_high(values[rest], int(counts[rest].sum()), values[real], counts[real])
        if reading is not _Reading.VALUE:
            found[reading] += values[rest].tolist()
            break
        last += 1
    while first > 0:
        real = slice(first, last + 1)
        reading = _read_low(values[first - 1], int(counts[:first].sum()), values[real], counts[real])
        if reading is not _Reading.VALUE:
            found[reading] += values[:first].tolist()
            break
        first -= 1
    return found[_Reading.CODE], found[_Reading.DOUBT]


def lies_far(code: float, allowed: Floats) -> bool:
    """Return whether a code cannot be a value just beyond the `allowed` levels, or ends of a range."""
    if code < 0 <= allowed.min():
        return True
    return bool(abs(code) >= max(_NINE, _FAR * np.abs(allowed).max()))


def _read_high(codes: Floats, rows: int, real: Floats, counts: Codes) -> _Reading:
    """Return how the `codes` above all `real` values are read; these have `counts` rows each."""
    if codes[0] > _NINE:
        return _read_by_distance(codes[0], rows, real, counts)
    is_scale = len(real) > 1 and real[0] in (0, 1) and (np.diff(real) == 1).all()
    if not is_scale or real[-1] > _LONGEST_SCALE or codes[0] - real[-1] < _REPEATED:
        return _Reading.VALUE
    has_full_end = counts[-1] >= max(_HEAPED, _FULL_END * counts.sum())
    is_thin = rows < _REPEATED or counts[-1] < _REPEATED
    if is_thin and not has_full_end:
        return _Reading.DOUBT if rows >= _REPEATED or real[-1] == 1 else _Reading.VALUE
    return _Reading.CODE if _NINE in codes and rows < counts.sum() else _Reading.DOUBT


def _read_low(code: float, rows: int, real: Floats, counts: Codes) -> _Reading:
    if code > 0:
        return _Reading.VALUE
    reading = _read_by_distance(-code, rows, real, counts)
    if real[0] < 0 or reading is _Reading.CODE:
        return reading
    return _Reading.CODE if rows >= _REPEATED or code < -_NINE else _Reading.DOUBT


def _read_by_distance(size: float, rows: int, real: Floats, counts: Codes) -> _Reading:
    largest = np.abs(real).max()
    if len(real) == 1 or size < _APART * largest:
        return _Reading.VALUE
    if size < _FAR * largest:
        return _Reading.DOUBT if rows >= _HEAPED and len(real) > _LONGEST_SCALE else _Reading.VALUE
    is_clear = rows >= _REPEATED or size >= _VERY_FAR * largest
    if not is_clear and counts.sum() < _FEWEST_ROWS:
        return _Reading.VALUE
    return _Reading.CODE if is_clear and rows < counts.sum() else _Reading.DOUBT
