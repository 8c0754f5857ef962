"""Turns a table whose times run across its columns into one with a row for each value.

    shop   2026-01  2026-02        year  Jan  Feb  ...  Dec
    north  41       44             2026  41   44        50

The other columns name the series, or the year. Those of numbers after the first time, such as a total, are
left out.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Final

import numpy as np

from ledgerfed.tables.month_names import month_named
from ledgerfed.tables.numbers import is_number
from ledgerfed.tables.periods import period_of
from ledgerfed.tables.spellings import Spelling
from ledgerfed.tables.table import free_name
from ledgerfed.tables.times import is_time, sample

_LEAST: Final = 3
_QUARTER: Final = re.compile(r"(?:Q|Qtr|T|Quarter) ?[1-4]", re.IGNORECASE)
_MONTH_IN_DIGITS: Final = re.compile(r"(?:19|20)\d\d(?:0[1-9]|1[0-2])")
_WORDS: Final = {Spelling.ISO_WEEK: "week", Spelling.QUARTER: "quarter", Spelling.YEAR: "year"}


def times_across(names: Sequence[str]) -> list[int]:
    """Return the places of the names that are times or the parts of a year; none unless they are a series."""
    for count, looks in ((12, month_named), (4, _QUARTER.fullmatch)):
        places = [at for at, name in enumerate(names) if looks(name)]
        if len(places) == count:
            return places
    places = [at for at, name in enumerate(names) if _is_time(name)]
    if len(places) < _LEAST or 2 * len(places) <= places[-1] - places[0] + 1:
        return []
    plain = [int(names[at]) for at in places if names[at].isdecimal() and len(names[at]) == 4]
    steps = np.diff(plain)
    return places if (steps > 0).all() or (steps < 0).all() else []


def turned(
    columns: Mapping[str, Sequence[str]], times: Sequence[str], time: str | None, target: str | None
) -> tuple[dict[str, list[str]], list[str]]:
    """Return the columns in long format, time and value last, and those that are left out.

    `times` are the columns named by times; `time` and `target` are names for the new columns, if any.
    """
    names, across = list(columns), set(times)
    later = [name for name in names[names.index(times[0]) :] if name not in across]
    unused = [name for name in later if any(map(is_number, sample(columns[name], 20)))]
    labels = {name: cells for name, cells in columns.items() if name not in across and name not in unused}
    long = {
        name: np.repeat(np.array(cells, dtype=object), len(times)).tolist() for name, cells in labels.items()
    }
    values = np.array([columns[name] for name in times], dtype=object).T
    parts = not _is_time(times[0])
    long[free_name(_word(times[0]) if parts or not time else time, long)] = list(times) * len(values)
    long[free_name(target or "value", long)] = values.ravel().tolist()
    return long, unused


def _is_time(name: str) -> bool:
    return is_time(name) or period_of(name) is not None or _MONTH_IN_DIGITS.fullmatch(name) is not None


def _word(name: str) -> str:
    """Return what to call a column of such times."""
    period = period_of(name)
    if period is not None:
        return _WORDS.get(period.spelling or Spelling.MONTH, "month")
    return "date" if is_time(name) else "quarter" if _QUARTER.fullmatch(name) else "month"
