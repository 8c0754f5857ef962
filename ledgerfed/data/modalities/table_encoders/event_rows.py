"""Any table of events as rows with a code, and perhaps a number or a text: MEDS, a list, or a long table."""

from __future__ import annotations

import re
from collections.abc import Collection
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Flags, ModalityTable, Texts
from ledgerfed.data.modalities.reading.source import find_name
from ledgerfed.data.modalities.reading.standard_headings import is_meds
from ledgerfed.data.modalities.table_encoders.cells import NO_LEVEL, read_cells
from ledgerfed.data.modalities.table_encoders.code_lists import code_column
from ledgerfed.data.modalities.table_encoders.long_tables import long_columns
from ledgerfed.data.modalities.table_encoders.variables import variables_of
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.layout.headings import plain
from ledgerfed.data.tables.values.labels import Codes, coded, label, listed
from ledgerfed.data.tables.values.numbers import DOTS
from ledgerfed.errors import InvalidValueError

BIRTH, DEATH = "MEDS_BIRTH", "MEDS_DEATH"
_CODE: Final = re.compile(r"[A-Za-z]{0,4}[-_]?\d[\w.*†+!-]*")


@dataclass(frozen=True, eq=False)
class EventRows:
    """Events: each one's row of the `table`, its place among the `names`, its number or NaN, and its text.

    They are `fields` if each column of a wide table gave one name; of a list, `column` had them.
    """

    table: ModalityTable
    rows: Codes
    codes: Codes
    names: Texts
    numbers: Floats
    texts: Texts
    notes: tuple[str, ...] = ()
    fields: bool = False
    column: str = ""

    @cached_property
    def times(self) -> Floats:
        return self.table.times[self.rows]

    @cached_property
    def units(self) -> Texts:
        return self.table.units[self.rows]

    @cached_property
    def by_name(self) -> dict[str, Codes]:
        """The events of each `plain` name; those without a name are none."""
        import pandas as pd

        merged, keys = pd.factorize(np.array([*map(plain, self.names)], dtype=object))
        groups = pd.Series(self.codes).groupby(merged[self.codes]).indices
        return {keys[at]: events for at, events in groups.items() if keys[at]}

    def of(self, name: str) -> Codes:
        """Return the events of a name, whatever its letter case."""
        return self.by_name.get(plain(name), np.empty(0, np.intp))

    def spelling(self, events: Codes) -> str:
        """Return the usual name of some events."""
        return str(self.names[np.bincount(self.codes[events]).argmax()])

    def long(self, names: Collection[str], values: Floats | Texts, usable: Flags) -> ModalityTable:
        """Return the `usable` events of some names as a long table of their `values`."""
        import pandas as pd

        groups = [events[usable[events]] for events in map(self.of, names)]
        events = np.concatenate([np.empty(0, np.intp), *groups])
        variables = np.repeat(np.array([*names], dtype=object), [*map(len, groups)])
        frame = pd.DataFrame({"variable": pd.Series(variables, dtype=object), "value": values[events]})
        units, times = self.units[events], self.times[events]
        return replace(self.table, frame=frame, units=units, times=times, notes=(), doubts={})

    def with_categories(self, names: Collection[str]) -> EventRows:
        """Return the events with codes such as SEX//F as the text F of the name SEX, for these `names`."""
        wanted, parts = {*map(plain, names)}, [name.partition("//") for name in self.names]
        levels = np.array([level if plain(stem) in wanted else "" for stem, _, level in parts], dtype=object)
        stems = np.where(levels != "", np.array([stem for stem, _, _ in parts], dtype=object), self.names)
        texts = np.where((levels != "")[self.codes], levels[self.codes], self.texts)
        return replace(self, names=stems, texts=texts)


