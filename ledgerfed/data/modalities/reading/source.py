"""Opens a user's table, from a frame, a file or a database, as a pandas frame."""

from __future__ import annotations

import csv
import io
import os
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import numpy as np

from ledgerfed.data.modalities.durations import DAY
from ledgerfed.data.modalities.encoder import Clock
from ledgerfed.data.modalities.patients.id_columns import first_field
from ledgerfed.data.modalities.reading.clocks import Times, read_clock, time_text
from ledgerfed.data.modalities.reading.parquet_frames import read_parquet
from ledgerfed.data.modalities.reading.redcap import EVENT, is_export
from ledgerfed.data.modalities.reading.standard_headings import IDS, usual_headings
from ledgerfed.data.modalities.table_encoders.cells import has_codes, sign_in_doubt
from ledgerfed.data.tables.conditions.where import frame_where
from ledgerfed.data.tables.dates.empty_dates import find_empty_dates
from ledgerfed.data.tables.dates.named_format import iso_cells, named_format, times_in
from ledgerfed.data.tables.dates.optional_dates import with_optional_dates
from ledgerfed.data.tables.dates.time_columns import require_iso_cells
from ledgerfed.data.tables.dates.times import has_named_format, is_clock, is_time, sample
from ledgerfed.data.tables.formats.first_lines import read_beginning
from ledgerfed.data.tables.formats.parquet import PARQUET
from ledgerfed.data.tables.formats.shards import shards_of
from ledgerfed.data.tables.formats.statistics_files import STATISTICS
from ledgerfed.data.tables.formats.value_labels import Keeps, says_unknown
from ledgerfed.data.tables.frame_columns import opened
from ledgerfed.data.tables.layout.headings import has_word, plain
from ledgerfed.data.tables.read import EXCEL, read_table
from ledgerfed.data.tables.table import Column, Kind, Table
from ledgerfed.data.tables.values.labels import counted, listed
from ledgerfed.data.tables.values.numbers import MISSING, cells_of, is_number
from ledgerfed.data.tables.values.plain_numbers import examples_of
from ledgerfed.display.notes import Note
from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.saved_text import decode_text

if TYPE_CHECKING:
    import pandas as pd
    from narwhals.typing import IntoDataFrame

type Data = pd.DataFrame | IntoDataFrame | str | Path | Source | Changed | Part
"""A pandas, polars or pyarrow frame, the path of a file, the URL of a database, or a table that is open."""
HOURS_APART: Final = "days without hours"
"""The kind of the note on a table whose hours stand in a column of their own."""
_OPTIONAL: Final = frozenset(("numeric_value", "text_value"))
"""The columns that a shard of MEDS may lack."""


@dataclass(frozen=True, slots=True, eq=False)
class Source:
    """A table with text as column names, and rows numbered from 0; `origin` names it in messages.

    `written` has the table's own heading of each column that has got a standard's usual one.
    """

    origin: str
    frame: pd.DataFrame
    folder: Path = Path()
    notes: tuple[str, ...] = ()
    doubts: Mapping[str, str] = field(default_factory=dict)
    written: Mapping[str, str] = field(default_factory=dict)

    def find(self, name: str | None) -> str | None:
        """Return the column of this name, as `find_name` does."""
        return None if name is None else find_name(self.frame.columns, name)

    def require(self, name: str, what: str) -> str:
        """Return the column of this name; NotFoundError: there is none. `what` is what it holds."""
        found = self.find(name)
        if found is None:
            raise NotFoundError(
                f"{self.origin} has no column {name!r}, only {listed(self.frame.columns)}; "
                f"give that name to the column with {what}"
            )
        return found

    def times(self, name: str, without: float) -> Times:
        """Return the times in a column; if there is no such column, each row has the time `without`."""
        found = self.find(name)
        if found is None:
            return Times(np.full(len(self.frame), without), Clock.NONE)
        place = f"{self.origin}, {found!r}"
        if found in self.doubts:
            raise InvalidValueError(f"{place}, {self.doubts[found]}")
        times = _without_empty_dates(read_clock(self.frame[found], place), place)
        hours = [other for other, cells in self.frame.items() if is_clock(str(cells.iloc[0]))]
        if not hours or times.clock is not Clock.DATES or (times.values % DAY > 0).any():
            return times
        note = f"{place} has days only; the hours in {hours[0]!r} are not read"
        return replace(times, notes=(*times.notes, Note(note, HOURS_APART, about=hours[0])))


