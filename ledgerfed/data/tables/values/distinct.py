"""Finds the few different cells among millions of rows, without hashing a text for each row.

The readers hold each text once, so equal cells are mostly one object, and a unit's rows stand together.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

import numpy as np
import numpy.typing as npt

_SAMPLE: Final = 4096
_Cells = npt.NDArray[Any]


def for_each(cells: _Cells, function: Callable[[_Cells], _Cells]) -> _Cells:
    """Return `function(cells)` [n], where equal cells have equal results, from a call on fewer cells.

    The function gets every different cell at least once, in the order of their first rows.
    """
    import pandas as pd

    if len(cells) <= _SAMPLE or cells.dtype.kind not in "Oiu":
        return function(cells)
    cells = np.ascontiguousarray(cells)
    # An array of objects holds their addresses, which are equal exactly where the objects are identical.
    keys = np.frombuffer(cells, np.intp) if cells.dtype.kind == "O" else cells
    changes = keys[1:] != keys[:-1]
    if 4 * np.count_nonzero(changes) < len(cells):
        starts = np.r_[0, np.flatnonzero(changes) + 1]
        return np.repeat(for_each(cells[starts], function), np.diff(starts, append=len(cells)))
    if keys is cells or 2 * len(pd.unique(keys[:_SAMPLE])) > _SAMPLE:
        return function(cells)
    codes, different = pd.factorize(keys, size_hint=_SAMPLE)
    first = np.searchsorted(np.maximum.accumulate(codes), np.arange(len(different)))
    found: _Cells = function(cells[first])[codes]
    return found
