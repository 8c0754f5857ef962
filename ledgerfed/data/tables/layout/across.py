"""Turns a table whose times run across its columns into one with a row for each value.

    shop   2026-01  2026-02        year  Jan  Feb  ...  Dec        month  2024  2025  2026
    north  41       44             2026  41   44        50         Jan    38    40    41

The other columns name the series, the year or the month. Totals after the first time and measures such as a
latitude are left out. Names such as 2001 or Q1 may be those of series: they are times only if rows have no
others.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Final

import numpy as np

from ledgerfed.data.tables.dates.month_names import month_named
from ledgerfed.data.tables.dates.periods import is_period, period_of
from ledgerfed.data.tables.dates.spellings import Spelling
from ledgerfed.data.tables.dates.time_names import Role, role_of
from ledgerfed.data.tables.dates.times import is_time, sample
from ledgerfed.data.tables.table import UNNAMED, free_name
from ledgerfed.data.tables.values.annotations import is_value

YEAR: Final = re.compile(r"[12]\d{3}")
_FRACTION: Final = re.compile(r"-?\d*[.,]\d*[1-9]\d*")
_LEAST, _LOOKED_AT = 3, 25
_QUARTER: Final = re.compile(r"(?:Q|Qtr|T|Quarter) ?[1-4]", re.IGNORECASE)
_MONTH_IN_DIGITS: Final = re.compile(r"(?:19|20)\d\d(?:0[1-9]|1[0-2])")
_WORDS: Final = {Spelling.ISO_WEEK: "week", Spelling.QUARTER: "quarter", Spelling.YEAR: "year"}


def times_across(names: Sequence[str], rows: Sequence[Sequence[str]]) -> list[int]:
    """Return the places of the names that are the times of the first `rows`, or the parts of their years."""
    places = _parts_of_year(names) or _times(names)
    below = [row[at] for row in rows for at in places[:_LOOKED_AT] if at < len(row)]
    if not places or not rows or any(map(is_time, below)) or any(map(is_period, below)):
        return []
    if _is_time(names[places[0]]) and not _is_weak(names[places[0]]):
        return places
    labels = range(min(places[0], _LOOKED_AT, len(rows[0])))
    roles = {role_of(names[at]) for at in labels} - {None}
    if any(is_time(rows[0][at]) or is_period(rows[0][at]) for at in labels):
        return []
    if _is_time(names[places[0]]):
        months = any(names_months([row[at] for row in rows if at < len(row)]) for at in labels)
        return places if not roles or (months and roles <= {Role.MONTH, Role.TIME}) else []
    years = any(YEAR.fullmatch(rows[0][at]) for at in labels)
    return places if years and roles <= {Role.YEAR, Role.TIME} else []


def turned(
    columns: Mapping[str, Sequence[str]], times: Sequence[str], time: str | None, target: str | None
) -> tuple[dict[str, list[str]], list[str]]:
    """Return the columns in long format, time and value last, and those that are left out.

    `times` are the columns named by times; `time` and `target` are names for the new columns, if any.
    """
    names, across = list(columns), set(times)
    later = [name for name in names[names.index(times[0]) :] if name not in across]
    unused = [name for name in later if any(map(is_value, sample(columns[name], 20)))]
    labels = [name for name in names if name not in across and name not in unused]
    measured = [name for name in labels if any(_FRACTION.fullmatch(cell) for cell in columns[name])]
    unused += measured if len(measured) < len(labels) else []
    long = {
        name.replace(UNNAMED, "label") if name.startswith(UNNAMED) else name: _each(columns[name], times)
        for name in labels
        if name not in unused
    }
    values = np.array([columns[name] for name in times], dtype=object).T
    parts = is_part_of_year(times[0])
    long[free_name(_word(times[0]) if parts or not time else time, long)] = list(times) * len(values)
    long[free_name(target or "value", long)] = values.ravel().tolist()
    return long, unused


def is_part_of_year(name: str) -> bool:
    """Return whether the name of a column that is turned is a month or a quarter without its year."""
    return not _is_time(name)


def names_months(cells: Sequence[str]) -> bool:
    """Return whether cells are the names of several months, without years."""
    different = set(cells)
    return len(different) > 1 and all(map(month_named, different))


def _each(cells: Sequence[str], times: Sequence[str]) -> list[str]:
    return list(np.repeat(np.array(cells, dtype=object), len(times)).tolist())


def _parts_of_year(names: Sequence[str]) -> list[int]:
    for count, looks in ((12, month_named), (4, _QUARTER.fullmatch)):
        places = [at for at, name in enumerate(names) if looks(name)]
        if len(places) == count:
            return places
    return []


def _times(names: Sequence[str]) -> list[int]:
    """Return the places of three or more times that stand close together; years must be in order."""
    found = [at for at, name in enumerate(names) if _is_time(name)]
    weak = [at for at in found if _is_weak(names[at])]
    places = weak if 2 * len(weak) > len(found) else sorted(set(found) - set(weak))
    if len(places) < _LEAST or 2 * len(places) <= places[-1] - places[0] + 1:
        return []
    years = [names[at] for at in weak]
    return places if places is not weak or sorted(set(years)) in (years, years[::-1]) else []


def _is_weak(name: str) -> bool:
    """Return whether a time could as well be a value or the name of a series, as 2001 or X2001 can."""
    period = period_of(name)
    return name.isdecimal() or (period is not None and period.spelling is Spelling.YEAR)


def _is_time(name: str) -> bool:
    return is_time(name) or period_of(name) is not None or _MONTH_IN_DIGITS.fullmatch(name) is not None


def _word(name: str) -> str:
    """Return what to call a column of such times."""
    period = period_of(name)
    if period is not None:
        return _WORDS.get(period.spelling or Spelling.MONTH, "month")
    return "date" if is_time(name) else "quarter" if _QUARTER.fullmatch(name) else "month"
