"""Reads a simulation's files into one data frame: one file with several series, or one file for each.

Rules:
- `tables.read` reads a file and `tables.layout.schema` finds which column is which;
- several files are one series each, named as the file, or as its folder where files have the same name;
- a single file of numbers with one row a time, and without a named target, holds one series in each column,
  unless its headings are times of day or the like, or name different quantities;
- several key columns stay in the frame as text, and `Found.names.keys` has their names;
- the frame has times as datetime64, as whole numbers if rows are counted, and as ISO 8601 text with offsets;
- `Found.notes` says in sentences what was understood.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

import numpy as np

from ledgerfed.data.series.arrays import ONE_SECOND, Integers, Times
from ledgerfed.data.tables.conditions.where import NoSuchColumnError
from ledgerfed.data.tables.dates.named_format import times_in
from ledgerfed.data.tables.dates.spellings import Spelling
from ledgerfed.data.tables.dates.timing import Timing
from ledgerfed.data.tables.formats.dialect import PLAIN, Writing
from ledgerfed.data.tables.frame_columns import Columns
from ledgerfed.data.tables.holidays import is_flag
from ledgerfed.data.tables.layout.headings import has_word
from ledgerfed.data.tables.layout.likely_series import (
    are_parts_of_period,
    is_numbering,
    measure_different_things,
)
from ledgerfed.data.tables.layout.schema import (
    EACH_COLUMN,
    Layout,
    lay_out,
    measures,
    offsets_of,
    time_column,
)
from ledgerfed.data.tables.layout.series_keys import holds_several
from ledgerfed.data.tables.read import read_dated, writing_of
from ledgerfed.data.tables.table import Kind, Table, free_name, names_among
from ledgerfed.data.tables.values.faulty_rows import without_faulty_rows
from ledgerfed.display.notes import decisive
from ledgerfed.errors import InvalidValueError
from ledgerfed.limits import some_of

if TYPE_CHECKING:
    import pandas as pd


@dataclass(frozen=True, slots=True, eq=False)
class Found:
    """The rows of some files in one pandas frame: `names` are its columns for series, time and target.

    `writing` is the format of the first file, and `member` the column that says whose a series is.
    """

    frame: pd.DataFrame
    names: Columns
    notes: tuple[str, ...]
    writing: Writing = PLAIN
    member: str | None = None


def read_files(
    paths: Sequence[Path],
    target: str | None = None,
    time: str | None = None,
    series: str | None = None,
    *,
    sheet: str | None = None,
    timing: Timing = Timing(),
    member: str | None = None,
    ignore: Sequence[str] = (),
    where: str | None = None,
) -> Found:
    """Return the rows of the files; the columns' roles are found unless they are given.

    The columns to `ignore` get no role, and stay in the frame. It has the rows `where` a condition holds.

    Raises:
        NotFoundError: there is no such file or column.
        InvalidValueError: a file is no table, or the role of a column is ambiguous.
    """
    given = (target, series, member, *ignore)
    with times_in(timing.time_format):
        tables = _read_each(paths, partial(read_dated, sheet=sheet, time=time, named=given), where)
    ignored = names_among(tables[0].columns, ignore)
    if len(tables) == 1:
        found = _from_one(tables[0], target, series, timing, member and tables[0].require(member), ignored)
    else:
        named = [replace(table, name=name) for table, name in zip(tables, member_names(paths), strict=True)]
        found = _from_each(named, target, timing, member, ignored)
    is_id = has_word(found.names.target, "id") or timing.agg is not None
    if target is None and timing.agg != "count" and is_id and is_numbering(found.names.target):
        raise InvalidValueError(
            f"{tables[0].place}: its only numbers, in {found.names.target!r}, seem to be ids. Forecast the "
            "number of rows with --agg count, or name the column with --target"
        )
    return replace(found, writing=writing_of(tables[0], found.names.target))


def _read_each(paths: Sequence[Path], read: Callable[..., Table], where: str | None) -> list[Table]:
    """Return the files' tables; one that lacks a column of the condition stays whole, unless all do."""
    tables, lacking = [], []
    for path in paths:
        try:
            tables.append(read(str(path), where=where))
        except NoSuchColumnError as error:
            lacking.append(error)
            table = read(str(path))
            note = f"{path} lacks a column of --where, so all its rows are read"
            tables.append(replace(table, notes=(*table.notes, decisive(note, "rows kept"))))
    if len(lacking) == len(paths):
        raise lacking[0]
    return tables


def member_names(paths: Sequence[Path]) -> list[str]:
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
    table: Table,
    target: str | None,
    series: str | None,
    timing: Timing,
    member: str | None,
    ignored: Sequence[str],
) -> Found:
    time, is_guessed = time_column(table, None), series is None
    has_text = bool({*table.of(Kind.TEXT)} - {*ignored})
    if series is None and target is None and "y" not in table.columns and not has_text:
        free = [name for name in table.columns if name not in (member, *ignored)]
        numbers = [name for name in measures(table, free) if not is_flag(table.columns[name].values)]
        if len(numbers) == 1:
            target = numbers[0]
        elif not holds_several(table, time):
            series = EACH_COLUMN
    layout = lay_out(table, target, time, series, taken=ignored, summed=timing.agg is not None, member=member)
    if is_guessed and layout.each_column and are_parts_of_period(layout.targets):
        raise InvalidValueError(
            f"{table.place}: are the columns {layout.targets[0]!r} to {layout.targets[-1]!r} times of one "
            f"series? Then write a row for each time. To make a member of each column, add --series "
            f"{EACH_COLUMN}; to forecast just one, name it with --target"
        )
    if is_guessed and layout.each_column and measure_different_things(layout.targets):
        raise InvalidValueError(
            f"{table.place}: the columns {some_of(layout.targets)} seem to measure different things; name "
            f"the one to forecast with --target, or make a member of each with --series {EACH_COLUMN}"
        )
    table = without_faulty_rows(table, layout)
    frame, notes = _frame(table, layout, timing, member), _notes(table, layout)
    if layout.each_column:
        others = list(table.columns.keys() - set(layout.columns))
        names = Columns(free_name("series", [time, *others]), time, free_name("value", [time, *others]))
        what = f"{table.place}: times in {time!r}, one series in each of {len(layout.targets)} other columns"
        return Found(_long(frame, layout.targets, names), names, (what, *notes), member=member)
    if layout.series is None:
        names = Columns(free_name("series", (*layout.columns, member or "")), time, layout.target)
        return Found(_named(frame, names.series, table.name), names, notes, member=member)
    what = f"{table.place}: {layout.target!r} by {time!r} for each {layout.series!r}"
    names = Columns(layout.series, time, layout.target, layout.keys if len(layout.keys) > 1 else ())
    return Found(frame, names, (what, *notes), member=member)


