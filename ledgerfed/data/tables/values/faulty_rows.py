"""Leaves out the faulty rows of a table of series, so that they do not stop the others.

Rules:
- a target that is no number, such as `12x`, is a missing value, if some series has no such cell.
  Otherwise it is one only if all such cells are words, such as `unavailable`, and FEW of the values at most;
- `Low` and `High` there, as instruments write beyond their range, are the series' least and largest number;
- a row without the name of its series is left out, if most rows have one;
- a note names each.
"""

from __future__ import annotations

from dataclasses import replace
from itertools import compress
from typing import Final

import numpy as np

from ledgerfed.data.tables.layout.schema import Layout
from ledgerfed.data.tables.table import Column, Table
from ledgerfed.data.tables.values.numbers import NOT_AVAILABLE
from ledgerfed.display.notes import Note, weight_of_loss
from ledgerfed.limits import some_of

FEW: Final = 0.1
_BEYOND: Final = {
    "least": (np.nanmin, {"low", "lo", "under range", "underrange"}),
    "largest": (np.nanmax, {"high", "hi", "over range", "overrange"}),
}


def without_faulty_rows(table: Table, layout: Layout) -> Table:
    """Return the table without the cells and rows that would make `long_rows` refuse all of its series."""
    table = _named_only(table, layout.keys[0]) if len(layout.keys) == 1 else table
    limited = {name: _with_limits(table, layout, table.columns[name]) for name in layout.targets}
    table = replace(table, columns={**table.columns, **limited})
    faulty = {name: column for name in layout.targets if (column := table.columns[name]).unreadable}
    if not all(map(_has_few_words, faulty.values())) and not _some_series_is_sound(
        table, layout, len(faulty)
    ):
        return table
    mended = {
        name: replace(
            column,
            doubt=None,
            note=_both(column.note, f"{column.unreadable}; left out until you correct that"),
        )
        for name, column in faulty.items()
    }
    return replace(table, columns={**table.columns, **mended})


def _with_limits(table: Table, layout: Layout, column: Column) -> Column:
    """Return a column of targets in which the words for a value beyond the range are numbers."""
    if not column.unreadable:
        return column
    values, words, note = column.values.copy(), np.char.lower(np.array(column.cells, str)), column.note
    keys = np.array([table.columns[key].cells for key in layout.keys] or [[""] * len(values)], str)
    series = np.unique(keys, axis=1, return_inverse=True)[1].ravel()
    for end, (limit, spellings) in _BEYOND.items():
        beyond = np.isin(words, [*spellings]) & np.isin(series, series[~np.isnan(column.values)])
        for code in np.unique(series[beyond]):
            values[beyond & (series == code)] = limit(column.values[series == code])
        if count := int(beyond.sum()):
            noun = "cell" if count == 1 else "cells"
            cells = f"{count:,} {noun} with {column.cells[int(np.argmax(beyond))]!r}"
            note = _both(note, f"{cells} got the {end} number of the series, as the limit of its range")
    if note == column.note:
        return column
    left = dict.fromkeys(compress(column.cells, np.isnan(values) & ~np.isin(words, [*NOT_AVAILABLE])))
    if not left:
        return replace(column, values=values, note=note, doubt=None, unreadable=None)
    unreadable = (
        f"{some_of([repr(cell) for cell in left])} {'is no number' if len(left) == 1 else 'are no numbers'}"
    )
    doubt = f"{unreadable}; leave a missing cell empty"
    return replace(column, values=values, note=note, doubt=doubt, unreadable=unreadable)


def _both(note: str | None, more: str) -> str:
    return f"{note}; {more}" if note else more


def _has_few_words(column: Column) -> bool:
    """Return whether the cells that are no numbers are few, and none may be a mistyped one."""
    lacking = (column.cells[row] for row in np.flatnonzero(np.isnan(column.values)).tolist())
    words = [cell for cell in lacking if cell.lower() not in NOT_AVAILABLE]
    is_few = len(words) <= FEW * np.count_nonzero(~np.isnan(column.values))
    return bool(is_few) and not any(letter.isdigit() for word in {*words} for letter in word)


def _some_series_is_sound(table: Table, layout: Layout, faulty_columns: int) -> bool:
    if not layout.keys:
        return faulty_columns < len(layout.targets)
    column = table.columns[layout.target]
    names = list(zip(*(table.columns[key].cells for key in layout.keys), strict=True))
    lacking = np.flatnonzero(np.isnan(column.values)).tolist()
    return bool(
        set(names) - {names[row] for row in lacking if column.cells[row].lower() not in NOT_AVAILABLE}
    )


def _named_only(table: Table, key: str) -> Table:
    named = np.array([bool(cell) for cell in table.columns[key].cells])
    if named.all() or named.mean() <= 0.5:
        return table
    lost = int((~named).sum())
    rows = "1 row has" if lost == 1 else f"{lost} rows have"
    first = f", the first for {table.columns[table.time].cells[int(np.argmin(named))]}" if table.time else ""
    note = Note(
        f"{table.place}: {rows} no name in {key!r}{first}; left out until you complete that",
        "rows left out",
        weight_of_loss(lost, len(named)),
    )
    return replace(table.rows(named), notes=(*table.notes, note))
