"""Reads a simulation's files into one data frame: one file with several series, or one file for each.

Rules:
- `tables.read` reads a file and `tables.schema` finds which column is which;
- several files are one series each, named as the file, or as its folder where files have the same name;
- a single file of numbers with one row a time, and without a named target, holds one series in each column;
- `Found.notes` says in sentences what was understood.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ledgerfed.errors import InvalidValueError
from ledgerfed.tables.dataframe import Columns
from ledgerfed.tables.holidays import is_flag
from ledgerfed.tables.read import read_table
from ledgerfed.tables.schema import EACH_COLUMN, Layout, holds_several, lay_out, time_column
from ledgerfed.tables.table import Kind, Table
from ledgerfed.tables.timing import Timing

if TYPE_CHECKING:
    import pandas as pd


@dataclass(frozen=True, slots=True, eq=False)
class Found:
    """The rows of some files in one pandas frame: `names` are its columns for series, time and target."""

    frame: pd.DataFrame
    names: Columns
    notes: tuple[str, ...]


def read_files(
    paths: Sequence[Path],
    target: str | None = None,
    time: str | None = None,
    series: str | None = None,
    *,
    sheet: str | None = None,
    timing: Timing = Timing(),
    member: str | None = None,
) -> Found:
    """Return the rows of the files; the columns' roles are found unless they are given.

    Raises:
        NotFoundError: there is no such file or column.
        InvalidValueError: a file is no table, or the role of a column is ambiguous.
    """
    tables = [read_table(str(path), sheet=sheet) for path in paths]
    if len(tables) == 1:
        return _from_one(tables[0], target, time, series, timing, member)
    named = zip(tables, _names(paths), strict=True)
    return _from_each([replace(table, name=name) for table, name in named], target, time)


def _names(paths: Sequence[Path]) -> list[str]:
    """Return what tells the files apart: their own names, their folders', or both."""
    places = [path.resolve() for path in paths]
    files, folders = [place.stem for place in places], [place.parent.name for place in places]
    both = [f"{folder}/{file}" for folder, file in zip(folders, files, strict=True)]
    for names in (files, folders, both):
        if len(set(names)) == len(names):
            return names
    twice = next(path for path, name in zip(paths, both, strict=True) if both.count(name) > 1)
    raise InvalidValueError(f"{twice} is there twice, or another file is called the same; rename one of them")


def _from_one(
    table: Table, target: str | None, time: str | None, series: str | None, timing: Timing, member: str | None
) -> Found:
    taken = [] if member is None else [table.require(member)]
    time = time_column(table, time)
    if series is None and target is None and "y" not in table.columns and not table.of(Kind.TEXT):
        numbers = [n for n in table.of(Kind.NUMBER) if n != time and not is_flag(table.columns[n].values)]
        if len(numbers) == 1:
            target = numbers[0]
        elif not holds_several(table, time):
            series = EACH_COLUMN
    layout = lay_out(table, target, time, series, taken=taken, summed=timing.agg is not None)
    if layout.each_column:
        others = [name for name in table.columns if name not in layout.columns]
        frame = _frame(table, layout).melt([time, *others], list(layout.targets), "series", "value")
        what = f"{table.place}: times in {time!r}, one series in each of {len(layout.targets)} other columns"
        return Found(frame, Columns("series", time, "value"), (what, *_notes(table, layout)))
    frame, (value,) = _frame(table, layout), layout.targets
    if layout.series is None:
        return Found(_named(frame, table.name), Columns("series", time, value), _notes(table, layout))
    what = f"{table.place}: {value!r} by {time!r} for each {layout.series!r}"
    return Found(frame, Columns(layout.series, time, value), (what, *_notes(table, layout)))


def _from_each(tables: Sequence[Table], target: str | None, time: str | None) -> Found:
    import pandas as pd

    layouts = [lay_out(table, target, time) for table in tables]
    first = layouts[0]
    for table, layout in zip(tables, layouts, strict=True):
        if layout.series is not None:
            raise InvalidValueError(
                f"{table.place} holds several series by {layout.series!r}; with several files, each is one"
            )
        if (layout.time, layout.targets) != (first.time, first.targets):
            raise InvalidValueError(
                f"{table.place} has {layout.targets[0]!r} by {layout.time!r}, the first file "
                f"{first.targets[0]!r} by {first.time!r}; give the columns the same names in all files"
            )
    parts = [_named(_frame(t, layout), t.name) for t, layout in zip(tables, layouts, strict=True)]
    names = Columns("series", first.time, first.targets[0])
    what = f"{len(parts)} files, {names.target!r} by {names.time!r} in each"
    notes = [note for t, layout in zip(tables, layouts, strict=True) for note in _notes(t, layout)]
    return Found(pd.concat(parts, ignore_index=True), names, (what, *notes))


def _frame(table: Table, layout: Layout) -> pd.DataFrame:
    """Return a table as a pandas frame; a column in doubt stays text, so that it is not used in models."""
    import pandas as pd

    used: dict[str, Any] = {name: table.values(name, Kind.NUMBER) for name in layout.targets}
    used[layout.time] = table.values(layout.time, Kind.TIME)
    if layout.series is not None:
        used[layout.series] = table.names(layout.series)
    others = {name: c.cells if c.doubt else c.values for name, c in table.columns.items()}
    return pd.DataFrame({name: used.get(name, others[name]) for name in table.columns})


def _named(frame: pd.DataFrame, name: str) -> pd.DataFrame:
    """Return the frame of one series with its name as first column."""
    frame = frame.drop(columns="series", errors="ignore")
    frame.insert(0, "series", name)
    return frame


def _notes(table: Table, layout: Layout) -> tuple[str, ...]:
    return (*table.notes, *table.notes_on(layout.columns))
