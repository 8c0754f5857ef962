"""The patients of a member that brings one table with a row for each patient or visit."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from ledgerfed.data.modalities.patients.patient_list import id_column, ids_in, row_digests
from ledgerfed.data.modalities.patients.same_ids import spellings
from ledgerfed.data.modalities.reading.column_settings import column_settings
from ledgerfed.data.tables.read import read_table
from ledgerfed.data.tables.source import Source
from ledgerfed.data.tables.table import find_name
from ledgerfed.data.tables.values.labels import counted
from ledgerfed.files import read_toml
from ledgerfed.membership.data_use import KnownBy, Patients


def table_patients(source: Source, own_headings: Sequence[str] = (), *, by_heading: bool = False) -> Patients:
    """Return the ids in a table, as `id_column` finds them, or else its rows; raises as `read_table`."""
    table = read_table(source.place, source.query, sheet=source.sheet, timed=False, named=own_headings)
    heading = id_column(table, own_headings, by_heading=by_heading)
    if heading is None or not _is_read(source, heading) or not (ids := ids_in(table.columns[heading])):
        how = "whole rows, since the table has no column of ids"
        return Patients(known_by=KnownBy.ROWS, how=how, names=frozenset(row_digests(table)))
    lacking = f", which is empty in {counted(len(table) - len(ids), 'row')}" if len(ids) < len(table) else ""
    return named_patients(KnownBy.IDS, f"the ids in {heading!r}{lacking}", ids)


def _is_read(source: Source, heading: str) -> bool:
    """Return whether a study gets a column of its main table; with a codebook, only a listed one."""
    document = read_toml(Path(source.mapping), "approve the study again") if source.mapping else {}
    settings = column_settings(document.get("outcomes", {}), str(source.mapping))
    listed = [own for own, setting in settings.items() if setting.listed]
    return not listed or find_name(listed, heading) is not None


def named_patients(known_by: KnownBy, how: str, names: Sequence[str]) -> Patients:
    """Return the patients or series with these names; all spellings of a name are one."""
    return Patients(known_by=known_by, how=how, names=frozenset(one[0] for one in spellings(names).values()))
