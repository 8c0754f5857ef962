"""Counts and grades with an open end, such as 0, 1, 2, 3+, as numbers.

Rules:
- among numbers, `3+` and `3 or more` are limits as `>=3` is, and count as 3;
- an attribute whose few levels are whole numbers and such ends is ordered. Its `<1` counts as 0 and its `>3`
  as 4, so that they stay apart from the levels 1 and 3;
- the founder's table decides which attributes are ordered, and the setting `ordered` pins them. From then on
  a cell is read by itself.

Internal: it may change in any release.
"""

from __future__ import annotations

import re
from dataclasses import replace
from typing import TYPE_CHECKING, Final

import numpy as np

from ledgerfed.data.modalities.cells import OPEN_END, Cells, open_end

if TYPE_CHECKING:
    from ledgerfed.data.modalities.encoder import Texts
    from ledgerfed.data.series.arrays import Floats

_STRICT: Final = re.compile(r"([<>＜＞])\s*[0-9]+")
_CLASS: Final = re.compile(r"\d+\s*(?:-|–|to)\s*\d+|none", re.IGNORECASE)
_HIGHEST: Final = 12
"""Higher numbers beside a limit are measurements, such as ages up to >89."""


def with_open_ends(cells: Cells) -> Cells:
    """Return the cells with their open ends read as limits."""
    if cells.texts is None or cells.limits is None or not (unread := cells.unread()).any():
        return cells
    ends = np.full(len(unread), np.nan)
    ends[unread] = [*map(open_end, cells.texts[unread])]
    if not (is_end := ~np.isnan(ends)).any():
        return cells
    numbers = np.where(is_end[cells.codes], ends[cells.codes], cells.numbers)
    return replace(cells, numbers=numbers, limits=cells.limits | is_end)


def with_ends_apart(cells: Cells) -> Cells:
    """Return the cells of an ordered attribute: `<1` and `>3` are the next whole numbers."""
    if cells.texts is None or cells.limits is None:
        return cells
    shifts = np.zeros(len(cells.texts))
    for at in np.flatnonzero(cells.limits):
        if found := _STRICT.fullmatch(cells.texts[at]):
            shifts[at] = -1 if found[1] in "<＜" else 1
    return replace(cells, numbers=cells.numbers + shifts[cells.codes])


def are_grades(numbers: Floats) -> bool:
    """Return whether all numbers that are there are whole and small."""
    return bool(np.isin(numbers[~np.isnan(numbers)], np.arange(_HIGHEST + 1)).all())


def are_classes(texts: Texts) -> bool:
    """Return whether a few texts have an open end and a level that is no number, as 0, 1, 2-3, 4+."""
    if len(texts) > _HIGHEST + 1 or not any(map(_CLASS.fullmatch, texts)):
        return False
    return any(map(OPEN_END.fullmatch, texts))
