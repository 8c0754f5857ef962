"""Tables of events in a risk model: no row means no such event, unless a member lacks the table."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Cases, Clock, Encoded, Flags, ModalityTable, Texts
from ledgerfed.data.modalities.reading.source import Data, open_with_ids
from ledgerfed.data.modalities.table_encoders.code_lists import code_column
from ledgerfed.data.modalities.table_encoders.events import Events, is_list, observations
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.values.labels import labels, positions
from ledgerfed.protocol.encoding import Encoding

_MANY_CASES: Final = 20
"""That none of so many cases has a row suggests ids that are written otherwise."""


def members_by_unit(data: Data, id_col: str, time_col: str, member_col: str | None) -> dict[str, str]:
    """Return the member of each unit of a table of outcomes or cases, "" if it names none."""
    source = open_with_ids("outcomes", data, (id_col, member_col), time_col)
    id_heading = source.find(id_col)
    if id_heading is None:
        return {}
    units = labels(source.frame[id_heading])
    members = dict.fromkeys(units, "")
    member_heading = source.find(member_col)
    if member_heading is not None:
        names = labels(source.frame[member_heading])
        # An empty cell must not undo what another row of the unit says.
        members.update({unit: name for unit, name in zip(units, names, strict=True) if name})
    return members


def expected_in(table: ModalityTable, outcomes: Data, columns: tuple[str, str, str | None]) -> list[str]:
    """Return the units of the members that have a table, if it may be a list; `columns` as for members."""
    if code_column(table) is None:
        return []
    members = members_by_unit(outcomes, *columns)
    members_with_rows = {members.get(unit) for unit in {*table.units}}
    return [unit for unit, member in members.items() if member in members_with_rows]


def timelines(
    encodings: Iterable[Encoding], tables: Mapping[str, ModalityTable], units: Collection[str] = ()
) -> dict[str, ModalityTable]:
    """Return the tables with the rows that say from when the `units` were observed.

    A birth does not, nor a first alarm: a machine without any would never be at risk. Where only lists have
    times, and these are numbers, all units are observed from 0 on.
    """
    of_events = {encoding.name: encoding for encoding in encodings if encoding.encoder == Events.name}
    dated = {name: _keep_dated_rows(table, of_events=name in of_events) for name, table in tables.items()}
    lists = [name for name, encoding in of_events.items() if name in dated and is_list(encoding)]
    timed = [name for name, table in dated.items() if table.clock is not Clock.NONE]
    only_lists_are_timed = all(name in lists for name in timed)

    for name in lists:
        table = dated[name]
        if table.clock is Clock.NONE or not only_lists_are_timed:
            # The list tells no time. It names every unit, since one without a code was observed too.
            everybody = np.array([*dict.fromkeys([*table.units, *units])], dtype=object)
            no_times = np.full(len(everybody), -np.inf)
            dated[name] = _replace_rows(replace(table, clock=Clock.NONE), everybody, no_times)
        elif table.clock is Clock.NUMBERS:
            everybody = np.array([*{*table.units, *units}], dtype=object)
            times = np.r_[np.zeros(len(everybody)), table.times]
            dated[name] = _replace_rows(table, np.r_[everybody, table.units], times)
    return dated


def lists_without_rows(
    encodings: Iterable[Encoding], tables: Mapping[str, ModalityTable], named: Collection[str], cases: Cases
) -> dict[str, ModalityTable]:
    """Return an empty table for each list that is `named` or among the `tables`: the cases have no row."""
    empty_lists = {}
    for encoding in encodings:
        name = encoding.name
        if not is_list(encoding) or name not in (*tables, *named):
            continue
        origin = f"the table {name!r}"
        notes: tuple[str, ...] = ()
        has_rows = name in tables and len(tables[name].units) > 0
        if has_rows and len({*cases.units}) >= _MANY_CASES:
            origin = tables[name].origin
            example = tables[name].units[0]
            notes = (
                f"no id of {origin}, such as {example!r}, is that of a case, so none has any of its codes; "
                "if some do, write the ids alike in both tables",
            )
        empty = ModalityTable(origin, None, np.empty(0, object), np.empty(0), Clock.NONE, notes=notes)
        empty_lists[name] = _replace_rows(empty, empty.units, empty.times)
    return empty_lists


def blank_lacking_lists(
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
    blanked = dict(encoded)
    if members is None:
        return blanked
    for encoding in encodings:
        name = encoding.name
        if not is_list(encoding) or name not in encoded:
            continue
        listed_units = [*{*tables[name].units}] if name in tables else []
        has_row = positions(listed_units, units) >= 0
        known_keepers = (have or {}).get(name, ())
        keepers = {"", *members[has_row], *known_keepers}  # "": a case that names no member
        present: Flags = positions([*keepers], members) >= 0
        values = np.where(present[:, None], blanked[name].values, np.nan)
        blanked[name] = replace(blanked[name], values=values, present=present)
    return blanked


def _keep_dated_rows(table: ModalityTable, *, of_events: bool) -> ModalityTable:
    if table.clock is Clock.NONE:
        return table
    if of_events:
        return observations(table)
    dated = np.isfinite(table.times)
    return table if dated.all() else table[dated]


def _replace_rows(table: ModalityTable, units: Texts, times: Floats) -> ModalityTable:
    """Return the table with other rows, which have no code."""
    import pandas as pd

    frame = pd.DataFrame({"variable": [""] * len(units), "value": np.ones(len(units))})
    return replace(table, frame=frame, units=units, times=times)
