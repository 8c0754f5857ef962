"""Recognises columns that mark days, such as holidays by their names, and turns them into 0 and 1."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats

HOLIDAYS: Final = ("holiday", "feiertag", "ferien", "férié", "vacances", "feriado", "festivo", "święt")
"""Parts of words for holidays. Other columns of text without future entries may be remarks on the past."""
_NO: Final = frozenset(
    {
        *("", "0", "-", "no", "n", "none", "false", "nee", "geen", "nein", "kein", "keine", "falsch"),
        *("non", "faux", "não", "falso", "nie", "nej", "ne", "nem", "ei"),
    }
)
"""What people write where there is no holiday, in small letters."""


def marks(cells: Iterable[object]) -> Floats:
    """Return 1 for each cell that says something, and 0 for an empty one and for `no`.

    Holidays are often given by name. In tables from several files a column may also hold numbers.
    """
    return np.array([float(_is_mark(cell)) for cell in cells])


def _is_mark(cell: object) -> bool:
    if isinstance(cell, str):
        return cell.strip().casefold() not in _NO
    return isinstance(cell, int | float) and cell == cell and cell != 0  # NaN is not itself


def are_marks(values: Floats) -> bool:
    """Return whether the result of `marks` is usable: at most half of the cells, but not none, have text."""
    return 0 < float(values.mean()) <= 0.5


def tells_of_holidays(name: str) -> bool:
    """Return whether a column's name means holidays, so that empty future rows mean that there are none."""
    return any(word in name.lower() for word in HOLIDAYS)


def counted(name: str) -> str:
    """Return a sentence on how a column of text is used."""
    return f"{name!r} counts as 1 where something stands in it but `no`, and as 0 elsewhere"


def is_flag(values: Floats) -> bool:
    """Return whether a column holds only 0 and 1."""
    return set(np.unique(values[~np.isnan(values)])) <= {0.0, 1.0}
