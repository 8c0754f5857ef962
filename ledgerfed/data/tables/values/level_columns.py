"""Gives a node's table the indicators of its text with levels (`tables.values.levels`) as further columns.

The founder's table decides the levels. Their names, such as `promotion=tv`, are then the federation's
columns, which a partner has either as they are or as the text.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace

import numpy as np

from ledgerfed.data.series.arrays import Booleans
from ledgerfed.data.tables.layout.schema import Layout
from ledgerfed.data.tables.table import Column, Kind, Table, coded
from ledgerfed.data.tables.values.levels import Levels, levels_of


def own_levels(table: Table, layout: Layout, texts: Iterable[str]) -> list[Levels]:
    """Return those of a founder's columns of text that have a few levels, and change within a series."""
    targets = [table.values(name, Kind.NUMBER) for name in layout.targets]
    valued: Booleans = np.asarray(~np.isnan(np.array(targets)).all(axis=0))
    keys = [table.columns[key].cells for key in layout.keys]
    series = max(1, len({*zip(*keys, strict=True)}))
    changing = (name for name in texts if len({*zip(table.columns[name].cells, *keys, strict=True)}) > series)
    found = (_levels(table, name, name, valued, None) for name in changing)
    return [one for one in found if one and not any(map(table.find, one.indicators))]


def agreed_levels(table: Table, channels: Collection[str]) -> dict[str, Levels]:
    """Return by a table's column of text the indicators among the `channels` that it lacks as columns."""
    lacking = [name for name in channels if "=" in name and table.find(name) is None]
    heads = dict.fromkeys(name[:at] for name in lacking for at, sign in enumerate(name) if sign == "=")
    columns = ((head, table.find(head)) for head in heads)
    found = {
        own: _levels(table, own, head, np.ones(len(table), np.bool_), lacking)
        for head, own in columns
        if own is not None and table.columns[own].kind is Kind.TEXT
    }
    return {own: levels for own, levels in found.items() if levels is not None}


def with_indicators(table: Table, levels: Iterable[Levels]) -> Table:
    """Return the table with a column of numbers for each indicator."""
    added = {
        name: Column(Kind.NUMBER, values, np.where(np.isnan(values), "", np.where(values, "1", "0")).tolist())
        for one in levels
        for name, values in one.indicators.items()
    }
    return replace(table, columns={**table.columns, **added}) if added else table


def _levels(
    table: Table, own: str, name: str, valued: Booleans, known: Sequence[str] | None
) -> Levels | None:
    cells, codes = coded(table.columns[own].cells)
    return levels_of(name, codes, cells, valued, known)