def event_rows(table: ModalityTable, column: str, pinned: Collection[str]) -> EventRows:
    """Return a table's events. `column` has the codes of a list, if the table has it; `pinned` are known.

    Raises:
        InvalidValueError: a column's numbers are in doubt, or a long table has a word among numbers.
    """
    columns = table.frame.columns
    if is_meds(columns):
        return _valued(table, *(find_name(columns, name) for name in ("code", "numeric_value", "text_value")))
    if long := long_columns(table, ()):
        return _valued(table, *long, None)
    is_wide = any(find_name(columns, name) for name in pinned)
    if found := (column and find_name(columns, column)) or (None if is_wide else code_column(table)):
        return _listed(table, found, pinned)
    return _fields(table)


def _valued(table: ModalityTable, name: str | None, number: str | None, text: str | None) -> EventRows:
    codes, names = coded(table.frame[name])
    numbers, texts = np.full(len(codes), np.nan), np.full(len(codes), "", object)
    for column in filter(None, (text, number)):
        cells = read_cells(table.frame[column], table.doubts.get(column))
        if cells.doubt and column == number:
            raise InvalidValueError(f"{table.origin}, {column!r}, {cells.doubt}")
        if not cells.doubt:
            numbers = np.where(np.isnan(cells.numbers), numbers, cells.numbers)
        if cells.texts is not None:
            words = np.array(["" if _is_empty(one) else one for one in cells.texts], dtype=object)[
                cells.codes
            ]
            texts = np.where(words != "", words, texts)
    notes = _on_others(table, (name, number, text))
    return EventRows(table, np.arange(len(codes)), codes, names, numbers, texts, notes)


def _listed(table: ModalityTable, column: str, pinned: Collection[str]) -> EventRows:
    import pandas as pd

    of_row, cells = coded(table.frame[column])
    whole = {*map(plain, pinned)}
    known = whole or {plain(part) for cell in cells for part in re.split("[;|]", cell) if "," not in part}
    parts = pd.Series(
        [[cell] if plain(cell) in whole else _split(cell, known) for cell in cells], dtype=object
    )
    events = parts.iloc[of_row].reset_index(drop=True).explode().dropna()
    codes, names = coded(events)
    numbers, texts = np.full(len(codes), np.nan), np.full(len(codes), "", object)
    rows, notes = events.index.to_numpy(np.intp), _on_others(table, [column])
    return EventRows(table, rows, codes, names, numbers, texts, notes, column=column)


def _split(cell: str, known: Collection[str]) -> list[str]:
    """Return the codes in a cell. Commas and spaces also stand in names, so they divide only codes."""
    found: list[str] = []
    for part in re.split(r"[;|\n]", cell):
        words, phrases = part.replace(",", " ").split(), part.split(",")
        if all(map(_CODE.fullmatch, words)):
            found += words
        else:
            found += phrases if any(plain(one) in known for one in phrases if one.strip()) else [part]
    return [label(code) for code in found if not _is_empty(code.strip())]


def _fields(table: ModalityTable) -> EventRows:
    found = variables_of(table)
    rows, numbers, texts, notes = [], [], [], [*found.notes]
    for variable in found.named.values():
        codes, levels = variable.levels()
        own = np.flatnonzero((levels != "")[codes])
        is_category = variable.has_levels()
        rows.append(own)
        numbers.append(np.full(len(own), np.nan) if is_category else variable.numbers()[own])
        texts.append(levels[codes[own]])
        notes += [] if is_category else variable.stand_ins()
    if not rows:
        raise InvalidValueError(f"{table.origin} has no column of codes or values; add one")
    codes, names = np.repeat(np.arange(len(rows)), [*map(len, rows)]), np.array([*found.named], dtype=object)
    values = np.concatenate(numbers), np.concatenate(texts)
    return EventRows(table, np.concatenate(rows), codes, names, *values, tuple(notes), fields=True)


def _is_empty(text: str) -> bool:
    return text.lower() in NO_LEVEL or text.lower() in DOTS


def _on_others(table: ModalityTable, used: Collection[str | None]) -> tuple[str, ...]:
    others = [name for name in table.frame.columns if name not in used]
    return (f"{table.origin}: left out {listed(others)}; an event has a code and a value",) if others else ()
