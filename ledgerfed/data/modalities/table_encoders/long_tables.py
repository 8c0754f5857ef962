"""Tells a long table, which has a row for each measurement, from a wide one.

The headings decide, not the rows, so that the table of a single case is read like the one for training.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Final

from ledgerfed.data.modalities.encoder import ModalityTable
from ledgerfed.data.modalities.reading.source import find_name
from ledgerfed.data.tables.layout.headings import plain
from ledgerfed.data.tables.layout.long_headings import VALUES, among, name_columns

_REMARKS: Final = frozenset(
    (
        *("unit", "units", "uom", "valueuom", "lbstresu", "vsstresu", "flag", "status", "quality", "comment"),
        *("comments", "note", "notes", "referencerange", "refrange", "textvalue"),
    )
)
"""What a long table may hold besides. With any other column it may be wide, and would lose that variable."""


def long_columns(table: ModalityTable, pinned: Collection[str]) -> tuple[str, str] | None:
    """Return the columns with the names and the values of a long table; None for a wide one.

    Other headings than `variable` and `value` count unless one of them is itself a `pinned` variable.
    """
    columns = table.frame.columns
    name, value = find_name(columns, "variable"), find_name(columns, "value")
    if name is not None and value is not None:
        return name, value
    names, values = name_columns(columns), among(columns, VALUES)
    if (len(names), len(values), len(among(columns, _REMARKS))) != (1, 1, len(columns) - 2):
        return None
    measured = table.frame[names[0]].dtype.kind in "iufb" and not plain(names[0]).endswith(("id", "code"))
    if measured or any(find_name(pinned, column) for column in (*names, *values)):
        return None
    return names[0], values[0]


def seems_long(table: ModalityTable, column: str) -> bool:
    """Return whether units mostly have several rows at a time, which this column tells apart."""
    import pandas as pd

    rows = pd.DataFrame({"unit": table.units, "time": table.times, "name": table.frame[column].to_numpy()})
    again = int(rows.duplicated(["unit", "time"]).sum())
    return 4 * again > len(rows) and 4 * int(rows.duplicated().sum()) < again
