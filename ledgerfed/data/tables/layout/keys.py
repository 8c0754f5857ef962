"""Names a series that several key columns tell apart, such as `north / tea`; no two keys share a name."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Any, Final

import narwhals as nw
import numpy as np
from numpy.typing import NDArray

from ledgerfed.data.series.arrays import Integers
from ledgerfed.data.tables.table import JOIN

type Cells = Sequence[object] | nw.Series[Any]
_ANY: Final = "\\*"
"""Stands for a key that a table lacks. No value is written so, since its backslashes are doubled."""
_PART: Final = re.compile(rf"((?:\\.|[^\\])*?){JOIN}", re.DOTALL)
_ESCAPED: Final = re.compile(r"\\|(?<![^ ])/(?![^ ])")
"""A backslash, and a slash that could be taken for the one between two keys."""


def key_name(parts: Sequence[str | None]) -> str:
    """Return the name for the values of some key columns; None stands for any value."""
    if len(parts) == 1 and parts[0] is not None:
        return parts[0]
    return JOIN.join(_ANY if part is None else _ESCAPED.sub(r"\\\g<0>", part) for part in parts)


def key_parts(name: str) -> tuple[str, ...]:
    """Return the values of the several key columns from which `key_name` made a name."""
    return tuple(re.sub(r"\\(.)", r"\1", part, flags=re.DOTALL) for part in _PART.findall(name + JOIN))


def named_like(name: str, other: str) -> str:
    """Return a name without the keys for which the `other` has any value."""
    own, others = _PART.findall(name + JOIN), _PART.findall(other + JOIN)
    if len(own) != len(others) or _ANY not in others:
        return name
    return JOIN.join(_ANY if theirs == _ANY else part for part, theirs in zip(own, others, strict=True))


def distinct(cells: Cells) -> tuple[Integers, list[Any]]:
    """Return the number of each cell's value, int64 [n], and the different values, missing ones included."""
    import pandas as pd

    if isinstance(cells, nw.Series):
        if cells.implementation.is_pandas():
            codes, values = pd.factorize(cells.to_native(), use_na_sentinel=False)
            return codes, values.tolist()
        cells = cells.to_list()
    codes, _ = pd.factorize(np.fromiter(cells, object, len(cells)), use_na_sentinel=False)
    first = np.zeros(codes.max(initial=-1) + 1, np.int64)
    first[codes[::-1]] = np.arange(len(codes))[::-1]
    return codes, [cells[row] for row in first.tolist()]


def row_names(columns: Sequence[Cells | None]) -> NDArray[np.object_]:
    """Return the name of each row's series from its key columns; None is a column that the table lacks."""
    coded = [None if cells is None else distinct(cells) for cells in columns]
    if len(coded) == 1 and coded[0] is not None:
        return np.asarray(np.array([str(value) for value in coded[0][1]], dtype=object)[coded[0][0]])
    keys = np.zeros(1, np.int64)
    for codes, values in filter(None, coded):
        _, first, keys = np.unique(keys * len(values) + codes, return_index=True, return_inverse=True)
    names = [key_name([column and str(column[1][column[0][row]]) for column in coded]) for row in first]
    return np.asarray(np.array(names, dtype=object)[keys])
