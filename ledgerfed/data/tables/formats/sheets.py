"""Holds the cells of a text file or a worksheet before it is known which are names and which are values.

Rules:
- rows without any value are left out;
- reading stops as soon as the rows, the columns or the size pass their limits (`ledgerfed.limits`). A
  table that is not `limited` may have any number of rows and bytes.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import chain, islice
from typing import Any, Final, NamedTuple, cast

import numpy as np

from ledgerfed import limits
from ledgerfed.data.series.arrays import Booleans, Integers
from ledgerfed.data.tables.formats.cell_spans import CellSpans
from ledgerfed.data.tables.values.plain_numbers import column_of
from ledgerfed.errors import InvalidValueError

HEAD: Final = 200
"""The number of rows from which separator and column names are detected."""
_AT_ONCE: Final = 1_000
"""So many cells are taken from a file at a time; more would keep the garbage collector busy."""
_WIDE: Final = 200
"""A table of series with more columns than this has a series, or a time, in each."""
_POINTER: Final = 8

Row = tuple[int, Sequence[str]]
"""A line's number, and its cells."""


class Block(NamedTuple):
    """Some rows: the number of each one's line, how many cells it has, and all `cells` one after another."""

    lines: Integers
    widths: Integers
    cells: list[str]


@dataclass(frozen=True, slots=True, eq=False)
class Sheet:
    """`cells` is an array of str [n, width], filled up with empty ones; a row had `widths` [n] cells.

    `lines` [n] has each row's last line, `place` names the file in messages.
    """

    place: str
    cells: np.ndarray[Any, Any]
    lines: Integers
    widths: Integers

    def __len__(self) -> int:
        return len(self.lines)

    @property
    def width(self) -> int:
        """The most cells that a row may have."""
        return int(self.cells.shape[1])

    def filled(self, from_column: int) -> Booleans:
        """Return which rows have a value in this column or a later one."""
        return np.asarray((self.cells[:, from_column:] != "").any(axis=1))

    def row(self, at: int) -> list[str]:
        """Return the cells that a row had."""
        return list(self.cells[at, : self.widths[at]])

    def head(self) -> list[list[str]]:
        """Return the first rows."""
        return [self.row(at) for at in range(min(len(self), HEAD))]

    def column(self, at: int) -> Sequence[str]:
        """Return the cells of a column."""
        return cast("list[str]", self.cells[:, at].tolist())

    def rows(self, which: Integers | Booleans | slice) -> Sheet:
        """Return some of the rows."""
        return Sheet(self.place, self.cells[which], self.lines[which], self.widths[which])

    def text(self, at: int) -> str:
        """Return a row for a message."""
        text = " ".join(filter(None, self.row(at)))
        return repr(text if len(text) <= 80 else f"{text[:80]}…")


class _SpanSheet(Sheet):
    """A sheet whose cells stay in the bytes of their file; the array `cells` is made on demand."""

    _spans: CellSpans

    def __init__(self, place: str, spans: CellSpans) -> None:
        fields = {"place": place, "lines": spans.lines, "widths": spans.widths, "_spans": spans}
        for name, value in fields.items():
            object.__setattr__(self, name, value)  # a sheet is frozen

    @cached_property
    def cells(self) -> np.ndarray[Any, Any]:
        cells = np.empty((len(self), self.width), dtype=object)
        for at in range(self.width):
            cells[:, at] = list(chain.from_iterable(self._spans.texts(at)))
        return cells

    @property
    def width(self) -> int:
        return int(self.widths.max(initial=1))

    def filled(self, from_column: int) -> Booleans:
        return self._spans.filled(from_column)

    def row(self, at: int) -> list[str]:
        return self._spans.row(at)

    def column(self, at: int) -> Sequence[str]:
        return column_of(self._spans, at)

    def rows(self, which: Integers | Booleans | slice) -> Sheet:
        return _SpanSheet(self.place, self._spans.rows(which))


