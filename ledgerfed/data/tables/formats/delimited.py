"""Splits a text table into cells, whatever program or person saved it.

Rules:
- `saved_text` finds the encoding, this module the separator, and `tables.layout.headers` the column names;
- a table of series without a separator may have spaces between its cells; there, # begins a remark;
- a file with too many lines or columns is refused before it is split;
- in a `TextTable`, last rows without a time that hold sums or averages of those above are left out. So are
  rows and columns without any value; all else that is left out stands in its `notes`;
- there, a row has as many cells as there are column names; another one is an error that names its line.
"""

from __future__ import annotations

import csv
import io
import re
from array import array
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import chain, islice, repeat
from typing import Final, TextIO

import numpy as np

from ledgerfed.data.tables.dates.periods import period_of
from ledgerfed.data.tables.dates.times import is_time
from ledgerfed.data.tables.formats.cell_spans import find_spans
from ledgerfed.data.tables.formats.sheets import (
    HEAD,
    Block,
    Row,
    Sheet,
    blocks_of,
    require_shape,
    sheet_of,
    sheet_of_spans,
)
from ledgerfed.data.tables.layout.headers import body_of
from ledgerfed.data.tables.layout.row_names import with_row_names
from ledgerfed.data.tables.layout.totals import without_totals
from ledgerfed.data.tables.table import Places
from ledgerfed.data.tables.values.numbers import is_number
from ledgerfed.errors import InvalidValueError
from ledgerfed.saved_text import decode_text

_SEPARATORS: Final = ";\t|,"
"""The comma comes last: where decimal commas look like separators, the other sign is the one."""
_LINE: Final = re.compile(r"[^\r\n]+")
_WORD: Final = re.compile(r"\S+")
_QUOTED: Final = re.compile(r'"[^"]*"?')
_AS_IN_R: Final = re.compile(
    r'(?:"[^"\n]*"[ ,;\t|])*"[^"\n]*"\r?\n"[^"\n]*"(?P<sign>[ ,;\t|])(?:"[^"\n]*"(?P=sign))*[^"\s]'
)
"""How R's `write.table` begins: names and row names have quotes, numbers have none."""
_AT_ONCE: Final = 1 << 16
"""So many letters are split at a time."""
_REMEMBERED: Final = 100_000
"""With more different cells than this they are measurements, which seldom come again."""
_BEGINNING: Final = 1 << 20
"""So many letters show the separator."""


@dataclass(frozen=True, slots=True)
class Dialect:
    """How a text file is written; `notes` say what of that is a guess. It may be `quoted` as R does it."""

    separator: str = ""
    encoding: str = ""
    notes: tuple[str, ...] = ()
    quoted: bool = False


@dataclass(frozen=True, slots=True)
class TextTable:
    """The cells of each column by its name, without surrounding spaces; `lines` has each row's last line."""

    columns: Mapping[str, Sequence[str]]
    lines: Sequence[int]
    separator: str
    encoding: str
    notes: tuple[str, ...]

    @property
    def where(self) -> Places:
        """The position of each row, for messages."""
        return Places("line", np.array(self.lines))


def read_text(place: str, data: bytes) -> TextTable:
    """Return the table in a file; `place` names the file in messages.

    Raises:
        InvalidValueError: the file is no such table; the message names the line.
    """
    table = text_table(*split_text(place, data))
    return replace(table, lines=list(table.lines))


def text_table(
    sheet: Sheet, dialect: Dialect, *, timed: bool = True, named: Collection[str] = ()
) -> TextTable:
    """Return the table in a sheet; it raises what `read_text` raises about its rows.

    `timed` and `named` are those of `body_of`.
    """
    body, on_names = with_row_names(body_of(sheet, timed=timed, named=named), quoted=dialect.quoted)
    body = without_totals(body)
    body.require_widths(short=False)
    notes = (*dialect.notes, *on_names, *body.notes())
    lines = array("q", body.rows.lines.astype(np.int64).tobytes())  # a list takes five times the memory
    return TextTable(body.columns(), lines, dialect.separator, dialect.encoding, notes)


def split_text(
    place: str, data: bytes, *, series: bool = False, limited: bool = True
) -> tuple[Sheet, Dialect]:
    """Return the cells of a file, which may be a table of `series`, and how they are written.

    Unless it is `limited`, it may have any number of rows.
    Raises:
        InvalidValueError: the file is no text, or too large.
    """
    rows = (data.count(b"\n") or data.count(b"\r")) - 1 if limited else 0
    require_shape(place, rows, 1, series=series)
    if data.startswith(b"PK\3\4"):  # a zip file, such as a workbook with another ending
        raise _not_a_table(place)
    saved = decode_text(place, data)
    text, encoding, notes = saved.text, saved.encoding, saved.notes
    if "\0" in text:  # binary data, or UTF-16 without a mark
        raise _not_a_table(place)
    separator, declared = _separator(text[:_BEGINNING])
    as_in_r = _AS_IN_R.match(text[:_BEGINNING])
    separator = as_in_r["sign"] if as_in_r else separator
    spaced = _spaced_width(text[:_BEGINNING], separator) if not declared else 0
    require_shape(place, rows, spaced or _width(text, separator), series=series)
    del saved, text
    dialect = Dialect("," if spaced or separator == " " else separator, encoding, notes, as_in_r is not None)
    # Series need the text of every cell, so spans would save them nothing.
    spans = None if series or spaced else find_spans(data, encoding, separator, skipped=int(declared))
    if spans is not None:
        return sheet_of_spans(place, spans, limited=limited), dialect
    file = io.TextIOWrapper(io.BytesIO(data), encoding, newline="")
    if declared:
        file.readline()
    blocks = (
        blocks_of(_words(place, file, spaced)) if spaced else _blocks(place, file, separator, int(declared))
    )
    return sheet_of(place, _shared(blocks), series=series, limited=limited), dialect


