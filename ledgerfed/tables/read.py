"""Reads tables from files (text, Excel, Parquet) and databases.

A file may be written to while it is read, so one that ends within a line is incomplete. Then the reader waits
a moment, and if the line stays incomplete, the error says to read the file again.
"""

from __future__ import annotations

import datetime
import re
import time
from collections.abc import Mapping, Sequence
from dataclasses import replace
from decimal import Decimal
from functools import lru_cache
from importlib.util import find_spec
from pathlib import Path
from typing import Any, Final

import numpy as np

from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.tables.delimited import Row, TextTable, read_rows, read_text
from ledgerfed.tables.dialect import DIGITS, PLAIN, Writing
from ledgerfed.tables.numbers import Exact, read_numbers
from ledgerfed.tables.table import UNNAMED, Column, Kind, Table
from ledgerfed.tables.times import REGULAR, is_clock, read_times, regularity

PARQUET: Final = (".parquet", ".pq")
EXCEL: Final = (".xlsx", ".xlsm")
_DAY_WITH_DOTS: Final = re.compile(r"\d{1,2}\.\d{1,2}\.\d{2}")
_SWISS: Final = re.compile(r"-?\d{1,3}(['’]\d{3})+")
_SETTLED, _PATIENCE = 0.5, 3.0
"""A file that ends within a line must be unchanged for so many seconds; how long to wait for that."""
_BLOCK: Final = 4096
"""Programs that buffer their output write it in multiples of this, regardless of line ends."""


def read_table(place: str, query: str | None = None, *, sheet: str | None = None) -> Table:
    """Return the table at a path, or a database's answer to a query.

    Raises:
        NotFoundError: there is no such file.
        InvalidValueError: not a table, or still being written; the message names the line and the remedy.
    """
    if "://" in place:
        from ledgerfed.tables.sql import run_query

        return _typed(*run_query(place, query))
    path = Path(place)
    if query is not None:
        raise InvalidValueError(f"{place} is a file; a query needs the URL of a database")
    if not path.is_file():
        raise NotFoundError(f"there is no table {place}")
    if path.suffix.lower() in PARQUET:
        return _typed(place, path.stem, _parquet(path))
    if path.suffix.lower() in EXCEL:
        rows, notes = _first_sheet(path, sheet)
        found = read_rows(place, rows)
        return Table(place, path.stem, _read(found), (*notes, *found.notes))
    return _from_text(place, path.stem, _whole(path))


def read_dated(
    place: str,
    query: str | None = None,
    *,
    sheet: str | None = None,
    time: str | None = None,
    named: Sequence[str | None] = (),
) -> Table:
    """Return a table of series; `time` and `named` are what the user said of times, target and series."""
    return read_table(place, query, sheet=sheet)


def files_of(place: str) -> list[Path]:
    """Return the files that `read_table` reads for a place; none for a database on a server."""
    if "://" not in place:
        return [Path(place)]
    from ledgerfed.tables.sql import sqlite_files

    return sqlite_files(place)


def written_like(
    place: str, target: str | None = None, *, sheet: str | None = None, time: str | None = None
) -> Writing:
    """Return the format of a text table, and of the numbers in its column `target`.

    Its decimal sign is the one that `read_table` found. Where no number shows one, it is that of the
    spreadsheets that write such tables. For a database, or none, that is plain CSV; for another kind of
    file, too, with as many decimals as its numbers have.
    """
    path = Path(place)
    if "://" in place or not path.is_file():
        return PLAIN
    if path.suffix.lower() in (*PARQUET, *EXCEL):
        return replace(PLAIN, decimals=_decimals(read_table(place, sheet=sheet), target))
    try:
        table = read_text(place, path.read_bytes())
    except (OSError, InvalidValueError):
        return PLAIN
    numbers = {n: c for n, c in _read(table).items() if c.kind is Kind.NUMBER and not c.empty}
    numbers = {target: numbers[target]} if target in numbers else numbers
    signs = [column.decimal for column in numbers.values() if column.decimal is not None]
    decimal = signs[0] if signs else _likely_decimal(table)
    places = [len(cell.partition(decimal)[2]) for column in numbers.values() for cell in column.cells]
    return Writing(table.separator, decimal, table.columns, table.encoding, max(places, default=None))


def _decimals(table: Table, target: str | None) -> int | None:
    """Return the most digits that a number of a column has after its decimal point, at most six."""
    column = None if target is None else table.columns.get(target)
    if column is None or column.kind is not Kind.NUMBER or column.empty:
        return None
    values = column.values[~np.isnan(column.values)]
    return next((n for n in range(DIGITS) if np.allclose(values, np.round(values, n), 1e-12, 0)), DIGITS)


def _likely_decimal(table: TextTable) -> str:
    """Return a comma beside semicolons or days such as 31.12.2026, but a point where thousands are 1'000."""
    cells = [cell for column in table.columns.values() for cell in column]
    european = table.separator == ";" or any(map(_DAY_WITH_DOTS.match, cells))
    return "," if european and not any(map(_SWISS.fullmatch, cells)) else "."


@lru_cache(maxsize=1)
def _from_text(place: str, name: str, data: bytes) -> Table:
    """Return the table in a text file; cached, as a node reads its file often and it seldom changes."""
    text = read_text(place, data)
    return Table(place, name, _read(text), text.notes)


def _read(text: TextTable) -> dict[str, Column]:
    return _columns(text.columns, [f"line {line}" for line in text.lines], text.separator)


