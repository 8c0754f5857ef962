"""Reads tables from files (text, Excel, Parquet, Stata, SPSS, SAS) and databases.

`read_table` takes a table as it stands, `read_dated` one of series as it is published
(`tables.layout.dated`).

A file may be written to while it is read, so one that ends within a line is incomplete. Then the reader waits
a moment, and if the line stays incomplete, the error says to read the file again.
"""

from __future__ import annotations

import os
import re
import time
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from decimal import Decimal
from functools import lru_cache
from pathlib import Path
from typing import Any, Final

import numpy as np

from ledgerfed.data.tables.dates.named_format import named_format, times_in
from ledgerfed.data.tables.dates.time_parts import with_clock
from ledgerfed.data.tables.dates.times import REGULAR, is_clock, read_times, regularity, sample
from ledgerfed.data.tables.formats.delimited import Dialect, TextTable, split_text, text_table
from ledgerfed.data.tables.formats.dialect import DIGITS, PLAIN, Writing
from ledgerfed.data.tables.formats.parquet import PARQUET, read_columns
from ledgerfed.data.tables.formats.shards import shards_of
from ledgerfed.data.tables.formats.sheets import Sheet, require_size
from ledgerfed.data.tables.formats.statistics_files import STATISTICS, catalog_of, read_statistics
from ledgerfed.data.tables.formats.value_labels import Keeps, Labelled
from ledgerfed.data.tables.formats.workbooks import read_sheet
from ledgerfed.data.tables.layout.dated import Said, dated_table
from ledgerfed.data.tables.layout.headers import Body, series_body
from ledgerfed.data.tables.layout.new_study import is_new_study, new_study
from ledgerfed.data.tables.layout.row_names import with_row_names
from ledgerfed.data.tables.listed_series import ListedColumn
from ledgerfed.data.tables.table import Column, Kind, Places, Table, text_column
from ledgerfed.data.tables.values.numbers import cells_of, read_numbers
from ledgerfed.data.tables.values.plain_numbers import examples_of
from ledgerfed.display.notes import subject_of
from ledgerfed.errors import InvalidValueError, LedgerFedError, NotFoundError

EXCEL: Final = (".xlsx", ".xlsm")
_TYPED: Final = (*PARQUET, *STATISTICS)
"""The files that store values with their types, and not as text."""
_DAY_WITH_DOTS: Final = re.compile(r"\d{1,2}\.\d{1,2}\.\d{2}")
_SWISS: Final = re.compile(r"-?\d{1,3}(['’]\d{3})+")
_ENOUGH: Final = 100_000
"""So many numbers show how many decimals a table has."""
_SETTLED, _PATIENCE = 0.5, 3.0
"""A file that ends within a line must be unchanged for so many seconds; how long to wait for that."""
_CACHED: Final = 1 << 26
"""`read_table` keeps no text file of more bytes in memory for its next call."""
_BLOCK: Final = 4096
"""Programs that buffer their output write it in multiples of this, regardless of line ends."""


def read_table(
    place: str,
    query: str | None = None,
    *,
    sheet: str | None = None,
    timed: bool = True,
    keeps: Keeps | None = None,
    named: Iterable[str | None] = (),
    limited: bool = True,
) -> Table:
    """Return the table at a path or on a workbook's `sheet`, or a database's answer to a query.

    In a table that is not `timed`, any row may lack a date, such as that of death. So a first or last row is
    not taken for a title or a total because it has none. `keeps` is for the value labels of Stata, SPSS and
    SAS. `named` are the columns that the caller will ask for, which matters in a file without a header.
    A text file that is not `limited` may have any number of rows and bytes.

    Raises:
        NotFoundError: there is no such file or sheet.
        InvalidValueError: not a table, too large, or still being written; the message names the line and the
            remedy.
    """
    path, asked = _file(place, query, sheet), frozenset(filter(None, named))
    if path is None or path.suffix.lower() in _TYPED:
        return _typed(*_values(place, query, path, series=False, keeps=keeps))
    if path.suffix.lower() in EXCEL:
        cells, notes = read_sheet(path, sheet, series=False)
        return _read(
            cells.place, path.stem, text_table(cells, Dialect(notes=notes), timed=timed, named=asked)
        )
    data = _whole(path, limited=limited)
    read = _from_text if len(data) <= _CACHED else _from_text.__wrapped__
    return read(
        place,
        path.stem,
        data,
        None,
        named_format(),
        timed=timed,
        named=asked,
        limited=limited,
        is_new=is_new_study(),
    )


