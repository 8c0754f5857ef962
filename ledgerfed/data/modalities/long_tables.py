"""Tells a long table, which has a row for each measurement, from a wide one.

The headings decide, not the rows, so that the table of a single case is read like the one for training.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import Final

from ledgerfed.data.modalities.encoder import ModalityTable
from ledgerfed.data.modalities.source import find_name, plain

_NAMES: Final = frozenset(
    f"{stem}{ending}"
    for stem in (
        *("variable", "test", "labtest", "lab", "analyte", "parameter", "measurement", "measure", "metric"),
        *("observation", "item", "code", "loinc", "concept", "component", "sensor", "signal", "tag", "vital"),
    )
    for ending in ("", "name", "code", "id", "type")
) | {"lbtestcd", "vstestcd", "param", "paramcd"}
_VALUES: Final = frozenset(
    (
        *("value", "val", "result", "reading", "resultvalue", "testresult", "labresult", "labvalue"),
        *("valuenum", "numericvalue", "valueasnumber", "lbstresn", "vsstresn", "aval"),
    )
)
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
    names, values = _among(columns, _NAMES), _among(columns, _VALUES)
    if (len(names), len(values), len(_among(columns, _REMARKS))) != (1, 1, len(columns) - 2):
        return None
    measured = table.frame[names[0]].dtype.kind in "iufb" and not plain(names[0]).endswith(("id", "code"))
    if measured or any(find_name(pinned, column) for column in (*names, *values)):
        return None
    return names[0], values[0]


def name_columns(columns: Iterable[str]) -> list[str]:
    """Return the columns whose headings say that they name variables."""
    return _among(columns, _NAMES)


def value_column(columns: Iterable[str]) -> str | None:
    """Return the first column whose heading says that it has the values of a long table."""
    return next(iter(_among(columns, _VALUES)), None)


def seems_long(table: ModalityTable, column: str) -> bool:
    """Return whether units mostly have several rows at a time, which this column tells apart."""
    import pandas as pd

    rows = pd.DataFrame({"unit": table.units, "time": table.times, "name": table.frame[column].to_numpy()})
    again = int(rows.duplicated(["unit", "time"]).sum())
    return 4 * again > len(rows) and 4 * int(rows.duplicated().sum()) < again


def _among(columns: Iterable[str], headings: Collection[str]) -> list[str]:
    return [column for column in columns if plain(column).replace("_", "") in headings]
