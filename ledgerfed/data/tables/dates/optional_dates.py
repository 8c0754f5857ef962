"""Reads columns of dates that some or most rows lack, such as the dates of death."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from ledgerfed.data.tables.dates.empty_dates import spells_no_date
from ledgerfed.data.tables.dates.times import read_dates
from ledgerfed.data.tables.table import Column, Kind, Places, Table
from ledgerfed.data.tables.values.numbers import ERRORS, NOT_AVAILABLE, on_errors


def with_optional_dates(table: Table) -> Table:
    """Return a table in which each column of only dates and missing values is one of times, with NaT."""
    return replace(table, columns={name: _as_dates(column) for name, column in table.columns.items()})


def _as_dates(column: Column) -> Column:
    is_unread = column.kind is Kind.TEXT or (column.kind is Kind.TIME and column.doubt)
    if not is_unread:
        return column
    # A registry exports a missing date as its empty mask, "/  /".
    different = set(column.cells)
    gaps = {cell for cell in different if cell.strip("/.- ").lower() in NOT_AVAILABLE}
    gaps |= set(filter(spells_no_date, different))
    if not gaps:
        return column
    cells = ["" if cell in gaps else cell for cell in column.cells]
    dates = read_dates(cells, Places("row", np.arange(1, len(cells) + 1)))
    if dates is None or dates.doubt or dates.offsets is not None:
        return column
    if np.isnat(dates.values).sum() > cells.count(""):
        return column
    errors = sorted(gap for gap in gaps if gap.lower() in ERRORS)
    note = on_errors(errors, sum(map(column.cells.count, errors)), len(cells)) if errors else dates.note
    return replace(dates, cells=column.cells, note=note)
