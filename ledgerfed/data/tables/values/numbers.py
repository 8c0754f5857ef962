"""Reads numbers with decimal points or commas, as people write them: 1,234.5, 1.234,5, (12), 12-.

A table has one decimal sign. A cell such as 1.234 fits both; then the other cells decide. If they do not, the
column is in doubt, and using it is an error: nothing is guessed. A spreadsheet or a database knows its
numbers (`Exact`).
"""

from __future__ import annotations

import datetime
import re
import unicodedata
from collections.abc import Collection, Mapping, Sequence
from decimal import Decimal
from itertools import repeat
from math import isclose
from string import ascii_lowercase
from typing import Any, Final

import numpy as np

from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.dates.named_format import IsoTime
from ledgerfed.data.tables.table import Column, Kind
from ledgerfed.data.tables.values.plain_numbers import NumberCells, examples_of
from ledgerfed.display.notes import Note, reworded, weight_of_loss

ERRORS: Final = frozenset(
    {
        *("#div/0!", "#n/a", "#value!", "#ref!", "#num!", "#name?", "#null!", "#spill!", "#calc!", "#error!"),
        *("#nv", "#wert!", "#bezug!", "#zahl!", "#überlauf!", "#kalk!"),  # German
        *("#valeur!", "#nombre!", "#nom?", "#nul!"),  # French
        *("#¡div/0!", "#n/d", "#¡valor!", "#¡ref!", "#¡num!", "#¿nombre?", "#¡nulo!"),  # Spanish
        *("#valore!", "#rif!", "#nome?", "#valor!", "#núm!"),  # Italian and Portuguese
        *("#deel/0!", "#n/b", "#waarde!", "#verw!", "#getal!", "#naam?"),  # Dutch
    }
)
"""What a spreadsheet shows where a formula has no result. It is a missing value, which a note names."""
MISSING: Final = ERRORS | {"", "na", "n/a", "nan", "null", "none", "<na>", "#na"}
"""What people and programs write, in any letter case, where they have no number."""
DOTS: Final = frozenset({".", "._", *(f".{letter}" for letter in ascii_lowercase)})
"""The missing values of SAS and Stata."""
NOT_AVAILABLE: Final = MISSING | {
    *DOTS,
    *("..", "...", "....", "…", ":", "-", "--", "---", "–", "—", "?", "*", "**", "***", "/", "x", "(x)"),
    *("n.a.", "n.a", "n/d", "n.d.", "nd", "k.a.", "(na)", "(d)", "[x]", "[z]", "[c]", "missing", "\\n"),
    *("#n/a n/a", "-nan", "nat"),
}
"""With these, what statistical offices and spreadsheets in other languages write in tables of series."""
SPREADSHEET_ERRORS: Final = "spreadsheet errors"
"""The kind of the note on `ERRORS`."""
_ROUNDED: Final = 1e-4
"""How far a sum in a table may be off, of what it is, since its numbers are rounded."""
_NAMED: Final = 5
"""The most malformed cells that a message names."""
_WORDS: Final = {"true": 1.0, "false": 0.0, "yes": 1.0, "no": 0.0}
_BEYOND: Final = re.compile(r"(?:[<>]=?|=[<>]|[≤≥≦≧＜＞])\s*(?P<limit>.*\d)")


class Exact(str):
    """The text of a number that was stored as one, so that its point is a decimal sign."""

    __slots__ = ()


def _pattern(decimal: str, thousands: str) -> re.Pattern[str]:
    grouped = rf"[1-9]\d{{0,2}}(?P<sign>[{thousands} '])\d{{3}}(?:(?P=sign)\d{{3}})*"
    return re.compile(rf"[+-]?(?=[{decimal}]?\d)(?:{grouped}|\d*)(?:[{decimal}]\d*)?(?:[eE][+-]?\d+)?")