def _from_each(
    tables: Sequence[Table], target: str | None, timing: Timing, member: str | None, ignored: Sequence[str]
) -> Found:
    import pandas as pd

    member = member and tables[0].require(member)
    layouts = [
        lay_out(table, target, taken=ignored, summed=timing.agg is not None, member=member)
        for table in tables
    ]
    for table, layout in zip(tables, layouts, strict=True):
        _require_alike(table, layout, tables[0], layouts[0], member)
    first = layouts[0]
    names = Columns(free_name("series", (first.time, first.target, member or "")), first.time, first.target)
    pairs = list(zip(tables, layouts, strict=True))
    parts = [_named(_frame(t, layout, timing, member), names.series, t.name) for t, layout in pairs]
    if any(part[names.time].dtype.kind == "O" for part in parts):
        parts = [part.astype({names.time: str}) for part in parts]
    what = f"{len(parts)} files, {names.target!r} by {names.time!r} in each"
    notes = [note for table, layout in pairs for note in _notes(table, layout)]
    return Found(pd.concat(parts, ignore_index=True), names, (what, *notes), member=member)


def _require_alike(table: Table, layout: Layout, first: Table, model: Layout, member: str | None) -> None:
    """Raise InvalidValueError unless a table is one series with the columns of the `first`."""
    if layout.series not in (None, member):
        raise InvalidValueError(
            f"{table.place} holds several series by {layout.series!r}; with several files, each is one"
        )
    if (layout.time, layout.targets) != (model.time, model.targets):
        raise InvalidValueError(
            f"{table.place} has {layout.target!r} by {layout.time!r}, the first file "
            f"{model.target!r} by {model.time!r}; give the columns the same names in all files"
        )
    if len({one.columns[model.time].spelling is Spelling.COUNT for one in (table, first)}) > 1:
        raise InvalidValueError(f"of {first.place} and {table.place}, one counts its rows; give both dates")


def _frame(table: Table, layout: Layout, timing: Timing, member: str | None) -> pd.DataFrame:
    """Return a table as a pandas frame; a column in doubt stays text, so that it is not used in models."""
    import pandas as pd

    columns: dict[str, Any] = {n: c.cells if c.doubt else c.values for n, c in table.columns.items()}
    columns |= {name: table.values(name, Kind.NUMBER) for name in layout.targets}
    columns[layout.time] = _times(table, layout.time, timing)
    columns |= {key: table.names(key, required=len(layout.keys) == 1) for key in layout.keys}
    if member is not None:
        columns[member] = table.names(table.require(member))
    return pd.DataFrame(columns)


def _times(table: Table, time: str, timing: Timing) -> np.ndarray[Any, Any]:
    times = table.values(time, Kind.TIME)
    if table.columns[time].spelling is Spelling.COUNT:
        return times.astype(np.int64)
    offsets = offsets_of(table, time, zoned=timing.timezone is not None)
    return times if offsets is None else _with_offsets(times, offsets)


def _with_offsets(times: Times, offsets: Integers) -> np.ndarray[Any, Any]:
    """Return times in UTC as text on their local clock, such as 2026-01-31T14:00:00+01:00."""
    texts = np.empty(len(times), dtype=object)
    for offset in np.unique(offsets).tolist():
        walls, codes = np.unique(times[offsets == offset] + offset * ONE_SECOND, return_inverse=True)
        zone = f"{'-' if offset < 0 else '+'}{abs(offset) // 3600:02}:{abs(offset) // 60 % 60:02}"
        written = [wall + zone for wall in np.datetime_as_string(walls).tolist()]
        texts[offsets == offset] = np.array(written, dtype=object)[codes]
    return texts


def _long(wide: pd.DataFrame, series: Sequence[str], names: Columns) -> pd.DataFrame:
    """Return a frame with a row for each value in the columns that are `series`."""
    frame = wide.drop(columns=list(series)).take(np.tile(np.arange(len(wide)), len(series)))
    frame[names.series] = np.repeat(np.array(series, dtype=object), len(wide))
    frame[names.target] = wide[list(series)].to_numpy().ravel(order="F")
    return frame.reset_index(drop=True)


def _named(frame: pd.DataFrame, column: str, name: str) -> pd.DataFrame:
    """Return the frame of one series with its name as first column."""
    frame = frame.drop(columns=column, errors="ignore")
    frame.insert(0, column, name)
    return frame


def _notes(table: Table, layout: Layout) -> tuple[str, ...]:
    counted = table.columns[layout.time].spelling is Spelling.COUNT  # whoever reads the frame says so
    columns = layout.columns[1:] if counted else layout.columns
    return (*table.notes, *table.notes_on(columns), *layout.notes)
