"""Tables of events in a risk model: no row means no such event, unless a member lacks the table.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.data.modalities.code_lists import code_column
from ledgerfed.data.modalities.encoder import Cases, Clock, Encoded, Flags, ModalityTable, Texts
from ledgerfed.data.modalities.events import Events, is_list, observations
from ledgerfed.data.modalities.labels import labels, positions
from ledgerfed.data.modalities.source import Data, open_with_ids
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.encoding import Encoding

_MANY_CASES: Final = 20
"""That none of so many cases has a row suggests ids that are written otherwise."""


def members_by_unit(data: Data, id_col: str, time_col: str, member_col: str | None) -> dict[str, str]:
    """Return the member of each unit of a table of outcomes or cases, "" if it names none."""
    source = open_with_ids("outcomes", data, (id_col, member_col), time_col)
    if (ids := source.find(id_col)) is None:
        return {}
    units, member = labels(source.frame[ids]), source.find(member_col)
    members = [""] * len(units) if member is None else labels(source.frame[member])
    return dict.fromkeys(units, "") | {unit: name for unit, name in zip(units, members, strict=True) if name}


def expected_in(table: ModalityTable, outcomes: Data, columns: tuple[str, str, str | None]) -> list[str]:
    """Return the units of the members that have a table, if it may be a list; `columns` as for members."""
    if code_column(table) is None:
        return []
    members = members_by_unit(outcomes, *columns)
    having = {members.get(unit) for unit in {*table.units}}
    return [unit for unit, member in members.items() if member in having]


def timelines(
    encodings: Iterable[Encoding], tables: Mapping[str, ModalityTable], units: Collection[str] = ()
) -> dict[str, ModalityTable]:
    """Return the tables with the rows that say from when the `units` were observed.

    A birth does not, nor a first alarm: a machine without any would never be at risk. Where only lists have
    times, and these are numbers, all units are observed from 0 on.
    """
    of_events = {e.name: e for e in encodings if e.encoder == Events.name}
    found = {name: _dated(table, name in of_events) for name, table in tables.items()}
    timed = [name for name, table in found.items() if table.clock is not Clock.NONE]
    lists = [name for name in timed if name in of_events and is_list(of_events[name])]
    for name in lists:
        table = found[name]
        if len(lists) < len(timed):
            found[name] = replace(table, times=np.full(len(table.times), -np.inf), clock=Clock.NONE)
        elif table.clock is Clock.NUMBERS:
            everybody = np.array([*{*table.units, *units}], dtype=object)
            found[name] = _rows(
                table, np.r_[everybody, table.units], np.r_[np.zeros(len(everybody)), table.times]
            )
    for name in (name for name, one in of_events.items() if name in found and is_list(one)):
        if found[name].clock is Clock.NONE:
            everybody = np.array([*dict.fromkeys([*found[name].units, *units])], dtype=object)
            found[name] = _rows(found[name], everybody, np.full(len(everybody), -np.inf))
    return found


def lists_without_rows(
    encodings: Iterable[Encoding], tables: Mapping[str, ModalityTable], named: Collection[str], cases: Cases
) -> dict[str, ModalityTable]:
    """Return an empty table for each list that is `named` or among the `tables`: the cases have no row."""
    found = {}
    for name in (e.name for e in encodings if is_list(e) and e.name in (*tables, *named)):
        origin, notes = f"the table {name!r}", tuple[str, ...]()
        if name in tables and len(tables[name].units) and len({*cases.units}) >= _MANY_CASES:
            origin, example = tables[name].origin, tables[name].units[0]
            notes = (
                f"no id of {origin}, such as {example!r}, is that of a case, so none has any of its codes; "
                "if some do, write the ids alike in both tables",
            )
        empty = ModalityTable(origin, None, np.empty(0, object), np.empty(0), Clock.NONE, notes=notes)
        found[name] = _rows(empty, empty.units, empty.times)
    return found


def without_lacking(
    encodings: Sequence[Encoding],
    tables: Mapping[str, ModalityTable],
    encoded: Mapping[str, Encoded],
    units: Texts,
    members: Texts | None,
    have: Mapping[str, Collection[str]] | None = None,
) -> dict[str, Encoded]:
    """Return the features of a simulation's cases, with a list missing at members that have no row of it.

    `have` names the members that are known to keep each list.
    """
    found = dict(encoded)
    if members is None:
        return found
    for name in (e.name for e in encodings if is_list(e) and e.name in encoded):
        listed = positions([*{*tables[name].units}] if name in tables else (), units) >= 0
        keeping = {"", *members[listed], *(have or {}).get(name, ())}
        present: Flags = positions([*keeping], members) >= 0
        values = np.where(present[:, None], found[name].values, np.nan)
        found[name] = replace(found[name], values=values, present=present)
    return found


def _dated(table: ModalityTable, of_events: bool) -> ModalityTable:
    if table.clock is Clock.NONE:
        return table
    if of_events:
        return observations(table)
    dated = np.isfinite(table.times)
    return table if dated.all() else table[dated]


def _rows(table: ModalityTable, units: Texts, times: Floats) -> ModalityTable:
    """Return the table with other rows, which have no code."""
    import pandas as pd

    frame = pd.DataFrame({"variable": [""] * len(units), "value": np.ones(len(units))})
    return replace(table, frame=frame, units=units, times=times)
