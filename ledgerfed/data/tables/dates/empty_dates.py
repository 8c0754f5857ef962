"""Finds the date that a database writes for an empty one, such as 1900-01-01 or 9999-12-31, by what it does.

Rules, for the earliest and the latest date of a column:
1. It is a code if it repeats, and lies decades from the others and further than they spread.
2. A column with one date is compared with the table's other dates, as at a site where nobody has died.
3. It is in doubt if it is as far but does not repeat; or if it is ten years early, and no date repeats as
   often, as among births.
4. A later date must lie decades ahead, so a common end of follow-up is no code.
"""

from __future__ import annotations

import re
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats

_YEAR: Final = 365.25
_APART, _DECADES = 10 * _YEAR, 25 * _YEAR
_HEAPED: Final = 3
_TWICE: Final = 2.0
_NO_DATE: Final = re.compile(r"([09])\1+([-/.])\1\1\2\1\1+([ T]00:00(:00)?)?")


def spells_no_date(cell: str) -> bool:
    """Return whether a cell is a date of zeros or nines, such as MySQL's 0000-00-00."""
    return _NO_DATE.fullmatch(cell) is not None


def find_empty_dates(days: Floats, of_others: Floats | None = None) -> tuple[list[float], list[float]]:
    """Return the codes among a column's days since 1970, and those that may as well be dates.

    `of_others` are the days in the table's other columns.
    """
    known = days[np.isfinite(days)]
    if not len(known) or (np.ptp(known) < _APART and of_others is None):
        return [], []
    dates, counts = np.unique(known, return_counts=True)
    if len(dates) == 1 and of_others is not None and np.isfinite(of_others).any():  # rule 2
        is_far = np.nanmin(np.abs(of_others - dates[0])) >= _DECADES and counts[0] >= _HEAPED
        return dates.tolist() if is_far else [], []

    # The real dates are those between the gaps at both ends.
    gaps = np.diff(dates)
    first, last = 0, len(dates) - 1
    if len(dates) > 2 and gaps[0] >= _APART:
        first += 1
    if last - first > 1 and gaps[-1] >= _DECADES:
        last -= 1
    codes, doubtful = [], []
    for end in {0, len(dates) - 1} - {first, last}:
        gap = dates[first] - dates[0] if end == 0 else dates[-1] - dates[last]
        is_far = gap >= max(_DECADES, _TWICE * (dates[last] - dates[first]))
        is_heaped = counts[end] >= max(_HEAPED, _TWICE * np.median(counts[first : last + 1]) + 1)
        if is_far and counts[end] > 1:
            codes.append(float(dates[end]))
        elif is_far or is_heaped:
            doubtful.append(float(dates[end]))
    if len(dates) == 2 and of_others is not None and np.isfinite(of_others).any():  # one death, say
        distances = np.array([np.nanmin(np.abs(of_others - date)) for date in dates])
        codes = dates[(distances >= _DECADES) & (distances.min() < _APART) & (counts >= _HEAPED)].tolist()
    return codes, doubtful
