"""Opens a pandas, polars or pyarrow frame, and reads its columns of names and numbers."""

from __future__ import annotations

import sys
from dataclasses import dataclass
from typing import Any, Final

import narwhals as nw
import numpy as np
from numpy.typing import NDArray

from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.layout.keys import row_names
from ledgerfed.errors import InvalidValueError

_NA_OF_R: Final = -(2**31)


@dataclass(frozen=True, slots=True)
class Columns:
    """The names of the columns that say which series a row is of, when, and how much.

    If several `keys` tell the series apart, the column `series` has the names made of them
    (`tables.layout.keys`).
    """

    series: str = "unique_id"
    time: str = "ds"
    target: str = "y"
    keys: tuple[str, ...] = ()

    @property
    def roles(self) -> tuple[str, ...]:
        """All of these columns."""
        return (self.series, self.time, self.target, *self.keys)


def opened(frame: Any) -> nw.DataFrame[Any]:
    """Return a pandas, polars or pyarrow frame with text as column names, as pandas may have numbers there.

    Raises:
        InvalidValueError: it is no such frame, has a column twice, or has R's NA as a number.
    """
    try:
        found: nw.DataFrame[Any] = nw.from_native(frame, eager_only=True)
        found = found.rename({name: str(name) for name in found.columns})
    except TypeError as error:
        raise InvalidValueError(
            f"a table is a pandas, polars or pyarrow frame, got {type(frame).__name__}"
        ) from error
    except nw.exceptions.DuplicateError as error:
        raise InvalidValueError("the table has two columns of one name; rename or drop one") from error
    for name in found.columns if "rpycall" in sys.modules else ():
        if found[name].dtype == nw.Int32 and (found[name] == _NA_OF_R).any():
            raise InvalidValueError(
                f"R's NA in the column {name!r} has arrived as {_NA_OF_R}; convert the frame after "
                "options(reticulate.pandas_use_nullable_dtypes = TRUE), or pass a file"
            )
    return found


def require_columns(table: nw.DataFrame[Any], **columns: str) -> None:
    """Raise InvalidValueError if a column is missing; `columns` has their names by the option for each."""
    for option, name in columns.items():
        if name not in table.columns:
            raise InvalidValueError(
                f"the table has no column {name!r}, only {', '.join(map(str, table.columns))}; "
                f"say which it is with {option}"
            )


def require_numbers(table: nw.DataFrame[Any], name: str) -> None:
    """Raise InvalidValueError unless a column holds numbers."""
    if not holds_numbers(table, name):
        raise InvalidValueError(f"the column {name!r} holds no numbers but {table[name].dtype}")


def holds_numbers(table: nw.DataFrame[Any], name: str) -> bool:
    """Return whether a column has numbers or booleans."""
    return bool(table[name].dtype.is_numeric() or table[name].dtype == nw.Boolean)


def holds_text(table: nw.DataFrame[Any], name: str) -> bool:
    """Return whether a column has strings, categories or other objects."""
    return table[name].dtype in (nw.String, nw.Object, nw.Categorical, nw.Enum)


def numbers_in(table: nw.DataFrame[Any], name: str) -> Floats:
    """Return a column as float64, NaN where it is missing or infinite."""
    values = np.array(table[name].cast(nw.Float64).to_numpy(), dtype=np.float64)
    values[~np.isfinite(values)] = np.nan
    return values


def names_in(table: nw.DataFrame[Any], *keys: str) -> NDArray[np.object_]:
    """Return the name of each row's series, made of the key columns; those that it lacks have any value."""
    return row_names([table[key] if key in table.columns else None for key in keys])
