"""Writes tables to files: CSV, Excel, JSON or Parquet, by the file's ending."""

from __future__ import annotations

import csv
import io
import json
from collections.abc import Callable, Mapping, Sequence
from datetime import datetime, time
from functools import partial
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path
from typing import Any, Final

from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.tables.dialect import PLAIN, Writing

Columns = Mapping[str, Sequence[Any]]
FOR_PEOPLE: Final = (".csv", ".xlsx")
ENDINGS: Final = (*FOR_PEOPLE, ".json", ".parquet")


def plain(columns: Columns, like: Writing = PLAIN) -> dict[str, list[Any]]:
    """Return the columns with times as text, in the format of the column of the same name in `like`.

    Otherwise they are in ISO 8601, without the time of day if all are at midnight.
    """
    return {name: _plain(name, values, like) for name, values in columns.items()}


def _plain(name: str, values: Sequence[Any], like: Writing) -> list[Any]:
    if not all(isinstance(value, datetime) for value in values):
        return list(values)
    if (written := like.times(name, values)) is not None:
        return [*written]
    texts = [value.isoformat() for value in values]
    daily = all(text.endswith("T00:00:00") for text in texts)
    return [text.removesuffix("T00:00:00") for text in texts] if daily else texts


def checked_ending(path: Path) -> Path:
    """Return the path; InvalidValueError: its ending is not one of `ENDINGS`."""
    if path.suffix.lower() not in ENDINGS:
        raise InvalidValueError(f"{path} must end in {', '.join(ENDINGS[:-1])} or {ENDINGS[-1]}")
    return path


def write_table(path: Path, columns: Columns, like: Writing = PLAIN) -> None:
    """Write a table; JSON holds one object per row, CSV has the format `like`.

    Raises:
        ConfigurationError: the file cannot be written, or no library for Parquet is installed.
        InvalidValueError: the ending is not known.
    """
    data = encode_table(checked_ending(path).suffix.lower(), columns, like)
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(data)
    except OSError as error:
        raise ConfigurationError(f"cannot write {path}: {error.strerror or error}") from error


def encode_table(ending: str, columns: Columns, like: Writing = PLAIN) -> bytes:
    """Return the bytes of a file with one of `ENDINGS`.

    Raises:
        ConfigurationError: no library for Parquet is installed.
    """
    encode: dict[str, Callable[[Columns], bytes]] = {
        ".csv": partial(_csv, like),
        ".xlsx": partial(_excel, like),
        ".json": _json,
        ".parquet": _parquet,
    }
    return encode[ending](columns)


def _csv(like: Writing, columns: Columns) -> bytes:
    text = io.StringIO(newline="")
    writer = csv.writer(text, delimiter=like.separator)
    writer.writerow(columns)
    for row in zip(*plain(columns, like).values(), strict=True):
        writer.writerow([like.number(value) if isinstance(value, float) else value for value in row])
    try:
        return text.getvalue().encode(like.encoding)
    except UnicodeEncodeError:  # a name from elsewhere has a letter that the table's encoding lacks
        return text.getvalue().encode("utf-8-sig")


def _excel(like: Writing, columns: Columns) -> bytes:
    from openpyxl import Workbook
    from openpyxl.cell import WriteOnlyCell

    book, file = Workbook(write_only=True), io.BytesIO()
    sheet = book.create_sheet()

    def cell(value: Any) -> Any:
        if not isinstance(value, str):
            return value
        text = WriteOnlyCell(sheet, value)
        text.data_type = "s"  # else a name such as =1+1 becomes a formula
        return text

    for row in (columns, *zip(*(_cells(values, like) for values in columns.values()), strict=True)):
        sheet.append([cell(value) for value in row])
    book.save(file)
    return file.getvalue()


def _cells(values: Sequence[Any], like: Writing) -> list[Any]:
    """Return a column as Excel shows it best: days without a time of day, numbers without needless digits."""
    if all(isinstance(value, datetime) and value.time() == time() for value in values):
        return [value.date() for value in values]
    return [like.rounded(value) if isinstance(value, float) else value for value in values]


def _json(columns: Columns) -> bytes:
    rows = zip(*plain(columns).values(), strict=True)
    return json.dumps([dict(zip(columns, row, strict=True)) for row in rows], indent=1).encode()


def _parquet(columns: Columns) -> bytes:
    import narwhals as nw

    installed = next((name for name in ("pyarrow", "polars") if find_spec(name)), None)
    if installed is None:
        raise ConfigurationError("to write Parquet: pip install pyarrow")
    file = io.BytesIO()
    nw.from_dict(columns, backend=import_module(installed)).write_parquet(file)
    return file.getvalue()