def read_first_rows(url: str, query: str, rows: int) -> Table:
    """Return the beginning of a database's answer; it raises what `read_table` raises."""
    from ledgerfed.data.tables.formats.sql import preview_query

    place, name, columns = preview_query(url, query, rows)
    if not any(columns.values()):
        raise InvalidValueError(f"{place} holds no rows")
    return _typed(place, name, columns, ())


def read_shards(folder: Path) -> Table:
    """Return the Parquet files of a folder as one table; it raises what `read_table` raises."""
    shards = [read_columns(shard, series=False) for shard in shards_of(folder)]
    columns: dict[str, list[Any]] = {name: [] for shard in shards for name in shard}
    for shard in shards:
        rows = len(next(iter(shard.values()), ()))
        for name, values in columns.items():
            values.extend(shard.get(name, [None] * rows))
    if not any(columns.values()):
        raise InvalidValueError(f"{folder} holds no rows")
    return _typed(str(folder), folder.name, columns, ())


def read_dated(
    place: str,
    query: str | None = None,
    *,
    sheet: str | None = None,
    time: str | None = None,
    named: Sequence[str | None] = (),
    listing: tuple[ListedColumn, ...] = (),
    where: str | None = None,
) -> Table:
    """Return a table of series, with a time for each row in its column `Table.time`.

    `time` names the column of times, or several. `named` are the target and then any other columns that the
    user gave a role, or None. `listing` and `where` are as in `Said`. It raises what `read_table` and
    `dated_table` raise.
    """
    target, *others = named or [None]
    parts = (part for given in filter(None, others) for part in (given, *given.split(",")))
    said, path = Said(time, target, tuple(parts), listing, where), _file(place, query, sheet)
    if path is None or path.suffix.lower() in _TYPED:
        heading = next((column.heading for column in listing if column.name == target), target)
        place, name, columns, read_as = _values(place, query, path, series=True, target=heading)
        unlisted = {*columns} - {column.heading for column in listing} if listing else set()
        read_as = [note for note in read_as if subject_of(note) not in unlisted]
        cells = np.array([cells_of(values) for values in columns.values()], dtype=object).T
        rows = Sheet(place, cells, np.arange(1, len(cells) + 1), np.full(len(cells), len(columns)))
        table = dated_table(Body(list(columns), rows), name, said, word="row")
        return replace(table, notes=(*read_as, *table.notes))
    if path.suffix.lower() in EXCEL:
        rows, notes = read_sheet(path, sheet, series=True)
        return _dated(rows, Dialect(notes=notes), path.stem, said)
    return _from_text(place, path.stem, _whole(path), said, named_format(), is_new=is_new_study())


def files_of(place: str) -> list[Path]:
    """Return the files that `read_table` reads for a place; none for a database on a server."""
    if "://" not in place:
        path = Path(place)
        return [
            path,
            *(shards_of(path) if path.is_dir() else ()),
            *filter(None, (catalog_of(path), settings_beside(path))),
        ]
    from ledgerfed.data.tables.formats.sql import sqlite_files

    return sqlite_files(place)


def settings_beside(path: Path) -> Path | None:
    """Return the file with a member's column settings beside its outcomes, if there is one."""
    file = path.parent / f"{path.stem}.columns.toml"
    return file if file.is_file() else None


def written_like(
    place: str,
    target: str | None = None,
    *,
    sheet: str | None = None,
    time: str | None = None,
    listing: tuple[ListedColumn, ...] = (),
    where: str | None = None,
) -> Writing:
    """Return `writing_of` the table in a file; for a database, or a file that is none, that of plain CSV."""
    if "://" in place:
        return PLAIN
    try:
        return writing_of(read_dated(place, sheet=sheet, time=time, listing=listing, where=where), target)
    except LedgerFedError:
        return PLAIN


