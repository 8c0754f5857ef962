"""Reads a column that holds the times of series, in a file or a data frame: dates, periods or numbers.

A span such as `01.01.2026 00:00 - 01.01.2026 01:00` or `2026-01-05/2026-01-11` has the time of its start.
A few rows may lack a readable time. They are named and left out; many of them put the column in doubt.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import replace
from typing import Any, Final

import numpy as np

from ledgerfed.data.series.arrays import Integers
from ledgerfed.data.tables.dates.named_format import IsoTime, format_advice, iso_cells, named_format
from ledgerfed.data.tables.dates.numeric_times import read_numeric_times
from ledgerfed.data.tables.dates.periods import read_periods
from ledgerfed.data.tables.dates.time_names import Role, role_of
from ledgerfed.data.tables.dates.times import (
    NO_TIME,
    has_named_format,
    is_iso,
    is_time,
    named_share,
    no_time,
    read_dates,
    sample,
)
from ledgerfed.data.tables.layout.headings import ROWS
from ledgerfed.data.tables.table import Column, Kind, Places
from ledgerfed.data.tables.values.numbers import NOT_AVAILABLE, cells_of
from ledgerfed.errors import InvalidValueError

_UNTIL: Final = re.compile(r" (?:-|–|to|bis) |/(?=\d{4}-)")
_FEW, _SHARE = 2, 0.05
"""So many rows, or this share of them, may lack a time."""
NAMED: Final = 5
"""The most rows that a note names."""


def times_of(name: str, values: np.ndarray[Any, Any] | Sequence[object]) -> Column:
    """Return the times in a data frame's column of text or numbers, NaT where a row has none.

    The column is in doubt if it cannot be used.
    """
    cells = cells_of(values)
    where = Places("row", np.arange(1, len(cells) + 1))
    column = read_time_column(name, cells, where)
    doubt = column.doubt or too_many(cells, where, np.flatnonzero(np.isnat(column.values)))
    return replace(column, doubt=doubt)


def left_out(column: Column) -> str | None:
    """Return a note on the rows of a data frame that have no time, None if all have one."""
    rows = np.flatnonzero(np.isnat(column.values))
    named = "; ".join(no_time(column.cells[row], f"row {row + 1}") for row in rows[:NAMED].tolist())
    more = f"; and {len(rows) - NAMED} more" if len(rows) > NAMED else ""
    return f"left out: {named}{more}" if len(rows) else None


def read_time_column(name: str, cells: Sequence[str], where: Sequence[str]) -> Column:
    """Return the times in a column that is said to hold them, NaT where a row has none."""
    role = role_of(name) or Role.TIME
    found = None
    if named_format() is None or name == ROWS:
        found = read_dates(cells, where, expected=True) or read_periods(cells, role)
        found = found or read_spans(cells, where) or read_numeric_times(cells, role)
    elif has_named_format(cells, expected=True) or is_iso(cells):
        found = read_dates(cells, where, expected=True)
    if found is not None:
        return found
    first = next((at for at, cell in enumerate(cells) if cell), 0)
    said = no_time(cells[first], where[first]) if len(cells) else "there are no rows"
    doubt = f"{said}; {format_advice(cells[first] if len(cells) else '')}"
    if named_format() is None:
        doubt += ", or write dates so, months as 2026-01, or count the rows"
    return Column(Kind.TIME, np.full(len(cells), NO_TIME), cells, doubt)


def require_iso_cells(cells: Sequence[str], place: str) -> list[str]:
    """Return a column in ISO 8601 by the named format, with empty cells for missing times.

    Raises:
        InvalidValueError: a cell does not have that format; the message begins with `place`.
    """
    if not named_share(cells) and is_iso(cells):
        return list(cells)
    read = ["" if cell.lower() in NOT_AVAILABLE else cell for cell in iso_cells(cells)]
    for row, cell in enumerate(read):
        if cell and not isinstance(cell, IsoTime):
            said = no_time(cell, f"row {row + 1}")
            raise InvalidValueError(f"{place}, {said}; correct the cell, or {format_advice(cell)}")
    return read


def read_spans(cells: Sequence[str], where: Sequence[str]) -> Column | None:
    """Return the starts of spans of time with NaT for other cells, None if these are most."""
    some = [_UNTIL.split(cell) for cell in sample(cells, 20)]
    if 2 * sum(len(ends) == 2 and is_time(ends[0]) for ends in some) <= len(some):
        return None
    starts = {cell: _UNTIL.split(cell)[0] for cell in set(cells)}
    found = read_dates([starts[cell] for cell in cells], where, expected=True)
    note = "each row has the time at which its span begins"
    return found and replace(found, note="; ".join(filter(None, (found.note, note))))


def too_many(cells: Sequence[str], where: Sequence[str], rows: Integers) -> str | None:
    """Return why a column cannot be used if more than a few `rows` have no time, else None."""
    if len(rows) <= min(max(_FEW, _SHARE * len(cells)), len(cells) // 3):
        return None
    others = f", and {len(rows) - 1} more rows have no time" if len(rows) > 1 else ""
    remedy = "write all times alike, or remove these rows"
    if named_format() is not None:
        remedy += f", or {format_advice(cells[rows[0]])}"
    return f"{no_time(cells[rows[0]], where[rows[0]])}{others}; {remedy}"