def _without_empty_dates(times: Times, place: str) -> Times:
    """Return the times without those that a database writes for an empty date, and with a note on them."""
    if times.clock is not Clock.DATES:
        return times
    days = times.values / DAY
    is_empty = np.isin(days, find_empty_dates(days)[0])
    if not is_empty.any():
        return times
    code, rows = time_text(times.values[is_empty][0], times), counted(int(is_empty.sum()), "row")
    note = Note(f"{place}: {code} stands for a missing date in {rows}", "missing values")
    return replace(times, values=np.where(is_empty, np.nan, times.values), notes=(*times.notes, note))


@dataclass(frozen=True, slots=True, eq=False)
class Changed:
    """A table that is opened with a `change`; `names` are the columns that this renames, by their own.

    In its `categories`, a labelled value such as 888 stays a level. Its times are in the `time_format`.
    """

    data: Data
    change: Callable[[Source], Source]
    names: Mapping[str, str]
    categories: Collection[str] = ()
    time_format: str | None = None


@dataclass(frozen=True, slots=True)
class Part:
    """A table that is the answer to a `query` of the database at a `place`, or a `sheet` of its workbook."""

    place: str
    query: str | None = None
    sheet: str | None = None


def with_categories(data: Data, names: Collection[str]) -> Data:
    """Return a table that is opened with these columns as categories; only value labels depend on that."""
    return Changed(data, lambda source: source, {}, names) if names and has_value_labels(data) else data


def with_time_format(data: Data, time_format: str | None) -> Data:
    """Return a table whose times are read by a format, if one is named."""
    return data if time_format is None else Changed(data, lambda source: source, {}, (), time_format)


def with_rows_where(data: Data, condition: str | None) -> Data:
    """Return a table that is opened with only the rows that pass a condition, if there is one."""
    return Changed(data, partial(rows_where, condition=condition), {}) if condition else data


def rows_where(source: Source, condition: str | None) -> Source:
    """Return the rows that pass a condition, if there is one; raises as `passing_rows`."""
    if not condition:
        return source
    own_headings = source.frame.rename(columns=source.written)
    kept, note = frame_where(opened(own_headings), condition, source.origin)
    frame = kept.to_native().set_axis(source.frame.columns, axis="columns").reset_index(drop=True)
    return replace(source, frame=frame, notes=(*source.notes, note))


def with_iso_times(source: Source, dates: Collection[str]) -> Source:
    """Return a table with ISO 8601 in place of the named format, if there is one.

    InvalidValueError: a column of `dates` has a cell in another format, and is in no usual spelling either.
    """
    import pandas as pd

    if named_format() is None:
        return source
    frame, doubts, expected = source.frame.copy(deep=False), dict(source.doubts), {*map(source.find, dates)}
    for name, values in source.frame.items():
        is_date = name in expected or has_word(name, "date|datum")
        if values.dtype.kind == "M" or not (is_date or values.dtype.kind == "O"):
            continue
        cells = cells_of(values.to_numpy())
        has_format = has_named_format(cells, expected=is_date)
        if name in expected and (has_format or not any(map(is_time, sample(cells)))):
            cells = require_iso_cells(cells, f"{source.origin}, {name!r}")
        elif has_format:
            cells = iso_cells(cells)
        else:
            continue
        frame[name] = pd.Series([cell or None for cell in cells], frame.index, dtype=object)
        doubts.pop(name, None)
    return replace(source, frame=frame, doubts=doubts)


def has_value_labels(data: Data) -> bool:
    """Return whether a table is a file of Stata, SPSS or SAS."""
    if isinstance(data, Changed):
        return has_value_labels(data.data)
    return isinstance(data, str | os.PathLike) and Path(data).suffix.lower() in STATISTICS


def find_name(names: Iterable[str], name: str) -> str | None:
    """Return `name` if it is there, else the only one with the same `plain` name."""
    alike = [other for other in names if plain(other) == plain(name)]
    return name if name in alike else alike[0] if len(alike) == 1 else None