_PATTERNS: Final = {".": _pattern(".", ","), ",": _pattern(",", ".")}
_WHOLE: Final = re.compile(r"[1-9]\d{1,2}")
_EXPONENT: Final = r"(?:[eE][+-]?\d\d?)?"
_PLAIN: Final = {
    sign: re.compile(rf"(?:-?\d{{1,99}}+(?:[{sign}]\d++)?+{_EXPONENT}\n)*+", re.ASCII) for sign in _PATTERNS
}
"""Lines of numbers that have at most this one sign."""
_EITHER: Final = rf"-?[1-9]\d{{0,2}}[.,]\d{{3}}{_EXPONENT}$"
_CASES: Final = tuple(
    re.compile(f"^{case}", re.MULTILINE)
    for case in (rf"(?!{_EITHER})-?\d+[.,].*", _EITHER, r"[1-9]\d\d?$", ".+")
)
"""All that such numbers can tell: a decimal sign, a sign that may be one, a whole number, or nothing."""


def cell_of(value: object) -> str:
    """Return a value of a spreadsheet, a database or a data frame as the text of a cell."""
    if isinstance(value, float | Decimal):
        return Exact(value) if value == value else ""  # NaN is not itself
    if isinstance(value, IsoTime):
        return value
    text = IsoTime(value.isoformat()) if isinstance(value, datetime.date) else str(value).strip()
    return "" if value is None or text in ("NaT", "<NA>") else text


def cells_of(values: np.ndarray[Any, Any] | Sequence[object]) -> list[str]:
    """Return a column of values as cells; one that comes again is converted once."""
    if isinstance(values, np.ndarray) and values.dtype.kind in "iuf":
        different, codes = np.unique(values, return_inverse=True)
        return list(np.array([cell_of(value) for value in different.tolist()], dtype=object)[codes])
    objects = list(values)
    by_value = set(map(type, objects)) <= {str, int, float, datetime.date, type(None)}
    keys = objects if by_value else list(map(id, objects))  # equal times may differ in their offsets
    cells = {key: cell_of(value) for key, value in dict(zip(keys, objects, strict=True)).items()}
    return list(map(cells.__getitem__, keys))


def is_number(cell: str) -> bool:
    """Return whether a cell is a number, with either decimal sign."""
    return number_in(cell) is not None


def number_in(cell: str) -> float | None:
    """Return the value of a cell by itself, with a decimal point where both signs fit; None for no number."""
    point = _value(cell, ".")
    return _value(cell, ",") if point is None else point


def limit_of(cell: str) -> str | None:
    """Return the number in a cell such as <0.01 or > 89, which says only that the value lies beyond it."""
    found = _BEYOND.fullmatch(cell)
    return found["limit"] if found and is_number(found["limit"]) else None


def fits_both_signs(cell: str) -> bool:
    """Return whether a cell is one number with a decimal point and another with a comma, as 1.234 is."""
    point, comma = _value(cell, "."), _value(cell, ",")
    return point is not None and comma is not None and point != comma


def on_errors(errors: Sequence[str], count: int, rows: int) -> Note:
    """Return the note that a column's `errors`, in `count` of its `rows`, are missing values."""
    cells = "1 cell" if count == 1 else f"{count:,} cells"
    text = f"a spreadsheet's {' or '.join(map(repr, errors))} is read as a missing value in {cells}"
    return Note(text, SPREADSHEET_ERRORS, weight_of_loss(count, rows))


def is_sum(cell: str, cells: Sequence[str]) -> bool:
    """Return whether a cell is the sum of two or more others, in some way of writing."""
    for decimal in _PATTERNS:
        total, values = _value(cell, decimal), [_value(other, decimal) for other in cells]
        known = [value for value in values if value]
        if total and len(known) > 1 and isclose(total, sum(known), rel_tol=_ROUNDED):
            return True
    return False


def read_numbers(
    columns: Mapping[str, Sequence[str]],
    where: Sequence[str],
    separator: str,
    *,
    year_first: bool,
    missing: frozenset[str] = MISSING,
) -> dict[str, Column]:
    """Return the columns with mostly numbers; other cells in them are named in the column's doubt.

    Args:
        where: the position of each row, for messages.
        separator: the character between cells, if there is one.
        year_first: whether the table's dates begin with the year, such as 2026-01-31.
        missing: what stands for a missing value, in small letters.
    """
    read = {name: _Cells(cells, missing) for name, cells in columns.items() if not _are_names(cells, missing)}
    read = {name: cells for name, cells in read.items() if cells.mostly_numbers()}
    proven = {sign for cells in read.values() if len(cells.proven) == 1 for sign in cells.proven}
    if len(proven) != 1:  # who writes decimal commas separates with something else
        proven = {"."} if separator == "," else set()
    return {name: _column(cells, proven, where, year_first=year_first) for name, cells in read.items()}