def writing_of(table: Table, target: str | None = None) -> Writing:
    """Return the format of a table, of its times, and of the numbers in its column `target`.

    Its decimal sign is the one that was found. Where no number shows one, it is that of the spreadsheets that
    write such tables. For a file that is no text, it is plain CSV with as many decimals as its numbers have.
    """
    spelling = PLAIN.spelling if table.time is None else table.columns[table.time].spelling
    if not table.separator:
        return replace(PLAIN, decimals=_decimals(table, target), spelling=spelling)
    numbers = {n: c for n, c in table.columns.items() if c.kind is Kind.NUMBER and not c.empty}
    numbers = {target: numbers[target]} if target in numbers else numbers
    signs = [column.decimal for column in numbers.values() if column.decimal is not None]
    decimal = signs[0] if signs else _likely_decimal(table)
    size = _ENOUGH // max(len(numbers), 1) + 1
    written = {cell for column in numbers.values() for cell in sample(column.cells, size) if cell[-1] != "."}
    places = max((len(cell.partition(decimal)[2]) for cell in written), default=None)
    cells = {name: column.cells for name, column in table.columns.items()}
    return Writing(table.separator, decimal, cells, table.encoding, places, spelling)


def _decimals(table: Table, target: str | None) -> int | None:
    """Return the most digits that a number of a column has after its decimal point, at most six."""
    column = None if target is None else table.columns.get(target)
    if column is None or column.kind is not Kind.NUMBER or column.empty:
        return None
    values = column.values[~np.isnan(column.values)]
    return next((n for n in range(DIGITS) if np.allclose(values, np.round(values, n), 1e-12, 0)), DIGITS)


def _likely_decimal(table: Table) -> str:
    """Return a comma beside semicolons or days such as 31.12.2026, but a point where thousands are 1'000."""
    cells = [cell for column in table.columns.values() for cell in sample(column.cells)]
    european = table.separator == ";" or any(map(_DAY_WITH_DOTS.match, cells))
    return "," if european and not any(map(_SWISS.fullmatch, cells)) else "."


def _file(place: str, query: str | None, sheet: str | None) -> Path | None:
    """Return the file at a place, None for a database; raises if the other arguments do not fit it."""
    path = None if "://" in place else Path(place)
    if path is not None and query is not None:
        if not os.path.exists(place):  # a connection string of libpq or ODBC can hold a password
            raise InvalidValueError(
                "the place of the query is no URL of a database; write one, such as postgresql://HOST/NAME"
            )
        raise InvalidValueError(f"{place} is a file; a query needs the URL of a database")
    if path is not None and not path.is_file():
        raise NotFoundError(f"there is no table {place}")
    if sheet is not None and (path is None or path.suffix.lower() not in EXCEL):
        raise InvalidValueError(f"{path or 'a database'} is no Excel workbook; leave out --sheet {sheet!r}")
    return path


def _values(
    place: str,
    query: str | None,
    path: Path | None,
    *,
    series: bool,
    target: str | None = None,
    keeps: Keeps | None = None,
) -> tuple[str, str, Mapping[str, Sequence[Any]], Sequence[str]]:
    """Return the place for messages, the name, the columns and notes of a database's answer or typed file."""
    columns: Mapping[str, Sequence[Any]]
    notes: Sequence[str] = ()
    if path is None:
        from ledgerfed.data.tables.formats.sql import run_query

        place, name, columns = run_query(place, query)
    elif path.suffix.lower() in STATISTICS:
        name, (columns, notes) = path.stem, read_statistics(path, series=series, target=target, keeps=keeps)
    else:
        name, columns = path.stem, read_columns(path, series=series)
    if not len(next(iter(columns.values()), ())):
        raise InvalidValueError(f"{place} holds no rows")
    return place, name, columns, notes


@lru_cache(maxsize=1)
def _from_text(
    place: str,
    name: str,
    data: bytes,
    said: Said | None,
    time_format: str | None,
    *,
    timed: bool = True,
    named: frozenset[str] = frozenset(),
    limited: bool = True,
    is_new: bool = False,
) -> Table:
    """Return the table in a text file; cached, as a node reads its file often and it seldom changes.

    `time_format` and `is_new` are arguments, so that the cache tells these contexts apart.
    """
    with new_study(is_new=is_new), times_in(time_format):
        if said is None:
            sheet, dialect = split_text(place, data, limited=limited)
            return _read(place, name, text_table(sheet, dialect, timed=timed, named=named))
        return _dated(*split_text(place, data, series=True), name, said)


def _read(place: str, name: str, text: TextTable) -> Table:
    columns = _columns(text.columns, text.where, text.separator)
    return Table(place, name, columns, text.notes, None, text.separator, text.encoding)


def _dated(sheet: Sheet, dialect: Dialect, name: str, said: Said) -> Table:
    headings = {column.name: column.heading for column in said.listing}
    named = [headings.get(name, name) for name in (said.time, said.target, *said.others) if name]
    body, notes = with_row_names(series_body(sheet, named), quoted=dialect.quoted)
    table = dated_table(body, name, said, dialect.separator)
    return replace(table, notes=(*dialect.notes, *notes, *table.notes), encoding=dialect.encoding)


