"""Reads the columns of a Parquet file with pyarrow or polars, whichever is installed.

The limits are checked on the file's metadata, before any column is unpacked. Polars does not show the sizes
in it, so there the texts are first measured in batches.
"""

from __future__ import annotations

import json
import re
from importlib.util import find_spec
from pathlib import Path
from typing import Any, Final

from ledgerfed.data.tables.formats.sheets import require_shape, require_size
from ledgerfed.data.tables.table import UNNAMED
from ledgerfed.errors import InvalidValueError, LedgerFedError

PARQUET: Final = (".parquet", ".pq")


def read_columns(path: Path, *, series: bool) -> dict[str, list[Any]]:
    """Return the values of each column; `series` says that they are a table of series.

    Raises:
        InvalidValueError: the file cannot be read, or is too large.
    """
    if not find_spec("pyarrow") and not find_spec("polars"):
        raise InvalidValueError(f"{path} is a Parquet file; to read it: pip install pyarrow")
    require_size(str(path), path.stat().st_size)
    try:
        columns = _by_pyarrow(path, series) if find_spec("pyarrow") else _by_polars(path, series)
    except LedgerFedError:
        raise
    except Exception as error:
        reason = str(error).partition("\n")[0]
        raise InvalidValueError(f"{path} cannot be read as Parquet, or is being written: {reason}") from error
    # So pandas saves row labels that have no name.
    return {re.sub(r"^__index_level_(\d+)__$", rf"{UNNAMED} \1", name): columns[name] for name in columns}


def _by_pyarrow(path: Path, series: bool) -> dict[str, list[Any]]:
    import pyarrow as pa
    import pyarrow.parquet as pq

    metadata = pq.read_metadata(path)
    require_shape(str(path), metadata.num_rows, metadata.num_columns, series=series)
    groups = map(metadata.row_group, range(metadata.num_row_groups))
    require_size(str(path), sum(group.total_byte_size for group in groups))
    texts = [field.name for field in pq.read_schema(path) if field.type in (pa.string(), pa.large_string())]
    with pq.ParquetFile(path, read_dictionary=texts) as file:
        table = file.read(use_threads=False)
    names = table.column_names
    columns = {name: [value for part in table[name].chunks for value in _shared(part)] for name in names}
    return _with_periods(columns, (metadata.metadata or {}).get(b"pandas"))


def _with_periods(columns: dict[str, list[Any]], of_pandas: str | bytes | None) -> dict[str, list[Any]]:
    """Return the columns with the starts of pandas' periods, which it stores as their numbers."""
    import pandas as pd

    for column in json.loads(of_pandas)["columns"] if of_pandas else ():
        name, period = column.get("field_name"), re.fullmatch(r"period\[(.+)]", column["numpy_type"])
        if period and name in columns:
            numbers = [pd.NaT.value if number is None else number for number in columns[name]]
            starts = pd.PeriodIndex.from_ordinals(numbers, freq=period[1]).to_timestamp()
            columns[name] = starts.to_numpy("datetime64[s]").tolist()
    return columns


def _shared(part: Any) -> list[Any]:
    """Return the values of a pyarrow array, with one object for those that are equal."""
    import pyarrow as pa

    part = (
        part.storage
        if isinstance(part, pa.ExtensionArray) and pa.types.is_integer(part.storage.type)
        else part
    )
    if pa.types.is_nested(part.type) or pa.types.is_null(part.type):
        return list(part.to_pylist())
    encoded = part.dictionary_encode()
    values = [*encoded.dictionary.to_pylist(), None]
    codes = encoded.indices.cast(pa.int64()).fill_null(-1)
    return list(map(values.__getitem__, codes.to_numpy().tolist()))


def _by_polars(path: Path, series: bool) -> dict[str, list[Any]]:
    import polars as pl

    found = pl.scan_parquet(path, glob=False)
    require_shape(
        str(path), found.select(pl.len()).collect().item(), len(found.collect_schema()), series=series
    )
    texts = pl.col(pl.String, pl.Binary).cast(pl.Binary).bin.size().cast(pl.Int64).sum()
    sizes = found.select(texts).collect(engine="streaming")
    require_size(str(path), sum(map(sum, sizes.rows())))
    table = found.collect()
    require_size(str(path), int(table.estimated_size()))
    return _with_periods(table.to_dict(as_series=False), pl.read_parquet_metadata(path).get("pandas"))
