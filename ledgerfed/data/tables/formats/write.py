"""Writes tables to files: CSV, Excel, JSON or Parquet, by the file's ending.

CSV and Excel are for people: text stays text there (`display.text`), and numbers are rounded. JSON and
Parquet hold names and numbers as they are. A time with an offset keeps it in CSV and JSON, is the time of its
local clock in Excel, and an instant in UTC in Parquet.
"""

from __future__ import annotations

import csv
import io
import json
from collections.abc import Callable, Mapping, Sequence
from datetime import UTC, datetime
from functools import cache, partial
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path
from typing import Any, Final

from ledgerfed.data.tables.dates.spellings import Spelling
from ledgerfed.data.tables.dates.time_formats import is_day
from ledgerfed.data.tables.formats.dialect import PLAIN, Writing
from ledgerfed.display.text import in_cell, is_formula, visible
from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.files import disk_full
from ledgerfed.limits import require_at_most
from ledgerfed.outputs import write_output

Columns = Mapping[str, Sequence[Any]]
FOR_PEOPLE: Final = (".csv", ".xlsx")
ENDINGS: Final = (*FOR_PEOPLE, ".json", ".parquet")
EXCEL_ROWS: Final = 1_048_575
"""The rows of a sheet below its column names."""


def plain(columns: Columns, like: Writing = PLAIN) -> dict[str, list[Any]]:
    """Return the columns with times as text, in the format of the column of the same name in `like`.

    Otherwise they are in ISO 8601 (`Writing.times`). For programs, pass `like.iso`.
    """
    return {
        name: [*like.times(name, values)] if _are_times(values) else list(values)
        for name, values in columns.items()
    }


def _are_times(values: Sequence[Any]) -> bool:
    return all(isinstance(value, datetime) for value in values)


def checked_ending(path: Path) -> Path:
    """Return the path; InvalidValueError: its ending is not one of `ENDINGS`."""
    if path.suffix.lower() not in ENDINGS:
        raise InvalidValueError(f"{path} must end in {', '.join(ENDINGS[:-1])} or {ENDINGS[-1]}")
    return path


def write_table(path: Path, columns: Columns, like: Writing = PLAIN) -> None:
    """Write a table; JSON holds one object per row, CSV has the format `like`.

    Only its owner may read a new file.

    Raises:
        ConfigurationError: the file cannot be written, or no library for Parquet is installed.
        InvalidValueError: the ending is not known, or a sheet cannot hold the rows.
    """
    data = encode_table(checked_ending(path).suffix.lower(), columns, like)
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        write_output(path, data)
    except OSError as error:
        reason = disk_full(error, path) or error.strerror or error
        raise ConfigurationError(f"cannot write {path}: {reason}") from error


def encode_table(ending: str, columns: Columns, like: Writing = PLAIN) -> bytes:
    """Return the bytes of a file with one of `ENDINGS`.

    Raises:
        ConfigurationError: no library for Parquet is installed.
        InvalidValueError: a sheet cannot hold the rows.
    """
    encode: dict[str, Callable[[Columns], bytes]] = {
        ".csv": partial(_csv, like),
        ".xlsx": partial(_excel, like),
        ".json": partial(_json, like.iso),
        ".parquet": _parquet,
    }
    return encode[ending](columns)


def _csv(like: Writing, columns: Columns) -> bytes:
    as_text = cache(in_cell)

    def cell(value: Any) -> Any:
        return (
            like.number(value)
            if isinstance(value, float)
            else as_text(value)
            if isinstance(value, str)
            else value
        )

    text = io.StringIO(newline="")
    writer = csv.writer(text, delimiter=like.separator)
    writer.writerow(map(cell, columns))
    writer.writerows(zip(*(map(cell, values) for values in plain(columns, like).values()), strict=True))
    try:
        return text.getvalue().encode(like.encoding)
    except UnicodeEncodeError:  # a name from elsewhere has a letter that the table's encoding lacks
        return text.getvalue().encode("utf-8-sig")


def _excel(like: Writing, columns: Columns) -> bytes:
    from openpyxl import Workbook
    from openpyxl.cell import WriteOnlyCell

    rows = max(map(len, columns.values()), default=0)
    require_at_most("the Excel sheet would have {} rows", rows, EXCEL_ROWS, "write .csv or .parquet")
    book, file = Workbook(write_only=True), io.BytesIO()
    sheet = book.create_sheet()

    def cell(value: Any) -> Any:
        if not isinstance(value, str):
            return value
        text = WriteOnlyCell(sheet, visible(value, keep="\n"))
        text.data_type = "s"  # else a name such as =1+1 becomes a formula
        if is_formula(value):
            text.quotePrefix = True  # and so it would after an edit
        return text

    for row in (columns, *zip(*(_cells(*column, like) for column in columns.items()), strict=True)):
        sheet.append([cell(value) for value in row])
    book.save(file)
    return file.getvalue()


def _cells(name: str, values: Sequence[Any], like: Writing) -> list[Any]:
    """Return a column as Excel shows it best: days without a time of day, numbers without needless digits.

    Excel knows no offsets, so times are those of the local clock.
    """
    if not _are_times(values):
        return [like.rounded(value) if isinstance(value, float) else value for value in values]
    if like.spelling is not Spelling.DATE:
        return [int(text) if text.isdigit() else text for text in like.times(name, values)]
    if all(map(is_day, values)):
        return [value.date() for value in values]
    return [value.replace(tzinfo=None) for value in values]


def _json(like: Writing, columns: Columns) -> bytes:
    rows = zip(*plain(columns, like).values(), strict=True)
    return json.dumps([dict(zip(columns, row, strict=True)) for row in rows], indent=1).encode()


def _parquet(columns: Columns) -> bytes:
    import narwhals as nw

    installed = next((name for name in ("pyarrow", "polars") if find_spec(name)), None)
    if installed is None:
        raise ConfigurationError("to write Parquet: pip install pyarrow")
    file = io.BytesIO()
    instants = {
        name: [time.astimezone(UTC) if time.tzinfo else time for time in values]
        for name, values in columns.items()
        if _are_times(values)
    }
    nw.from_dict({**columns, **instants}, backend=import_module(installed)).write_parquet(file)
    return file.getvalue()
