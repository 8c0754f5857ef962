"""Reads a column as its proposal does (`modalities.reading.column_proposal`), before rows are joined.

Rules:
- codes such as 999 and marks such as ? are missing, and spellings that differ in letter case are one level;
- the codebook says otherwise by naming a value: as a level, or as an end of the range;
- a limit such as >999 is no code.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import TYPE_CHECKING

import numpy as np

from ledgerfed.data.modalities.reading.column_proposal import FEWEST_BESIDE_CODE, propose_column
from ledgerfed.data.modalities.reading.labels import label
from ledgerfed.data.modalities.table_encoders.cells import read_cells
from ledgerfed.data.tables.values.missing_codes import codes_among, is_code
from ledgerfed.tasks.statistics.columns import note_readings
from ledgerfed.tasks.statistics.levels import level_of, number_of

if TYPE_CHECKING:
    import pandas as pd


def as_proposed(cells: pd.Series, entry: object, place: str) -> tuple[pd.Series, list[str]]:
    """Return a column, the same object if nothing changes, and notes; `entry` is its part of `[columns]`."""
    levels, ends = _list_named(entry, "levels"), _list_named(entry, "range")
    read = read_cells(cells)

    # 1. Find how each different text is to be read; "" is missing. Of numbers, only the codes need a text.
    if read.codes is None or read.texts is None or read.limits is None:
        found = codes_among(read.numbers, FEWEST_BESIDE_CODE)
        if not found:
            return cells, []
        texts, missing = [*map(label, found), "a number"], {*map(label, found)}
        codes = np.select([is_code(read.numbers, code) for code in found], [*range(len(found))], len(found))
        spellings: Collection[tuple[str, ...]] = ()
    else:
        proposal = propose_column(read, is_category=bool(levels) or cells.dtype == "category")
        texts, codes, spellings = read.texts.tolist(), read.codes, proposal.levels.values()
        missing = {*proposal.missing} - {*read.texts[read.limits]}
    readings = {text: "" for text in missing if level_of(text, levels, number_of(text)) is None}
    at_ends = [text for text in readings if number_of(text) in map(number_of, ends)]
    readings |= {text: text for text in at_ends}
    for alike in (alike for alike in spellings if len(alike) > 1):
        first_by_level: dict[int | None, str] = {}
        readings |= {text: first_by_level.setdefault(level_of(text, levels), text) for text in alike}
    read_as = np.array([readings.get(text, text) for text in texts], object)

    # 2. Say so.
    is_changed = read_as != np.array(texts, object)
    shown = [repr(text) if text else "missing" for text in read_as]
    notes = [*note_readings(codes, texts, shown, is_changed)]
    as_values = ["a value"] * len(texts)
    notes += note_readings(codes, texts, as_values, np.isin(texts, at_ends), ", since the range ends there")

    # 3. Change the cells. A spelling is taken from a row that has it, so that the column keeps its type.
    is_emptied = is_changed & (read_as == "")
    if (is_changed & ~is_emptied).any():
        rows = np.arange(len(cells))
        for code in np.flatnonzero(is_changed & ~is_emptied):
            rows[codes == code] = np.argmax(codes == texts.index(read_as[code]))
        cells = cells.iloc[rows].set_axis(cells.index)
    if is_emptied.any():
        whole = cells.astype("Int64") if cells.dtype.kind in "iu" else cells  # a level stays 1, and not 1.0
        cells = whole.mask(is_emptied[codes])
    return cells, [f"{place}: {note}" for note in notes]


def _list_named(entry: object, key: str) -> list[str]:
    """Return an entry's levels, or the ends of its range; the plan refuses a malformed entry later."""
    named = entry.get(key) if isinstance(entry, Mapping) else None
    return [*map(label, named)] if isinstance(named, Collection) else []
