"""Reads a Parquet file as a frame, column by column, so that millions of rows take little memory."""

from __future__ import annotations

import re
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING, Any

import numpy as np

from ledgerfed.data.tables.table import UNNAMED
from ledgerfed.errors import InvalidValueError

if TYPE_CHECKING:
    import pandas as pd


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
            column = column.dt.to_timestamp() if isinstance(column.dtype, pd.PeriodDtype) else column
            unnamed = re.sub(r"^__index_level_(\d+)__$", rf"{UNNAMED} \1", name)
            columns[unnamed] = _objects(column) if name in texts else column
            pa.default_memory_pool().release_unused()
    return pd.DataFrame(columns, copy=False)


def _objects(column: pd.Series) -> pd.Series:
    """Return a categorical column as text without surrounding spaces, None for an empty cell."""
    import pandas as pd

    texts = np.array([*(text.strip() or None for text in column.cat.categories.tolist()), None], dtype=object)
    return pd.Series(texts[column.cat.codes.to_numpy()], dtype=object, copy=False)
