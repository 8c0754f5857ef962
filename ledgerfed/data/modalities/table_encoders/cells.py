"""A column's cells as numbers, or as levels of a category."""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Final

import numpy as np

from ledgerfed.data.modalities.encoder import Flags, Texts
from ledgerfed.data.modalities.table_encoders.missing_words import may_be_code, rare_words
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.formats.value_labels import Labelled
from ledgerfed.data.tables.table import Column, Kind
from ledgerfed.data.tables.values.annotations import has_one_unit, without_marks
from ledgerfed.data.tables.values.labels import Codes, coded, label
from ledgerfed.data.tables.values.numbers import (
    DOTS,
    MISSING,
    NOT_AVAILABLE,
    fits_both_signs,
    is_number,
    limit_of,
    read_numbers,
)

if TYPE_CHECKING:
    import pandas as pd

NO_LEVEL: Final = MISSING - {"none"}
"""What is written for an unknown level; "none" is a level of many categories."""
MARKS: Final = NOT_AVAILABLE - MISSING - {"x"}
"""What else stands for a missing value among numbers; an x may be a tick."""
_CODE: Final = re.compile(r"\n(0\d+|[A-Za-z]+)(?=\n)")
_STRICT: Final = re.compile(r"([<>＜＞])\s*[0-9]+")
OPEN_END: Final = re.compile(
    r"(\d{1,9})\s*(?:\+|plus|(?:or|and|&)\s+(?:more|over|above|higher|greater|older|up|"
    r"less|fewer|under|below|lower|younger))",
    re.IGNORECASE | re.ASCII,
)


@dataclass(frozen=True, slots=True, eq=False)
class Cells:
    """The `numbers` of a column, NaN where there is none.

    A column of text also has `codes`: each cell's place among the different `texts`. `words` says which of
    these are neither numbers nor empty, and `doubt` why the numbers cannot be trusted. `note` says how
    numbers were read that could have been meant in another way.

    Some words may be levels of a category, and have a reading among numbers: `marks`, such as ?, are missing
    there, and for `limits`, such as <0.01, the limit stands in. The dots of SAS and Stata are marks and no
    words. A cell is one of these whatever the others hold.

    In a column that is `labelled`, the texts are a statistics program's value labels, and the numbers their
    codes.
    """

    numbers: Floats
    codes: Codes | None = None
    texts: Texts | None = None
    words: Flags | None = None
    doubt: str | None = None
    note: str | None = None
    marks: Flags | None = None
    limits: Flags | None = None
    labelled: bool = False

    def unread(self) -> Flags:
        """Return which `texts` are words without a reading among numbers."""
        if self.words is None or self.marks is None or self.limits is None:
            return np.zeros(0, np.bool_)
        return self.words & ~self.marks & ~self.limits

    def missing_words(self, rows: Codes | slice = slice(None), *, is_known: bool = False) -> Flags:
        """Return which `texts` are words for a missing value in these rows (`missing_words.rare_words`)."""
        unread = self.unread()
        if self.codes is None or self.texts is None or not unread.any():
            return unread
        counts = np.bincount(self.codes[rows], minlength=len(self.texts))
        values = ~unread & (counts > 0)
        values[values] = [any(map(str.isdigit, text)) for text in self.texts[values]]
        return rare_words(self.texts, counts, words=unread, values=values, is_known=is_known)


def read_cells(column: pd.Series, doubt: str | None = None) -> Cells:
    """Return a column of numbers, booleans or text; a text that spells a number is one."""
    if column.dtype.kind in "iufb":
        return Cells(column.to_numpy(dtype=np.float64, na_value=np.nan))
    codes, texts = coded(column)
    if len(column) and isinstance(column.iloc[np.argmax((texts != "")[codes])], Labelled):
        stored = {label(cell): getattr(cell, "code", np.nan) for cell in column.dropna().unique()}
        none = np.zeros(len(texts), np.bool_)
        values = np.array([stored.get(text, np.nan) for text in texts])[codes]
        return Cells(values, codes, texts, none, marks=none, limits=none, labelled=True)
    unit = has_one_unit([text for text in texts if any(map(str.isdigit, text))])
    unmarked = np.array([without_marks(text, unit=unit) for text in texts], dtype=object)
    marked = unmarked != texts
    numeric = np.array([is_number(text) for text in unmarked])
    small = [text.lower() for text in texts]
    words = ~numeric & np.array([text not in MISSING and text not in DOTS for text in small])
    marks = np.array([text in MARKS for text in small])
    bare = np.array([limit_of(text) or text for text in unmarked], dtype=object)
    limits = bare != unmarked
    spelled = bare[numeric | limits].tolist()
    is_plain = not marked.any()  # beside a unit, the file's decimal sign has not been seen
    separator = "," if is_plain and not any("," in text for text in spelled) else ""
    read = read_numbers({"": spelled}, ["a cell"] * len(spelled), separator, year_first=is_plain)[""]
    said = [] if is_plain else [f"cells such as {texts[marked][0]!r} were read as {unmarked[marked][0]!r}"]
    note = "; ".join(filter(None, (*said, read.note))) or None
    numbers = np.full(len(texts), np.nan)
    numbers[numeric | limits] = read.values
    return Cells(numbers[codes], codes, texts, words, doubt or read.doubt, note, marks, limits)


def with_open_ends(cells: Cells) -> Cells:
    """Return the cells with their open ends read as limits: `3+` counts as 3, as `>=3` does."""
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


def quartiles_of(numbers: Floats) -> tuple[float, ...]:
    """Return the least finite number, the three quartiles and the largest; nothing if there is none."""
    finite = numbers[np.isfinite(numbers)]
    return tuple(np.quantile(finite, [0, 0.25, 0.5, 0.75, 1]).tolist()) if len(finite) else ()


def has_codes(cells: Iterable[str]) -> bool:
    """Return whether cells that count as numbers may be the levels of a category, such as 007 or yes."""
    return any(code.lower() not in MISSING for code in _CODE.findall("\n".join(["", *cells, ""])))


def has_stand_ins(cells: Iterable[str]) -> bool:
    """Return whether any cell is a mark or a limit, as `Cells` calls them, or such as 3+ or UNK."""
    return any(
        cell.lower() in MARKS
        or limit_of(cell)
        or not np.isnan(open_end(cell))
        or (may_be_code(cell) and cell.lower() not in MISSING)
        for cell in cells
    )


def sign_in_doubt(column: Column) -> str | None:
    """Return why `read_cells` must not read a file's numbers with marks, limits or words among them, if so.

    It sees the column alone, and would take 1.234 for a fraction also in a file with decimal commas.
    """
    if column.kind is not Kind.NUMBER or not column.doubt:
        return None
    cells = dict.fromkeys(column.cells)
    if not has_stand_ins(cells):
        return None
    numbers = [number for cell in cells if is_number(number := limit_of(cell) or cell)]
    proven = column.decimal == "." or any("," in one and not fits_both_signs(one) for one in numbers)
    for number in filter(fits_both_signs, numbers):
        if not (proven and column.decimal and column.decimal in number):
            return (
                f"{number!r} could have a decimal sign or one for thousands; write numbers without signs for "
                "thousands, and decimals with a point"
            )
    return None


def open_end(text: str) -> float:
    """Return the number in a cell such as `3+` or `3 or more`; NaN for any other cell."""
    return float(found[1]) if (found := OPEN_END.fullmatch(text)) else np.nan