def sheet_of_spans(place: str, spans: CellSpans, *, limited: bool) -> Sheet:
    """Return `sheet_of` the cells in a file's bytes."""
    _require_room(place, len(spans), int(spans.widths.max()), int(spans.widths.sum()), limited=limited)
    filled = spans.filled()
    if not filled.any():
        raise InvalidValueError(f"{place} is empty")
    return _SpanSheet(place, spans if filled.all() else spans.rows(filled))


def sheet_of(place: str, blocks: Iterable[Block], *, series: bool, limited: bool = True) -> Sheet:
    """Return the rows that are not empty; `series` says that they are a table of series.

    Raises:
        InvalidValueError: there are none, or too many.
    """
    parts = [part for part in _parts(place, blocks, series, limited) if len(part)]
    if not parts:
        raise InvalidValueError(f"{place} is empty")
    lines = np.concatenate([part.lines for part in parts])
    cells, start = np.full((len(lines), max(part.cells.shape[1] for part in parts)), "", dtype=object), 0
    for part in parts:
        cells[start : start + len(part), : part.cells.shape[1]] = part.cells
        start += len(part)
    return Sheet(place, cells, lines, np.concatenate([part.widths for part in parts]))


def require_shape(place: str, rows: int, columns: int, *, series: bool) -> None:
    """Raise InvalidValueError if a table has too many rows or columns; a wide one of `series`, values."""
    remedy = "give fewer series, or only their newest rows"
    limits.require_at_most(f"{place} has {{}} columns", columns, limits.MOST_COLUMNS, "give each value a row")
    limits.require_at_most(f"{place} has {{}} rows", rows, limits.MOST_ROWS, remedy)
    if series and columns > _WIDE:
        limits.require_at_most(f"{place} has {{}} values", rows * (columns - 1), limits.MOST_ROWS, remedy)
    require_size(place, _POINTER * rows * columns)


def require_size(place: str, size: int) -> None:
    """Raise InvalidValueError if a table takes too many bytes when it is unpacked."""
    remedy = "give fewer columns or series, or only their newest rows"
    limits.require_at_most(f"{place} takes {{}} bytes unpacked", size, limits.MOST_BYTES, remedy)


def blocks_of(rows: Iterator[Row]) -> Iterator[Block]:
    """Yield rows, some at a time."""
    size = 1
    while chunk := list(islice(rows, size)):
        lines, cells = zip(*chunk, strict=True)
        widths = np.fromiter(map(len, cells), np.int64, len(cells))
        yield Block(np.array(lines), widths, list(chain.from_iterable(cells)))
        size = min(2 * size, _AT_ONCE // (int(widths.max()) + 1) + 1)


def _require_room(
    place: str, lines: int, widest: int, given: int, *, limited: bool, series: bool = False
) -> None:
    """Raise InvalidValueError if a sheet with so many `given` cells is too large.

    If it is not `limited`, only the cells count that fill up its short rows, since the file's size does not
    bound them.
    """
    if limited:
        require_shape(place, lines - 1, widest, series=series)
    else:
        require_shape(place, 0, widest, series=series)
        require_size(place, _POINTER * (lines * widest - given))


def _parts(place: str, blocks: Iterable[Block], series: bool, limited: bool) -> Iterator[Sheet]:
    count, widest, n_given = 0, 1, 0
    for lines, widths, flat in blocks:
        width = int(widths.max())
        count, widest, n_given = count + len(lines), max(widest, width), n_given + len(flat)
        _require_room(place, count, widest, n_given, limited=limited, series=series)
        cells = np.fromiter(flat, object, len(flat))
        if len(flat) < len(lines) * width:
            given, cells = cells, np.full((len(lines), width), "", dtype=object)
            cells[np.arange(width) < widths[:, None]] = given
        part = Sheet(place, cells.reshape(len(lines), width), lines, widths)
        yield part if widths.all() and all(flat) else part.rows((part.cells != "").any(axis=1))
