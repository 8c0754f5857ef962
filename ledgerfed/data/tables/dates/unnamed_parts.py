"""Tells the parts of a date from their cells, where the header leaves them out, as statistical offices do.

    ;;Visitors
    2026;January;100

Rules:
- a column of years that repeat must stand beside one of months, quarters or weeks; days may follow months;
- the names of months count under any heading that means no time; all else only in a column without one;
- plain numbers must have all of 1 to 4, to 12, or to 52 or 53, and go through them from row to row.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from itertools import groupby, pairwise
from typing import Final

from ledgerfed.data.tables.dates.month_names import month_named
from ledgerfed.data.tables.dates.time_names import Role, role_of
from ledgerfed.data.tables.dates.times import sample
from ledgerfed.data.tables.table import UNNAMED

_YEAR: Final = re.compile(r"(?:18|19|20)\d\d")
_BY_PLACE: Final = re.compile(r"column\d+")
"""The names in a file without a header."""
_QUARTER: Final = r"(?:Q|T|Qtr|Quarter|Quartal|Trimestre|Kwartaal|Kvartal)"
_LABELS: Final = {
    Role.QUARTER: re.compile(rf"{_QUARTER} ?0?[1-4]|[1-4](?:\.|st|nd|rd|th)? ?{_QUARTER}|I{{1,3}}|IV", re.I),
    Role.MONTH: re.compile(r"M(?:0[1-9]|1[0-2])"),
    Role.WEEK: re.compile(r"(?:W|KW|CW|wk|week) ?\d\d?", re.IGNORECASE),
}
_COUNTS: Final = {4: Role.QUARTER, 12: Role.MONTH, 31: Role.DAY, 52: Role.WEEK, 53: Role.WEEK}
_OF_YEAR: Final = (Role.QUARTER, Role.MONTH, Role.WEEK)


def parts_by_cells(columns: Mapping[str, Sequence[str]]) -> dict[str, Role]:
    """Return the part of a date in each column whose cells show it, and whose name does not."""
    names = list(columns)
    for year in (at for at, name in enumerate(names) if _holds_years(name, columns[name])):
        for side in (1, -1):
            near = [names[at] for at in (year + side, year + 2 * side) if 0 <= at < len(names)]
            parts = [role_of(name) or _part(name, columns[name]) for name in near]
            if parts and parts[0] in _OF_YEAR:
                used = parts if parts == [Role.MONTH, Role.DAY] else parts[:1]
                found = {names[year]: Role.YEAR, **dict(zip(near, used, strict=False))}
                return {name: role for name, role in found.items() if role and not role_of(name)}
    return {}


def _holds_years(name: str, cells: Sequence[str]) -> bool:
    if role_of(name) is not None:
        return role_of(name) is Role.YEAR
    years = set(filter(_YEAR.fullmatch, set(cells))) if _mostly(_YEAR.fullmatch, cells, 1 / 3) else set()
    return 0 < 3 * len(years) <= len(cells) and int(max(years)) - int(min(years)) < 2 * len(years)


def _part(name: str, cells: Sequence[str]) -> Role | None:
    if _mostly(month_named, cells) and len(set(map(month_named, set(cells))) - {0}) > 2:
        return Role.MONTH
    if not name.lower().startswith(UNNAMED) and not _BY_PLACE.fullmatch(name):
        return None
    labelled = (role for role, label in _LABELS.items() if _mostly(label.fullmatch, cells))
    role = next(labelled, None)
    return role if role and len(set(cells)) > 3 else _counted(cells)


def _counted(cells: Sequence[str]) -> Role | None:
    """Return the part that numbers count, if they have all its values, mostly in their order."""
    if not _mostly(str.isdecimal, cells):
        return None
    numbers = [int(cell) for cell, _ in groupby(cells) if cell.isdecimal() and len(cell) <= 2]
    count = len(set(numbers))
    adjacent = sum(abs(after - before) == 1 for before, after in pairwise(numbers))
    whole = set(numbers) == set(range(1, count + 1))
    return _COUNTS.get(count) if whole and 3 * adjacent > 2 * (len(numbers) - 1) else None


def _mostly(looks: Callable[[str], object], cells: Sequence[str], share: float = 2 / 3) -> bool:
    """Return whether more than a share of the filled cells look so; others may be totals or footers."""
    some = sample(cells, 500)
    return sum(bool(looks(cell)) for cell in some) > share * len(some)
