"""Leaves of an open table only what a codebook lists; `tables.listed_series` does so for a table of series.

Rules:
- a column that is not listed is gone, with every note and doubt about it;
- a long table keeps its columns of names and values, and only the rows of listed variables;
- a value that a category has gained since the signature is missing, and a note counts its rows.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import replace

import numpy as np

from ledgerfed.data.modalities.reading.source import Source, find_name
from ledgerfed.data.tables.layout.headings import plain
from ledgerfed.data.tables.layout.long_headings import unnamed_pair
from ledgerfed.data.tables.listed_series import are_new, note_new_values
from ledgerfed.data.tables.values.labels import coded, counted, labels
from ledgerfed.display.notes import Note, subject_of


def only_listed(listed: Mapping[str, Collection[str]], source: Source) -> Source:
    """Return the table with the columns or variables that have these headings, each with any known codes."""
    frame, known = source.frame, {*map(plain, listed)}
    headings = {source.written.get(column, column): column for column in frame.columns}
    found = {find_name(headings, heading) for heading in listed}  # `er` is not the column `ER` beside it
    kept = [column for heading, column in headings.items() if heading in found]
    on_rows = []
    if pair := unnamed_pair(frame.columns, listed):
        codes, variables = coded(frame[pair[0]])
        is_listed = np.array([plain(variable) in known for variable in variables])[codes]
        if is_listed.any():
            kept = [column for column in frame.columns if column in (*kept, *pair)]
        if is_listed.any() and not is_listed.all():
            frame, rows = frame[is_listed].reset_index(drop=True), counted(int((~is_listed).sum()), "row")
            text = f"{source.origin}: left out {rows} of variables that the codebook does not list"
            on_rows.append(Note(text, "unlisted variables"))
    frame = frame[kept].copy()
    for heading in filter(listed.__getitem__, listed):
        column, is_own = headings.get(find_name(headings, heading) or ""), np.ones(len(frame), np.bool_)
        if column is None and pair and pair[1] in kept:
            codes, variables = coded(frame[pair[0]])
            column, is_own = pair[1], np.array([plain(name) == plain(heading) for name in variables])[codes]
        if column is not None and (is_new := is_own & are_new(labels(frame[column]), listed[heading])).any():
            frame[column] = frame[column].mask(is_new)
            on_rows.append(note_new_values(source.origin, heading, int(is_new.sum())))
    gone = headings.keys() - found
    notes = [note for note in source.notes if subject_of(note) not in gone]
    doubts = {column: doubt for column, doubt in source.doubts.items() if column in kept}
    return replace(source, frame=frame, notes=(*notes, *on_rows), doubts=doubts)
