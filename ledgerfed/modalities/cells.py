"""A column's cells as numbers, or as levels of a category."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

import numpy as np

from ledgerfed.modalities.encoder import Flags, Texts
from ledgerfed.modalities.labels import Codes, coded
from ledgerfed.series.arrays import Floats
from ledgerfed.tables.numbers import MISSING, is_number, read_numbers

if TYPE_CHECKING:
    import pandas as pd

NO_LEVEL: Final = MISSING - {"none"}
"""What is written for an unknown level; "none" is a level of many categories."""


@dataclass(frozen=True, slots=True, eq=False)
class Cells:
    """The `numbers` of a column, NaN where there is none.

    A column of text also has `codes`: each cell's place among the different `texts`. `words` says which of
    these are neither numbers nor empty, and `doubt` why the numbers cannot be trusted. `note` says how
    numbers were read that could have been meant in another way.
    """

    numbers: Floats
    codes: Codes | None = None
    texts: Texts | None = None
    words: Flags | None = None
    doubt: str | None = None
    note: str | None = None


def read_cells(column: pd.Series, doubt: str | None = None) -> Cells:
    """Return a column of numbers, booleans or text; a text that spells a number is one."""
    if column.dtype.kind in "iufb":
        return Cells(column.to_numpy(dtype=np.float64, na_value=np.nan))
    codes, texts = coded(column)
    numeric = np.array([is_number(text) for text in texts])
    words = ~numeric & np.array([text.lower() not in MISSING for text in texts])
    spelled = texts[numeric].tolist()
    separator = "" if any("," in text for text in spelled) else ","
    read = read_numbers({"": spelled}, ["a cell"] * len(spelled), separator, year_first=True)[""]
    numbers = np.full(len(texts), np.nan)
    numbers[numeric] = read.values
    return Cells(numbers[codes], codes, texts, words, doubt or read.doubt, read.note)