def _whole(path: Path) -> bytes:
    """Return the bytes of a file once no program is writing to it."""
    deadline = time.monotonic() + _PATIENCE
    while True:
        try:
            before = path.stat()
            data = path.read_bytes()
            after = path.stat()
        except OSError as error:
            raise InvalidValueError(f"{path} cannot be read: {error.strerror or error}") from error
        same_file = (before.st_ino, before.st_mtime_ns) == (after.st_ino, after.st_mtime_ns)
        resting = same_file and len(data) == after.st_size
        ended = not data or data.rstrip(b"\0")[-1:] in (b"\n", b"\r")
        age = time.time() - after.st_mtime
        settled = resting and not 0 <= age < _SETTLED
        if (resting and ended) or (settled and len(data) % _BLOCK):
            return data
        if settled or time.monotonic() >= deadline:
            raise InvalidValueError(
                f"{path} is being written: it ends within a line. Read it again when the line has its end"
            )
        time.sleep(_SETTLED / 5)


def _first_sheet(path: Path, name: str | None) -> tuple[list[Row], list[str]]:
    """Return the rows of an Excel file's first sheet, and a note if others hold something, too."""
    from openpyxl import load_workbook

    try:
        book = load_workbook(path, read_only=True, data_only=True)
        first, *others = book.worksheets if name is None else [book[name]]
        rows = [[_cell(value) for value in row] for row in first.iter_rows(values_only=True)]
        unread = [sheet.title for sheet in others if any(map(any, sheet.iter_rows(values_only=True)))]
    except Exception as error:
        reason = str(error).partition("\n")[0]
        raise InvalidValueError(f"{path} cannot be read as Excel, or is being written: {reason}") from error
    notes = [f"{path}: only the sheet {first.title!r} is read, not {', '.join(unread)}"] if unread else []
    return [(line, cells) for line, cells in enumerate(rows, start=1) if any(cells)], notes


def _parquet(path: Path) -> dict[str, list[Any]]:
    """Return the columns of a Parquet file, read by pyarrow or polars, whichever is installed."""
    import narwhals as nw

    if not find_spec("pyarrow") and not find_spec("polars"):
        raise InvalidValueError(f"{path} is a Parquet file; to read it: pip install pyarrow")
    try:
        found = nw.read_parquet(str(path), backend="pyarrow" if find_spec("pyarrow") else "polars")
        columns = found.to_dict(as_series=False)
    except Exception as error:
        reason = str(error).partition("\n")[0]
        raise InvalidValueError(f"{path} cannot be read as Parquet, or is being written: {reason}") from error
    # So pandas saves row labels that have no name.
    return {re.sub(r"^__index_level_(\d+)__$", rf"{UNNAMED} \1", name): columns[name] for name in columns}


def _typed(place: str, name: str, columns: Mapping[str, Sequence[Any]]) -> Table:
    """Return a table of typed values; columns of text may still hold times and numbers."""
    rows = len(next(iter(columns.values()), ()))
    if not rows:
        raise InvalidValueError(f"{place} holds no rows")
    where = [f"row {row + 1}" for row in range(rows)]
    numbers = {name: values for name, values in columns.items() if _all_numbers(values)}
    texts = {name: [_cell(value) for value in values] for name, values in columns.items()}
    read = _columns({name: cells for name, cells in texts.items() if name not in numbers}, where, "")
    read |= {
        name: Column(Kind.NUMBER, np.array(values, dtype=np.float64), texts[name], _infinite(values, where))
        for name, values in numbers.items()
    }
    return Table(place, name, {name: read[name] for name in columns if name in read})


def _all_numbers(values: Sequence[Any]) -> bool:
    return all(value is None or isinstance(value, (int, float, Decimal)) for value in values)


def _infinite(values: Sequence[Any], where: Sequence[str]) -> str | None:
    at = next((at for at, value in enumerate(values) if value in (np.inf, -np.inf)), None)
    return None if at is None else f"{where[at]}: {values[at]} is not finite; leave a missing cell empty"


def _cell(value: Any) -> str:
    if value is None or value != value:  # NaN and NaT
        return ""
    if isinstance(value, (datetime.date, datetime.datetime)):
        return value.isoformat()
    text = str(value).strip()
    return Exact(text) if isinstance(value, float) else text


def _columns(cells: Mapping[str, Sequence[str]], where: Sequence[str], separator: str) -> dict[str, Column]:
    """Return the columns as times, numbers, or text, according to their cells."""
    read = {name: read_times(column, where) for name, column in cells.items()}
    times = {name: column for name, column in read.items() if column is not None}
    cells, times = _with_clock(cells, times, where)
    others = {name: column for name, column in cells.items() if name not in times}
    year_first = any(column.cells[0][:4].isdecimal() for column in times.values())
    numbers = read_numbers(others, where, separator, year_first=year_first)
    texts = {n: Column(Kind.TEXT, np.array(c, dtype=object), c) for n, c in cells.items()}
    return texts | numbers | times


def _with_clock(
    cells: Mapping[str, Sequence[str]], times: dict[str, Column], where: Sequence[str]
) -> tuple[Mapping[str, Sequence[str]], dict[str, Column]]:
    """Return the columns with date and time of day joined, if they are in two columns.

    They belong together if dates repeat, and if both together do not repeat or are regular.
    """
    clocks = [name for name, column in cells.items() if all(map(is_clock, column))]
    if len(times) != 1 or len(clocks) != 1:
        return cells, times
    ((date, column),), (clock,) = times.items(), clocks
    days = column.cells if column.doubt else np.datetime_as_string(column.values, unit="D").tolist()
    both = read_times([f"{day} {hour}" for day, hour in zip(days, cells[clock], strict=True)], where)
    if both is None or both.doubt or len(set(days)) == len(days):
        return cells, times
    if len(np.unique(both.values)) < len(days) and regularity(both.values) < REGULAR:
        return cells, times
    others = {name: column for name, column in cells.items() if name != clock}
    return others, {date: replace(both, note=f"read together with {clock!r}")}
