"""Reads Parquet files, and long text files without irregularities, column by column.

`tables.read` makes Python objects of every cell, which takes a minute and gigabytes for the millions of rows
of a modality. It still decides the dialect, from a file's first lines, and reads every file that is in doubt.
"""

from __future__ import annotations

import io
import re
import warnings
from collections.abc import Callable, Collection, Iterable
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import numpy as np

from ledgerfed.data.modalities.cells import has_stand_ins
from ledgerfed.data.tables.delimited import TextTable, read_text
from ledgerfed.data.tables.numbers import MISSING, read_numbers
from ledgerfed.data.tables.table import UNNAMED
from ledgerfed.data.tables.times import is_clock, is_time
from ledgerfed.errors import InvalidValueError

if TYPE_CHECKING:
    import pandas as pd

HEAD: Final = 1 << 15
"""So many bytes show the dialect; a file that is no longer is left to `tables.read`."""
_CODE: Final = re.compile(r"0\d+|[A-Za-z]+")
_NO_NUMBER: Final = sorted(
    {spelled for word in MISSING for spelled in (word, word.upper(), word.title())} | {"NaN"}
)


def has_codes(cells: Iterable[str]) -> bool:
    """Return whether cells that count as numbers may be the levels of a category, such as 007 or yes."""
    return any(_CODE.fullmatch(cell) and cell.lower() not in MISSING for cell in set(cells))


def read_parquet(path: Path) -> Any:
    """Return a pandas frame, or without pyarrow a polars frame; InvalidValueError: it cannot be read."""
    import narwhals as nw

    if not find_spec("pyarrow") and not find_spec("polars"):
        raise InvalidValueError(f"{path} is a Parquet file; to read it: pip install pyarrow")
    try:
        return (
            _by_column(path)
            if find_spec("pyarrow")
            else nw.read_parquet(str(path), backend="polars").to_native()
        )
    except Exception as error:
        reason = str(error).partition("\n")[0]
        raise InvalidValueError(f"{path} cannot be read as Parquet, or is being written: {reason}") from error


def read_regular(
    path: Path, texts: Callable[[Collection[str]], Collection[str | None]]
) -> pd.DataFrame | None:
    """Return a long text table; None if it is short, or anything in it calls for a note or an error.

    `texts` picks from the column names those that stay text.
    """
    try:
        if path.stat().st_size <= HEAD:
            return None
        data = path.read_bytes()
        head = read_text(str(path), data[: data.rfind(b"\n", 0, HEAD) + 1])
        if not data.endswith(b"\n") or b"\0" in data or not _is_regular(head):
            return None
        numbers, decimal = _numbers(head, texts(head.columns))
        if decimal is None:
            return None
        try:
            return _parsed(data, head, numbers, decimal)
        except ValueError:  # a word among numbers: whoever uses the column judges it
            return _parsed(data, head, (), decimal) if decimal == "." else None
    except (OSError, ValueError, Warning):
        return None


def _by_column(path: Path) -> pd.DataFrame:
    """Return a Parquet file with each different text held once."""
    import pandas as pd
    import pyarrow as pa
    import pyarrow.parquet as pq

    schema, columns = pq.read_schema(path), {}
    texts = [field.name for field in schema if field.type in (pa.string(), pa.large_string())]
    with pq.ParquetFile(path, read_dictionary=texts) as file:
        for name in schema.names:
            column = file.read([name], use_threads=False).column(0).to_pandas(use_threads=False)
            unnamed = re.sub(r"^__index_level_(\d+)__$", rf"{UNNAMED} \1", name)
            columns[unnamed] = _objects(column) if name in texts else column
            pa.default_memory_pool().release_unused()
    return pd.DataFrame(columns, copy=False)


def _objects(column: pd.Series) -> pd.Series:
    """Return a categorical column as text without surrounding spaces, None for an empty cell."""
    import pandas as pd

    texts = np.array([*(text.strip() or None for text in column.cat.categories.tolist()), None], dtype=object)
    return pd.Series(texts[column.cat.codes.to_numpy()], dtype=object, copy=False)


def _is_regular(head: TextTable) -> bool:
    """Return whether the names stand in the first line, and no column is a time of day beside a date."""
    clocks = any(all(map(is_clock, cells)) for cells in head.columns.values())
    return head.lines[0] == 2 and head.encoding.startswith("utf-8") and not head.notes and not clocks


def _numbers(head: TextTable, texts: Collection[str | None]) -> tuple[list[str], str | None]:
    """Return the columns that hold numbers beyond doubt, and their decimal sign, None if it is in doubt."""
    others = {name: cells for name, cells in head.columns.items() if not all(map(is_time, cells))}
    read = read_numbers(others, ["the head"] * len(head.lines), head.separator, year_first=False)
    signs = {column.decimal for column in read.values()} or {"."}
    if len(signs) > 1 or any(column.note for column in read.values()):
        return [], None
    measured = (column for name, column in read.items() if name not in texts)
    if signs != {"."} and any(has_stand_ins(column.cells) for column in measured):
        return [], None  # as text, the column would lose the file's decimal sign
    sure = [
        n for n, column in read.items() if n not in texts and not column.doubt and not has_codes(column.cells)
    ]
    return sure, signs.pop()


def _parsed(data: bytes, head: TextTable, numbers: Collection[str], decimal: str) -> pd.DataFrame | None:
    import pandas as pd

    with warnings.catch_warnings(action="error", category=pd.errors.ParserWarning):
        frame = pd.read_csv(
            io.BytesIO(data),
            sep=head.separator,
            decimal=decimal,
            header=0,
            names=list(head.columns),
            index_col=False,
            dtype={name: np.float64 if name in numbers else object for name in head.columns},
            keep_default_na=False,
            na_values={name: _NO_NUMBER if name in numbers else [""] for name in head.columns},
            skipinitialspace=head.separator != "\t",
        )
    quoted = 0
    for name in (name for name in head.columns if name not in numbers):
        codes, texts = pd.factorize(frame[name])
        quoted += int(np.array([*(text.count(head.separator) for text in texts), 0])[codes].sum())
        frame[name] = _objects(pd.Series(pd.Categorical.from_codes(codes, texts)))
    # pandas fills a short row with empty cells, and would take a row of totals for a unit.
    complete = data.count(head.separator.encode()) - quoted == (len(frame) + 1) * (len(head.columns) - 1)
    ends_alike = all(pd.notna(frame[name].iloc[-1]) for name, cells in head.columns.items() if all(cells))
    return frame if complete and ends_alike else None
