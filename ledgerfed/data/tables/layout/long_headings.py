"""The headings under which a long table has the names and the values of its variables."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import Final

from ledgerfed.data.tables.layout.headings import plain

_NAMES: Final = frozenset(
    f"{stem}{ending}"
    for stem in (
        *("variable", "test", "labtest", "lab", "analyte", "parameter", "measurement", "measure", "metric"),
        *("observation", "item", "code", "loinc", "concept", "component", "sensor", "signal", "tag", "vital"),
    )
    for ending in ("", "name", "code", "id", "type")
) | {"lbtestcd", "vstestcd", "param", "paramcd"}
VALUES: Final = frozenset(
    (
        *("value", "val", "result", "reading", "resultvalue", "testresult", "labresult", "labvalue"),
        *("valuenum", "numericvalue", "valueasnumber", "lbstresn", "vsstresn", "aval"),
    )
)


def name_columns(columns: Iterable[str]) -> list[str]:
    """Return the columns whose headings say that they name variables."""
    return among(columns, _NAMES)


def value_column(columns: Iterable[str]) -> str | None:
    """Return the first column whose heading says that it has the values of a long table."""
    return next(iter(among(columns, VALUES)), None)


def unnamed_pair(columns: Collection[str], named: Collection[str]) -> tuple[str, str] | None:
    """Return the columns of names and of values, unless one of them is itself among the `named` columns."""
    naming, values = name_columns(columns), value_column(columns)
    if len(naming) != 1 or values is None or {plain(naming[0]), plain(values)} & {*map(plain, named)}:
        return None
    return naming[0], values


def among(columns: Iterable[str], headings: Collection[str]) -> list[str]:
    """Return the columns with one of these headings, however its words are joined."""
    return [column for column in columns if plain(column).replace("_", "") in headings]