def _whole(path: Path, *, limited: bool = True) -> bytes:
    """Return the bytes of a file once no program is writing to it."""
    deadline = time.monotonic() + _PATIENCE
    while True:
        try:
            before = path.stat()
            if limited:
                require_size(str(path), before.st_size)
            data = path.read_bytes()
            after = path.stat()
        except OSError as error:
            raise InvalidValueError(f"{path} cannot be read: {error.strerror or error}") from error
        same_file = (before.st_ino, before.st_mtime_ns) == (after.st_ino, after.st_mtime_ns)
        resting = same_file and len(data) == after.st_size
        ended = not data or data[-4:].rstrip(b"\0")[-1:] in (b"\n", b"\r")
        age = time.time() - after.st_mtime
        settled = resting and not 0 <= age < _SETTLED
        if (resting and ended) or (settled and len(data) % _BLOCK):
            return data
        if settled or time.monotonic() >= deadline:
            raise InvalidValueError(
                f"{path} is being written: it ends within a line. Read it again when the line has its end"
            )
        time.sleep(_SETTLED / 5)


def _typed(place: str, name: str, columns: Mapping[str, Sequence[Any]], notes: Sequence[str]) -> Table:
    """Return a table of typed values; columns of text may still hold times and numbers."""
    where = Places("row", np.arange(len(next(iter(columns.values())))) + 1)
    numbers = {name: values for name, values in columns.items() if _all_numbers(values)}
    texts = {name: cells_of(values) for name, values in columns.items()}
    labelled = {name: values for name, values in columns.items() if _are_labels(values)}
    others = {name: cells for name, cells in texts.items() if name not in numbers and name not in labelled}
    read = _columns(others, where, "")
    read |= {name: text_column([cell or "" for cell in values]) for name, values in labelled.items()}
    read |= {
        name: Column(Kind.NUMBER, np.array(values, dtype=np.float64), texts[name], _infinite(values, where))
        for name, values in numbers.items()
    }
    return Table(place, name, {name: read[name] for name in columns if name in read}, tuple(notes))


def _are_labels(values: Sequence[Any]) -> bool:
    return isinstance(next((value for value in values if value is not None), None), Labelled)


def _all_numbers(values: Sequence[Any]) -> bool:
    return all(value is None or isinstance(value, (int, float, Decimal)) for value in values)


def _infinite(values: Sequence[Any], where: Sequence[str]) -> str | None:
    at = next((at for at, value in enumerate(values) if value in (np.inf, -np.inf)), None)
    return None if at is None else f"{where[at]}: {values[at]} is not finite; leave a missing cell empty"


def _columns(cells: Mapping[str, Sequence[str]], where: Sequence[str], separator: str) -> dict[str, Column]:
    """Return the columns as times, numbers, or text, according to their cells."""
    read = {name: read_times(column, where) for name, column in cells.items()}
    times = {name: column for name, column in read.items() if column is not None}
    cells, times = _with_clock(cells, times, where)
    others = {name: column for name, column in cells.items() if name not in times}
    year_first = any(column.cells[0][:4].isdecimal() for column in times.values())
    numbers = read_numbers(others, where, separator, year_first=year_first)
    typed = numbers | times
    return {name: typed[name] if name in typed else text_column(column) for name, column in cells.items()}


def _with_clock(
    cells: Mapping[str, Sequence[str]], times: dict[str, Column], where: Sequence[str]
) -> tuple[Mapping[str, Sequence[str]], dict[str, Column]]:
    """Return the columns with date and time of day joined, if they are in two columns.

    They belong together if dates repeat, and if both together do not repeat or are regular.
    """
    clocks = [name for name, column in cells.items() if all(map(is_clock, examples_of(column)))]
    if len(times) != 1 or len(clocks) != 1:
        return cells, times
    ((date, column),), (clock,) = times.items(), clocks
    days = len(set(column.cells) if column.doubt else np.unique(column.values.astype("datetime64[D]")))
    both = with_clock(column, cells[clock], where)
    if both is None or np.isnat(both.values).any() or days == len(where):
        return cells, times
    if len(np.unique(both.values)) < len(where) and regularity(both.values) < REGULAR:
        return cells, times
    others = {name: column for name, column in cells.items() if name != clock}
    return others, {date: replace(both, note=f"read together with {clock!r}")}
