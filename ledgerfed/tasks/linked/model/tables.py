"""Opens a member's tables with their ids and times under the usual headings."""

from __future__ import annotations

from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final

from ledgerfed.data.modalities.reading.source import Changed, Data, open_with_ids
from ledgerfed.data.modalities.reading.source import Source as OpenTable
from ledgerfed.data.modalities.reading.source_tables import main_table
from ledgerfed.data.tables.formats.first_lines import read_beginning
from ledgerfed.data.tables.source import Source
from ledgerfed.data.tables.values.labels import listed
from ledgerfed.errors import NotFoundError
from ledgerfed.files import read_toml
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.cases.own_settings import OUTCOMES, OwnSettings

ID: Final = "unique_id"
TIME: Final = "ds"
OUTCOME: Final = "y"


@dataclass(frozen=True, slots=True)
class Headings:
    """What a member calls the columns that have a role.

    Attributes:
        id_col: the ids.
        time_col: the times.
        outcome: the outcomes.
    """

    id_col: str = ID
    time_col: str = TIME
    outcome: str = OUTCOME

    def named_by(self, source: Source | Data | None) -> Headings:
        """Return these headings, but for those that a `Source` names."""
        if not isinstance(source, Source):
            return self
        return Headings(
            source.series or self.id_col, source.time or self.time_col, source.target or self.outcome
        )

    def applied(self, data: Data) -> Data:
        """Return a table that is opened with the usual headings for ids and times, if it lacks them."""
        if (self.id_col, self.time_col) == (ID, TIME):
            return data
        return Changed(data, self.rename, {self.id_col: ID, self.time_col: TIME})

    def rename(self, table: OpenTable) -> OpenTable:
        """Return the table with the usual headings; another column that has one of them is left out."""
        frame, doubts, notes = table.frame, dict(table.doubts), [*table.notes]
        for own, usual in ((self.id_col, ID), (self.time_col, TIME)):
            column, other = table.find(own), table.find(usual)
            if column is None or column == other:
                continue
            if other is not None:
                frame = frame.drop(columns=other)
                doubts.pop(other, None)
                notes.append(f"{table.origin}: left out {other!r}, since {column!r} is named in its place")
            frame = frame.rename(columns={column: usual})
            if column in doubts:
                doubts[usual] = doubts.pop(column)
        return replace(table, frame=frame, doubts=doubts, notes=tuple(notes))


def column_settings_of(source: Source | Data) -> OwnSettings:
    """Return the column settings that a source names, or that stand beside its file."""
    if not isinstance(source, Source):
        return OwnSettings.of(RiskData(source, {}))
    named = read_toml(Path(source.mapping), "correct --mapping") if source.mapping else None
    return replace(OwnSettings.of(RiskData(source.place, {}), named), time_format=source.time_format)


def open_table(name: str, source: Source | Data, headings: Headings, *, is_strict: bool = True) -> OpenTable:
    """Return a table whose ids are in the column ID, as text if it is a file; `name` is for messages.

    Of a database without a query, the table `name` is read. Unless it `is_strict`, the table may have the
    usual headings in place of the given ones.

    Raises:
        NotFoundError: there is no such file, no column of ids, or none with a time that is named.
        InvalidValueError: it is no table.
    """
    data = source.place if isinstance(source, Source) else source
    if isinstance(source, Source) and (source.query or source.sheet or source.where):
        data = main_table(source)
    lone_heading = _lone_heading(data)
    if name == OUTCOMES or (isinstance(source, Source) and (source.mapping or source.time_format)):
        data = column_settings_of(source).table(OUTCOMES, data)
    as_text = (headings.id_col, None, ID, headings.outcome, lone_heading)
    table = open_with_ids(name, data, as_text, headings.time_col)
    if table.find(headings.id_col) is None and (is_strict or table.find(ID) is None):
        raise _missing_column(table, headings.id_col, "ids with --series (`id_col` in Python)")
    if is_strict and headings.time_col != TIME and table.find(headings.time_col) is None:
        raise _missing_column(table, headings.time_col, "times with --time (`time_col` in Python)")
    table = headings.rename(table)
    usual = {column: heading for heading in (ID, TIME) if (column := table.find(heading))}
    doubts = {usual.get(column, column): doubt for column, doubt in table.doubts.items()}
    return replace(table, frame=table.frame.rename(columns=usual), doubts=doubts)


def without_column(table: OpenTable, column: str) -> OpenTable:
    """Return a table without one of its columns."""
    return replace(table, frame=table.frame.drop(columns=column))


def _lone_heading(data: Data) -> str | None:
    """Return the heading of a CSV file with one column, which is read only if that heading is asked for."""
    if not isinstance(data, str | Path) or Path(data).suffix.lower() != ".csv":
        return None
    first_line, *_ = read_beginning(Path(data).expanduser()).splitlines() or [""]
    heading = first_line.strip().strip('"')
    return None if any(separator in heading for separator in ",;\t|") else heading or None


def _missing_column(table: OpenTable, column: str, remedy: str) -> NotFoundError:
    return NotFoundError(
        f"{table.origin} has no column {column!r}, only {listed(table.frame.columns)}; rename a column, or "
        f"name that of the {remedy}"
    )