def _are_names(cells: Sequence[str], missing: frozenset[str]) -> bool:
    """Return whether half of the different cells are words or ids; that spares reading each as a number."""
    if isinstance(cells, NumberCells):
        return False
    different = set(cells)
    meaningful = missing | _WORDS.keys()
    names = sum(cell[:1].isalpha() and cell.lower() not in meaningful for cell in different)
    return bool(different) and 2 * names >= len(different)


class _Cells:
    """The cells of a column.

    `read` maps each different one to its value with a decimal point and with a comma, None if it is no
    number; `proven` are the decimal signs that some cell allows only. If all are plain numbers with at most
    one sign, that is `plain`, and `read` has only an example of each case. `marks` stand for missing values.
    """

    def __init__(self, cells: Sequence[str], missing: frozenset[str]) -> None:
        self.cells = cells
        self._judge(dict.fromkeys(examples_of(cells)), missing)
        if isinstance(cells, NumberCells) and (self.plain is None or missing is not MISSING):
            self.cells = list(cells)  # beside words and ticks, each different number counts
            self._judge(dict.fromkeys(self.cells), missing)

    def _judge(self, every: Collection[str], missing: frozenset[str]) -> None:
        ticked = "-" in every or "x" in every or "X" in every
        if ticked and all(cell.lower() in missing or cell.lower() in ("1", *_WORDS) for cell in every):
            missing = MISSING  # such a column marks days
        marked = not missing.isdisjoint(map(str.lower, every))
        self.marks = [cell for cell in every if cell.lower() in missing] if marked else []
        different = [cell for cell in every if cell not in self.marks] if marked else list(every)
        self.plain, different = _examples(different)
        self.read = {cell: (_value(cell, "."), _value(cell, ",")) for cell in different}
        self.proven = {"." for point, comma in self.read.values() if point is not None and comma is None}
        self.proven |= {"," for point, comma in self.read.values() if comma is not None and point is None}

    def mostly_numbers(self) -> bool:
        good = sum(any(value is not None for value in values) for values in self.read.values())
        return 2 * good > len(self.read) or not self.read

    def values(self, decimal: str) -> Floats:
        """Return the numbers with this decimal sign, NaN for other cells."""
        if self.plain is None:
            values = {cell: read[decimal == ","] for cell, read in self.read.items()}
            return np.array(list(map(values.get, self.cells)), dtype=np.float64)
        has_thousands = self.plain != decimal and any(self.plain in cell for cell in self.read)
        if not isinstance(self.cells, NumberCells) or has_thousands:
            return self._converted(self.cells, self.plain, decimal)
        numbers = self.cells.values
        if self.cells.others:
            numbers = numbers.copy()
            numbers[self.cells.other_rows] = self._converted(self.cells.others, self.plain, decimal)
        return numbers

    def _converted(self, cells: Sequence[str], sign: str, decimal: str) -> Floats:
        """Return the values of marks and of plain numbers that have at most this `sign`."""
        texts = map(dict.fromkeys(self.marks, "nan").get, cells, cells)
        if (sign, decimal) != (".", "."):
            texts = map(str.replace, texts, repeat(sign), repeat("." if sign == decimal else ""))
        return np.fromiter(map(float, texts), np.float64, len(cells))

    def decimal_sign(self, elsewhere: set[str], *, year_first: bool) -> str | None:
        """Return the decimal sign, None if it is ambiguous; `elsewhere` is that of the other columns."""
        if self.proven:
            return next(iter(self.proven)) if len(self.proven) == 1 else None
        signs = {"." if "." in cell else "," for cell, (point, comma) in self.read.items() if point != comma}
        if not signs or elsewhere:
            return next(iter(elsewhere), ".")
        if len(signs) == 2:
            return None
        if any(map(_WHOLE.fullmatch, self.read)):  # 987 beside 1.234: decimals would have other lengths, too
            return "," if signs == {"."} else "."
        return "." if year_first and signs == {"."} else None