def _not_a_table(place: str) -> InvalidValueError:
    return InvalidValueError(
        f"{place} is no text, or UTF-16 without a byte-order mark; save the table as CSV, "
        "Excel (.xlsx) or Parquet"
    )


def _separator(text: str) -> tuple[str, bool]:
    """Return the separator, and whether the first line declares it as `sep=`."""
    first = text.partition("\n")[0].strip()
    if first.lower().startswith("sep=") and len(first) == 5:  # written for Excel
        return first[-1], True

    file = io.StringIO(text, newline="")

    def merits(separator: str) -> tuple[bool, int]:
        """Return whether most rows begin with a time, and how many are equally long."""
        file.seek(0)
        reader = csv.reader(file, delimiter=separator, skipinitialspace=True)
        rows = list(islice(filter(None, reader), HEAD))
        split = [row for row in rows if len(row) > 1]
        dated = sum(is_time(row[0].strip()) or period_of(row[0].strip()) is not None for row in split)
        return 2 * dated > len(rows), max(Counter(map(len, split)).values(), default=0)

    try:
        return max(_SEPARATORS, key=merits), False
    except csv.Error:
        return ",", False  # `_rows` names the line


def _spaced_width(text: str, separator: str) -> int:
    """Return how many cells most lines have if only spaces part them and some are numbers, else 0."""
    lines = [line[0] for line in islice(_LINE.finditer(text), HEAD) if not line[0].lstrip().startswith("#")]
    rows = [line.split() for line in lines if separator not in line and '"' not in line]
    widths = Counter(len(cells) for cells in rows if len(cells) > 1 and _has_numbers(cells))
    width, count = (*widths.most_common(1), (0, 0))[0]
    return width if 2 * count > len(lines) else 0


def _has_numbers(words: Sequence[str]) -> bool:
    """Return whether the words of a line are cells: the last is a number, or a class that follows two."""
    return is_number(words[-1]) or sum(map(is_number, words)) > 1


def _words(place: str, lines: Iterable[str], width: int) -> Iterator[Row]:
    """Yield the words of each line; a remark is one cell, unless it has a word for each column."""
    full = ""
    for number, line in enumerate(lines, 1):
        text = line.strip()
        words = text.removeprefix("#").split()
        if text.startswith("#"):
            words = words if len(words) == width and not any(map(is_number, words)) else [text]
        elif len(words) == width:
            full = line
        elif full and 1 < len(words) < width and text[0].isdecimal() and _has_gap(line, full):
            raise InvalidValueError(f"{place}, line {number} lacks a cell between others; write NA there")
        yield number, words


def _has_gap(short: str, full: str) -> bool:
    """Return whether a short line reaches into a later column of a full one, so that its words would move."""
    starts = [word.start() for word in _WORD.finditer(full)]
    return len(short.rstrip()) > starts[len(short.split())]


def _width(text: str, separator: str) -> int:
    """Return the most cells in one of the first lines, without splitting them."""
    lines = islice(_LINE.finditer(text), 10)
    return max((_QUOTED.sub("", line[0]).count(separator) + 1 for line in lines), default=1)


def _blocks(place: str, file: TextIO, separator: str, done: int) -> Iterator[Block]:
    """Yield the rows after the line `done`; up to the first quote, lines are split without `csv`."""
    while lines := file.readlines(_AT_ONCE):
        text = separator.join(lines)
        if '"' in text or len(max(lines, key=len)) > _BEGINNING:
            yield from blocks_of(_rows(place, chain(lines, file), separator, done))
            return
        widths = np.fromiter(map(str.count, lines, repeat(separator)), np.int64, len(lines)) + 1
        yield Block(done + 1 + np.arange(len(lines)), widths, text.split(separator))
        done += len(lines)


def _rows(place: str, lines: Iterable[str], separator: str, done: int) -> Iterator[Row]:
    """Yield the rows, each with the number of its last line; `done` lines came before."""
    reader = csv.reader(lines, delimiter=separator, skipinitialspace=separator != "\t", strict=True)
    try:
        for row in reader:
            yield done + reader.line_num, row
    except csv.Error as error:
        raise InvalidValueError(f"{place}, line {done + reader.line_num}: {error}") from error


def _shared(blocks: Iterable[Block]) -> Iterator[Block]:
    """Yield cells without the spaces around them, equal ones as one object to save memory."""
    seen: dict[str, str] = {}
    for block in blocks:
        seen, cells = seen if len(seen) < _REMEMBERED else {}, list(map(str.strip, block.cells))
        yield block._replace(cells=list(map(seen.setdefault, cells, cells)))
