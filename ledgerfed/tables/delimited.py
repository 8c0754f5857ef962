"""Splits a text table into cells, whatever program or person saved it.

Rules:
- the encoding and the separator are read off the file; so is where the column names stand: above the first
  row with a time, so that titles may come before them; without times, in the first row that is more
  than half full;
- last rows without a time that hold sums or averages of those above are left out;
- rows and columns without any value are left out; all else that is left out stands in `TextTable.notes`;
- a row has as many cells as there are column names; another one is an error that names its line.
"""

from __future__ import annotations

import codecs
import csv
import io
import re
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.tables.numbers import is_number, is_sum
from ledgerfed.tables.table import UNNAMED
from ledgerfed.tables.times import is_time

_MARKS: Final = (
    (codecs.BOM_UTF8, "utf-8-sig"),
    (codecs.BOM_UTF32_LE, "utf-32"),  # before UTF-16, whose mark it starts with
    (codecs.BOM_UTF32_BE, "utf-32"),
    (codecs.BOM_UTF16_LE, "utf-16"),
    (codecs.BOM_UTF16_BE, "utf-16"),
)
_NOT_WESTERN: Final = re.compile(rb"[\xc2-\xf4][\x80-\xbf]|[\x80-\xff]{3}")
"""Bytes that show that the text is not Western: other valid UTF-8 letters, or words without an ASCII
letter."""
_SEPARATORS: Final = ";\t|,"
"""The comma comes last: where decimal commas look like separators, the other sign is the one."""
_TOTAL: Final = re.compile(
    r"(sums?|totals?|subtotal|average|mean|summen?|gesamt|gesamtsumme|insgesamt|mittel|mittelwert|durchschnitt|"
    r"somme|totaux|moyenne|suma|promedio|media|totale|somma|totaal|som|gemiddelde|razem)\b",
    re.IGNORECASE,
)
"""How a row begins that sums up those above it."""
_SAMPLE: Final = 200
"""The number of rows from which separator and column names are detected."""

Row = tuple[int, list[str]]
"""A line's number, and its cells."""


@dataclass(frozen=True, slots=True)
class TextTable:
    """The cells of each column by its name, without surrounding spaces; `lines` has each row's last line."""

    columns: Mapping[str, Sequence[str]]
    lines: Sequence[int]
    separator: str
    encoding: str
    notes: tuple[str, ...]


def read_text(place: str, data: bytes) -> TextTable:
    """Return the table in a file; `place` names the file in messages.

    Raises:
        InvalidValueError: the file is no such table; the message names the line.
    """
    text, encoding, notes = _decoded(place, data)
    separator, text = _separator(text)
    return read_rows(place, _rows(place, text, separator), separator, encoding, notes)


def read_rows(
    place: str, rows: Sequence[Row], separator: str = "", encoding: str = "", notes: Sequence[str] = ()
) -> TextTable:
    """Return the table in rows, none of which is empty; it raises what `read_text` raises about them."""
    if not rows:
        raise InvalidValueError(f"{place} is empty")
    header, body, unused = _split(place, rows)
    columns = _columns(place, header, body)
    return TextTable(columns, [line for line, _ in body], separator, encoding, (*notes, *unused))


def _decoded(place: str, data: bytes) -> tuple[str, str, tuple[str, ...]]:
    """Return a file's text, its encoding, and a note if that had to be guessed."""
    encoding = next((name for mark, name in _MARKS if data.startswith(mark)), "utf-8")
    if encoding == "utf-8" and data[1:2] == b"\0":
        encoding = "utf-16-le"
    if data.startswith(b"PK\3\4") or (encoding == "utf-8" and b"\0" in data):
        raise InvalidValueError(f"{place} is no text; save the table as CSV, Excel (.xlsx) or Parquet")
    try:
        return data.decode(encoding), encoding, ()
    except UnicodeDecodeError as error:
        if encoding != "utf-8" or _NOT_WESTERN.search(data):
            line = data.count(b"\n", 0, error.start) + 1
            raise InvalidValueError(
                f"{place} has letters in line {line} that are not in {encoding.upper()}; "
                "save it as CSV UTF-8, or read it again if it is being written"
            ) from error
    note = f"{place} is not in UTF-8: letters with accents were read as Western European"
    return data.decode("cp1252", "replace"), "cp1252", (note,)