def _examples(different: list[str]) -> tuple[str | None, list[str]]:
    """Return the sign of plain numbers and an example of each case; for other cells, None and all of them."""
    lines, kinds = "\n".join([*different, ""]), set(map(type, different))
    sign = "," if "," in lines else "."
    if (
        lines.count("\n") > len(different)
        or not _PLAIN[sign].fullmatch(lines)
        or (Exact in kinds and sign == ",")
    ):
        return None, different
    exact = [next(cell for cell in different if isinstance(cell, Exact))] if Exact in kinds else []
    cases = (found[0] for case in _CASES if (found := case.search(lines)))
    first = next(cases, "")
    proves = sign in first and not re.fullmatch(_EITHER, first)
    return sign, list(dict.fromkeys(filter(None, [*exact, first, *(() if proves else cases)])))


def _column(cells: _Cells, elsewhere: set[str], where: Sequence[str], *, year_first: bool) -> Column:
    sign, doubt, note = cells.decimal_sign(elsewhere, year_first=year_first), None, None
    wrong = [cell for cell, values in cells.read.items() if values == (None, None)]
    written = {cell: values for cell, values in cells.read.items() if not isinstance(cell, Exact)}
    either = next((cell for cell, (point, comma) in written.items() if point != comma), None)
    unreadable = None
    if wrong:
        named = ", ".join(f"{where[cells.cells.index(cell)]}: {cell!r}" for cell in wrong[:_NAMED])
        more = f" and {len(wrong) - _NAMED} more" if len(wrong) > _NAMED else ""
        what = "is no number" if len(wrong) == 1 else "are no numbers"
        doubt = f"{named}{more} {what}; leave a missing cell empty"
        unreadable = None if sign is None and either is not None else f"{named}{more} {what}"
    elif sign is None and either is not None:
        doubt = (
            f"{where[cells.cells.index(either)]}: {either!r} could have a decimal sign or one for thousands; "
            "write numbers without signs for thousands, and decimals with a point"
        )
    elif either is not None and not cells.proven and not elsewhere:
        note = f"numbers such as {either} were read as {cells.read[either][sign == ',']:g}"
    if marks := [repr(mark) for mark in cells.marks if mark.lower() not in MISSING]:
        note = "; ".join(filter(None, (note, f"{' and '.join(marks)} stands for a missing value")))
    if errors := [mark for mark in cells.marks if mark.lower() in ERRORS]:
        on_them = on_errors(errors, sum(map(cells.cells.count, errors)), len(cells.cells))
        note = reworded(on_them, "; ".join(filter(None, (note, on_them))))
    shown = sign if either is not None or cells.proven else next(iter(elsewhere), None)
    return Column(
        Kind.NUMBER, cells.values(sign or "."), cells.cells, doubt, note, shown, unreadable=unreadable
    )


def _value(cell: str, decimal: str) -> float | None:
    """Return the value of a cell with this decimal sign, None if it is no number."""
    if decimal == "," and isinstance(cell, Exact):
        return None
    if cell[:1].isalpha():  # no pattern begins with a letter, as most ids do
        return _WORDS.get(cell.lower())
    if not cell.isascii():  # full-width digits, spaces that do not break, the typographic minus
        cell = unicodedata.normalize("NFKC", cell).replace("\N{MINUS SIGN}", "-").replace("’", "'")
    if cell.startswith("(") and cell.endswith(")"):
        cell = f"-{cell[1:-1]}"
    elif cell.endswith("-"):
        cell = f"-{cell[:-1]}"
    match = _PATTERNS[decimal].fullmatch(cell)
    if match is None:
        return None
    if match["sign"]:
        cell = cell.replace(match["sign"], "")
    number = float(cell.replace(",", "."))
    return number if np.isfinite(number) else None
