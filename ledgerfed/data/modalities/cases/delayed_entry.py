"""Tells whether a column holds the times at which patients came under observation, after time 0."""

from __future__ import annotations

from typing import Final

from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.layout.headings import has_word, is_called

START: Final = r"(t ?|time |interval )?(start|begin|entry|enter|from)( ?(time|days?|months?|years?))?"
_AGE_AT_START: Final = r"age ?(at )?(start|begin|entry|enter|in)|(start|entry) ?age"
NEVER_ABOVE: Final = 0.99
"""Real tables have a few rows that end before they begin."""
_LATE_SHARE: Final = 0.02


def is_delayed_entry(heading: str, time: str, starts: Floats, ends: Floats) -> bool:
    """Return whether a column is headed as a start, is not above the column `time`, and is often above 0.

    `starts` and `ends` are their values [n] in the rows that have both.
    """
    is_on_scale_of_age = has_word(time, r"age\w*|exit\w*") and is_called(heading, _AGE_AT_START)
    if not (is_called(heading, START) or is_on_scale_of_age) or not len(starts):
        return False
    changes_risk_sets = starts.max() >= ends.min()
    are_late = (starts > 0).mean() >= _LATE_SHARE
    return bool(changes_risk_sets and are_late and (starts <= ends).mean() >= NEVER_ABOVE)
