"""Ids, members and levels as text, so that 132539, 132539.0 and "132539" are the same and "007" stays."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Iterable
from decimal import Decimal
from typing import TYPE_CHECKING, Any, Final

import numpy as np
import numpy.typing as npt

from ledgerfed.data.series.arrays import Booleans
from ledgerfed.data.tables.values.distinct import for_each

if TYPE_CHECKING:
    import pandas as pd

Codes = npt.NDArray[np.intp]
_Texts = npt.NDArray[np.object_]
_WHOLE: Final = re.compile(r"(-?(?:0|[1-9][0-9]*))\.0+")
_NAMED: Final = 5


def label(value: object) -> str:
    """Return a cell as text, without surrounding spaces, and a whole number without decimals."""
    if type(value) is int:  # most ids
        return str(value)
    if isinstance(value, bytes):
        value = value.decode(errors="backslashreplace")
    if isinstance(value, float | np.floating | Decimal) and float(value).is_integer():
        return str(int(value))
    text = unicodedata.normalize("NFC", str(value).strip())
    return whole[1] if (whole := _WHOLE.fullmatch(text)) else text


def coded(column: pd.Series) -> tuple[Codes, _Texts]:
    """Return each cell's place among the different labels, and those; an empty cell has the label ""."""
    import pandas as pd

    names = np.empty(0, object)

    def places(cells: pd.Series | npt.NDArray[Any]) -> Codes:
        nonlocal names
        codes, different = pd.factorize(cells)
        merged, names = pd.factorize(np.array([*map(label, different.tolist()), ""], dtype=object))
        return np.asarray(merged[codes])

    is_plain = isinstance(column.dtype, np.dtype) and column.dtype.kind in "Oiu"
    codes = for_each(column.to_numpy(), places) if is_plain else places(column)
    return codes, names


def labels(column: pd.Series) -> _Texts:
    """Return the label of each cell, "" for an empty one."""
    codes, names = coded(column)
    return names[codes]


def positions(known: Iterable[str], wanted: _Texts) -> Codes:
    """Return the place of each wanted label among the `known` ones, which differ; -1 if it is not there."""
    import pandas as pd

    index = pd.Index(known, dtype=object)
    return for_each(np.asarray(wanted, object), lambda some: index.get_indexer(pd.Index(some, dtype=object)))


def among(known: Iterable[str], wanted: _Texts) -> Booleans:
    """Return whether each wanted label is one of the `known` ones, which differ."""
    return for_each(wanted, lambda some: positions(known, some) >= 0)


def listed(names: Iterable[object]) -> str:
    """Return the first few names for a message, and how many others there are."""
    quoted = [repr(name) for name in names]
    more = f" and {len(quoted) - _NAMED} more" if len(quoted) > _NAMED else ""
    return ", ".join(quoted[:_NAMED]) + more if quoted else "nothing"


def counted(count: int, noun: str) -> str:
    """Return such as "1 row" or "2,500 rows"."""
    return f"{count:,} {noun}{'' if count == 1 else 's'}"