def open_source(
    name: str,
    data: Data,
    texts: Collection[str | None],
    time_col: str,
    query: str | None = None,
    *,
    timed: bool = True,
    categories: Collection[str] = (),
    named: Collection[str] = (),
) -> Source:
    """Return a table. `name` is what a frame is called in messages, and a database's table without `query`.

    In a file, the columns `texts` stay text whatever they look like. A folder is the table of its recordings
    or images, whose names are the ids in the first of those columns; or that of its Parquet files.
    The ids and times of MEDS and REDCap get the names that are asked for. `timed` and any further `named`
    columns are `read_table`'s, and `categories` are as in `Changed`.
    Raises:
        NotFoundError: there is no such file.
        InvalidValueError: it is no table, or has no rows.
    """
    if isinstance(data, Source):
        return data
    id_col = next(filter(None, texts))
    if isinstance(data, Changed):
        own = [own for own, usual in data.names.items() if usual in (*texts, time_col)]
        renamed = [own for own, usual in data.names.items() if find_name(categories, usual)]
        categories = (*categories, *renamed, *data.categories)
        named = (*named, *data.names)
        with times_in(data.time_format):
            texts = (*texts, *own)
            source = open_source(
                name, data.data, texts, time_col, query, timed=timed, categories=categories, named=named
            )
            return with_iso_times(source, [time_col]) if data.time_format else data.change(source)

    sheet = None
    if isinstance(data, Part):
        query, sheet = data.query or query, data.sheet
        data = data.place

    def keeps(column: str, _: object, text: str) -> bool:
        kept = (*categories, *filter(None, [*texts][:2]))  # ids and members are never measured
        return plain(column) in map(plain, kept) and not says_unknown(text)

    source = open_as_written(
        name, data, (*texts, *IDS), time_col, query, timed=timed, keeps=keeps, named=named, sheet=sheet
    )
    headings = usual_headings(source.frame, id_col, time_col)
    doubts = {headings.get(column, column): doubt for column, doubt in source.doubts.items()}
    if not headings:
        return source
    written = {usual: own for own, usual in headings.items()}
    return replace(source, frame=source.frame.rename(columns=headings), doubts=doubts, written=written)


def open_with_ids(
    name: str, data: Data, texts: Sequence[str | None], time_col: str, query: str | None = None
) -> Source:
    """Return `open_source` with ids: those of the column that is named, or else REDCap's first field.

    `texts` begin with the names of the ids and of the member.
    """
    source, id_col = open_source(name, data, texts, time_col, query), next(filter(None, texts))
    if source.find(id_col) is not None:
        return source
    _, member, *_ = fields = [*map(source.find, texts), None]
    time = source.find(time_col) if is_export(source.frame) else None
    first = first_field(source.frame, fields, member=member, visit=time)
    if first is None:
        return source
    return with_id(open_source(name, data, (*texts, first), time_col, query), first, id_col)


def with_id(source: Source, first: str, id_col: str) -> Source:
    """Return an export with its `first` field under the name `id_col`, and a note on that."""
    headings = {first: id_col} | ({} if source.find(EVENT[0]) else {EVENT[1]: EVENT[0]})
    note = f"{source.origin}: {first!r} is taken for the id, as the first field of an export of REDCap"
    return replace(
        source,
        frame=source.frame.rename(columns=headings),
        notes=(*source.notes, Note(note, "column of ids")),
    )


def open_as_written(
    name: str,
    data: Data,
    texts: Collection[str | None],
    time_col: str,
    query: str | None = None,
    *,
    timed: bool,
    keeps: Keeps | None,
    named: Collection[str] = (),
    sheet: str | None = None,
) -> Source:
    """Return `open_source` of a frame, file or database with its own headings; `keeps` is `read_table`'s."""
    keys = {*texts, time_col}
    if not isinstance(data, str | os.PathLike):
        return _checked(Source(f"the table {name!r}", as_pandas(name, data)), keys)
    place = os.fspath(data)
    if "://" in place:
        return source_of(read_table(place, query or name), Path(), texts, time_col)
    path = Path(place).expanduser()
    if query is None and path.is_dir():
        from ledgerfed.data.modalities.folder import folder_table, has_files

        if not has_files(path) and (shards := shards_of(path)):
            return _checked(_of_shards(path, shards), keys)
        frame, notes = folder_table(path, next(filter(None, texts)))
        return Source(str(path), frame, path, notes)
    if query is None and sheet is None and path.is_file() and (source := _directly(path, keys)) is not None:
        return _checked(source, keys)
    asked = (*keys, *named)
    table = read_table(str(path), query, sheet=sheet, timed=timed, keeps=keeps, named=asked, limited=False)
    return source_of(table if timed else with_optional_dates(table), path.parent, texts, time_col)


def _of_shards(folder: Path, shards: Collection[Path]) -> Source:
    """Return the rows of several Parquet files; InvalidValueError: they are not parts of one table."""
    import pandas as pd

    frames = {shard: as_pandas(shard.stem, read_parquet(shard)) for shard in shards}
    first, *others = frames
    for shard in others:
        if {*frames[shard].columns} - _OPTIONAL != {*frames[first].columns} - _OPTIONAL:
            raise InvalidValueError(
                f"{shard} has the columns {listed(frames[shard].columns)}, and {first} has "
                f"{listed(frames[first].columns)}; give a folder with the parts of one table"
            )
    frame = pd.concat([one for one in frames.values() if len(one)] or [frames[first]], ignore_index=True)
    parts = listed(sorted({str(shard.parent.relative_to(folder)) for shard in shards}))
    note = f"{folder}: read {counted(len(shards), 'Parquet file')} in {parts} as one table"
    return Source(str(folder), frame, folder, (Note(note, "parts of a table"),))


