"""Opens a user's table, from a frame, a file or a database, as a pandas frame."""

from __future__ import annotations

import os
import re
from collections.abc import Collection, Iterable
from dataclasses import dataclass
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, TypeAlias

import numpy as np

from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.modalities.clocks import Times, read_clock
from ledgerfed.modalities.encoder import Clock
from ledgerfed.modalities.labels import listed
from ledgerfed.tables.read import PARQUET, read_table
from ledgerfed.tables.table import Column, Kind

if TYPE_CHECKING:
    import pandas as pd
    from narwhals.typing import IntoDataFrame

Data: TypeAlias = "pd.DataFrame | IntoDataFrame | str | Path"
"""A pandas, polars or pyarrow frame, the path of a file, or the URL of a database."""
_CODE: Final = re.compile(r"0\d+|[A-Za-z]+")
"""Cells that are read as numbers, but may be levels of a category: 007, yes."""


@dataclass(frozen=True, slots=True, eq=False)
class Source:
    """A table with text as column names, and rows numbered from 0; `origin` names it in messages."""

    origin: str
    frame: pd.DataFrame
    folder: Path = Path()
    notes: tuple[str, ...] = ()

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
        return read_clock(self.frame[found], f"{self.origin}, {found!r}")


def find_name(names: Iterable[str], name: str) -> str | None:
    """Return `name` if it is there, else the only one that differs in case, spaces or underscores alone."""
    alike = [other for other in names if plain(other) == plain(name)]
    return name if name in alike else alike[0] if len(alike) == 1 else None


def plain(name: str) -> str:
    """Return a name without the differences that `find_name` ignores."""
    return re.sub(r"[\s_]+", "_", name.strip().casefold())


def open_source(
    name: str, data: Data, texts: Collection[str | None], time_col: str, query: str | None = None
) -> Source:
    """Return a table. `name` is what a frame is called in messages, and a database's table without `query`.

    In a file, the columns `texts` stay text whatever they look like.
    Raises:
        NotFoundError: there is no such file.
        InvalidValueError: it is no table, or has no rows.
    """
    if not isinstance(data, str | os.PathLike):
        return _checked(Source(f"the table {name!r}", _pandas(name, data)), {*texts, time_col})
    place = os.fspath(data)
    if "://" in place:
        return _read(place, query or name, Path(), texts, time_col)
    path = Path(place).expanduser()
    if path.suffix.lower() in PARQUET and path.exists() and query is None:
        return _checked(Source(place, _parquet(path), path.parent), {*texts, time_col})
    return _read(str(path), query, path.parent, texts, time_col)


def _checked(source: Source, keys: Collection[str | None]) -> Source:
    """Return the table with its named index as columns, unless it is empty or ambiguous."""
    frame = source.frame
    indexed = [name for name in frame.index.names if name and name in keys and name not in frame.columns]
    frame = (frame.reset_index(indexed) if indexed else frame).reset_index(drop=True)
    frame.columns = [str(name) for name in frame.columns]
    if frame.columns.has_duplicates:
        twice = frame.columns[frame.columns.duplicated()][0]
        raise InvalidValueError(f"{source.origin} has two columns {twice!r}; rename one of them")
    if not len(frame):
        raise InvalidValueError(f"{source.origin} has no rows; fill it, or leave it out")
    return Source(source.origin, frame, source.folder, source.notes)


def _pandas(name: str, data: Any) -> pd.DataFrame:
    import narwhals as nw
    import pandas as pd

    if isinstance(data, pd.DataFrame):
        return data
    try:
        frame = nw.from_native(data, eager_only=True)
    except TypeError as error:
        raise InvalidValueError(
            f"{name!r} is a pandas, polars or pyarrow frame, or a file's path; got {type(data).__name__}"
        ) from error
    if find_spec("pyarrow"):
        return frame.to_pandas()
    columns = {column.name: pd.Series(column.to_numpy()) for column in frame.iter_columns()}
    zones = {n: kind.time_zone for n, kind in frame.schema.items() if isinstance(kind, nw.Datetime)}
    zoned = {n: columns[n].dt.tz_localize("UTC").dt.tz_convert(zone) for n, zone in zones.items() if zone}
    return pd.DataFrame(columns | zoned)


def _parquet(path: Path) -> pd.DataFrame:
    """Return a Parquet file column by column: `read_table` would make a Python object of each cell."""
    import narwhals as nw

    if not find_spec("pyarrow") and not find_spec("polars"):
        raise InvalidValueError(f"{path} is a Parquet file; to read it: pip install pyarrow")
    try:
        found = nw.read_parquet(str(path), backend="pyarrow" if find_spec("pyarrow") else "polars")
        return _pandas(path.stem, found.to_native())
    except Exception as error:
        reason = str(error).partition("\n")[0]
        raise InvalidValueError(f"{path} cannot be read as Parquet, or is being written: {reason}") from error


def _read(
    place: str, query: str | None, folder: Path, texts: Collection[str | None], time_col: str
) -> Source:
    import pandas as pd

    table = read_table(place, query)
    kept = {find_name(table.columns, name) for name in texts if name}
    time = find_name(table.columns, time_col)
    cells = {
        name for name, c in table.columns.items() if name in kept or (name == time and c.kind is Kind.TIME)
    }
    columns = {name: _cells(c) if name in cells else _typed(c) for name, c in table.columns.items()}
    notes = table.notes_on(name for name in columns if name not in cells)
    return Source(table.place, pd.DataFrame(columns), folder, (*table.notes, *notes))


def _typed(column: Column) -> pd.Series:
    """Return a column's numbers or times; if they are in doubt, its text, for whoever uses it to judge."""
    import pandas as pd

    if column.kind is Kind.TEXT or column.doubt or any(map(_CODE.fullmatch, set(column.cells))):
        return _cells(column)
    return pd.Series(column.values)


def _cells(column: Column) -> pd.Series:
    import pandas as pd

    return pd.Series([cell or None for cell in column.cells], dtype=object)
