"""Reads a site's rows from its file or database.

A site whose names, units or codes differ from the plan's need not edit its table: `site.columns.toml` beside
`site.csv` has its column settings (`modalities.column_settings`) under `[statistics]`.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from itertools import takewhile
from pathlib import Path
from typing import Final

from ledgerfed.data.modalities.column_settings import ColumnSettings, column_settings, with_settings
from ledgerfed.data.modalities.labels import label
from ledgerfed.data.modalities.patient_list import id_column
from ledgerfed.data.modalities.patient_table import ID_HEADINGS
from ledgerfed.data.modalities.same_ids import plain
from ledgerfed.data.modalities.source import find_name, open_source, source_of
from ledgerfed.data.modalities.withdrawn import short_hash
from ledgerfed.data.tables.read import read_table, settings_beside
from ledgerfed.data.tables.source import Source
from ledgerfed.data.tables.table import Kind, Table
from ledgerfed.data.tables.totals import TOTAL
from ledgerfed.files import read_toml
from ledgerfed.protocol.analysis_plan import AnalysisPlan
from ledgerfed.tasks.statistics.rows import Rows, rows_of

_SECTION: Final = "statistics"


def read_rows(source: Source, plan: AnalysisPlan) -> Rows:
    """Return the rows for a plan, with notes on every line and cell that was not read as it stands.

    Raises:
        NotFoundError: there is no such table, or it lacks a column of the plan.
        InvalidValueError: it is no table, or a cell is outside the codebook.
    """
    table = read_table(source.place, source.query, sheet=source.sheet, timed=False)
    settings, whose, unused = _settings(source)
    own = {
        variable.name: [variable.name, *(name for name, one in settings.items() if one.name == variable.name)]
        for variable in plan.variables
    }
    used = {find_name(table.columns, name) for name in (*own, *settings)}
    texts = [name for variable in plan.variables if variable.levels for name in own[variable.name]]
    texts += table.of(Kind.TIME)  # a code such as 20240131 is what the codebook says
    unused_notes = table.notes_on(name for name in table.columns if name not in used)
    opened = source_of(table, Path(), texts, time_col="")
    opened = open_source(_SECTION, with_settings(opened, settings, whose), [_SECTION], time_col="")
    rows = rows_of(opened.frame, plan, place=opened.origin, doubts=opened.doubts)
    notes = (note for note in opened.notes if note not in unused_notes)
    heading = id_column(table, id_headings(source))
    cells = () if heading is None else table.columns[heading].cells
    ids = tuple(short_hash(plain(label(cell)).encode()).hex() for cell in cells)
    return replace(rows, notes=(*unused, *notes, *_summaries(table), *rows.notes), ids=ids)


def id_headings(source: Source) -> list[str]:
    """Return the columns that the settings beside a table give a usual name of ids, such as `unique_id`."""
    return [own for own, one in _settings(source)[0].items() if one.name in ID_HEADINGS]


def _summaries(table: Table) -> Iterator[str]:
    """Yield a note on each last row that begins as a total or a mean does; only a true sum was left out."""
    first = next(iter(table.columns.values())).cells
    for row in takewhile(lambda row: TOTAL.fullmatch(first[row]), reversed(range(len(first)))):
        yield (
            f"{table.place}: row {row + 1} begins with {first[row]!r}, and is used like any other; remove it "
            "if it sums up the rows above"
        )


def _settings(source: Source) -> tuple[ColumnSettings, str, tuple[str, ...]]:
    """Return the column settings beside a table, their file's name, and a note if it has none."""
    file = None if "://" in source.place else settings_beside(Path(source.place))
    if file is None:
        return {}, "", ()
    written = read_toml(file, "correct it")
    if _SECTION not in written:
        return {}, "", (f"{file} is not used: it has no settings under [{_SECTION}]",)
    return column_settings(written[_SECTION], f"{file}, [{_SECTION}]"), file.name, ()