def _directly(path: Path, keys: Collection[str | None]) -> Source | None:
    """Return a Parquet file, which has its types, or a bare list of ids, which `read_table` refuses."""
    import pandas as pd

    if path.suffix.lower() in PARQUET:
        return Source(str(path), as_pandas(path.stem, read_parquet(path)), path.parent)
    if path.suffix.lower() in (*EXCEL, *STATISTICS):
        return None
    with suppress(OSError, csv.Error):
        name, *others = next(_filled_rows(read_beginning(path)), [""])
        if not others and find_name(filter(None, keys), name):
            saved = decode_text(path, path.read_bytes())
            cells = [",".join(row) for row in _filled_rows(saved.text)]
            frame = pd.DataFrame({name: cells[1:]}, dtype=object)
            return Source(str(path), frame, path.parent, saved.notes)
    return None


def _filled_rows(text: str) -> Iterator[list[str]]:
    return filter(None, csv.reader(io.StringIO(text, newline=""), strict=True))


def _checked(source: Source, keys: Collection[str | None]) -> Source:
    """Return the table with its named index as columns, unless it is empty or ambiguous."""
    frame = source.frame
    indexed = [name for name in frame.index.names if name and name in keys and name not in frame.columns]
    frame = (frame.reset_index(indexed) if indexed else frame).reset_index(drop=True).rename(columns=str)
    if frame.columns.has_duplicates:
        twice = frame.columns[frame.columns.duplicated()][0]
        raise InvalidValueError(f"{source.origin} has two columns {twice!r}; rename one of them")
    if not len(frame):
        raise InvalidValueError(f"{source.origin} has no rows; fill it, or leave it out")
    return replace(source, frame=frame)


def as_pandas(name: str, data: Any) -> pd.DataFrame:
    """Return any frame as one of pandas; InvalidValueError: it is none."""
    import narwhals as nw
    import pandas as pd

    if isinstance(data, pd.DataFrame):
        return _with_usual_texts(data)
    try:
        frame = nw.from_native(data, eager_only=True)
    except TypeError as error:
        raise InvalidValueError(
            f"{name!r} is a pandas, polars or pyarrow frame, or a file's path; got {type(data).__name__}"
        ) from error
    if find_spec("pyarrow"):
        return _with_usual_texts(frame.to_pandas())
    columns = {column.name: pd.Series(column.to_numpy()) for column in frame.iter_columns()}
    zones = {n: kind.time_zone for n, kind in frame.schema.items() if isinstance(kind, nw.Datetime)}
    zoned = {n: columns[n].dt.tz_localize("UTC").dt.tz_convert(zone) for n, zone in zones.items() if zone}
    return pd.DataFrame(columns | zoned)


def _with_usual_texts(frame: pd.DataFrame) -> pd.DataFrame:
    """Return a frame with Arrow's strings in pandas' own type: readers know text by the kind "O"."""
    texts = {name: "string" for name, dtype in frame.dtypes.items() if dtype.kind == "U"}
    return frame.astype(texts) if texts else frame


def source_of(table: Table, folder: Path, texts: Collection[str | None], time_col: str) -> Source:
    """Return a table that was read, with the columns `texts` as they are written.

    So are the dates of `time_col`: `read_table` drops time zones and fractions of a second. Without a
    `time_col`, so are all times with an offset.
    """
    import pandas as pd

    kept = {find_name(table.columns, name) for name in texts if name}
    if (time := find_name(table.columns, time_col)) and table.columns[time].kind is Kind.TIME:
        kept.add(time)
    if not time_col:
        kept |= {name for name, column in table.columns.items() if column.offsets is not None}
    columns = {name: _cells(c) if name in kept else _typed(c) for name, c in table.columns.items()}
    notes = table.notes_on(name for name in columns if name == time or name not in kept)
    doubts = {name: c.doubt for name, c in table.columns.items() if c.doubt and _spells_numbers(c)}
    doubts |= {name: doubt for name, c in table.columns.items() if (doubt := sign_in_doubt(c))}
    return Source(table.place, pd.DataFrame(columns), folder, (*table.notes, *notes), doubts)


def _spells_numbers(column: Column) -> bool:
    return all(cell.lower() in MISSING or is_number(cell) for cell in set(column.cells))


def _typed(column: Column) -> pd.Series | np.ndarray[Any, Any]:
    """Return a column's numbers or times; if they are in doubt, its text, for whoever uses it to judge."""
    if column.kind is Kind.TEXT or column.doubt or has_codes(examples_of(column.cells)):
        return _cells(column)
    return column.values


def _cells(column: Column) -> pd.Series:
    import pandas as pd

    cells = np.fromiter(column.cells, object, len(column.cells))
    if not all(cells):
        cells[cells == ""] = None
    return pd.Series(cells, dtype=object, copy=False)
