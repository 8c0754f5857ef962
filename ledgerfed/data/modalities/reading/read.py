"""Reads a modality: a table with the id of a unit in each row, and mostly a time."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from ledgerfed.data.modalities.encoder import Clock, ModalityTable, Texts
from ledgerfed.data.modalities.reading.clocks import Times
from ledgerfed.data.modalities.reading.redcap import at_entry, is_export
from ledgerfed.data.modalities.reading.source import Data, Source, open_with_ids
from ledgerfed.data.modalities.reading.standard_headings import is_meds
from ledgerfed.data.tables.values.labels import coded, counted
from ledgerfed.display.notes import Note, distinct, weight_of_loss
from ledgerfed.errors import InvalidValueError


def read_modality(
    name: str,
    data: Data,
    *,
    id_col: str = "unique_id",
    time_col: str = "ds",
    member_col: str | None = None,
    query: str | None = None,
) -> ModalityTable:
    """Return a modality's table. Without the column `time_col`, its rows are known from the start.

    Rows without an id or a time are left out with a note; but the static rows of MEDS, and a REDCap record's
    first, are known from the start. The column `member_col`, if the table has it, is no
    variable. Of a database, `query` is read, by default the table `name`.
    Raises:
        NotFoundError: there is no such file, or no column `id_col`.
        InvalidValueError: it is no table, or a time cannot be read.
    """
    source = open_with_ids(name, data, (id_col, member_col), time_col, query)
    id_col = source.require(id_col, "the id of the subject")
    codes, names = coded(source.frame[id_col])
    units = names[codes]
    times = _times(source, time_col, units)
    frame = source.frame.drop(columns=[id_col, *filter(None, map(source.find, (time_col, member_col)))])
    if not len(frame.columns):
        raise InvalidValueError(
            f"{source.origin} has only ids and times; add a column with what was measured"
        )
    lacking = {id_col: (names == "")[codes], time_col: np.isnan(times.values)}
    notes = distinct([*source.notes, *times.notes])
    for column, empty in lacking.items():
        if empty.any():
            rows = counted(int(empty.sum()), "row")
            notes.append(
                Note(
                    f"{source.origin}: left out {rows} without {column!r}, first row {empty.argmax() + 1}",
                    "rows left out",
                    weight_of_loss(int(empty.sum()), len(empty)),
                )
            )
    table = ModalityTable(
        source.origin,
        frame,
        units,
        times.values,
        times.clock,
        source.folder,
        tuple(notes),
        times.zoned,
        source.doubts,
    )
    usable = ~(lacking[id_col] | lacking[time_col])
    if not usable.any():
        raise InvalidValueError(
            f"{source.origin} has no row with both {id_col!r} and {time_col!r}; fill them in"
        )
    return table if usable.all() else table[usable]


def _times(source: Source, time_col: str, units: Texts) -> Times:
    """Return each row's time: minus infinity if it is known from the start, NaN if it lacks one."""
    frame, column = source.frame, source.find(time_col)
    if column is not None and is_meds(frame.columns) and frame[column].isna().all():
        return Times(np.full(len(frame), -np.inf), Clock.NONE)
    times = source.times(time_col, -np.inf)
    static = np.isnan(times.values)
    if not static.any():
        return times
    if not is_meds(frame.columns):
        static &= is_export(frame) and at_entry(frame, units)
    return replace(times, values=np.where(static, -np.inf, times.values))