def _separator(text: str) -> tuple[str, str]:
    """Return the separator, and the text with an empty first line instead of `sep=`, if it has that."""
    first, _, rest = text.partition("\n")
    if first.strip().lower().startswith("sep=") and len(first.strip()) == 5:  # written for Excel
        return first.strip()[-1], f"\n{rest}"

    def rows_alike(separator: str) -> int:
        reader = csv.reader(io.StringIO(text, newline=""), delimiter=separator, skipinitialspace=True)
        widths = Counter(len(row) for _, row in zip(range(_SAMPLE), reader, strict=False) if len(row) > 1)
        return max(widths.values(), default=0)

    try:
        return max(_SEPARATORS, key=rows_alike), text
    except csv.Error:
        return ",", text  # `_rows` names the line


def _rows(place: str, text: str, separator: str) -> list[Row]:
    """Return the rows that are not empty, each with the number of its last line."""
    reader = csv.reader(
        io.StringIO(text, newline=""), delimiter=separator, skipinitialspace=separator != "\t", strict=True
    )
    rows = []
    try:
        for row in reader:
            cells = [cell.strip() for cell in row]
            if any(cells):
                rows.append((reader.line_num, cells))
    except csv.Error as error:
        raise InvalidValueError(f"{place}, line {reader.line_num}: {error}") from error
    return rows


def _split(place: str, rows: Sequence[Row]) -> tuple[list[str], list[Row], list[str]]:
    """Return the column names, the rows below them, and notes on the lines that are neither."""
    first, column = _first_time(rows) or (None, None)
    if first == 0:
        raise InvalidValueError(f"{place} has no column names above its first row {' '.join(rows[0][1])!r}")
    above = rows[: first or _first_full(rows) + 1]
    at = max(range(len(above)), key=lambda i: sum(map(bool, above[i][1])))  # the first of the fullest
    data_above = [row for row in above[at + 1 :] if any(map(is_number, row[1]))]
    unused = [row for row in above if row is not above[at] and row not in data_above]
    body = [*data_above, *rows[len(above) :]]
    while _ends_with_sums(body) if column is None else _is_total(body, column):
        unused.append(body.pop())
    notes = [f"{place}, line {line} is not used: {' '.join(filter(None, cells))!r}" for line, cells in unused]
    return above[at][1], body, notes


def _is_total(body: Sequence[Row], time: int) -> bool:
    """Return whether the last row sums up those above it: it has no time, but such a word or a sum."""
    *others, (_, last) = body
    if not others or is_time("".join(last[time : time + 1])):
        return False
    if _TOTAL.match(next(filter(None, last))):
        return True
    above = [cells for _, cells in others if len(cells) >= len(last)]
    return any(is_sum(cell, [cells[at] for cells in above]) for at, cell in enumerate(last) if at != time)


def _ends_with_sums(body: Sequence[Row]) -> bool:
    """Return whether the last row of a table without times has both the word for a total and a sum."""
    if not body or not _TOTAL.fullmatch(body[-1][1][0]):
        return False
    *above, last = (cells for _, cells in body if len(cells) >= len(body[-1][1]))
    return any(is_sum(cell, [cells[at] for cells in above]) for at, cell in enumerate(last))


def _first_full(rows: Sequence[Row]) -> int:
    filled = [sum(map(bool, cells)) for _, cells in rows[:_SAMPLE]]
    return next(at for at, count in enumerate(filled) if 2 * count > max(filled))


def _first_time(rows: Sequence[Row]) -> tuple[int, int] | None:
    """Return the first row with a time in the column that holds most times, and that column.

    None without any.
    """
    places = [
        (column, place)
        for place, (_, cells) in enumerate(rows[:_SAMPLE])
        for column, cell in enumerate(cells)
        if is_time(cell)
    ]
    if not places:
        return None
    (column, _), *_ = Counter(column for column, _ in places).most_common(1)
    return min(place for c, place in places if c == column), column


def _columns(place: str, header: Sequence[str], body: Sequence[Row]) -> dict[str, list[str]]:
    width = len(header)
    for line, cells in body:
        if len(cells) < width or any(cells[width:]):
            remedy = "Complete or remove it" if len(cells) < width else "Put cells with a separator in quotes"
            raise InvalidValueError(
                f"{place}, line {line} has {len(cells)} cells, not {width} as the column names: "
                f"{' '.join(cells)[:60]!r}. {remedy}"
            )
    columns: dict[str, list[str]] = {}
    for at, given in enumerate(header):
        cells = [row[at] for _, row in body]
        name = given or f"{UNNAMED} {at + 1}"
        if name in columns:
            raise InvalidValueError(f"{place} has two columns {name!r}; rename one of them")
        if given or any(cells):
            columns[name] = cells
    if len(columns) < 2 or not body:
        raise InvalidValueError(f"{place} needs a line of column names, one for times, and rows below it")
    return columns
