"""Leaves out the faulty rows of a table of several series, so that they do not stop the other series.

Rules:
- a target that is no number, such as `#DIV/0!`, is a missing value, if some series has no such cell;
- a row without the name of its series is left out, if most rows have one;
- a note names each. In a table of one series they stay errors: nothing would be gained by going on.
"""

from __future__ import annotations

from dataclasses import replace
from itertools import compress

import numpy as np

from ledgerfed.data.series.arrays import Booleans
from ledgerfed.data.tables.numbers import NOT_AVAILABLE
from ledgerfed.data.tables.schema import Layout
from ledgerfed.data.tables.table import Column, Table


def without_faulty_rows(table: Table, layout: Layout) -> Table:
    """Return the table without the cells and rows that would make `long_rows` refuse all of its series."""
    table = _named_only(table, layout.keys[0]) if len(layout.keys) == 1 else table
    faulty = {name: column for name in layout.targets if (column := table.columns[name]).unreadable}
    if not faulty or not _some_series_is_sound(table, layout, len(faulty)):
        return table
    mended = {
        name: replace(column, doubt=None, note=f"{column.unreadable}; left out until you correct that")
        for name, column in faulty.items()
    }
    return replace(table, columns={**table.columns, **mended})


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
    note = f"{table.place}: {rows} no name in {key!r}{first}; left out until you complete that"
    columns = {name: _some(column, named) for name, column in table.columns.items()}
    return replace(table, columns=columns, notes=(*table.notes, note))


def _some(column: Column, kept: Booleans) -> Column:
    offsets = None if column.offsets is None else column.offsets[kept]
    return replace(
        column, values=column.values[kept], cells=list(compress(column.cells, kept)), offsets=offsets
    )
